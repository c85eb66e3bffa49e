/* Edits one line: Left, Right, Home, End, Backspace and Ctrl-U work as in a shell, and Up and Down
 * go through the history. The text is kept as the terminal sends it.
 *
 * What is typed may be a command or the name of a key, so a partial text would do harm. If part of
 * the input is rejected, Enter has no effect until the user starts over. */
#include "console/tui/prompt.h"

#include "common/memory.h"
#include "console/tui/binding.h"
#include <limits.h>
#include <ncurses.h>
#include <stdlib.h>
#include <string.h>

enum { PROMPT_HISTORY = 30, CTRL_A = 1, CTRL_E = 5, CTRL_U = 21 };

struct prompt {
    const struct prompt_kind *kind; /* NULL: closed */
    void *context;                  /* owned */
    struct buffer text;             /* NUL-terminated */
    size_t at;                      /* the cursor, in bytes */
    const char *refused;            /* why a part of the text isn't there; NULL: it is complete */
    const char *note;               /* how pasted text was changed; NULL: it wasn't */
    struct {
        const struct prompt_kind *kind;
        char *text;                /* owned */
    } history[PROMPT_HISTORY];     /* newest first */
    int history_count, history_at; /* history_at: the line that is shown; -1: a new one */
};

struct prompt *prompt_new(void)
{
    return memory_alloc_zeroed(1, sizeof(struct prompt));
}

void prompt_free(struct prompt *prompt)
{
    if (prompt == NULL)
        return;
    for (int i = 0; i < prompt->history_count; i++)
        free(prompt->history[i].text);
    buffer_free(&prompt->text);
    free(prompt->context);
    free(prompt);
}

bool prompt_is_open(const struct prompt *prompt)
{
    return prompt->kind != NULL;
}

static void prompt_set(struct prompt *prompt, const char *text)
{
    prompt->text.len = 0;
    buffer_append_text(&prompt->text, text);
    buffer_terminate(&prompt->text);
    prompt->at = prompt->text.len;
    prompt->refused = prompt->note = NULL;
}

void prompt_open(
    struct prompt *prompt, const struct prompt_kind *kind, const char *text, void *context)
{
    prompt_close(prompt);
    prompt->kind = kind;
    prompt->context = context;
    prompt->history_at = -1;
    prompt_set(prompt, text);
}

void prompt_close(struct prompt *prompt)
{
    free(prompt->context);
    prompt->context = NULL;
    prompt->kind = NULL;
}

static void prompt_remember(struct prompt *prompt)
{
    if (prompt->text.len == 0 ||
        (prompt->kind->is_secret != NULL && prompt->kind->is_secret(prompt->text.data)))
        return;
    if (prompt->history_count == PROMPT_HISTORY)
        free(prompt->history[--prompt->history_count].text);
    memmove(&prompt->history[1], &prompt->history[0],
        (size_t)prompt->history_count++ * sizeof prompt->history[0]);
    prompt->history[0].kind = prompt->kind;
    prompt->history[0].text = memory_copy_text(prompt->text.data);
}

static void prompt_recall(struct prompt *prompt, int by)
{
    int at = prompt->history_at + by;
    while (at >= 0 && at < prompt->history_count && prompt->history[at].kind != prompt->kind)
        at += by;
    if (at >= prompt->history_count)
        return;
    prompt->history_at = at < 0 ? -1 : at;
    prompt_set(prompt, at < 0 ? "" : prompt->history[at].text);
}

/* The length of the character that ends at `at`, with its continuation bytes in UTF-8. */
static size_t prompt_bytes_before(const struct prompt *prompt, size_t at)
{
    size_t n = at > 0;
    while (n > 0 && n < at && ((unsigned char)prompt->text.data[at - n] & 0xc0) == 0x80)
        n++;
    return n;
}

/* The length of the character that begins at `at`. */
static size_t prompt_bytes_after(const struct prompt *prompt, size_t at)
{
    size_t n = at < prompt->text.len;
    while (n > 0 && at + n < prompt->text.len &&
           ((unsigned char)prompt->text.data[at + n] & 0xc0) == 0x80)
        n++;
    return n;
}

static void prompt_insert(struct prompt *prompt, struct bytes text)
{
    size_t most = prompt->kind->most > 0 ? prompt->kind->most : PROMPT_MAX;
    struct buffer *all = &prompt->text;
    if (text.len > most || all->len > most - text.len)
        prompt->refused = "the input is too long and was truncated; Ctrl-U clears it";
    else if (memchr(text.data, '\0', text.len) != NULL)
        prompt->refused = "a NUL byte can't be pasted; Ctrl-U clears the input";
    else if (!prompt->kind->lines && memchr(text.data, '\n', text.len) != NULL)
        prompt->refused = "several lines can't be pasted here; Ctrl-U clears the input";
    if (prompt->refused != NULL)
        return;
    buffer_reserve(all, text.len + 1);
    memmove(all->data + prompt->at + text.len, all->data + prompt->at, all->len - prompt->at);
    memcpy(all->data + prompt->at, text.data, text.len);
    all->len += text.len;
    prompt->at += text.len;
    buffer_terminate(all);
}

static void prompt_erase(struct prompt *prompt)
{
    struct buffer *all = &prompt->text;
    size_t n = prompt_bytes_before(prompt, prompt->at);
    memmove(all->data + prompt->at - n, all->data + prompt->at, all->len - prompt->at);
    prompt->at -= n;
    all->len -= n;
    buffer_terminate(all);
}

