/* The terminal must be usable again after a crash, too. A signal handler may call little more than
 * write() and tcsetattr(). So terminal_open saves the terminal's modes and prepares the escape
 * sequences that restore it. The handler has a stack of its own, because the crash may be an
 * overflow of the normal one. Then the signal ends the process as usual. */
#include "console/tui/terminal.h"

#include <langinfo.h>
#include <locale.h>
#include <ncurses.h>
#include <openssl/evp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <term.h>
#include <termios.h>
#include <unistd.h>

enum { RESTORE_MAX = 256, COPY_MAX = 48 * 1024, CRASH_STACK = 64 * 1024, ESCAPE_WAIT_MS = 25 };

/* Mode 1002 reports motion while a button is down, which dragging needs. ncurses turns on only
 * 1000, for presses. */
static const char drag_on[] = "\033[?1002h";
static const char drag_off[] = "\033[?1002l";
static const char mouse_off[] = "\033[?1002l\033[?1000l\033[?1006l";
/* The terminal marks what is pasted, so that it isn't mistaken for keys. */
static const char paste_on[] = "\033[?2004h";
static const char paste_off[] = "\033[?2004l";

static const int crash_signals[] = { SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGABRT };
enum { CRASH_SIGNALS = sizeof crash_signals / sizeof crash_signals[0] };

/* Global, because the signal handler needs it. */
static struct {
    volatile sig_atomic_t open;
    SCREEN *screen;
    struct termios before;
    bool before_known;
    bool mouse;
    char restore[RESTORE_MAX]; /* what to write in a crash */
    size_t restore_len;
    size_t paste_end; /* how many bytes of the paste terminator have been read */
    void *crash_stack;
} terminal;

static void terminal_crashed(int number)
{
    if (terminal.open) {
        terminal.open = 0;
        ssize_t ignored = write(STDOUT_FILENO, terminal.restore, terminal.restore_len);
        (void)ignored;
        if (terminal.before_known)
            tcsetattr(STDIN_FILENO, TCSANOW, &terminal.before);
    }
    /* SA_RESETHAND has reset the handler: now the signal has its normal effect. */
    raise(number);
}

static void terminal_watch_crashes(void)
{
    terminal.crash_stack = malloc(CRASH_STACK);
    stack_t stack = { .ss_sp = terminal.crash_stack, .ss_size = CRASH_STACK };
    bool own_stack = terminal.crash_stack != NULL && sigaltstack(&stack, NULL) == 0;
    struct sigaction action = { .sa_handler = terminal_crashed,
        .sa_flags = (int)SA_RESETHAND | (own_stack ? SA_ONSTACK : 0) };
    sigemptyset(&action.sa_mask);
    for (int i = 0; i < CRASH_SIGNALS; i++)
        sigaction(crash_signals[i], &action, NULL);
}

static void terminal_forget_crashes(void)
{
    for (int i = 0; i < CRASH_SIGNALS; i++)
        signal(crash_signals[i], SIG_DFL);
    stack_t none = { .ss_flags = SS_DISABLE };
    sigaltstack(&none, NULL);
    free(terminal.crash_stack);
    terminal.crash_stack = NULL;
}

static void terminal_add_restore(const char *capability)
{
    if (capability == NULL || capability == (char *)-1)
        return;
    size_t len = strlen(capability);
    if (terminal.restore_len + len > sizeof terminal.restore)
        return;
    memcpy(terminal.restore + terminal.restore_len, capability, len);
    terminal.restore_len += len;
}

static void terminal_prepare_restore(void)
{
    terminal.restore_len = 0;
    if (terminal.mouse)
        terminal_add_restore(mouse_off);
    terminal_add_restore(paste_off);
    terminal_add_restore(tigetstr("sgr0"));
    terminal_add_restore(tigetstr("cnorm"));
    terminal_add_restore(tigetstr("rmkx"));
    if (tigetstr("rmcup") != NULL && tigetstr("rmcup") != (char *)-1)
        terminal_add_restore(tigetstr("rmcup"));
    else
        terminal_add_restore("\r\n");
}

static void terminal_write(const char *text)
{
    fflush(stdout);
    ssize_t ignored = write(STDOUT_FILENO, text, strlen(text));
    (void)ignored;
}

