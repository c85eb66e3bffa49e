/* What the JSON commands share: arguments, the search of a key's document, and replies. With a
 * JSONPath, a reply has an element for each match; with a legacy path, it is that of one match. */
#ifndef SERVER_COMMAND_JSON_KEY_H
#define SERVER_COMMAND_JSON_KEY_H

#include "server/dispatch/key.h"
#include "server/json/edit.h"
#include "server/json/text.h"
#include "server/request/command_rows.h"

#define JSON_ROW(name, run, arity, flags, ...) ROW_OF("json", name, run, arity, flags, __VA_ARGS__)
#define JSON_PATH_ARG ARG("path", ARG_STRING)
#define JSON_OPTIONAL_PATH_ARG OPTION("path", ARG_STRING, NULL, NULL)
#define JSON_COST_PATH "O(M) for M values that the path visits"
#define JSON_COST_VALUES "O(M + N) for M values that the path visits, and values of N bytes"

/* A command with one key and one path. It must not be copied or moved. */
struct json_call {
    struct call *call;
    struct key key;
    struct json root; /* the key's; JSON_NONE: the key does not exist */
    struct json_path path;
    struct json_search search;
    struct error error; /* of the search and of edits */
};

/* --- These reply with an error if they fail. --- */

bool json_argument_path(struct call *call, struct bytes text, struct json_path *path);
/* Returns the caller's value, or JSON_NONE. depth: as for json_parse. */
struct json json_argument_value(struct call *call, int index, unsigned *depth);
/* False: there are more than `most` arguments. */
bool json_check_arity(struct call *call, int most);

/* Parses argv[path_index], or the legacy root if there is no such argument; looks up
 * argv[key_index]; and searches its document if it exists. After a success, the caller calls
 * json_call_end. */
bool json_call_begin(struct json_call *json, struct call *call, int key_index, int path_index);
void json_call_end(struct json_call *json);
/* Applies the edit to the matches in an existing key. If it has changed something, the command is
 * journaled, and its name is sent as a keyspace event. */
bool json_call_edit(struct json_call *json, struct json_edit *edit);
/* False: the matches together are larger than a document may be. */
bool json_call_check_size(struct json_call *json);

/* --- Whole commands. --- */

/* Replies for one value or result. */
typedef void json_reply_fn_t(struct reply *reply, struct json value, const void *arg);

/* The cases in which a read command that finds no value replies with null instead of an error. */
enum json_missing {
    JSON_NULL_FOR_KEY = 1,        /* a missing key with a JSONPath */
    JSON_NULL_FOR_LEGACY_KEY = 2, /* a missing key with a legacy path */
    JSON_NULL_FOR_LEGACY_PATH = 4,
};

struct json_query {
    unsigned kinds;   /* enum json_kind: other matches get null, or with a legacy path an error */
    unsigned missing; /* enum json_missing */
    bool reads_all;   /* the work grows with the size of a value: see json_call_check_size */
    json_reply_fn_t *reply;
    const void *arg;
    size_t steps_per_child; /* of each match after the first; only if `kinds` are containers */
};

/* The key is argv[key_index], and the path follows it. A legacy path gets its first match. */
void json_command_query(struct call *call, int key_index, const struct json_query *query);
/* Edits the key argv[1], and replies with the results; a match without one gets null. A legacy path
 * gets the last match of the edit's kinds. `reply` gets the struct json_call as its `arg`. */
void json_command_edit(
    struct call *call, int path_index, struct json_edit *edit, json_reply_fn_t *reply);

/* --- Parts of replies. --- */

void json_reply_text(struct reply *reply, struct json value, const void *unused);
void json_reply_number(struct reply *reply, struct json number, const void *unused);
void json_reply_no_key(struct call *call);
void json_reply_no_path(struct call *call, const struct json_path *path);
/* The last match of these kinds, or the first; NULL after an error reply. */
struct json_match *json_call_choose(struct json_call *json, unsigned kinds, bool last);

/* The steps that the command may take: see json/search.h. */
static inline int64_t json_steps(const struct call *call)
{
    return call_from_client(call) ? JSON_STEPS_MAX : JSON_STEPS_UNLIMITED;
}

/* The document of a key that has one; JSON_NONE if the key does not exist. */
static inline struct json json_of_key(const struct key *key)
{
    return key->entry ? json_from_pointer(entry_value(key->entry)) : JSON_NONE;
}

#endif
