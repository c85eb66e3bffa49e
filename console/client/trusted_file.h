/* Files that make slotctl run a program. */
#ifndef CONSOLE_CLIENT_TRUSTED_FILE_H
#define CONSOLE_CLIENT_TRUSTED_FILE_H

#include "common/error.h"

/* Refuses a file that another user can modify, or replace in its directory. A file that doesn't
 * exist is accepted. */
bool trusted_file_check(const char *path, struct error *error);

#endif