static void terminal_start_mouse(void)
{
    const char *report = tigetstr("kmous");
    if (report == NULL || report == (char *)-1)
        return;
    mmask_t got = mousemask(BUTTON1_PRESSED | BUTTON1_RELEASED | BUTTON3_PRESSED | BUTTON4_PRESSED |
                                BUTTON5_PRESSED | REPORT_MOUSE_POSITION,
        NULL);
    if (got == 0)
        return;
    mouseinterval(0);
    terminal.mouse = true;
    terminal_write(drag_on);
}

static bool terminal_is_described(const char *type)
{
    int found;
    if (setupterm(type, STDOUT_FILENO, &found) != OK)
        return false;
    del_curterm(cur_term);
    return true;
}

/* New terminals have types that not every host knows (xterm-kitty, alacritty, foot), but all of
 * them understand what xterm does. Programs that the dashboard starts need that, too. */
static void terminal_choose_type(void)
{
    static const char usual[] = "xterm-256color";
    if (!terminal_is_described(NULL) && terminal_is_described(usual))
        setenv("TERM", usual, 1);
}

/* For a terminal with true colours (COLORTERM) terminfo has a description of its own, which not
 * every system has installed. */
static SCREEN *terminal_start_screen(void)
{
    static const char fewer[] = "-256color";
    const char *name = getenv("TERM"), *colours = getenv("COLORTERM");
    char direct[100];
    size_t len = name != NULL ? strlen(name) : 0, end = sizeof fewer - 1;
    bool true_colours =
        colours != NULL && (strcmp(colours, "truecolor") == 0 || strcmp(colours, "24bit") == 0);
    if (true_colours && len > end && len < sizeof direct && strcmp(name + len - end, fewer) == 0) {
        snprintf(direct, sizeof direct, "%.*s-direct", (int)(len - end), name);
        if (terminal_is_described(direct))
            return newterm(direct, stdout, stdin);
    }
    return newterm(NULL, stdout, stdin);
}

/* What terminals send for a key often differs from what terminfo says about TERM: inside tmux, with
 * PuTTY, or when another program has left the cursor keys in the other mode. */
static void terminal_define_keys(void)
{
    static const struct {
        const char *sequence;
        int key;
    } keys[] = {
        { "\033[A", KEY_UP },
        { "\033OA", KEY_UP },
        { "\033[B", KEY_DOWN },
        { "\033OB", KEY_DOWN },
        { "\033[C", KEY_RIGHT },
        { "\033OC", KEY_RIGHT },
        { "\033[D", KEY_LEFT },
        { "\033OD", KEY_LEFT },
        { "\033[H", KEY_HOME },
        { "\033OH", KEY_HOME },
        { "\033[1~", KEY_HOME },
        { "\033[7~", KEY_HOME },
        { "\033[F", KEY_END },
        { "\033OF", KEY_END },
        { "\033[4~", KEY_END },
        { "\033[8~", KEY_END },
        { "\033[5~", KEY_PPAGE },
        { "\033[6~", KEY_NPAGE },
        { "\033[3~", KEY_DC },
        { "\033[Z", KEY_BTAB },
        { "\033OP", KEY_F(1) },
        { "\033[11~", KEY_F(1) },
        { "\033[[A", KEY_F(1) },
        { "\033[21~", KEY_F(10) },
        { "\033[200~", TERMINAL_PASTE },
    };
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        define_key(keys[i].sequence, keys[i].key);
}

/* Ctrl-C, Ctrl-Z, Ctrl-S and the like are read as keys, because pasted text may contain them. As a
 * signal, Ctrl-Z would also stop the processes of the job in any order, and the shell would take
 * the terminal while it still shows the dashboard. */
static void terminal_take_control_keys(void)
{
    struct termios modes;
    if (tcgetattr(STDIN_FILENO, &modes) != 0)
        return;
    modes.c_lflag &= ~(tcflag_t)(ISIG | IEXTEN);
    modes.c_iflag &= ~(tcflag_t)(IXON | ICRNL);
    tcsetattr(STDIN_FILENO, TCSANOW, &modes);
    def_prog_mode();
}

