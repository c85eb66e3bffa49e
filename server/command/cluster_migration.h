/* What cluster_migration.c defines for the table of CLUSTER. */
#ifndef SERVER_COMMAND_CLUSTER_MIGRATION_H
#define SERVER_COMMAND_CLUSTER_MIGRATION_H

#include "server/request/command.h"

/* CLUSTER MIGRATION IMPORT first last [first last ...] | STATUS|CANCEL ID id | STATUS|CANCEL ALL */
command_fn_t cluster_migration;

#endif
