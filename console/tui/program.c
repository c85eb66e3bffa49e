/* Each command has a pseudo-terminal. What it prints is text on a page. A question at the end ("...
 * [y/N] ") becomes a dialog, with the command's preceding output, because on a small screen the
 * dialog covers the page. */
#include "console/tui/program.h"

#include "common/memory.h"
#include "common/text.h"
#include "common/words.h"
#include "console/client/secret_words.h"
#include "console/model/poll.h"
#include "console/tui/app.h"
#include "console/tui/choice_dialog.h"
#include "console/tui/output.h"
#include "console/tui/past.h"
#include "console/tui/scroll.h"
#include "console/tui/tui.h"
#include <errno.h>
#include <event2/event.h>
#include <fcntl.h>
#include <ncurses.h>
#include <pty.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

enum {
    PROGRAMS_MAX = 8,
    PROGRAM_READ = 16 * 1024,
    PROGRAM_TITLE = 200,
    PROGRAM_HEAD_ROWS = 2,
    PROGRAM_QUESTION = 8 * 1024, /* bytes of a dialog's text */
};

struct program {
    struct tui *tui;
    char title[PROGRAM_TITLE];
    bool has_secret;        /* among its arguments */
    bool prints_secret;     /* its output may have a password, or the hash of one */
    pid_t pid;              /* 0: it has ended */
    int terminal;           /* our end of it; -1: closed */
    struct event *ready;    /* there is output */
    int status;             /* its exit code, once it has ended */
    bool is_cancelled;      /* the user has asked for that */
    int64_t started, ended; /* client_wall_clock(); ended 0: still running */
    struct output output;
    bool shown;  /* its page is open */
    bool follow; /* the page shows the newest rows */
    struct scroll scroll;
};

struct programs {
    struct program *items[PROGRAMS_MAX]; /* owned; the newest last */
    int count;
};

/* --- What it asks --- */

static const struct bytes program_question_end = BYTES(" [y/N] ");

/* Whether the command is waiting for an answer. */
static bool program_asks(const struct program *program)
{
    const struct buffer *text = &program->output.text;
    size_t len = program_question_end.len;
    return program->pid != 0 && text->len > len &&
           memcmp(text->data + text->len - len, program_question_end.data, len) == 0;
}

/* The question, and what was printed since the one before. */
static struct bytes program_question(const struct program *program)
{
    struct bytes text = buffer_bytes(&program->output.text), end = program_question_end;
    text.len -= end.len;
    const char *from = text.data, *stop = text.data + text.len, *earlier;
    if (text.len > PROGRAM_QUESTION)
        from = stop - PROGRAM_QUESTION;
    while ((earlier = memmem(from, (size_t)(stop - from), end.data, end.len)) != NULL)
        from = earlier + end.len;
    const char *line = from > text.data ? memchr(from, '\n', (size_t)(stop - from)) : NULL;
    from = line != NULL ? line + 1 : from;
    return (struct bytes){ from, (size_t)(stop - from) };
}

static void program_answer(struct tui *tui, void *context, int yes)
{
    const struct programs *programs = tui->programs;
    for (int i = 0; i < programs->count; i++) { /* it may have ended meanwhile */
        struct program *program = programs->items[i];
        if (program->pid == *(pid_t *)context && program_asks(program) &&
            write(program->terminal, yes ? "y\n" : "n\n", 2) != 2)
            tui_show_message(
                tui, MODEL_BAD, "can't send the answer to the command: %s", strerror(errno));
    }
}

static void program_ask(struct tui *tui, void *state)
{
    const struct program *program = state;
    if (!program_asks(program))
        return;
    struct bytes text = program_question(program);
    const char *end = memrchr(text.data, '\n', text.len);
    size_t said = end != NULL ? (size_t)(end + 1 - text.data) : 0;
    char question[PROGRAM_TITLE];
    text_print(question, sizeof question, "%.*s", (int)(text.len - said), text.data + said);
    struct choice_dialog *dialog = choice_dialog_new(question);
    said -= said > 0;
    end = memrchr(text.data, '\n', said);
    const char *start = end != NULL ? end + 1 : text.data;
    struct bytes last = { start, (size_t)(text.data + said - start) };
    if (bytes_start_with(last, BYTES("Warning: "))) {
        choice_dialog_set_warning(dialog, "%.*s", (int)last.len, last.data);
        said -= last.len + (end != NULL);
    }
    choice_dialog_add_text(dialog, "%.*s", (int)said, text.data);
    choice_dialog_add_row(dialog, 0, -1, "No");
    choice_dialog_add_row(dialog, 1, -1, "Yes");
    choice_dialog_open(tui, dialog, program_answer, memory_copy(&program->pid, sizeof(pid_t)));
}

/* --- Its process --- */

