/* The text is in a file in a directory of its own, which only the user can read. Editors add files
 * to it (backups, swap files), so the whole directory is removed at the end. */
#include "console/tui/editor.h"

#include "common/buffer.h"
#include "common/memory.h"
#include "common/words.h"
#include "console/tui/app.h"
#include "console/tui/terminal.h"
#include <dirent.h>
#include <errno.h>
#include <event2/event.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/pidfd.h>
#include <sys/wait.h>
#include <unistd.h>

enum { PATH_LEN = 400, NOT_FOUND = 127, END_TRIES = 20, END_TRY_US = 50000 };

struct editor {
    struct tui *tui;
    char folder[PATH_LEN], file[PATH_LEN + 8];
    pid_t pid;
    int process; /* becomes readable when the editor ends; -1: it isn't watched */
    struct event *ended;
    char last;     /* the last byte of the original text; 0: it was empty */
    bool has_crlf; /* it had a line that ended with CR LF */
    void (*done)(struct tui *tui, void *context, struct bytes text);
    void *context;
};

/* --- The file --- */

/* If XDG_RUNTIME_DIR exists, it is in memory, and the system empties it when the user logs out. */
static bool editor_make_file(struct editor *editor, struct bytes text)
{
    const char *parents[] = { getenv("XDG_RUNTIME_DIR"), getenv("TMPDIR"), "/tmp" };
    bool made = false;
    for (int i = 0; i < 3 && !made; i++) {
        if (parents[i] == NULL || parents[i][0] == '\0' || strlen(parents[i]) > PATH_LEN / 2)
            continue;
        snprintf(editor->folder, sizeof editor->folder, "%s/slotctl-XXXXXX", parents[i]);
        made = mkdtemp(editor->folder) != NULL;
    }
    if (!made) {
        editor->folder[0] = '\0';
        return false;
    }
    snprintf(editor->file, sizeof editor->file, "%s/value", editor->folder);
    int fd = open(editor->file, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    while (fd >= 0 && text.len > 0) {
        ssize_t written = write(fd, text.data, text.len);
        if (written < 0 && errno != EINTR)
            break;
        text.data += written > 0 ? written : 0;
        text.len -= written > 0 ? (size_t)written : 0;
    }
    return fd >= 0 && close(fd) == 0 && text.len == 0;
}

static void editor_remove_folder(const struct editor *editor)
{
    DIR *folder = editor->folder[0] != '\0' ? opendir(editor->folder) : NULL;
    if (folder == NULL)
        return;
    for (const struct dirent *entry; (entry = readdir(folder)) != NULL;)
        unlinkat(dirfd(folder), entry->d_name, 0);
    closedir(folder);
    rmdir(editor->folder);
}

/* Appends the file to `out`. False: errno says why not. */
static bool editor_read_file(const struct editor *editor, struct buffer *out)
{
    int fd = open(editor->file, O_RDONLY | O_CLOEXEC | O_NONBLOCK); /* could be any file type now */
    ssize_t got = fd >= 0 ? 1 : -1;
    while (got > 0 && out->len <= EDITOR_TEXT_MAX) {
        buffer_reserve(out, 64 * 1024);
        got = read(fd, out->data + out->len, 64 * 1024);
        out->len += got > 0 ? (size_t)got : 0;
    }
    int why = got > 0 ? EFBIG : errno;
    if (fd >= 0)
        close(fd);
    errno = why;
    return got == 0;
}

/* --- Its process --- */

static void editor_exec(const struct editor *editor, const struct words *command)
{
    char **argv = memory_alloc_zeroed(command->count + 2, sizeof *argv);
    for (size_t i = 0; i < command->count; i++)
        argv[i] = memory_copy_as_text(command->items[i].data, command->items[i].len);
    argv[command->count] = (char *)editor->file;
    signal(SIGPIPE, SIG_DFL);
    close_range(STDERR_FILENO + 1, ~0U, 0);
    execvp(argv[0], argv);
    _exit(NOT_FOUND);
}

static const char *editor_command(void)
{
    const char *visual = getenv("VISUAL"), *editor = getenv("EDITOR");
    return visual != NULL && visual[0] != '\0'   ? visual
           : editor != NULL && editor[0] != '\0' ? editor
                                                 : "vi";
}

static bool editor_spawn(struct editor *editor)
{
    struct words command = {};
    sigset_t none, before;
    if (!words_split(bytes_of(editor_command()), &command) || command.count == 0) {
        words_free(&command);
        errno = EINVAL;
        return false;
    }
    tui_hand_over_terminal(editor->tui);
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, &before);
    editor->pid = fork();
    if (editor->pid == 0)
        editor_exec(editor, &command);
    sigprocmask(SIG_SETMASK, &before, NULL);
    words_free(&command);
    editor->process = editor->pid > 0 ? pidfd_open(editor->pid, 0) : -1;
    return editor->process >= 0;
}