/* Closes the prompt first, because the function may open another one. */
static void prompt_run(struct prompt *prompt, struct tui *tui)
{
    const struct prompt_kind *kind = prompt->kind;
    void *context = prompt->context;
    struct buffer text = prompt->text;
    prompt_remember(prompt);
    prompt->text = (struct buffer){};
    prompt->context = NULL;
    prompt_close(prompt);
    if (kind->run != NULL)
        kind->run(tui, context, text.data);
    buffer_free(&text);
    free(context);
}

static void prompt_cancel(struct prompt *prompt, struct tui *tui)
{
    if (prompt->kind->changed != NULL)
        prompt->kind->changed(tui, prompt->context, "");
    prompt_close(prompt);
}

static void prompt_edit(struct prompt *prompt, struct tui *tui, int key)
{
    switch (key) {
    case KEY_BACKSPACE:
        prompt_erase(prompt);
        break;
    case KEY_LEFT:
        prompt->at -= prompt_bytes_before(prompt, prompt->at);
        break;
    case KEY_RIGHT:
        prompt->at += prompt_bytes_after(prompt, prompt->at);
        break;
    case KEY_HOME:
    case CTRL_A:
        prompt->at = 0;
        break;
    case KEY_END:
    case CTRL_E:
        prompt->at = prompt->text.len;
        break;
    case CTRL_U:
        prompt_set(prompt, "");
        break;
    case KEY_UP:
        prompt_recall(prompt, 1);
        break;
    case KEY_DOWN:
        prompt_recall(prompt, -1);
        break;
    case '\t':
        if (prompt->kind->complete != NULL) {
            prompt->kind->complete(tui, &prompt->text);
            prompt->at = prompt->text.len;
        }
        break;
    default:
        if (key == '\0' || (key >= ' ' && key <= UCHAR_MAX)) /* a NUL may be from a paste */
            prompt_insert(prompt, (struct bytes){ &(char){ (char)key }, 1 });
    }
}

static void prompt_tell(const struct prompt *prompt, struct tui *tui)
{
    if (prompt->kind->changed != NULL)
        prompt->kind->changed(tui, prompt->context, prompt->text.data);
}

void prompt_key(struct prompt *prompt, struct tui *tui, int key)
{
    if (key == '\r' && prompt->refused == NULL) {
        prompt_run(prompt, tui);
    } else if (key == KEY_ESCAPE || (key == KEY_BACKSPACE && prompt->text.len == 0)) {
        prompt_cancel(prompt, tui);
    } else {
        prompt_edit(prompt, tui, key);
        prompt_tell(prompt, tui);
    }
}

void prompt_paste(struct prompt *prompt, struct tui *tui, struct bytes text, const char *note)
{
    if (note != NULL && prompt->kind->lines)
        prompt->note = note;
    prompt_insert(prompt, text);
    prompt_tell(prompt, tui);
}

/* Appends the part of the text that fits in this many columns, scrolled so that the cursor is
 * visible. Returns the cursor's column. */
static int prompt_cut_visible(const struct prompt *prompt, int cols, struct buffer *out)
{
    const char *text = prompt->text.data;
    size_t from = prompt->at, to = prompt->at, n;
    int before = 0;
    while ((n = prompt_bytes_before(prompt, from)) > 0 && before < cols - 1) {
        from -= n;
        before++;
    }
    for (int after = 0; (n = prompt_bytes_after(prompt, to)) > 0 && after < cols; after++)
        to += n;
    /* Characters that take two columns may need more. */
    for (;;) {
        out->len = 0;
        buffer_append(out, text + from, prompt->at - from);
        buffer_terminate(out);
        before = draw_text_width(out->data);
        if (before < cols || from == prompt->at)
            break;
        from += prompt_bytes_after(prompt, from);
    }
    buffer_append(out, text + prompt->at, to - prompt->at);
    buffer_terminate(out);
    return before;
}

void prompt_draw(struct prompt *prompt, struct tui *tui, struct area line)
{
    struct buffer visible = {};
    draw_blank(line, 0, 0, theme_style(ROLE_TEXT));
    int left = draw_text(line, 0, 1, theme_style(ROLE_KEY), prompt->kind->label);
    struct area place = { line.y, line.x + left, 1, line.cols - left - 1 };
    if (prompt->refused != NULL) {
        draw_shortened(place, 0, 0, place.cols, theme_style(ROLE_BAD_TEXT), prompt->refused);
        move(place.y, place.x);
        return;
    }
    if (prompt->note != NULL) {
        int cols = draw_text_width(prompt->note);
        cols = cols < place.cols * 2 / 3 ? cols : place.cols * 2 / 3;
        draw_shortened(
            place, 0, place.cols - cols, cols, theme_style(ROLE_WARN_TEXT), prompt->note);
        place.cols -= cols + 1;
    }
    int at = prompt_cut_visible(prompt, place.cols, &visible);
    int end = draw_text(place, 0, 0, theme_style(ROLE_STRONG), visible.data);
    const char *hint = prompt->kind->hint != NULL ? prompt->kind->hint(tui, prompt->text.data) : "";
    draw_shortened(place, 0, end + 2, place.cols - end - 2, theme_style(ROLE_DIM), hint);
    buffer_free(&visible);
    move(place.y, place.x + at);
}
