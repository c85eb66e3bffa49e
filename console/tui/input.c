/* A key goes to the first of these that uses it: the open prompt; the bindings of the dialog on
 * top, or else of the view; its list; its function `key`; the bindings that work everywhere. If
 * nothing does, the last line says so.
 *
 * A click on something that stands for a key (a tab, or a word in the footer) works like that key.
 * Other clicks go to the dialog on top, or else to the view. A double click is a click and
 * Enter. */
#include "console/tui/input.h"

#include "console/tui/action.h"
#include "console/tui/app.h"
#include "console/tui/click_areas.h"
#include "console/tui/list.h"
#include "console/tui/prompt.h"
#include "console/tui/screen.h"
#include "console/tui/terminal.h"
#include <limits.h>
#include <ncurses.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <unistd.h>

enum { DELETE = 127, BACKSPACE = 8, CTRL_C = 3, CTRL_Z = 26, CTRL_BACKSLASH = 28 };
enum { MOUSE_EVENTS_MAX = 16, DOUBLE_CLICK_MS = 400, PASTE_STALLED_MS = 1000 };

static bool input_run_binding(struct tui *tui, const struct binding *bindings, int key, void *state)
{
    const struct binding *binding = binding_find(bindings, key, tui, state);
    if (binding == NULL || binding->run == NULL)
        return false;
    binding->run(tui, state);
    return true;
}

/* The vi keys work like the arrow keys, in every view. */
static int input_translate(int key)
{
    static const struct {
        int key, meaning;
    } same[] = { { 'h', KEY_LEFT }, { 'j', KEY_DOWN }, { 'k', KEY_UP }, { 'l', KEY_RIGHT },
        { 'g', KEY_HOME }, { 'G', KEY_END } };
    for (size_t i = 0; i < sizeof same / sizeof same[0]; i++)
        if (same[i].key == key)
            return same[i].meaning;
    return key;
}

/* Whether the dialog on top is in a box, so that the view under it is visible but gets no keys. */
static bool input_is_in_box(struct tui *tui)
{
    const struct layer *top = tui_top_dialog(tui);
    return top != NULL && top->view->size != NULL;
}

static bool input_show_view(struct tui *tui, int key)
{
    int view = key - '1';
    if (view < 0 || view >= VIEW_COUNT || tui_views[view] == NULL)
        return false;
    tui_show_view(tui, (enum tui_view)view);
    return true;
}

static bool input_press_in_list(struct tui *tui, const struct layer *layer, int key)
{
    return layer->view->list != NULL && list_key(layer->view->list(tui, layer->state), key);
}

static bool input_press_in_layer(struct tui *tui, const struct layer *layer, int key)
{
    /* Esc first undoes what was done in the list, and then leaves it. */
    if (key == KEY_ESCAPE && input_press_in_list(tui, layer, key))
        return true;
    if (input_run_binding(tui, layer->view->bindings, key, layer->state) ||
        input_press_in_list(tui, layer, key))
        return true;
    return layer->view->key != NULL && layer->view->key(tui, layer->state, key);
}

static void input_press(struct tui *tui, int pressed)
{
    int key = input_translate(pressed);
    const struct layer *top = tui_top(tui);
    char name[BINDING_NAME_MAX];
    tui->message[0] = '\0';
    if (!input_is_in_box(tui) && input_run_binding(tui, tui_past_bindings, key, top->state))
        return;
    if (input_press_in_layer(tui, top, key) ||
        input_run_binding(tui, tui_bindings, key, top->state))
        return;
    if (!input_is_in_box(tui) && (input_run_binding(tui, tui_task_bindings, key, top->state) ||
                                     input_run_binding(tui, tui_view_bindings, key, top->state) ||
                                     input_show_view(tui, key)))
        return;
    tui_show_message(tui, MODEL_NEUTRAL, "%s does nothing here; ? shows the keys",
        binding_key_name(pressed, name));
}

/* --- The mouse --- */

static void input_send_mouse(struct tui *tui, const struct layer *layer, const struct mouse *mouse)
{
    struct list *list = layer->view->list != NULL ? layer->view->list(tui, layer->state) : NULL;
    if (list != NULL)
        list_mouse(list, mouse);
    if (layer->view->mouse != NULL)
        layer->view->mouse(tui, layer->state, mouse);
}