/* Removes the line ending that editors add to a last line without one. They add CR LF if the other
 * lines end that way, but a CR at the end of the original text is kept. */
static void editor_drop_line_end(const struct editor *editor, struct buffer *text)
{
    size_t own = editor->last == '\r', returns = 0;
    if (editor->last == '\n' || text->len == 0 || text->data[text->len - 1] != '\n')
        return;
    text->len--;
    while (returns <= own && returns < text->len && text->data[text->len - 1 - returns] == '\r')
        returns++;
    if (editor->has_crlf && returns > own)
        text->len--;
}

/* The new text; it has no data if there is none. */
static struct bytes editor_take_text(struct editor *editor, int status, struct buffer *out)
{
    struct tui *tui = editor->tui;
    if (WIFEXITED(status) && WEXITSTATUS(status) == NOT_FOUND) {
        tui_show_message(tui, MODEL_BAD,
            "the editor \"%.100s\" can't be started; set $EDITOR to use another", editor_command());
    } else if (status != 0) {
        tui_show_message(
            tui, MODEL_NEUTRAL, "nothing was changed, because the editor exited with an error");
    } else if (!editor_read_file(editor, out)) {
        tui_show_message(tui, MODEL_BAD, "nothing was changed: the edited text can't be read: %s",
            strerror(errno));
    } else {
        editor_drop_line_end(editor, out);
        buffer_terminate(out);
        return buffer_bytes(out);
    }
    return (struct bytes){};
}

static void editor_ended(evutil_socket_t fd, short what, void *context)
{
    struct editor *editor = context;
    struct tui *tui = editor->tui;
    struct buffer text = {};
    int status = 0;
    if (waitpid(editor->pid, &status, WNOHANG) != editor->pid)
        return;
    editor->pid = 0;
    tui_take_back_terminal(tui);
    struct bytes result = editor_take_text(editor, status, &text);
    void (*done)(struct tui *tui, void *done_context, struct bytes text) = editor->done;
    void *done_context = editor->context;
    tui->editor = NULL;
    editor_free(editor);
    done(tui, done_context, result);
    buffer_free(&text);
    tui_redraw(tui);
}

void editor_free(struct editor *editor)
{
    if (editor == NULL)
        return;
    if (editor->ended != NULL)
        event_free(editor->ended);
    for (int i = 0; editor->pid > 0 && waitpid(editor->pid, NULL, WNOHANG) == 0; i++) {
        kill(editor->pid, i < END_TRIES ? SIGHUP : SIGKILL);
        usleep(END_TRY_US);
    }
    if (editor->process >= 0)
        close(editor->process);
    editor_remove_folder(editor);
    free(editor);
}

bool editor_start(struct tui *tui, struct bytes text,
    void (*done)(struct tui *tui, void *context, struct bytes text), void *context)
{
    struct editor *editor = memory_alloc_zeroed(1, sizeof *editor);
    editor->tui = tui;
    editor->done = done;
    editor->context = context;
    editor->process = -1;
    if (text.len > 0) {
        editor->last = text.data[text.len - 1];
        editor->has_crlf = memmem(text.data, text.len, "\r\n", 2) != NULL;
    }
    if (!editor_make_file(editor, text) || !editor_spawn(editor)) {
        int why = errno;
        editor_free(editor);
        tui_take_back_terminal(tui);
        tui_show_message(tui, MODEL_BAD, "the editor can't be started: %s", strerror(why));
        return false;
    }
    editor->ended = event_new(
        client_base(tui->client), editor->process, EV_READ | EV_PERSIST, editor_ended, editor);
    event_add(editor->ended, NULL);
    tui->editor = editor;
    return true;
}
