/* Commands that the append-only file gets in place of others, which only the replicas get: a
 * script may choose where its changes go (redis.set_repl). The AOF's writer looks here before it
 * writes bytes of the journal. */
#ifndef SERVER_JOURNAL_JOURNAL_SUBSTITUTES_H
#define SERVER_JOURNAL_JOURNAL_SUBSTITUTES_H

#include "server/journal/journal.h"

struct journal_substitute {
    struct journal_substitute *next; /* of the journal */
    int64_t start, end;              /* offsets: the file does not get these bytes of the journal */
    size_t len;
    char text[]; /* what it gets instead; may be empty */
};

/* Whether substitutes are kept from now on, or all are freed. The AOF's writer needs them while it
 * has a reader. */
void journal_keep_substitutes(struct journal *journal, bool keep);
/* The first one that ends after the offset, or NULL. One load where there is none. To be called
 * after journal_reader_peek, since more bytes may have more substitutes. It is valid until it is
 * dropped. */
const struct journal_substitute *journal_next_substitute(struct journal *journal, int64_t offset);
/* Frees those that end at the offset or before. For the AOF's writer. */
void journal_drop_substitutes(struct journal *journal, int64_t offset);

#endif
