/* Start, event loop and end of the dashboard. Keys, signals, timers and the nodes' answers all come
 * through the event loop of the model's client. Whatever changes something visible calls
 * tui_redraw. */
#include "console/tui/tui.h"

#include "console/model/poll.h"
#include "console/model/recording.h"
#include "console/operation/last_seen.h"
#include "console/operation/members.h"
#include "console/operation/move_recount.h"
#include "console/operation/shard_letters.h"
#include "console/tui/action.h"
#include "console/tui/app.h"
#include "console/tui/click_areas.h"
#include "console/tui/editor.h"
#include "console/tui/event_file.h"
#include "console/tui/input.h"
#include "console/tui/key_change.h"
#include "console/tui/key_counter.h"
#include "console/tui/past.h"
#include "console/tui/program.h"
#include "console/tui/prompt.h"
#include "console/tui/redis_commands.h"
#include "console/tui/screen.h"
#include "console/tui/tasks.h"
#include "console/tui/terminal.h"
#include "console/tui/views.h"
#include "console/tui/watched_node.h"
#include <event2/event.h>
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum {
    TICK_MS = 1000,
    SEARCH_MS = 10000,        /* between two searches for forgotten nodes */
    PAST_BYTES = 3600 * 1024, /* has room for an hour, see recording_spacing */
    EXIT_USAGE = 2,
};

static const int tui_signals[] = { SIGWINCH, SIGTSTP, SIGINT, SIGTERM, SIGHUP, SIGQUIT };
enum { SIGNALS = sizeof tui_signals / sizeof tui_signals[0] };

/* What wakes the loop, besides the frame timer and the answers of nodes. */
struct tui_events {
    struct event *tick, *signals[SIGNALS];
};

static void tui_frame_fired(evutil_socket_t fd, short what, void *context)
{
    screen_draw(context);
}

static void tui_model_changed(void *context)
{
    struct tui *tui = context;
    tasks_tell_interrupted(tui->tasks);
    tui_redraw(tui);
}

/* Releases memory that was needed only briefly, for counting keys or for a burst of answers. */
static void tui_give_memory_back(void)
{
    enum { EVERY_TICKS = 10 };
    if (client_now() / TICK_MS % EVERY_TICKS == 0)
        malloc_trim(0);
}

static void tui_remember(struct tui *tui)
{
    if (tui->live == NULL || tui->live->rounds == 0)
        return;
    bool has_news = tui->live->log.total != tui->letters_kept;
    if (has_news) {
        tui->letters_kept = tui->live->log.total;
        shard_letters_remember(tui->live);
        members_remember(tui->live);
    }
    if (has_news || client_now() - tui->remembered_at >= LAST_SEEN_UPDATE_MS) {
        tui->remembered_at = client_now();
        last_seen_update(tui->live, true);
    }
}

/* A node that the others have forgotten may have the only copy of some keys. */
static void tui_find_forgotten(struct tui *tui)
{
    struct model *model = tui->live;
    if (tui->search != NULL && members_search_is_done(tui->search)) {
        members_search_end(tui->search);
        tui->search = NULL;
    } else if (tui->search == NULL && model != NULL && model->rounds > 0 &&
               (tui->searched_at == 0 || client_now() - tui->searched_at >= SEARCH_MS)) {
        tui->searched_at = client_now();
        tui->search = members_search_start(model);
    }
}

static void tui_keep_events(struct tui *tui)
{
    struct error error;
    enum event_file_news news =
        tui->event_file != NULL ? event_file_update(tui->event_file, &error) : EVENT_FILE_AS_BEFORE;
    if (news == EVENT_FILE_FAILS)
        tui_show_message(tui, MODEL_NEUTRAL, "events can't be saved: %s", error.text);
    else if (news == EVENT_FILE_WORKS_AGAIN)
        tui_show_message(tui, MODEL_GOOD, "events are being saved again");
}

/* Ages and the time of day advance even if nothing happens. Usually they have just been redrawn
 * along with new figures. */
static void tui_tick_fired(evutil_socket_t fd, short what, void *context)
{
    struct tui *tui = context;
    past_tick(tui->past);
    tui_give_memory_back();
    tui_keep_events(tui);
    tui_remember(tui);
    tui_find_forgotten(tui);
    if (tui->quits && !tui_is_busy(tui))
        tui_end(tui, tui->exit_code);
    if (client_now() - tui->drawn_at >= TICK_MS * 9 / 10)
        tui_redraw(tui);
}

/* A running operation is cancelled, and first stops in a consistent state. On a second request the
 * dashboard exits at once, except for SIGHUP, because a closed terminal is reported twice. */
static void tui_end_in_order(struct tui *tui, int exit_code)
{
    if (!tui_is_busy(tui) || (tui->quits && exit_code != 128 + SIGHUP)) {
        tui_end(tui, exit_code);
    } else if (!tui->quits) {
        tasks_cancel(tui->tasks);
        tui->exit_code = exit_code;
        tui->quits = true;
    }
}

static void tui_input_ready(evutil_socket_t fd, short what, void *context)
{
    struct tui *tui = context;
    if (!input_read(tui)) { /* the terminal is gone */
        event_del(event_base_get_running_event(client_base(tui->client)));
        tui_end_in_order(tui, 128 + SIGHUP);
    }
}

/* While another program has the terminal, its keys Ctrl-C and Ctrl-\ are not for the dashboard, but
 * Ctrl-Z stops both. False: the signal has its usual meaning. */