/* Whether the button was pressed twice at the same position. */
static bool input_is_double_click(struct tui *tui, const struct mouse *mouse)
{
    int64_t now = client_now();
    bool twice = now - tui->pressed_at < DOUBLE_CLICK_MS && mouse->y == tui->press_y &&
                 mouse->x == tui->press_x;
    tui->pressed_at = twice ? 0 : now;
    tui->press_y = mouse->y;
    tui->press_x = mouse->x;
    return twice;
}

static void input_press_mouse(struct tui *tui, const struct mouse *mouse)
{
    const struct layer *top = tui_top(tui);
    int key = click_areas_find(tui->click_areas, mouse->y, mouse->x);
    bool press = mouse->kind == MOUSE_PRESS;
    prompt_close(tui->prompt);
    tui->mouse_target = NULL;
    if (press && key != 0) {
        input_press(tui, key);
        return;
    }
    tui->message[0] = '\0';
    if (!area_has(top->area, mouse->y, mouse->x))
        return;
    if (press && input_is_double_click(tui, mouse)) {
        input_press(tui, '\r');
        return;
    }
    tui->mouse_target = press ? top : NULL;
    input_send_mouse(tui, top, mouse);
}

/* Moves the cursor there, and lists what can be done with what is under it. */
static void input_press_right(struct tui *tui, struct mouse *mouse)
{
    if (input_is_in_box(tui) || !area_has(tui_top(tui)->area, mouse->y, mouse->x))
        return;
    input_press_mouse(tui, mouse);
    tui->pressed_at = 0;
    if (tui->mouse_target != NULL) {
        mouse->kind = MOUSE_RELEASE;
        input_send_mouse(tui, tui->mouse_target, mouse);
        tui->mouse_target = NULL;
    }
    action_list_actions(tui);
}

static void input_take_mouse(struct tui *tui, const MEVENT *event)
{
    struct mouse mouse = { .y = event->y, .x = event->x };
    if (tui->undrawn)
        screen_draw(tui);
    if (event->bstate & BUTTON3_PRESSED) {
        mouse.kind = MOUSE_PRESS;
        input_press_right(tui, &mouse);
        return;
    }
    if (event->bstate & BUTTON4_PRESSED) {
        mouse.kind = MOUSE_WHEEL_UP;
    } else if (event->bstate & BUTTON5_PRESSED) {
        mouse.kind = MOUSE_WHEEL_DOWN;
    } else if (event->bstate & BUTTON1_RELEASED) {
        mouse.kind = MOUSE_RELEASE;
    } else if (event->bstate & (BUTTON1_PRESSED | REPORT_MOUSE_POSITION)) {
        mouse.kind = event->bstate & BUTTON1_PRESSED ? MOUSE_PRESS : MOUSE_DRAG;
        if (mouse.kind == MOUSE_DRAG && !tui->button_down)
            return;
    } else {
        return;
    }
    if (mouse.kind == MOUSE_DRAG || mouse.kind == MOUSE_RELEASE) {
        tui->button_down = mouse.kind == MOUSE_DRAG;
        if (tui->mouse_target != NULL)
            input_send_mouse(tui, tui->mouse_target, &mouse);
        return;
    }
    tui->button_down = mouse.kind == MOUSE_PRESS;
    input_press_mouse(tui, &mouse);
}

/* One KEY_MOUSE may stand for several mouse events. getmouse() returns the newest first. */
static void input_read_mouse(struct tui *tui)
{
    MEVENT events[MOUSE_EVENTS_MAX];
    int count = 0;
    while (count < MOUSE_EVENTS_MAX && getmouse(&events[count]) == OK)
        count++;
    if (screen_is_too_small())
        return;
    while (count-- > 0 && !tui->ended)
        input_take_mouse(tui, &events[count]);
}

/* --- Keys --- */

/* key: a byte, or above UCHAR_MAX the number of a function key. Characters are read byte by byte,
 * as they are sent to the nodes: ncurses would drop those that the locale doesn't have. */
