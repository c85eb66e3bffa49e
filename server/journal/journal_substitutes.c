/* There are hardly ever any, so they are a list, and the offset where the last one ends says
 * whether the list needs to be searched. */
#include "server/journal/journal_substitutes.h"

#include "server/journal/blocks.h"
#include <stdlib.h>

void journal_keep_substitutes(struct journal *journal, bool keep)
{
    pthread_mutex_lock(&journal->mutex);
    journal->keeps_substitutes = keep;
    pthread_mutex_unlock(&journal->mutex);
    if (!keep)
        journal_drop_substitutes(journal, INT64_MAX);
}

const struct journal_substitute *journal_next_substitute(struct journal *journal, int64_t offset)
{
    if (atomic_load_explicit(&journal->substitutes_end, memory_order_relaxed) <= offset)
        return NULL;
    pthread_mutex_lock(&journal->mutex);
    const struct journal_substitute *substitute = journal->substitutes;
    while (substitute && substitute->end <= offset)
        substitute = substitute->next;
    pthread_mutex_unlock(&journal->mutex);
    return substitute;
}

void journal_drop_substitutes(struct journal *journal, int64_t offset)
{
    struct journal_substitute *dropped = NULL, *next;
    if (atomic_load_explicit(&journal->substitutes_end, memory_order_relaxed) == 0)
        return;
    pthread_mutex_lock(&journal->mutex);
    while ((next = journal->substitutes) && next->end <= offset) {
        journal->substitutes = next->next;
        next->next = dropped;
        dropped = next;
    }
    if (!journal->substitutes)
        atomic_store_explicit(&journal->substitutes_end, 0, memory_order_relaxed);
    pthread_mutex_unlock(&journal->mutex);
    while ((next = dropped)) {
        dropped = next->next;
        free(next);
    }
}
