/* rdb-key-save-delay and key-load-delay: tests slow down saving and loading with them, to do
 * something meanwhile. */
#ifndef SERVER_SYS_KEY_DELAY_H
#define SERVER_SYS_KEY_DELAY_H

#include "server/config/config.h"
#include <stdatomic.h>

/* Sleeps for the directive's value in microseconds; if the value is negative, -N, for one
 * microsecond for every N keys. Ends early when CONFIG SET makes it 0, and once *over is set (NULL:
 * never). */
void key_delay(enum config_id id, const atomic_bool *over);

#endif
