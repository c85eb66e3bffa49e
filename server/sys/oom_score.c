#include "server/sys/oom_score.h"

#include "server/config/config.h"
#include "server/sys/log.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { SCORE_MIN = -1000, SCORE_MAX = 1000 };

static const char path[] = "/proc/self/oom_score_adj";

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* guards the following */
/* the score before this process changed it */
static long initial;
static bool is_changed, role_is_replica;

static bool oom_score_write(long score)
{
    FILE *file = fopen(path, "w");
    bool done = file && fprintf(file, "%ld\n", score) > 0;
    if (file && fclose(file) != 0)
        done = false;
    if (!done)
        log_write(LOG_WARNING, "Cannot apply oom-score-adj: cannot write %ld to %s: %s", score,
            path, strerror(errno));
    return done;
}

static long oom_score_read(void)
{
    long score = 0;
    FILE *file = fopen(path, "r");
    if (file && fscanf(file, "%ld", &score) != 1)
        score = 0;
    if (file)
        fclose(file);
    return score;
}

/* The configured score for the current role. */
static long oom_score_configured(enum oom_score_mode mode)
{
    char *values = config_text(CONFIG_OOM_SCORE_ADJ_VALUES), *end;
    long score = strtol(values, &end, 10);
    if (role_is_replica)
        score = strtol(end, NULL, 10);
    free(values);
    if (mode == OOM_SCORE_RELATIVE)
        score += initial;
    return score < SCORE_MIN ? SCORE_MIN : score > SCORE_MAX ? SCORE_MAX : score;
}

static bool oom_score_update(void)
{
    enum oom_score_mode mode = (enum oom_score_mode)config_number(CONFIG_OOM_SCORE_ADJ);
    pthread_mutex_lock(&mutex);
    bool done = true;
    if (!is_changed)
        initial = oom_score_read();
    if (mode != OOM_SCORE_LEAVE)
        done = oom_score_write(oom_score_configured(mode));
    else if (is_changed)
        done = oom_score_write(initial);
    if (done)
        is_changed = mode != OOM_SCORE_LEAVE;
    pthread_mutex_unlock(&mutex);
    return done;
}

static bool oom_score_config_changed(enum config_id id, struct error *error)
{
    return oom_score_update() ||
           error_set(error, "Failed to set current oom_score_adj. Check server logs.");
}

void oom_score_init(void)
{
    config_on_change(CONFIG_OOM_SCORE_ADJ, oom_score_config_changed);
    config_on_change(CONFIG_OOM_SCORE_ADJ_VALUES, oom_score_config_changed);
    oom_score_update();
}

void oom_score_set_role(bool is_replica)
{
    pthread_mutex_lock(&mutex);
    role_is_replica = is_replica;
    pthread_mutex_unlock(&mutex);
    oom_score_update();
}
