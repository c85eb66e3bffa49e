/* The file that the `pidfile` directive names: it holds the process ID while the server runs. */
#ifndef SERVER_SYS_PIDFILE_H
#define SERVER_SYS_PIDFILE_H

#include "common/error.h"

/* Does nothing if no pidfile is configured. */
bool pidfile_write(struct error *error);
/* Removes the file if pidfile_write has written it. */
void pidfile_remove(void);

#endif
