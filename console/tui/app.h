/* The dashboard as its views, dialogs and actions see it: the model, the marked slots, what is on
 * the screen, and what they can ask the dashboard to do. Only the thread of the event loop uses
 * it. */
#ifndef CONSOLE_TUI_APP_H
#define CONSOLE_TUI_APP_H

#include "common/slot.h"
#include "console/client/client.h"
#include "console/client/saved.h"
#include "console/model/model.h"
#include "console/tui/view.h"

struct click_areas;
struct editor;
struct event;
struct event_file;
struct tasks;
struct key_change;
struct key_counter;
struct past;
struct programs;
struct prompt;
struct redis_commands;
struct watched_node;
struct tui_commands;

/* In the order of their keys, 1 to 8. */
enum tui_view {
    VIEW_OVERVIEW,
    VIEW_SLOTS,
    VIEW_GOSSIP,
    VIEW_KEYS,
    VIEW_SLOW_LOG,
    VIEW_CLIENTS,
    VIEW_CONFIG,
    VIEW_TASKS,
    VIEW_COUNT
};

enum {
    TUI_FRAME_MS = 33, /* minimum time between two redraws */
    TUI_MIN_ROWS = 10,
    TUI_MIN_COLS = 40,
    TUI_MESSAGE_MAX = 320,
    TUI_DIALOGS_MAX = 8,
};

/* An open view or dialog, and the area where it was last drawn. */
struct layer {
    const struct view *view;
    void *state;
    struct area area;
};

struct tui {
    struct model *model; /* that the views show */
    struct model *
        live; /* the cluster as it is now: the same, unless the past is shown; NULL: there is only a
                            recording */
    struct past *past;
    struct client *client;
    struct slot_set marked_slots; /* see marked_slots.h */
    unsigned database;            /* whose keys the Keys view shows and changes */
    struct key_counter *key_counter;
    struct move_recount *recount; /* NULL in a replay */
    struct tasks *tasks;
    struct event_file *event_file; /* NULL: there is only a recording */
    uint64_t letters_kept; /* model->log.total when the letters of shards were last remembered */
    int64_t remembered_at; /* client_now() of the last last_seen_update */
    struct members_search *search; /* owned; for forgotten nodes; NULL: none is running */
    int64_t searched_at;           /* client_now() when the last one began; 0: never */
    struct prompt *prompt;
    const struct tui_commands *commands; /* NULL: there is only a recording */
    struct bytes inherited;              /* see struct tui_options */
    struct redis_commands *redis_commands;
    struct watched_node *watched_node;
    struct programs *programs;
    struct click_areas *click_areas;
    struct key_change *key_change;  /* awaiting the user's answer, see key_change.h; NULL: none */
    struct editor *editor;          /* currently has the terminal; NULL: none */
    const char *name;               /* of the cluster, as the user calls it; NULL: it has none */
    char next[SAVED_NAME_MAX];      /* the saved cluster to show next; empty: none */
    struct layer views[VIEW_COUNT]; /* without a view where tui_views has none */
    struct layer not_kept;          /* view_not_kept */
    enum tui_view current;
    struct layer dialogs[TUI_DIALOGS_MAX]; /* over the view; the last one gets the keys */
    int dialog_count;
    char message[TUI_MESSAGE_MAX]; /* in the last line until the next key; empty: none */
    enum model_severity message_severity;
    bool cursor_shown; /* the view wants the terminal's cursor at this place of the screen: */
    int cursor_y, cursor_x;

    /* For the event loop (tui.c, input.c, screen.c): */
    struct event *input;              /* keys and the mouse */
    bool away;                        /* another program has the terminal */
    struct event *frame;              /* timer of the next redraw; NULL: the loop doesn't run */
    bool frame_pending;               /* the timer is set */
    int64_t drawn_at;                 /* client_now() of the last redraw */
    int64_t input_drawn_at;           /* likewise, of the last redraw for a key or the mouse */
    bool pasting;                     /* a paste has begun, and its end hasn't come yet */
    struct buffer pasted;             /* the text received so far */
    bool undrawn;                     /* a view or dialog was opened and hasn't been drawn yet */
    bool dialog_opened;               /* since keys were last read */
    const struct layer *mouse_target; /* where the mouse button was pressed; NULL: nowhere */
    int press_y, press_x;             /* and at which screen position */
    int64_t pressed_at;               /* client_now() of that; 0: no double click can follow */
    bool button_down;
    bool quits;          /* quit as soon as no operation is running */
    bool changes_config; /* the Config view is changing a directive, which can't be cancelled */
    bool ended;
    int exit_code;
};

/* Schedules a redraw after the pending events have been handled, but no sooner than one frame after
 * the last. */
void tui_redraw(struct tui *tui);
/* Shows a view, which must be in tui_views, and closes all dialogs. */
void tui_show_view(struct tui *tui, enum tui_view view);
/* Opens a dialog over the view and over other dialogs. Its `close` frees the state. */
void tui_open_dialog(struct tui *tui, const struct view *view, void *state);
/* Closes the dialog on top. */
void tui_close_dialog(struct tui *tui);
/* The dialog on top; NULL: none is open. */
struct layer *tui_top_dialog(struct tui *tui);
/* The view under the dialogs. */
struct layer *tui_shown_view(struct tui *tui);
/* The layer with the keyboard focus: the top dialog, or else the view. */
struct layer *tui_top(struct tui *tui);
/* The list that has the cursor; NULL: there is none. */
struct list *tui_current_list(struct tui *tui);
/* Shows a message in the last line until the next key. */
void tui_show_message(struct tui *tui, enum model_severity severity, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Hands the terminal to another program, so that nothing is drawn and no key is read; and takes it
 * back. */
void tui_hand_over_terminal(struct tui *tui);
void tui_take_back_terminal(struct tui *tui);
/* Ends the dashboard as soon as no operation is running. */
void tui_quit(struct tui *tui);
/* Whether quitting now would leave a change half done. */
bool tui_is_busy(const struct tui *tui);
/* Ends the dashboard now. */
void tui_end(struct tui *tui, int exit_code);
/* The shard under the cursor of the focused layer, as an index in the model; -1 if there is
 * none. */
int tui_current_shard(struct tui *tui);
/* Moves the cursor to a slot or a node (-1: not given), in the current view or in another that can
 * show it. */
void tui_go_to(struct tui *tui, int slot, int node);

extern const struct view *const tui_views[VIEW_COUNT]; /* NULL: there is no such view yet */
/* The keys that work everywhere; those that work while no boxed dialog is open; and among these,
 * those for the running operation. In app_bindings.c. */
extern const struct binding tui_bindings[], tui_view_bindings[], tui_task_bindings[];
/* The bindings for the recording. They take precedence unless a boxed dialog is open. */
extern const struct binding tui_past_bindings[];

#endif