static void program_close_terminal(struct program *program)
{
    if (program->ready != NULL)
        event_free(program->ready);
    program->ready = NULL;
    if (program->terminal >= 0)
        close(program->terminal);
    program->terminal = -1;
}

static void program_free(struct program *program)
{
    program_close_terminal(program);
    if (program->pid != 0)
        waitpid(program->pid, NULL, WNOHANG);
    output_free(&program->output);
    free(program);
}

static void program_ended(struct program *program)
{
    int status = 0;
    program_close_terminal(program);
    waitpid(program->pid, &status, 0);
    program->pid = 0;
    program->ended = client_wall_clock();
    program->status = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
    if (program->is_cancelled && program->status == 1) /* it has caught the signal */
        program->status = 128 + SIGINT;
    output_end(&program->output);
    model_poll_ask_settings(program->tui->live); /* it may have changed some */
    if (!program->shown)
        tui_show_message(program->tui, program->status == 0 ? MODEL_GOOD : MODEL_BAD,
            "%s has finished%s; :output shows its output", program->title,
            program->status == 0 ? "" : " with an error");
}

static void program_ready(evutil_socket_t fd, short what, void *context)
{
    struct program *program = context;
    char bytes[PROGRAM_READ];
    bool asked = program_asks(program);
    ssize_t got = read(fd, bytes, sizeof bytes);
    if (got < 0 && (errno == EINTR || errno == EAGAIN))
        return;
    if (got <= 0) /* EIO: the other end has been closed */
        program_ended(program);
    else
        scroll_move(
            &program->scroll, -output_add(&program->output, (struct bytes){ bytes, (size_t)got }));
    if (!asked && program_asks(program)) {
        if (tui_top(program->tui)->state == program)
            program_ask(program->tui, program);
        else
            tui_show_message(program->tui, MODEL_NEUTRAL,
                "%s is waiting for input: :output shows the prompt", program->title);
    }
    tui_redraw(program->tui);
}

/* Replaces the process with slotctl, which reads all that it needs from the file. */
static void program_exec(int file)
{
    char *argv[] = { "slotctl", TUI_COMMAND_OPTION, NULL };
    if (dup2(file, TUI_COMMAND_FD) == TUI_COMMAND_FD && fcntl(TUI_COMMAND_FD, F_SETFD, 0) == 0) {
        close_range(TUI_COMMAND_FD + 1, ~0U, 0);
        execv("/proc/self/exe", argv);
    }
    fprintf(stderr, "slotctl can't be started: %s\n", strerror(errno));
    _exit(1);
}

static bool program_spawn(struct program *program, int file)
{
    struct winsize size = { .ws_row = 24, .ws_col = (unsigned short)program->output.columns };
    sigset_t none, before;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, &before);
    program->pid = forkpty(&program->terminal, NULL, NULL, &size);
    if (program->pid == 0)
        program_exec(file);
    sigprocmask(SIG_SETMASK, &before, NULL);
    if (program->pid < 0)
        return false;
    evutil_make_socket_nonblocking(program->terminal);
    evutil_make_socket_closeonexec(program->terminal);
    program->ready = event_new(client_base(program->tui->client), program->terminal,
        EV_READ | EV_PERSIST, program_ready, program);
    event_add(program->ready, NULL);
    return true;
}

/* --- All of them --- */

struct programs *programs_new(struct tui *tui)
{
    return memory_alloc_zeroed(1, sizeof(struct programs));
}

static void programs_drop(struct programs *programs, int index)
{
    program_free(programs->items[index]);
    memmove(&programs->items[index], &programs->items[index + 1],
        (size_t)(--programs->count - index) * sizeof programs->items[0]);
}

void programs_free(struct programs *programs)
{
    while (programs->count > 0)
        programs_drop(programs, 0);
    free(programs);
}

const char *program_running(const struct programs *programs)
{
    for (int i = 0; i < programs->count; i++)
        if (programs->items[i]->pid != 0)
            return programs->items[i]->title;
    return NULL;
}

/* If there is no room, drops the oldest finished command. False: all are still running. */
static bool programs_make_room(struct programs *programs)
{
    for (int i = 0; i < programs->count && programs->count == PROGRAMS_MAX; i++)
        if (programs->items[i]->pid == 0 && !programs->items[i]->shown)
            programs_drop(programs, i);
    return programs->count < PROGRAMS_MAX;
}

/* --- Its page --- */

static void program_page_close(struct tui *tui, void *state)
{
    ((struct program *)state)->shown = false;
}

static const char *program_state(const struct program *program)
{
    static char failed[40]; /* valid until the next call */
    if (program->pid != 0)
        return program_asks(program) ? "waiting for input" : "running";
    snprintf(failed, sizeof failed, "exit code %d", program->status);
    return program->status == 0 ? "done" : program->status == 128 + SIGINT ? "cancelled" : failed;
}

