/* What INFO, and MEMORY after it, say about this node. */
#ifndef SERVER_COMMAND_INFO_H
#define SERVER_COMMAND_INFO_H

#include "common/buffer.h"

/* Notes the start of the process, and starts the sampling for rates and peaks. After config_load,
 * before any thread. */
void info_init(void);

/* Appends all lines of a section ("memory" ...), in any order and without those that are
 * constants. */
void info_append_section(const char *section, struct buffer *out);

/* Appends the lines that need no registered module; info_append_section's last part. *out already
 * holds the section's other lines, from which some sums are computed. */
void info_append_own(const char *section, struct buffer *out);

#endif
