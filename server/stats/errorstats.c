/* A table of error codes under a lock. Scripts can make up any number of error codes, so its size
 * is limited. Counting a known code takes the lock only for reading. */
#include "server/stats/errorstats.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

/* The server's own codes get an entry even if scripts have filled the table. */
static const char *const errorstats_own_words[] = { "ASK", "BUSY", "BUSYGROUP", "BUSYKEY",
    "CLUSTERDOWN", "CROSSSLOT", "ERR", "EXECABORT", "IOERR", "LOADING", "MASTERDOWN", "MISCONF",
    "MOVED", "NOAUTH", "NOGROUP", "NOPERM", "NOREPLICAS", "NOSCRIPT", "OOM", "READONLY", "REDIRECT",
    "TRYAGAIN", "UNBLOCKED", "WRONGPASS", "WRONGTYPE" };

enum {
    OWN_WORDS = sizeof(errorstats_own_words) / sizeof(*errorstats_own_words),
    ANY_WORDS = 128,
    WORDS_MAX = ANY_WORDS + OWN_WORDS,
    WORD_SIZE = 32
};

struct word {
    char text[WORD_SIZE];
    _Atomic uint64_t count;
};

static pthread_rwlock_t lock = PTHREAD_RWLOCK_WRITER_NONRECURSIVE_INITIALIZER_NP;
/* Guarded by `lock`. The last entry counts all other codes. */
static struct word words[WORDS_MAX + 1];
static size_t used;

/* NULL: the code is new, and there is room for it. */
static struct word *errorstats_find(const char *text)
{
    for (size_t i = 0; i < used; i++)
        if (strncmp(words[i].text, text, WORD_SIZE - 1) == 0)
            return &words[i];
    for (size_t i = 0; i < OWN_WORDS; i++)
        if (strcmp(errorstats_own_words[i], text) == 0)
            return NULL;
    return used >= ANY_WORDS ? &words[WORDS_MAX] : NULL;
}

void errorstats_count(const char *text)
{
    pthread_rwlock_rdlock(&lock);
    struct word *word = errorstats_find(text);
    if (!word) {
        pthread_rwlock_unlock(&lock);
        pthread_rwlock_wrlock(&lock);
        word = errorstats_find(text);
    }
    if (!word) {
        word = &words[used++];
        strncpy(word->text, text, WORD_SIZE - 1);
    }
    atomic_fetch_add_explicit(&word->count, 1, memory_order_relaxed);
    pthread_rwlock_unlock(&lock);
}

static int errorstats_compare_words(const void *a, const void *b)
{
    return strcmp((*(struct word *const *)a)->text, (*(struct word *const *)b)->text);
}

void errorstats_each(void (*visit)(void *arg, const char *word, uint64_t count), void *arg)
{
    struct word *sorted[WORDS_MAX];
    pthread_rwlock_rdlock(&lock);
    size_t count = used;
    for (size_t i = 0; i < count; i++)
        sorted[i] = &words[i];
    qsort(sorted, count, sizeof(sorted[0]), errorstats_compare_words);
    for (size_t i = 0; i < count; i++)
        visit(arg, sorted[i]->text, atomic_load_explicit(&sorted[i]->count, memory_order_relaxed));
    uint64_t others = atomic_load_explicit(&words[WORDS_MAX].count, memory_order_relaxed);
    if (others)
        visit(arg, "ERRORSTATS_OVERFLOW", others);
    pthread_rwlock_unlock(&lock);
}

void errorstats_reset(void)
{
    pthread_rwlock_wrlock(&lock);
    used = 0;
    for (size_t i = 0; i <= WORDS_MAX; i++)
        atomic_store_explicit(&words[i].count, 0, memory_order_relaxed);
    pthread_rwlock_unlock(&lock);
}
