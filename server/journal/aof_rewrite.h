/* The writer's part of a rewrite, for aof*.c only. aof.h declares the snapshot's part. */
#ifndef SERVER_JOURNAL_AOF_REWRITE_H
#define SERVER_JOURNAL_AOF_REWRITE_H

struct aof;

enum aof_rewrite_state {
    AOF_REWRITE_NONE,
    AOF_REWRITE_REQUESTED, /* the writer will begin a new increment at rewrite_offset */
    AOF_REWRITE_SWITCHED,  /* the writer has begun it */
    AOF_REWRITE_FINISHING, /* aof_rewrite_finish is running */
    AOF_REWRITE_DISCARD,   /* a first rewrite was aborted: the writer will delete its increment */
};

/* Begins the new increment if it is time for that. True: it has. */
bool aof_rewrite_switch(struct aof *aof);
/* Deletes the increment of an aborted first rewrite, if there is one. */
void aof_rewrite_discard(struct aof *aof);
/* The file may have lost bytes that can't be written again, so a rewrite is due. */
void aof_rewrite_note_loss(struct aof *aof);

/* Deletes the files of type history, unless they are to be kept. files_mutex is held. */
void aof_rewrite_collect_history(struct aof *aof);

#endif