static void program_page_draw_head(const struct program *program, struct area area)
{
    const char *state = program_state(program);
    enum role role = program->pid != 0      ? ROLE_DIM
                     : program->status == 0 ? ROLE_GOOD_TEXT
                                            : ROLE_BAD_TEXT;
    int width = draw_text_width(state);
    draw_shortened(area, 0, 1, area.cols - width - 4, theme_style(ROLE_STRONG), program->title);
    draw_right(area, 0, area.cols - 1, theme_style(role), state);
    if (program->output.is_cut)
        draw_format(area, 1, 1, theme_style(ROLE_WARN_TEXT),
            "The beginning was dropped: the output exceeds %d MB.", OUTPUT_MAX >> 20);
}

static void program_page_draw(struct tui *tui, void *state, struct area area)
{
    struct program *program = state;
    struct area place = area_rows(area, PROGRAM_HEAD_ROWS, area.rows - PROGRAM_HEAD_ROWS);
    const struct output *output = &program->output;
    int last = output->row_count > place.rows ? output->row_count - place.rows : 0;
    program->output.columns = area.cols - 2;   /* for rows that come from now on */
    scroll_fit(&program->scroll, last + 1, 1); /* its cursor is the first visible row */
    if (program->follow)
        program->scroll.cursor = last;
    program_page_draw_head(program, area);
    for (int i = 0; i < place.rows && program->scroll.cursor + i < output->row_count; i++)
        draw_text(
            place, i, 1, theme_style(ROLE_TEXT), output_row(output, program->scroll.cursor + i));
    if (program->scroll.cursor > 0)
        draw_glyph(place, 0, place.cols - 1, theme_style(ROLE_DIM), GLYPH_UP);
    if (program->scroll.cursor < last)
        draw_glyph(place, place.rows - 1, place.cols - 1, theme_style(ROLE_DIM), GLYPH_DOWN);
}

static bool program_page_key(struct tui *tui, void *state, int key)
{
    struct program *program = state;
    bool used = scroll_key(&program->scroll, key);
    program->follow = program->scroll.cursor == program->scroll.count - 1;
    return used;
}

static void program_page_mouse(struct tui *tui, void *state, const struct mouse *mouse)
{
    if (mouse->kind == MOUSE_WHEEL_UP || mouse->kind == MOUSE_WHEEL_DOWN)
        program_page_key(tui, state, mouse->kind == MOUSE_WHEEL_UP ? KEY_UP : KEY_DOWN);
}

static void program_page_copy(struct tui *tui, void *state, struct buffer *out)
{
    const struct program *program = state;
    buffer_append(out, program->output.text.data, program->output.text.len);
}

static void program_page_leave(struct tui *tui, void *state)
{
    const struct program *program = state;
    tui_close_dialog(tui);
    if (program->pid != 0)
        tui_show_message(
            tui, MODEL_NEUTRAL, "%s is still running; :output shows it", program->title);
}

/* Like Ctrl-C on its terminal. */
static void program_page_cancel(struct tui *tui, void *state)
{
    struct program *program = state;
    program->is_cancelled = true;
    kill(program->pid, SIGINT);
}

static bool program_page_is_running(struct tui *tui, void *state)
{
    return ((const struct program *)state)->pid != 0;
}

static bool program_page_asks(struct tui *tui, void *state)
{
    return program_asks(state);
}

static const struct binding program_page_bindings[] = {
    { '\r', .word = "answer", .run = program_ask, .is_available = program_page_asks,
        .help = "answers the command's prompt" },
    { 'x', .word = "cancel", .run = program_page_cancel, .is_available = program_page_is_running,
        .help = "cancels the command, as Ctrl-C does in a shell" },
    { KEY_ESCAPE, .other_key = '\r', .word = "back", .run = program_page_leave,
        .help = "closes the page; the command keeps running" },
    {},
};

static const struct view program_page = {
    .name = "Output",
    .close = program_page_close,
    .draw = program_page_draw,
    .mouse = program_page_mouse,
    .key = program_page_key,
    .copy = program_page_copy,
    .bindings = program_page_bindings,
};

static void program_show(struct tui *tui, struct program *program)
{
    if (tui_top(tui)->view == &program_page) /* of another command */
        tui_close_dialog(tui);
    program->shown = program->follow = true;
    tui_open_dialog(tui, &program_page, program);
    program_ask(tui, program);
}

int program_count(const struct tui *tui)
{
    return tui->programs->count;
}

static struct program *program_at(const struct tui *tui, int index)
{
    return tui->programs->items[tui->programs->count - 1 - index];
}

