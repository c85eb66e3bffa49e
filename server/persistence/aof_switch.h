/* Turns the append-only file on and off while the server runs: for CONFIG SET appendonly, and
 * around a full sync. Turning it off may wait for a disk that fails, so workers leave that to a
 * background job. */
#ifndef SERVER_PERSISTENCE_AOF_SWITCH_H
#define SERVER_PERSISTENCE_AOF_SWITCH_H

#include "common/error.h"
#include "server/journal/aof.h"

/* How long turning off the AOF waits for a disk that fails. */
enum { AOF_STOP_MS = 10 * 1000 };

void aof_switch_open(struct aof *aof, struct journal *journal);

/* For CONFIG SET appendonly yes, and no. Do not block. Turning on is refused while the AOF is being
 * turned off. Turning off is done by a background job, which checks first whether appendonly is
 * still no. */
bool aof_switch_on(struct error *error);
void aof_switch_off_soon(void);
/* For CONFIG SET dir, before the working directory changes. Fails if the AOF is on in another
 * directory, where a restart would not find it. Does not block. */
bool aof_switch_check_dir(struct error *error);
/* Between these two, aof_switch_off_soon does not begin its work. So a transaction can turn the
 * file on again without finding it half stopped. */
void aof_switch_hold(void);
void aof_switch_release(void *unused);
/* For an AOF that can't be written while the journal keeps more and more bytes for it, as on a
 * replica, whose primary keeps writing. Discards these bytes: a job restarts the AOF, with a
 * rewrite as soon as there is room. The present files stay as they are until then. Does nothing
 * while a job is running. */
void aof_switch_renew_soon(void);
/* Starts a job that deletes the files that aof-disable-auto-gc has kept. */
void aof_switch_delete_history_soon(void);
/* Whether such a job is running. */
bool aof_switch_is_busy(void);
/* The same; if so, done(arg) will be called in the job's thread when it has ended. */
bool aof_switch_wait(void (*done)(void *arg), void *arg);

/* Turns the AOF off, after writing and syncing what the journal has now. Other threads may continue
 * to write; those writes are not in the file. Blocks for at most AOF_STOP_MS, and as long again if
 * another thread is turning it on or off. */
bool aof_switch_off(struct error *error);
/* The same at process exit: the AOF can't be turned on again. */
bool aof_switch_close(struct error *error);
/* Turns the AOF on again, with the files that it had when it was turned off. Blocks. */
bool aof_switch_resume(struct error *error);
/* Turns the AOF off and on again if appendonly is yes, because the data set has been replaced.
 * Blocks. A failure is logged. */
void aof_switch_restart(void);
/* Whether the AOF is off because it could not be restarted. */
bool aof_switch_has_failed(void);
/* In that case, starts a job that tries again, at most once per second. Does not block. */
void aof_switch_retry_if_due(void);

#endif
