/* The tmux server is a child process of the test, not a daemon, so that the kernel can kill it with
 * the test. Each action is one call of the tmux client. The modes of the terminal before and after
 * the command are saved in files of the test's folder. */
#include "tests/support/terminal.h"

#include "common/memory.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/wait.h"
#include <criterion/criterion.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

enum { CLIENT_MS = 10000, START_MS = 10000 };

struct terminal {
    pid_t server;
    const char *tmux; /* the program's path; scratch */
    char *socket;     /* scratch */
    char *base;       /* the path of its script; its other files add an ending to it; scratch */
};

#define tmux(terminal, output, format, ...)                                                        \
    shell_run(CLIENT_MS, output, "'%s' -u -S '%s' " format, (terminal)->tmux,                      \
        (terminal)->socket __VA_OPT__(, ) __VA_ARGS__)

static pid_t terminal_start_tmux(const char *program, const char *socket)
{
    pid_t pid = fork();
    cr_assert(pid >= 0, "fork failed");
    if (pid == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        setpgid(0, 0);
        unsetenv("TMUX");
        execl(program, "tmux", "-u", "-S", socket, "-f", "/dev/null", "-D", (char *)NULL);
        _exit(127);
    }
    return pid;
}

static void terminal_write_script(
    const struct terminal *terminal, const char *environment, const char *command)
{
    FILE *file = fopen(terminal->base, "w");
    cr_assert(file != NULL, "can't write %s", terminal->base);
    fprintf(file, "stty -g >'%s.before'\n", terminal->base);
    fprintf(file, "env LC_ALL=C.UTF-8 TERM=xterm-256color %s %s\n", environment, command);
    fprintf(file, "status=$?\nstty -g >'%s.after'\necho \"ended: $status\"\n", terminal->base);
    fprintf(file, "while :; do read -r line; done\n");
    fclose(file);
}

struct terminal *terminal_start(
    int columns, int rows, const char *environment, const char *command, ...)
{
    static int count;
    struct terminal *terminal = memory_alloc_zeroed(1, sizeof *terminal);
    va_list args;
    va_start(args, command);
    const char *line = scratch_vprintf(command, args);
    va_end(args);
    terminal->base = scratch_printf("%s/terminal-%d", scratch_folder(), ++count);
    /* The address of a socket has 107 bytes at most, which is too short for the test's folder. */
    const char *folder = getenv("TMPDIR");
    terminal->socket =
        scratch_printf("%s/tmux-%d-%d", folder != NULL ? folder : "/tmp", (int)getpid(), count);
    unlink(terminal->socket); /* of a test that was killed, and had this process ID */
    terminal_write_script(terminal, environment, line);
    terminal->tmux = program_path("tmux");
    terminal->server = terminal_start_tmux(terminal->tmux, terminal->socket);
    wait_until(START_MS, access(terminal->socket, F_OK) == 0);
    wait_until(START_MS, tmux(terminal, NULL,
                             "new-session -d -x %d -y %d 'exec sh %s' \\; set -g status off \\; "
                             "set -s set-clipboard on",
                             columns, rows, terminal->base) == 0);
    return terminal;
}

void terminal_end(struct terminal *terminal)
{
    tmux(terminal, NULL, "kill-server");
    if (!wait_for(START_MS, waitpid(terminal->server, NULL, WNOHANG) != 0)) {
        kill(terminal->server, SIGKILL);
        waitpid(terminal->server, NULL, 0);
    }
    free(terminal);
}

const char *terminal_screen(struct terminal *terminal)
{
    const char *screen = NULL;
    tmux(terminal, &screen, "capture-pane -p");
    return scratch_printf("%s", screen != NULL ? screen : "");
}

bool terminal_shows(struct terminal *terminal, const char *text)
{
    return strstr(terminal_screen(terminal), text) != NULL;
}

const char *terminal_painted(struct terminal *terminal)
{
    const char *screen = NULL;
    tmux(terminal, &screen, "capture-pane -p -e");
    return scratch_printf("%s", screen != NULL ? screen : "");
}

/* Colours are the attributes from 30 on; ESC [ begins a list of attributes. */
bool terminal_has_colours(struct terminal *terminal)
{
    for (const char *c = terminal_painted(terminal); (c = strstr(c, "\033[")) != NULL;) {
        for (c += 2; *c >= '0' && *c <= '9'; c += *c == ';') {
            char *end;
            long attribute = strtol(c, &end, 10);
            if (attribute >= 30 && attribute != 39 && attribute != 49)
                return true;
            c = end;
        }
    }
    return false;
}

