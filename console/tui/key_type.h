/* How the elements of each type of value are read and changed. A command is given as words, of
 * which KEY, ELEMENT, TEXT, EXPIRY, AT, LAST and ADDED are replaced by what struct key_values
 * has. */
#ifndef CONSOLE_TUI_KEY_TYPE_H
#define CONSOLE_TUI_KEY_TYPE_H

#include "common/buffer.h"
#include "common/bytes.h"

struct client_answer;
struct redisReply;

enum {
    KEY_WORDS = 7,
    KEY_ADDED = 64, /* words that the user can give for a new element */
    KEY_ARGUMENTS = KEY_WORDS + KEY_ADDED,
    KEY_COMMANDS = 2
};

/* The last word is followed by NULL if there are fewer than KEY_WORDS. */
struct key_command {
    const char *words[KEY_WORDS];
};

struct key_values {
    struct bytes key, element, text;
    struct bytes expiry; /* without data: commands with EXPIRY are left out */
    const char *at, *last;
    const struct bytes *added;
    size_t added_count; /* at most KEY_ADDED */
};

struct key_type {
    const char *name;    /* as TYPE reports it */
    const char *element; /* what one is called: "field" */
    const char *several; /* "fields" */
    const char *text;    /* which part of it can be changed: "value"; NULL: none */
    /* Reads a page of elements: those from AT to LAST; or, with `scan`, about LAST of them from the
     * cursor AT on, and the answer begins with the next cursor; or, with `newest_first`, LAST of
     * them before the ID AT. */
    struct key_command read;
    bool scan, newest_first;
    bool pairs;                 /* the page has two texts for each element */
    struct key_command present; /* asks for the text; or whether there is such an element: 1 */
    struct key_command taken;   /* whether another element is called TEXT: 1 */
    struct key_command expiry;  /* asks when the element expires; old servers don't support this */
    /* Everything else must stay as it is, including the element's expiry and the key's, which is
     * lost if the key is empty for a moment. */
    struct key_command change[KEY_COMMANDS], remove[KEY_COMMANDS];
    struct key_command add; /* replies 0 if the element already exists */
    const char *added;      /* what the user types for it: "field value" */
    size_t added_words;     /* ADDED has this many words, or in a stream a multiple */
};

/* NULL: it isn't shown as a list of elements. */
const struct key_type *key_type_find(struct bytes name);
/* Writes the arguments of a command, and returns their number; 0: the command has no words, or is
 * left out. */
size_t key_command_fill(const struct key_command *command, const struct key_values *values,
    struct bytes argv[KEY_ARGUMENTS]);
/* The error of an answer about a key, with redirects put into words; NULL: there is none. It is
 * valid as long as the answer. */
const char *key_answer_error(const struct client_answer *answer);
/* Appends the fields and values of a stream's entry as they are shown. `entry` is an element of the
 * reply to XRANGE; nothing is appended if it has another form. */
void key_type_write_entry(const struct redisReply *entry, struct buffer *out);

#endif
