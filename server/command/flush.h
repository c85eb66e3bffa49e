/* What flush.c defines for the table of CLUSTER. */
#ifndef SERVER_COMMAND_FLUSH_H
#define SERVER_COMMAND_FLUSH_H

#include "server/request/command.h"

/* CLUSTER FLUSHSLOT slot [ASYNC | SYNC] */
command_fn_t flush_flushslot;

#endif
