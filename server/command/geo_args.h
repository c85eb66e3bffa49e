/* What the commands on geo indexes share: their arguments and replies. A geo index is a sorted set
 * whose scores are positions, encoded as server/type/geo.h says. */
#ifndef SERVER_COMMAND_GEO_ARGS_H
#define SERVER_COMMAND_GEO_ARGS_H

#include "server/command/zset_key.h"
#include "server/request/command.h"
#include "server/type/geo.h"

/* --- Arguments. Each function replies with an error when it returns false. --- */

/* Reads the longitude at argv[index] and the latitude after it, in degrees. */
bool geo_parse_point(struct call *call, int index, struct geo_point *point);
/* Reads a unit of length (m, km, ft, mi). *metres: the length of that unit in metres. */
bool geo_parse_unit(struct call *call, struct bytes word, double *metres);

/* The units, for the rows of command tables. */
extern const struct command_arg geo_unit_args[];

/* --- Replies. --- */

/* An array of longitude and latitude, with all their digits. */
void geo_reply_point(struct reply *reply, struct geo_point point);
/* A text with four decimals. unit: metres, from geo_parse_unit. */
void geo_reply_distance(struct reply *reply, double metres, double unit);

#endif