static bool tui_take_signal_away(struct tui *tui, int number)
{
    if (number == SIGTSTP) {
        if (tui->event_file != NULL)
            event_file_pause(tui->event_file);
        raise(SIGSTOP);
    }
    return number == SIGTSTP || number == SIGINT || number == SIGQUIT || number == SIGWINCH;
}

static void tui_signal_came(evutil_socket_t number, short what, void *context)
{
    struct tui *tui = context;
    if (tui->away && tui_take_signal_away(tui, (int)number))
        return;
    switch ((int)number) {
    case SIGWINCH:
        terminal_resize();
        break;
    case SIGTSTP:
        if (tui->event_file != NULL)
            event_file_pause(tui->event_file);
        terminal_suspend();
        break;
    case SIGINT:
        action_quit(tui);
        break;
    default:
        tui_end_in_order(tui, 128 + (int)number);
    }
    tui_redraw(tui);
}

static void tui_add_events(struct tui *tui, struct tui_events *events)
{
    static const struct timeval tick = { TICK_MS / 1000, 0 };
    struct event_base *base = client_base(tui->client);
    tui->frame = evtimer_new(base, tui_frame_fired, tui);
    tui->input = event_new(base, STDIN_FILENO, EV_READ | EV_PERSIST, tui_input_ready, tui);
    events->tick = event_new(base, -1, EV_PERSIST, tui_tick_fired, tui);
    event_add(tui->input, NULL);
    event_add(events->tick, &tick);
    for (int i = 0; i < SIGNALS; i++) {
        events->signals[i] = evsignal_new(base, tui_signals[i], tui_signal_came, tui);
        evsignal_add(events->signals[i], NULL);
    }
}

static void tui_free_events(struct tui *tui, struct tui_events *events)
{
    event_free(tui->input);
    event_free(events->tick);
    event_free(tui->frame);
    tui->frame = NULL;
    for (int i = 0; i < SIGNALS; i++)
        event_free(events->signals[i]);
}

static void tui_open(struct tui *tui, struct recording *recording)
{
    tui->past = past_new(tui, recording);
    tui->key_counter = key_counter_new(tui);
    tui->tasks = tasks_new(tui);
    tui->event_file = tui->live != NULL ? event_file_new(tui->live) : NULL;
    tui->recount = tui->live != NULL ? move_recount_start(tui->live) : NULL;
    tui->prompt = prompt_new();
    tui->programs = programs_new(tui);
    tui->redis_commands = redis_commands_new(tui);
    tui->watched_node = watched_node_new(tui);
    tui->click_areas = click_areas_new();
    tui->not_kept.view = &view_not_kept;
    for (int i = 0; i < VIEW_COUNT; i++)
        if (tui_views[i] != NULL)
            tui->views[i] =
                (struct layer){ .view = tui_views[i], .state = tui_views[i]->open(tui) };
}

static void tui_close(struct tui *tui)
{
    editor_free(tui->editor);
    while (tui->dialog_count > 0)
        tui_close_dialog(tui);
    for (int i = 0; i < VIEW_COUNT; i++)
        if (tui_views[i] != NULL)
            tui->views[i].view->close(tui, tui->views[i].state);
    key_change_free(tui->key_change);
    click_areas_free(tui->click_areas);
    prompt_free(tui->prompt);
    buffer_free(&tui->pasted);
    programs_free(tui->programs);
    redis_commands_free(tui->redis_commands);
    watched_node_free(tui->watched_node);
    tasks_free(tui->tasks);
    move_recount_stop(tui->recount);
    members_search_end(tui->search);
    tui_remember(tui);
    event_file_free(tui->event_file);
    key_counter_free(tui->key_counter);
    past_free(tui->past);
}

static bool tui_has_ended(void *context)
{
    return ((struct tui *)context)->ended;
}

int tui_run(const struct tui_options *options, char next[SAVED_NAME_MAX])
{
    next[0] = '\0';
    struct tui tui = { .name = options->name,
        .client = options->client,
        .commands = options->commands,
        .inherited = options->inherited,
        .model = options->model,
        .live = options->model,
        .letters_kept = UINT64_MAX };
    struct recording *recording = options->recording;
    struct tui_events events;
    struct error error;
    if (!theme_choose(options->theme)) {
        fprintf(stderr, "slotctl: no theme named %s\n", options->theme);
        return EXIT_USAGE;
    }
    if (!terminal_open(!options->no_mouse, &error)) {
        fprintf(stderr, "slotctl: %s\n", error.text);
        return EXIT_USAGE;
    }
    theme_start();
    if (tui.live != NULL) {
        recording = recording_new(PAST_BYTES);
        model_poll_record(tui.live, recording);
        model_poll_sample_load(tui.live);
        model_poll_watch(tui.live, tui_model_changed, &tui);
    }
    tui_open(&tui, recording);
    tui_add_events(&tui, &events);
    if (options->message != NULL)
        tui_show_message(&tui, MODEL_BAD, "%s", options->message);
    screen_draw(&tui);
    while (!tui.ended)
        client_run_until(tui.client, tui_has_ended, &tui, -1);
    tui_free_events(&tui, &events);
    tui_close(&tui);
    if (tui.live != NULL) {
        model_poll_watch(tui.live, NULL, NULL);
        model_poll_record(tui.live, NULL);
        recording_free(recording);
    }
    terminal_close();
    if (tui.exit_code == 0)
        memcpy(next, tui.next, sizeof tui.next);
    return tui.exit_code;
}
