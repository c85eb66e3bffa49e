/* Directives that are accepted but have no effect (DIRECTIVE_IGNORED). */
#ifndef SERVER_CONFIG_CONFIG_IGNORED_H
#define SERVER_CONFIG_CONFIG_IGNORED_H

#include "server/config/config_table.h"

/* Why the directive of the row has no effect. */
const char *config_ignored_reason(const struct directive *row);
/* Calls the function given to config_report_ignored if the row is such a directive and is set to
 * something other than its default. */
void config_ignored_report(const struct directive *row);

#endif
