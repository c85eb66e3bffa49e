/* The table of all directives, for the files of this folder only; others use config.h. */
#ifndef SERVER_CONFIG_CONFIG_TABLE_H
#define SERVER_CONFIG_CONFIG_TABLE_H

#include "server/config/config.h"

enum directive_flag {
    DIRECTIVE_IMMUTABLE = 1,   /* only when the process starts */
    DIRECTIVE_PROTECTED = 2,   /* by CONFIG SET only where enable-protected-configs says so */
    DIRECTIVE_SECRET = 4,      /* a password */
    DIRECTIVE_WORDS = 8,       /* the value has several words */
    DIRECTIVE_NEEDS_HOOK = 16, /* can be changed only if a module has a hook (config_on_change) */
    DIRECTIVE_KEPT = 32,       /* CONFIG REWRITE writes it even if it is the default */
    DIRECTIVE_HIDDEN = 128,    /* CONFIG GET shows it only if asked for this name */
    DIRECTIVE_ALIAS_HIDDEN = 1024, /* the same for its alias */
    DIRECTIVE_NOT_LOADING = 256,   /* can't be changed while the data is being loaded */
    DIRECTIVE_RELOADS =
        2048,                /* names a file, which CONFIG SET reads again even if the name stays */
    DIRECTIVE_IGNORED = 64,  /* accepted and shown, but has no effect: config_ignored.c */
    DIRECTIVE_REFUSED = 512, /* the same, but CONFIG SET says so instead of changing it */
};

enum { DIRECTIVES_MAX = 256 };

struct config_choice {
    const char *name; /* NULL ends an array */
    int64_t value;
};

struct config_type;

struct directive {
    const char *name, *alias; /* alias NULL: none */
    const struct config_type *type;
    enum config_id id; /* of its first value */
    unsigned flags;    /* enum directive_flag */
    int64_t min, max;
    const char *initial; /* the default, as in the file; NULL: initial_number returns it */
    int64_t (*initial_number)(void);
    const struct config_choice *choices;
    /* Whether the text is valid for this directive. */
    bool (*check)(const char *text, struct error *error);
    /* Called with the new value in force, when loading and by CONFIG SET; false with an error
     * refuses it. */
    bool (*apply)(const struct directive *row, struct error *error);
};

/* In the order of their names; the last row has no name. */
extern const struct directive config_directives[];

/* The name or the alias of a directive. */
struct directive_name {
    const char *name;
    const struct directive *row;
};

/* All names in alphabetical order, followed by one that is NULL. Any thread. */
const struct directive_name *directive_names(void);
/* Both search by name or alias, without regard to case; NULL: there is none. */
const struct directive_name *directive_find_name(struct bytes name);
const struct directive *directive_find(struct bytes name);

#endif