bool terminal_open(bool mouse, struct error *error)
{
    setlocale(LC_ALL, "");
    if (!isatty(STDIN_FILENO) || !isatty(STDOUT_FILENO))
        return error_set(
            error, "the dashboard needs a terminal; `slotctl status` works without one");
    terminal.before_known = tcgetattr(STDIN_FILENO, &terminal.before) == 0;
    terminal_choose_type();
    const char *name = getenv("TERM");
    terminal.screen = terminal_start_screen();
    if (terminal.screen == NULL)
        return error_set(error,
            "unknown terminal type TERM=%s; on Debian, the package ncurses-base has the common "
            "ones",
            name != NULL ? name : "");
    if (tigetstr("cup") == NULL || tigetstr("cup") == (char *)-1) {
        endwin();
        delscreen(terminal.screen);
        return error_set(error,
            "the terminal type TERM=%s can't move the cursor; if your terminal can, try "
            "TERM=xterm-256color slotctl",
            name != NULL ? name : "");
    }
    set_term(terminal.screen);
    /* Before its first endwin(), ncurses writes after each move of the cursor. Afterwards it writes
     * each refresh in one piece, which is one packet through ssh instead of a hundred. */
    endwin();
    cbreak();
    noecho();
    nonl();
    nodelay(stdscr, TRUE);
    keypad(stdscr, TRUE);
    terminal_define_keys();
    intrflush(stdscr, FALSE);
    terminal_take_control_keys();
    set_escdelay(ESCAPE_WAIT_MS);
    curs_set(0);
    if (mouse)
        terminal_start_mouse();
    terminal_write(paste_on);
    terminal_prepare_restore();
    terminal.open = 1;
    terminal_watch_crashes();
    return true;
}

void terminal_close(void)
{
    if (!terminal.open)
        return;
    if (terminal.mouse)
        terminal_write(drag_off);
    terminal_write(paste_off);
    curs_set(1);
    endwin();
    terminal.open = 0;
    terminal_forget_crashes();
    delscreen(terminal.screen);
    terminal.screen = NULL;
    if (terminal.before_known)
        tcsetattr(STDIN_FILENO, TCSADRAIN, &terminal.before);
}

void terminal_leave(void)
{
    if (terminal.mouse)
        terminal_write(drag_off);
    terminal_write(paste_off);
    endwin();
}

void terminal_return(void)
{
    reset_prog_mode(); /* in the background, this stops the job before it writes to the terminal */
    if (terminal.mouse)
        terminal_write(drag_on);
    terminal_write(paste_on);
    terminal_resize();
    clearok(curscr, TRUE);
    refresh();
    keypad(stdscr, TRUE); /* otherwise ncurses does this only after reading the first key */
}

/* The job may also include the make or script that started this process, and the shell takes the
 * terminal back as soon as one of them has stopped. So the terminal is restored first. */
void terminal_suspend(void)
{
    struct sigaction stop = { .sa_handler = SIG_DFL }, before;
    terminal_leave();
    sigaction(SIGTSTP, &stop, &before);
    kill(0, SIGTSTP);
    sigaction(SIGTSTP, &before, NULL);
    terminal_return();
}

void terminal_resize(void)
{
    struct winsize size;
    if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_row > 0 && size.ws_col > 0)
        resizeterm(size.ws_row, size.ws_col);
    clearok(curscr, TRUE);
}

/* Reads single bytes, because those after the end are for ncurses. */
bool terminal_read_paste(struct buffer *text, size_t most)
{
    static const struct bytes end = BYTES("\033[201~");
    int waiting = 0;
    char byte;
    while (ioctl(STDIN_FILENO, FIONREAD, &waiting) == 0 && waiting > 0 &&
           read(STDIN_FILENO, &byte, 1) == 1) {
        if (text->len <= most + end.len)
            buffer_append_char(text, byte);
        terminal.paste_end =
            byte == end.data[terminal.paste_end] ? terminal.paste_end + 1 : byte == end.data[0];
        if (terminal.paste_end == end.len) {
            terminal.paste_end = 0;
            text->len -= end.len;
            return true;
        }
    }
    return false;
}

bool terminal_copy(struct bytes text)
{
    static unsigned char encoded[COPY_MAX / 3 * 4 + 8];
    if (text.len > COPY_MAX)
        return false;
    EVP_EncodeBlock(encoded, (const unsigned char *)text.data, (int)text.len);
    terminal_write("\033]52;c;");
    terminal_write((const char *)encoded);
    terminal_write("\a");
    return true;
}

bool terminal_is_utf8(void)
{
    return strcmp(nl_langinfo(CODESET), "UTF-8") == 0;
}

bool terminal_has_quadrants(void)
{
    const char *name = getenv("TERM");
    return terminal_is_utf8() && (name == NULL || strncmp(name, "linux", 5) != 0);
}
