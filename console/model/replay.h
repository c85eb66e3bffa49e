/* Shows a recorded cluster at any moment, as the model was then. */
#ifndef CONSOLE_MODEL_REPLAY_H
#define CONSOLE_MODEL_REPLAY_H

#include "console/model/model.h"
#include "console/model/recording.h"

struct replay;

/* All arguments must outlive the replay. The replay's model has no connections. `live` is the same
 * cluster now, whose shards have the same letters; NULL: there is none. */
struct replay *replay_new(
    struct client *client, struct recording *recording, const struct model *live);
void replay_free(struct replay *replay); /* NULL is fine */
struct model *replay_model(struct replay *replay);
/* Sets the model to its state at that time, in milliseconds since 1970, clamped to the recording's
 * start and end. Returns the time that is shown. Moving forward a few seconds is cheap; otherwise
 * the preceding minutes are read again, so that graphs and rates are available, too. */
int64_t replay_go_to(struct replay *replay, int64_t wall);

#endif