bool terminal_find(struct terminal *terminal, const char *text, int *column, int *row)
{
    const char *screen = terminal_screen(terminal), *found = strstr(screen, text);
    if (found == NULL)
        return false;
    size_t before = (size_t)(found - screen);
    *column = *row = 0;
    for (size_t i = 0; i < before; i++) {
        if (screen[i] == '\n') {
            *row += 1;
            *column = 0;
        } else {
            *column += ((unsigned char)screen[i] & 0xc0) != 0x80;
        }
    }
    return true;
}

void terminal_press(struct terminal *terminal, const char *keys)
{
    cr_assert_eq(tmux(terminal, NULL, "send-keys %s", keys), 0);
}

void terminal_type(struct terminal *terminal, const char *text)
{
    cr_assert_eq(tmux(terminal, NULL, "send-keys -l -- '%s'", text), 0);
}

void terminal_paste(struct terminal *terminal, const void *text, size_t len)
{
    const char *file = scratch_printf("%s.paste", terminal->base);
    file_write(file, text, len);
    cr_assert_eq(tmux(terminal, NULL, "load-buffer '%s' \\; paste-buffer -dp", file), 0);
}

/* Sends a mouse event in the SGR format, as a terminal reports it to a program. */
static void terminal_send_mouse(struct terminal *terminal, int code, int column, int row, char end)
{
    cr_assert_eq(
        tmux(terminal, NULL, "send-keys -l $'\\e[<%d;%d;%d%c'", code, column + 1, row + 1, end), 0);
}

/* Presses and releases the button on the text. All of it is sent at once, because double clicks are
 * quick. */
static void terminal_click_button(
    struct terminal *terminal, const char *text, int button, bool twice)
{
    int column = 0, row = 0;
    cr_assert(wait_for(CLIENT_MS, terminal_find(terminal, text, &column, &row)),
        "\"%s\" isn't on the screen:\n%s", text, terminal_screen(terminal));
    const char *click = scratch_printf(
        "\\e[<%d;%d;%dM\\e[<%d;%d;%dm", button, column + 1, row + 1, button, column + 1, row + 1);
    cr_assert_eq(tmux(terminal, NULL, "send-keys -l $'%s%s'", click, twice ? click : ""), 0);
}

void terminal_click_text(struct terminal *terminal, const char *text)
{
    terminal_click_button(terminal, text, 0, false);
}

void terminal_double_click_text(struct terminal *terminal, const char *text)
{
    terminal_click_button(terminal, text, 0, true);
}

void terminal_right_click_text(struct terminal *terminal, const char *text)
{
    terminal_click_button(terminal, text, 2, false);
}

void terminal_drag(
    struct terminal *terminal, int from_column, int from_row, int to_column, int to_row)
{
    enum { MOTION = 32, STEPS = 4 };
    terminal_send_mouse(terminal, 0, from_column, from_row, 'M');
    for (int i = 1; i <= STEPS; i++)
        terminal_send_mouse(terminal, MOTION, from_column + (to_column - from_column) * i / STEPS,
            from_row + (to_row - from_row) * i / STEPS, 'M');
    terminal_send_mouse(terminal, 0, to_column, to_row, 'm');
}

void terminal_wheel(struct terminal *terminal, int column, int row, bool up)
{
    enum { WHEEL_UP = 64, WHEEL_DOWN = 65 };
    terminal_send_mouse(terminal, up ? WHEEL_UP : WHEEL_DOWN, column, row, 'M');
}

void terminal_resize(struct terminal *terminal, int columns, int rows)
{
    cr_assert_eq(tmux(terminal, NULL, "resize-window -x %d -y %d", columns, rows), 0);
}

const char *terminal_clipboard(struct terminal *terminal)
{
    const char *text = NULL;
    wait_for(CLIENT_MS, tmux(terminal, &text, "show-buffer") == 0);
    return scratch_printf("%s", text != NULL ? text : "");
}

bool terminal_takes_mouse(struct terminal *terminal)
{
    const char *flag = "";
    tmux(terminal, &flag, "display-message -p '#{mouse_any_flag}'");
    return flag[0] == '1';
}

pid_t terminal_process(struct terminal *terminal)
{
    const char *output = "";
    shell_run(CLIENT_MS, &output,
        "pgrep -P \"$(tmux -u -S '%s' display-message -p '#{pane_pid}')\" || true",
        terminal->socket);
    return (pid_t)atoi(output);
}

bool terminal_is_restored(struct terminal *terminal)
{
    const char *flags = "", *modes = "";
    tmux(terminal, &flags,
        "display-message -p '#{alternate_on} #{cursor_flag} #{mouse_any_flag} #{keypad_flag}'");
    int differs =
        shell_run(CLIENT_MS, &modes, "cmp '%s.before' '%s.after'", terminal->base, terminal->base);
    if (strncmp(flags, "0 1 0 0", 7) == 0 && differs == 0)
        return true;
    cr_log_warn("alternate screen, cursor, mouse, keypad: %s; modes: %s", flags, modes);
    return false;
}
