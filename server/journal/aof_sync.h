/* A thread that runs fsyncs for another thread, its owner, which can continue writing meanwhile.
 * One fsync at a time. All functions are called by the owner. */
#ifndef SERVER_JOURNAL_AOF_SYNC_H
#define SERVER_JOURNAL_AOF_SYNC_H

#include <pthread.h>
#include <stdint.h>

enum aof_sync_phase { AOF_SYNC_IDLE, AOF_SYNC_WORKING, AOF_SYNC_DONE, AOF_SYNC_QUIT };

struct aof_sync {
    pthread_t thread;
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    enum aof_sync_phase phase; /* mutex */
    int fd;         /* mutex; belongs to the owner, which keeps it open during an fsync */
    int64_t offset; /* mutex; the journal offset that is on disk when the fsync is done */
    int error;      /* mutex; errno of the fsync, or 0 */
    void (*done)(void *context); /* called in the thread when an fsync has ended; must be cheap */
    void *context;
};

/* False if the thread could not be created, with errno. */
bool aof_sync_open(struct aof_sync *sync, void (*done)(void *context), void *context);
void aof_sync_close(struct aof_sync *sync); /* waits for a running fsync */
/* Starts an fsync; the phase must be idle (aof_sync_take has returned the last result). */
void aof_sync_start(struct aof_sync *sync, int fd, int64_t offset);
bool aof_sync_is_idle(struct aof_sync *sync);
/* True: an fsync has ended; returns its offset and errno, and the phase is idle again. wait: waits
 * for a running fsync first. */
bool aof_sync_take(struct aof_sync *sync, bool wait, int64_t *offset, int *error);

#endif
