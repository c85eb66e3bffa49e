/* Finds the differences in a cluster between two points in a recording. */
#ifndef CONSOLE_MODEL_COMPARISON_H
#define CONSOLE_MODEL_COMPARISON_H

#include "common/error.h"
#include <stdint.h>

struct client;
struct model;
struct recording;

/* Called for each difference. subject: "nodes", "roles", "slots", "keys", "settings", "users" or
 * "findings", in this order. */
typedef void comparison_take(void *context, const char *subject, const char *text);

/* Compares two models of the same cluster. Returns false if something couldn't be compared: `take`
 * then gets a text that says so. */
bool comparison_run(
    const struct model *before, const struct model *after, comparison_take *take, void *context);
/* Makes those pending findings of a model count that do so in a later one. At the start of a
 * recording, even old findings are pending. */
void comparison_confirm_findings(struct model *model, const struct model *later);
/* Like comparison_run, for two points in a recording, in milliseconds since 1970. Times outside the
 * recording are clamped to its start or end; at a time in a gap, nodes count as not answering.
 * Shards get the letters that they have in `letters`. */
bool comparison_of_recording(struct client *client, struct recording *recording,
    const struct model *letters, int64_t *since, int64_t *until, comparison_take *take,
    void *context);
/* A sentence to show with the result: what even a complete comparison can miss. */
extern const char comparison_caveat[];
/* Parses a local time: "02:00" or "02:00:30", meaning the last such time before `latest`, or with a
 * date, as in "2026-12-23 02:00". */
bool comparison_read_time(const char *text, int64_t latest, int64_t *wall, struct error *error);
/* Parses two such times, either of which may be NULL. On entry, *since and *until are the start and
 * end of the recording. An end without a date is the last such time in the recording, or else the
 * next one after it. A start without a date is the last such time before the end. It is an error if
 * the start is after the end, or if that time later on the same day is nearer to the recording. */
bool comparison_read_span(
    const char *from, const char *to, int64_t *since, int64_t *until, struct error *error);

#endif