void program_describe(const struct tui *tui, int index, struct program_facts *facts)
{
    const struct program *program = program_at(tui, index);
    *facts = (struct program_facts){ .title = program->title,
        .started = program->started,
        .ended = program->ended,
        .asks = program_asks(program),
        .status = program->status };
    if (program->has_secret && program->status != 0) /* a node's error may quote the arguments */
        text_print(facts->last_row, sizeof facts->last_row, "Enter shows the error");
    else if (program->prints_secret)
        text_print(facts->last_row, sizeof facts->last_row, "Enter shows the output");
    for (int row = program->output.row_count; row-- > 0 && facts->last_row[0] == '\0';) {
        const char *text = output_row(&program->output, row);
        text_print(facts->last_row, sizeof facts->last_row, "%s", text + strspn(text, " "));
    }
}

void program_show_page(struct tui *tui, int index)
{
    struct program *program = program_at(tui, index);
    if (!program->shown)
        program_show(tui, program);
}

void program_cancel(struct tui *tui, int index)
{
    struct program *program = program_at(tui, index);
    if (program_page_is_running(tui, program))
        program_page_cancel(tui, program);
}

bool program_has_process(const struct tui *tui, pid_t pid)
{
    for (int i = 0; i < program_count(tui); i++)
        if (program_at(tui, i)->pid == pid)
            return true;
    return false;
}

void program_show_last(struct tui *tui)
{
    if (program_count(tui) == 0)
        tui_show_message(tui, MODEL_NEUTRAL, "no command has been run yet");
    else
        program_show_page(tui, 0);
}

/* Any CONFIG GET counts, because a pattern may match a password. */
static bool program_prints_secret(const struct bytes *words, size_t count)
{
    static const char *const commands[][2] = { { "CONFIG", "GET" }, { "ACL", "GENPASS" },
        { "ACL", "GETUSER" }, { "ACL", "LIST" } };
    for (size_t i = 1; i + 1 < count; i++) /* slotctl's own config get hides passwords */
        for (size_t c = 0; c < sizeof commands / sizeof *commands; c++)
            if (bytes_is(words[i], commands[c][0]) && bytes_is(words[i + 1], commands[c][1]))
                return true;
    return false;
}

static void program_write_title(const struct bytes *words, size_t count, char *title)
{
    struct buffer shown = {};
    for (size_t i = 0; i < count && shown.len <= PROGRAM_TITLE; i++) {
        buffer_append_char(&shown, ' ');
        words_quote(&shown, secret_words_is_hidden(words, i) ? BYTES("*") : words[i]);
    }
    buffer_terminate(&shown);
    text_print(title, PROGRAM_TITLE, "%s", shown.data + 1);
    buffer_free(&shown);
}

/* Returns a file in memory with what TUI_COMMAND_OPTION describes; -1: errno says why not. */
static int program_write_file(const struct tui *tui, const struct bytes *words, size_t count)
{
    const struct address *node = &tui->live->nodes[model_any_node(tui->live)]->address;
    struct buffer text = {};
    buffer_append(&text, tui->inherited.data, tui->inherited.len);
    buffer_append(&text, node, sizeof *node);
    for (size_t i = 0; i < count; i++) {
        buffer_append(&text, words[i].data, words[i].len);
        buffer_append_char(&text, '\0');
    }
    int file = memfd_create("command", MFD_CLOEXEC);
    if (file >= 0 && pwrite(file, text.data, text.len, 0) != (ssize_t)text.len) {
        close(file);
        file = -1;
    }
    buffer_free(&text);
    return file;
}

bool program_run(struct tui *tui, const struct bytes *words, size_t count)
{
    if (past_is_shown(tui->past)) {
        tui_show_message(tui, MODEL_BAD, "you are viewing a recording: commands can't be run");
        return false;
    }
    if (!programs_make_room(tui->programs)) {
        tui_show_message(tui, MODEL_BAD, "%d commands are already running", PROGRAMS_MAX);
        return false;
    }
    struct program *program = memory_alloc_zeroed(1, sizeof *program);
    program->tui = tui;
    program->started = client_wall_clock();
    program->terminal = -1;
    output_init(&program->output, COLS - 2);
    program_write_title(words, count, program->title);
    for (size_t i = 0; i < count; i++)
        program->has_secret |= secret_words_is_hidden(words, i);
    program->prints_secret = program_prints_secret(words, count);
    int file = program_write_file(tui, words, count);
    bool started = file >= 0 && program_spawn(program, file);
    int why = errno;
    if (file >= 0)
        close(file);
    if (!started) {
        tui_show_message(tui, MODEL_BAD, "the command can't be started: %s", strerror(why));
        program->pid = 0;
        program_free(program);
        return false;
    }
    tui->programs->items[tui->programs->count++] = program;
    program_show(tui, program);
    return true;
}
