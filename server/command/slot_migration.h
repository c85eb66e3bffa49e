/* What slot_migration.c defines for the table of CLUSTER. */
#ifndef SERVER_COMMAND_SLOT_MIGRATION_H
#define SERVER_COMMAND_SLOT_MIGRATION_H

#include "server/request/command.h"

/* CLUSTER MIGRATESLOTS SLOTSRANGE first last [first last ...] NODE id [SLOTSRANGE ...] */
command_fn_t slot_migration_migrateslots;
command_fn_t slot_migration_getslotmigrations, slot_migration_cancelslotmigrations;
/* CLUSTER SYNCSLOTS subcommand [argument ...] */
command_fn_t slot_migration_syncslots;

#endif
