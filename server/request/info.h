/* INFO: modules register the fields that they add to its sections. */
#ifndef SERVER_REQUEST_INFO_H
#define SERVER_REQUEST_INFO_H

#include "common/buffer.h"
#include <stdint.h>

/* The version of Redis whose commands and replies this node has. Clients use it to decide what to
 * send. */
#define INFO_REDIS_VERSION "7.0.15"

/* Appends lines "name:value\r\n", in any order: INFO sorts them where Redis has an order
 * (stats/info_fields.c). Runs in any worker's thread and must not take a slot's lock. */
typedef void info_fn(struct buffer *out);

/* Adds what the function writes to a section ("clients", "stats", "persistence", "replication"
 * ...). Call it before any thread runs. */
void info_register(const char *section, info_fn *write);

/* Calls the functions that are registered for the section, in the order of their registration. */
void info_append_registered(const char *section, struct buffer *out);

#endif
