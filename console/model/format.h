/* Writes numbers, sizes, times and slots in human-readable form, for the commands and the
 * dashboard. Functions whose `out` is a struct format return out->text. */
#ifndef CONSOLE_MODEL_FORMAT_H
#define CONSOLE_MODEL_FORMAT_H

#include "common/buffer.h"
#include "common/slot.h"
#include <stdint.h>

enum { FORMAT_MAX = 32 };

struct format {
    char text[FORMAT_MAX];
};

/* "30,112"; "-" below 0 (not known). */
const char *format_count(struct format *out, int64_t value);
/* "1 key", "30,112 keys". */
const char *format_keys(struct format *out, int64_t count);
/* " in database 3", to follow the name of a key; empty for database 0. */
const char *format_in_database(struct format *out, unsigned database);
/* "999", "10.0k", "1.2M"; "-" below 0. */
const char *format_short(struct format *out, double value);
/* "512 B", "41 MB"; "-" below 0. */
const char *format_bytes(struct format *out, int64_t bytes);
/* A duration in a sentence: "38 ms", "0.4 s", "12 s", "3 min 20 s", "2 h 5 min", "4 d 6 h". */
const char *format_duration(struct format *out, int64_t ms);
/* How long a command took, from microseconds: "40 us", "3.1 ms", "250 ms", "1.2 s". */
const char *format_latency(struct format *out, double us);
/* A duration in a column, with one unit: "0.4s", "12s", "3m", "2h", "5d"; "-" below 0. */
const char *format_age(struct format *out, int64_t ms);
/* The same without tenths of a second, for on-screen durations that keep growing. */
const char *format_seconds(struct format *out, int64_t ms);
/* When something happened: "12 s ago" or "5 min ago" within an hour, then "12:01", and with the
 * date if it wasn't today. Milliseconds since 1970. */
const char *format_moment(struct format *out, int64_t wall_ms, int64_t now_wall_ms);
/* The local time, "12:01:07". */
const char *format_clock(struct format *out, int64_t wall_ms);
/* 2027-01-05 17:54:50 UTC, for seconds since 1970 */
const char *format_utc(struct format *out, int64_t seconds);
/* The same for a list that may go back for days: "Dec 20 12:01" if it wasn't today. */
const char *format_day_clock(struct format *out, int64_t wall_ms, int64_t now_wall_ms);

/* "slot 5" or "slots 0-99,200", with the first ranges. */
struct format_slots {
    char text[128];
};
struct format_slots format_slots(const struct slot_set *set);
/* The verb that follows them: "is" or "are". */
const char *format_slots_are(const struct slot_set *set);

/* Appends "0-99,200", the slots of the set: at most `most` ranges, and ",..." if there are more. 0:
 * all. */
void format_ranges(const struct slot_set *set, unsigned most, struct buffer *out);

#endif
