/* The internals of the journal, for the journal*.c files and blocks.c only: the chain of blocks
 * that holds the bytes, and the fields that the journal's mutex guards. */
#ifndef SERVER_JOURNAL_BLOCKS_H
#define SERVER_JOURNAL_BLOCKS_H

#include "server/journal/journal_reader.h"
#include <pthread.h>

enum {
    BLOCK_SIZE = 64 * 1024,    /* an allocation, header included */
    BLOCK_SIZE_MIN = 8 * 1024, /* with a small backlog */
    BLOCK_SPARES = 4,          /* kept for the next append */
    BLOCK_TRIM = 64,           /* freed in one go under the mutex */
};

/* A part of the stream. Bytes before journal_state.offset never change, so readers read them
 * without a lock. A block ends where the next one starts. */
struct block {
    _Atomic(struct block *) next; /* set once, under the mutex */
    struct block *previous;       /* mutex; NULL for the first */
    int64_t start;                /* offset of data[0]; set before the block is linked */
    size_t used, capacity;        /* mutex */
    unsigned readers;             /* mutex; readers that are in this block */
    char data[];
};

/* journal_restart begins a new chain; the old one stays until its last reader is closed. */
struct chain {
    struct block *first, *last; /* mutex */
    unsigned readers;           /* mutex */
};

struct journal_reader {
    struct journal *journal;
    struct journal_reader *next, *previous; /* mutex */
    struct chain *chain;                    /* fixed */
    struct block *block;                    /* changed by the reader under the mutex */
    _Atomic int64_t offset;                 /* changed by the reader */
    _Atomic int64_t end;                    /* set under the mutex; INT64_MAX: none */
    _Atomic bool cut;                       /* set under the mutex by journal_restart */
    bool one_history;                       /* mutex; it ends where the replication ID changes */
    bool armed;                             /* mutex */
    journal_notify *notify;
    void *context;
    int64_t soft_since; /* of the reader's thread; -1: below the soft limit */
};

struct journal {
    struct journal_state state; /* first: see journal.h */

    /* An append costs one lock and one unlock of this mutex, and a memcpy. */
    pthread_mutex_t mutex;
    int last_db;                    /* mutex; JOURNAL_NO_DB: the next command gets a SELECT */
    bool armed;                     /* mutex; whether any reader is armed */
    struct chain *chain;            /* mutex */
    struct journal_reader *readers; /* mutex */
    size_t live_readers;            /* mutex; number of readers that are not cut off */
    struct block *spares;           /* mutex; linked by `previous` */
    unsigned spare_count;           /* mutex */
    atomic_size_t memory;           /* of all blocks, until they have been freed */
    bool backlog;                   /* mutex */
    size_t backlog_size;            /* mutex */
    int64_t backlog_start;          /* mutex; the offset when it was started */
    struct journal_history history; /* mutex */
    _Atomic int64_t id_change;      /* see journal_take_id_change; set under the mutex */
    _Atomic uint64_t omissions;     /* see journal_note_omission; any thread */
    _Atomic int64_t omitted_evictions, omitted_writes; /* see journal_divergence; any thread */

    /* See journal_substitutes.h. */
    bool keeps_substitutes;                                   /* mutex */
    struct journal_substitute *substitutes, *last_substitute; /* mutex; by offset */
    _Atomic int64_t
        substitutes_end; /* of the last one, 0: there is none; written under the mutex */

    /* Held while notify functions run, so that journal_reader_close can wait for them. Taken before
     * mutex. */
    pthread_mutex_t wake_mutex;
};

/* The mutex must be held for these functions. */

/* Appends to the last block, and to new ones as needed. Does not change the journal's offset. True:
 * it has begun a new block. */
bool blocks_put(struct journal *journal, struct bytes data);
/* Appends a block that the caller has filled. */
void blocks_link(struct journal *journal, struct block *block);
/* The first offset that the backlog covers. */
int64_t blocks_backlog_first(const struct journal *journal);
/* Takes at most BLOCK_TRIM blocks that are not needed any more from the front. Returns them as a
 * list, which the caller frees with blocks_free_list without the mutex. */
struct block *blocks_trim(struct journal *journal);
/* Takes the chain, which has no readers, and returns its blocks as such a list. */
struct block *blocks_take_chain(struct journal *journal, struct chain *chain);
/* Makes the journal active or inactive, as readers and backlog require. Returns a list of blocks to
 * free. */
struct block *blocks_update_active(struct journal *journal);
struct block *blocks_find(const struct journal *journal, int64_t offset); /* NULL: not held */

/* The mutex must not be held for these. */
struct block *blocks_new(struct journal *journal, size_t capacity);
void blocks_free_list(struct journal *journal, struct block *list);
void blocks_trim_all(struct journal *journal); /* takes the mutex for short times */

#endif
