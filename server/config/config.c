/* The values in force. Each number is an atomic, so reading it is one load; texts are guarded by a
 * mutex and copied. */
#include "server/config/config.h"
#include "server/config/config_type.h"

#include "common/memory.h"
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

static _Atomic int64_t numbers[CONFIG_NUMBER_COUNT];

static pthread_mutex_t text_mutex = PTHREAD_MUTEX_INITIALIZER;
/* Under text_mutex; a zero follows each text. */
static struct bytes texts[CONFIG_COUNT - CONFIG_NUMBER_COUNT];

/* ---- Single values ---- */

int64_t config_number(enum config_id id)
{
    return atomic_load_explicit(&numbers[id], memory_order_relaxed);
}

enum config_id config_port_id(bool tls)
{
    return config_is(CONFIG_TLS_PORT) && (tls || !config_is(CONFIG_PORT)) ? CONFIG_TLS_PORT
                                                                          : CONFIG_PORT;
}

void config_set_number(enum config_id id, int64_t value)
{
    atomic_store_explicit(&numbers[id], value, memory_order_relaxed);
}

char *config_password(enum config_id id, size_t *len)
{
    pthread_mutex_lock(&text_mutex);
    struct bytes text = texts[id - CONFIG_NUMBER_COUNT];
    char *copy = memory_copy_as_text(text.data, text.len);
    pthread_mutex_unlock(&text_mutex);
    *len = text.len;
    return copy;
}

char *config_text(enum config_id id)
{
    size_t len;
    return config_password(id, &len);
}

bool config_text_is_set(enum config_id id)
{
    pthread_mutex_lock(&text_mutex);
    bool set = texts[id - CONFIG_NUMBER_COUNT].len > 0;
    pthread_mutex_unlock(&text_mutex);
    return set;
}

void config_set_bytes(enum config_id id, struct bytes text)
{
    struct bytes copy = { memory_copy_as_text(text.data, text.len), text.len };
    pthread_mutex_lock(&text_mutex);
    struct bytes old = texts[id - CONFIG_NUMBER_COUNT];
    texts[id - CONFIG_NUMBER_COUNT] = copy;
    pthread_mutex_unlock(&text_mutex);
    free((char *)old.data);
}

void config_set_text(enum config_id id, const char *text)
{
    config_set_bytes(id, bytes_of(text));
}

bool config_is_secret(struct bytes name)
{
    const struct directive *row = directive_find(name);
    return row && row->flags & DIRECTIVE_SECRET;
}

bool config_may_change_while_loading(struct bytes name)
{
    const struct directive *row = directive_find(name);
    return !row || !(row->flags & DIRECTIVE_NOT_LOADING);
}

/* ---- All directives ---- */

/* Some programs set everything that CONFIG GET * shows, except what they know to be immutable in
 * Redis 7.0. So immutable directives from later versions are hidden, as are directives for
 * tests. */
static bool config_is_hidden(const struct directive_name *named)
{
    bool is_alias = named->name == named->row->alias;
    return named->row->flags & (is_alias ? DIRECTIVE_ALIAS_HIDDEN : DIRECTIVE_HIDDEN);
}

/* text: a buffer for the value, which the caller frees. */
static void config_visit(
    const struct directive_name *named, struct buffer *text, config_visit_fn *visit, void *arg)
{
    struct config_value value;
    config_value_read(named->row, &value);
    text->len = 0;
    named->row->type->format(named->row, &value, text);
    config_value_free(&value);
    visit(arg, named->name, text->len ? buffer_bytes(text) : BYTES(""));
}

void config_each(config_wants_fn *wants, config_visit_fn *visit, void *arg)
{
    struct buffer text = {};
    for (const struct directive_name *named = directive_names(); named->name; named++)
        if (!wants || wants(arg, named->name, config_is_hidden(named)))
            config_visit(named, &text, visit, arg);
    buffer_free(&text);
}

void config_visit_one(struct bytes name, config_visit_fn *visit, void *arg)
{
    const struct directive_name *named = directive_find_name(name);
    struct buffer text = {};
    if (named)
        config_visit(named, &text, visit, arg);
    buffer_free(&text);
}

void config_show(enum config_id id, struct buffer *out)
{
    const struct directive *row = config_directives;
    while (row->name && row->id != id)
        row++;
    if (!row->name)
        return;
    struct config_value value;
    config_value_read(row, &value);
    row->type->format(row, &value, out);
    config_value_free(&value);
}