static void input_take_key(struct tui *tui, int key)
{
    /* Views know what is under the cursor only when they have been drawn. */
    if (tui->undrawn)
        screen_draw(tui);
    if (key == KEY_MOUSE) {
        input_read_mouse(tui);
        return;
    }
    if (key == CTRL_C || key == CTRL_BACKSLASH) {
        kill(0, key == CTRL_C ? SIGINT : SIGQUIT); /* the whole job, as a terminal does */
        return;
    }
    if (key == CTRL_Z) {
        raise(SIGTSTP); /* tui_signal_came handles it */
        return;
    }
    if (key == '\n' || key == KEY_ENTER)
        key = '\r';
    if (key == DELETE || key == BACKSPACE)
        key = KEY_BACKSPACE;
    /* Keys typed before a dialog was visible must not answer it. */
    if (key == KEY_RESIZE || tui->dialog_opened)
        return;
    if (key > DELETE && key <= UCHAR_MAX && !prompt_is_open(tui->prompt))
        return; /* no binding has such a character */
    if (screen_is_too_small()) {
        if (key == 'q')
            action_quit(tui);
        return;
    }
    if (prompt_is_open(tui->prompt)) {
        tui->message[0] = '\0';
        prompt_key(tui->prompt, tui, key);
    } else {
        input_press(tui, key);
    }
}

/* Most terminals send each pasted LF as CR, so a CR is treated as an LF, unless an LF in the text
 * shows that this terminal doesn't. As in an editor, a final line ending is not part of the text.
 * Returns what the user must know about the result, or NULL. */
static const char *input_convert_paste(struct buffer *text)
{
    if (text->len == 0 || text->len > PROMPT_MAX) /* its end is missing, so it must stay too long */
        return NULL;
    bool exact = memchr(text->data, '\n', text->len) != NULL, guessed = false;
    char last = text->data[text->len - 1];
    bool dropped = last == (exact ? '\n' : '\r');
    text->len -= dropped;
    text->len -= dropped && exact && text->len > 0 && text->data[text->len - 1] == '\r';
    for (size_t i = 0; i < text->len && !exact; i++) {
        if (text->data[i] == '\r') {
            text->data[i] = '\n';
            guessed = true;
        }
    }
    if (guessed)
        return dropped ? "line endings pasted as LF; trailing newline dropped"
                       : "line endings pasted as LF";
    return dropped ? "trailing newline dropped" : NULL;
}

/* Pasted text isn't treated as keys, but goes into the open prompt. Returns whether it is
 * complete. */
static bool input_take_paste(struct tui *tui)
{
    struct buffer *text = &tui->pasted;
    size_t before = text->len;
    if (!terminal_read_paste(text, PROMPT_MAX)) {
        /* The end may never come. A Ctrl-C that comes alone, after a pause, was typed. */
        if (text->len == before + 1 && text->data[before] == CTRL_C &&
            client_now() - tui->input_drawn_at > PASTE_STALLED_MS && before > 0) {
            buffer_free(text);
            tui->pasting = false;
            input_take_key(tui, CTRL_C);
        }
        return false;
    }
    const char *note = input_convert_paste(text);
    if (prompt_is_open(tui->prompt))
        prompt_paste(tui->prompt, tui, buffer_bytes(text), note);
    else if (!tui->dialog_opened)
        tui_show_message(tui, MODEL_NEUTRAL, "text can be pasted only at a prompt: press / or :");
    buffer_free(text);
    tui->pasting = false;
    return true;
}

/* Shows at once what the user has done. Without this, it would wait for a frame whenever a node's
 * answer was drawn just before. */
static void input_draw(struct tui *tui)
{
    int64_t now = client_now();
    if (now - tui->input_drawn_at < TUI_FRAME_MS) {
        tui_redraw(tui);
    } else {
        tui->input_drawn_at = now;
        screen_draw(tui);
    }
}

/* Consumes the rest of an escape sequence that ncurses doesn't know, for example Ctrl-Right: ESC [
 * 1 ; 5 C. Its characters are not keystrokes. False: it was the Esc key. */
static bool input_skip_sequence(void)
{
    int next = getch();
    if (next == '[') {
        int more = getch();
        bool sequence = more != ERR;
        while (more != ERR && (more < '@' || more == '['))
            more = getch();
        if (sequence)
            return true;
    }
    if (next != ERR)
        ungetch(next);
    return false;
}

bool input_read(struct tui *tui)
{
    int waiting = 0, key;
    bool any = tui->pasting;
    tui->dialog_opened = false;
    if (ioctl(STDIN_FILENO, FIONREAD, &waiting) != 0 || waiting == 0)
        return false;
    while (!tui->ended && (!tui->pasting || input_take_paste(tui)) && (key = getch()) != ERR) {
        if (key == TERMINAL_PASTE)
            tui->pasting = true;
        else if (key != KEY_ESCAPE || !input_skip_sequence())
            input_take_key(tui, key);
        any = true;
    }
    if (any && !tui->ended)
        input_draw(tui);
    return true;
}
