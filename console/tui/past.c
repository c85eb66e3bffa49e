#include "console/tui/past.h"

#include "common/memory.h"
#include "console/client/client.h"
#include "console/model/comparison.h"
#include "console/model/format.h"
#include "console/model/replay.h"
#include "console/model/shown_time.h"
#include "console/operation/shard_letters.h"
#include "console/tui/app.h"
#include "console/tui/page.h"
#include <stdio.h>
#include <stdlib.h>

struct past {
    struct tui *tui;
    struct recording *recording;
    struct replay *replay; /* NULL: the present is shown */
    bool playing;
    int64_t at;        /* the moment, in milliseconds since 1970 */
    int64_t played_at; /* client_now() when it was last advanced */
};

/* --- Moving --- */

static void past_show(struct past *past, int64_t at)
{
    if (past->replay == NULL) {
        past->replay = replay_new(past->tui->client, past->recording, past->tui->live);
        if (past->tui->live == NULL)
            shard_letters_recall(replay_model(past->replay));
        if (tui_views[past->tui->current]->only_now)
            tui_show_view(past->tui, past->tui->current); /* closes its pages: they are live */
    }
    past->at = replay_go_to(past->replay, at);
    past->played_at = client_now();
    past->tui->model = replay_model(past->replay);
    shown_time_set(past->at);
    tui_redraw(past->tui);
}

struct past *past_new(struct tui *tui, struct recording *recording)
{
    struct past *past = memory_alloc_zeroed(1, sizeof *past);
    past->tui = tui;
    past->recording = recording;
    if (tui->live == NULL) {
        past_show(past, recording_begin(recording));
        past->playing = true;
    }
    return past;
}

void past_free(struct past *past)
{
    shown_time_set(0);
    past->tui->model = past->tui->live;
    replay_free(past->replay);
    free(past);
}

bool past_is_shown(const struct past *past)
{
    return past->replay != NULL;
}

bool past_leave(struct past *past)
{
    if (past->tui->live == NULL)
        return false;
    past->playing = false;
    past->tui->model = past->tui->live;
    shown_time_set(0);
    replay_free(past->replay);
    past->replay = NULL;
    tui_redraw(past->tui);
    return true;
}

void past_move(struct past *past, int64_t ms)
{
    int64_t end = recording_end(past->recording), from = past->replay != NULL ? past->at : end;
    if (end == 0 || (past->replay == NULL && ms > 0))
        tui_show_message(past->tui, MODEL_NEUTRAL, "this is the present; [ goes back");
    else if (from + ms < end || !past_leave(past))
        past_show(past, from + ms);
}

void past_play(struct past *past)
{
    past->playing = !past->playing;
    past->played_at = client_now();
    if (past->playing && past->at >= recording_end(past->recording))
        past_show(past, recording_begin(past->recording));
    tui_redraw(past->tui);
}

void past_tick(struct past *past)
{
    if (past->replay == NULL || !past->playing)
        return;
    past_move(past, client_now() - past->played_at);
    if (past->replay != NULL && past->at >= recording_end(past->recording))
        past->playing = false;
}

/* --- Comparing --- */

static void past_add_difference(void *context, const char *subject, const char *text)
{
    page_add(context, ROLE_TEXT, subject, "%s", text);
}

void past_compare(struct past *past, const char *time)
{
    struct error error;
    struct format from, to;
    char title[100];
    int64_t since = recording_begin(past->recording);
    int64_t until = past->replay != NULL ? past->at : recording_end(past->recording);
    if (until == 0 || !comparison_read_span(time, NULL, &since, &until, &error)) {
        tui_show_message(
            past->tui, MODEL_BAD, "%s", until == 0 ? "nothing has been recorded yet" : error.text);
        return;
    }
    struct page *page = page_new("What has changed");
    bool complete = comparison_of_recording(past->tui->client, past->recording, past->tui->model,
        &since, &until, past_add_difference, page);
    snprintf(title, sizeof title, "%s between %s and %s.",
        complete ? "These are the recorded differences" : "Not everything could be compared",
        format_day_clock(&from, since, until), format_clock(&to, until));
    page_add(page, ROLE_DIM, NULL, "%s", title);
    page_add(page, ROLE_DIM, NULL, "%s", comparison_caveat);
    page_show(past->tui, page);
}

/* --- Drawing --- */

void past_draw(const struct past *past, struct area line)
{
    struct format clock, ago;
    struct style style = theme_style(ROLE_WARN);
    if (past->replay == NULL)
        return;
    draw_blank(line, 0, 0, style);
    int col = draw_format(line, 0, 1, style, "%s %s", past->playing ? "playing" : "paused at",
        format_clock(&clock, past->at));
    if (past->tui->live != NULL)
        col = draw_format(
            line, 0, col, style, ", %s ago", format_duration(&ago, client_wall_clock() - past->at));
    draw_format(line, 0, col + 2, style, "[ ] 10 s  { } 5 min  Space %s%s",
        past->playing ? "stop" : "play", past->tui->live != NULL ? "  Esc now" : "");
}
