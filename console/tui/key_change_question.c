#include "console/tui/key_change_question.h"

#include "common/number.h"
#include "common/text.h"
#include "common/words.h"
#include "console/model/format.h"
#include "console/tui/app.h"
#include "console/tui/choice_dialog.h"
#include "console/tui/key_change_command.h"

enum {
    DO_IT = 1,
    SHORT_NAME = 35, /* bytes that fit in one line of the smallest dialog */
    SHOWN_MAX = 2000 /* bytes of a text in a question */
};

/* A text as it is shown in a confirmation, where a long one may be truncated. */
static struct buffer key_change_show(struct bytes text, bool quoted)
{
    struct buffer shown = {};
    struct bytes part = { text.data, text.len < SHOWN_MAX ? text.len : SHOWN_MAX };
    struct format bytes;
    if (quoted)
        words_quote(&shown, part);
    else
        buffer_append(&shown, part.data, part.len);
    if (part.len < text.len)
        buffer_printf(&shown, "... (%s bytes)", format_count(&bytes, (int64_t)text.len));
    buffer_terminate(&shown);
    return shown;
}

/* Shows the words as they will be stored, which may differ from how they were typed: name="Bob"
 * is name=Bob. Quotes remain only around a word that needs them. */
static void key_change_describe_added(const struct key_change *change, struct choice_dialog *dialog)
{
    struct words words = {};
    struct buffer line = {};
    words_split(buffer_bytes(&change->text), &words);
    for (size_t i = 0; i < words.count; i++) {
        buffer_append_text(&line, i > 0 ? " " : "");
        words_quote(&line, words.items[i]);
    }
    struct buffer shown = key_change_show(buffer_bytes(&line), false);
    choice_dialog_add_text(dialog, "%s", shown.data);
    buffer_free(&shown);
    buffer_free(&line);
    words_free(&words);
}

/* Lists the first deletions, or the first of the other commands, one per line. */
static void key_change_list_json(
    const struct key_change *change, bool deletions, struct choice_dialog *dialog)
{
    enum { PART = 60, LISTED_MAX = 6 };
    struct buffer lines = {};
    char line[4 * PART];
    size_t count = 0;
    for (size_t i = 0; i < change->json.count; i++) {
        const struct document_change *command = &change->json.items[i];
        if ((command->kind == DOCUMENT_DELETE) != deletions || ++count > LISTED_MAX)
            continue;
        text_print(line, sizeof line, "%s %.*s%s %s%s%.*s%s", command->command,
            BYTES_SHOWN(buffer_bytes(&command->path), PART), command->path.len > PART ? "..." : "",
            command->index, command->index[0] != '\0' ? " " : "", BYTES_SHOWN(command->value, PART),
            command->value.len > PART ? "..." : "");
        buffer_printf(&lines, "%s%s", count > 1 ? "\n" : "", line);
    }
    if (count > LISTED_MAX)
        buffer_printf(&lines, "\nand %zu more", count - LISTED_MAX);
    buffer_terminate(&lines);
    choice_dialog_add_text(dialog, "%s", lines.data);
    buffer_free(&lines);
}

/* Repeats as a warning what a short screen may cut off: the losses in a list of commands, or the
 * action itself if it follows a long name. */
static void key_change_warn(
    const struct key_change *change, struct choice_dialog *dialog, const char *what)
{
    struct buffer warning = {};
    size_t deleted = 0, replaced = 0;
    for (size_t i = 0; i < change->json.count; i++) {
        deleted += change->json.items[i].kind == DOCUMENT_DELETE;
        replaced += change->json.items[i].replaces_children;
    }
    if (deleted > 0 && replaced > 0)
        buffer_append_text(&warning, "This deletes and replaces values.\n");
    else if (deleted > 0)
        buffer_printf(&warning, "%zu value%s will be deleted.\n", deleted, deleted > 1 ? "s" : "");
    else if (replaced > 0)
        buffer_append_text(&warning, "This replaces arrays or objects.\n");
    if (change->written && change->outdated)
        buffer_append_text(&warning,
            "A client has changed it since you started editing. That change will be lost.\n");
    if (warning.len == 0 && strlen(what) > SHORT_NAME) {
        if (change->kind == KEY_DELETE)
            buffer_printf(&warning, "This deletes the %s.",
                change->type != NULL ? change->type->element : "key");
        else if (change->kind == KEY_EDIT)
            buffer_printf(&warning, "This changes the %s.",
                change->type != NULL ? change->type->element : "value");
        else if (change->kind == KEY_EXPIRE && change->text.len > 0)
            buffer_append_text(&warning, "The key will expire.");
    }
    buffer_terminate(&warning);
    choice_dialog_set_warning(dialog, "%s", warning.data);
    buffer_free(&warning);
}

static void key_change_describe_text(const struct key_change *change, struct choice_dialog *dialog,
    const char *what, const char *text)
{
    const char *kind = change->type != NULL ? change->type->text : "value";
    struct format new, old;
    if (key_change_is_json(change)) {
        choice_dialog_add_text(dialog, "%s will be changed with:", change->name);
        key_change_list_json(change, true, dialog);
        key_change_list_json(change, false, dialog);
    } else if (!change->written) {
        choice_dialog_add_text(dialog, "%s will get this %s:", what, kind);
        choice_dialog_add_text(dialog, "%s", text);
    } else {
        choice_dialog_add_text(dialog, "%s will get the edited %s: %s bytes instead of %s.", what,
            kind, format_count(&new, (int64_t)change->text.len),
            format_count(&old, (int64_t)change->before.len));
    }
}

void key_change_ask(struct tui *tui)
{
    const struct key_change *change = tui->key_change;
    struct choice_dialog *dialog = choice_dialog_new("Change a key");
    struct format ttl;
    int64_t ms;
    char what[sizeof change->name + sizeof change->element_name + 30];
    struct buffer text = key_change_show(buffer_bytes(&change->text), change->quoted);
    key_change_describe(change, what, sizeof what);
    key_change_warn(change, dialog, what);
    switch (change->kind) {
    case KEY_DELETE:
        choice_dialog_add_text(dialog, "%s will be deleted. This can't be undone.", what);
        break;
    case KEY_RENAME:
        choice_dialog_add_text(dialog, "%s will be renamed to %s.", change->name, text.data);
        break;
    case KEY_EXPIRE:
        if (change->text.len == 0)
            choice_dialog_add_text(dialog, "%s will never expire.", change->name);
        else if (number_parse(buffer_bytes(&change->text), &ms))
            choice_dialog_add_text(
                dialog, "%s will expire in %s.", change->name, format_duration(&ttl, ms));
        break;
    case KEY_EDIT:
        key_change_describe_text(change, dialog, what, text.data);
        break;
    case KEY_ADD:
        choice_dialog_add_text(dialog, "%s will get a new %s:", what, change->type->element);
        key_change_describe_added(change, dialog);
        break;
    }
    buffer_free(&text);
    choice_dialog_add_row(
        dialog, CHOICE_NOTHING, -1, "Leave it as it is%s", key_change_reopening(change));
    choice_dialog_add_row(dialog, DO_IT, -1, "%s",
        change->kind == KEY_DELETE ? "Delete"
        : change->kind == KEY_ADD  ? "Add"
                                   : "Change");
    choice_dialog_open(tui, dialog, key_change_run, NULL);
}
