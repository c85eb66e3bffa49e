/* A sorted table of accounts, guarded by one mutex. Commands do not need the mutex: a session
 * points to its account, and the account to its user.
 *
 * To change a user, a new struct acl_user replaces the old one. Commands may still read the old one
 * until their turn ends. So a background task waits until all turns have ended once, and then frees
 * the replaced users. */
#include "server/acl/acl_users.h"

#include "common/memory.h"
#include "common/words.h"
#include "server/acl/acl_file.h"
#include "server/config/config.h"
#include "server/pubsub/channel.h"
#include "server/request/condition.h"
#include "server/request/executor.h"
#include "server/store/turn.h"
#include "server/sys/log.h"
#include "server/sys/thread_pool.h"
#include "server/type/name_map.h"
#include <openssl/crypto.h>
#include <pthread.h>
#include <stdlib.h>

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
/* Guarded by mutex: the accounts, and the users that were replaced. */
static struct name_map accounts;
static struct acl_user **retired;
static size_t retired_count;
static bool freeing; /* a task that frees them is queued */

static struct acl_account *default_account; /* never deleted */

/* ---- Users that were replaced ---- */

void acl_users_wait_for_turns(void)
{
    turn_wait_for_all();
}

static void acl_users_free_retired(void *arg)
{
    pthread_mutex_lock(&mutex);
    struct acl_user **users = retired;
    size_t count = retired_count;
    retired = NULL;
    retired_count = 0;
    freeing = false;
    pthread_mutex_unlock(&mutex);
    acl_users_wait_for_turns();
    for (size_t i = 0; i < count; i++)
        acl_user_free(users[i]);
    free(users);
}

/* The mutex is held. */
static void acl_users_retire(struct acl_user *user)
{
    if (executor_count() == 0) {
        acl_user_free(user); /* at the start: no thread can be reading it */
        return;
    }
    retired = memory_resize(retired, (retired_count + 1) * sizeof(struct acl_user *));
    retired[retired_count++] = user;
    if (!freeing)
        thread_pool_run(0, acl_users_free_retired, NULL);
    freeing = true;
}

/* ---- Accounts; the mutex is held ---- */

static struct acl_account *acl_account_create(struct bytes name, struct acl_user *user)
{
    struct acl_account *account = memory_alloc_zeroed(1, sizeof(*account) + name.len + 1);
    memcpy(account->name, name.data, name.len);
    atomic_store(&account->refs, 1);
    atomic_store(&account->user, user);
    atomic_store(&account->unrestricted, acl_user_is_unrestricted(user));
    return account;
}

static void acl_account_release(struct acl_account *account)
{
    if (atomic_fetch_sub(&account->refs, 1) != 1)
        return;
    acl_user_free(atomic_load(&account->user));
    free(account);
}

static struct acl_account *acl_users_find(struct bytes name)
{
    return name_map_find(&accounts, name);
}

static void acl_users_insert(struct acl_account *account)
{
    name_map_add(&accounts, bytes_of(account->name), account);
}

static void acl_users_remove(struct acl_account *account)
{
    name_map_remove(&accounts, bytes_of(account->name));
    atomic_store(&account->deleted, true);
    atomic_store(&account->unrestricted, false);
    acl_account_release(account);
}

/* Whether clients must authenticate is kept as a server condition, so that requests need not look
 * at the default user. */
static void acl_users_update_condition(const struct acl_user *user)
{
    bool open = user->flags & ACL_ON && user->flags & ACL_NOPASS;
    condition_set(CONDITION_PASSWORD, !open);
}

static void acl_account_set_user(struct acl_account *account, struct acl_user *user)
{
    bool all = acl_user_is_unrestricted(user);
    if (!all)
        atomic_store(&account->unrestricted, false);
    struct acl_user *old = atomic_exchange(&account->user, user);
    atomic_store(&account->unrestricted, all);
    if (account == default_account)
        acl_users_update_condition(user);
    acl_users_retire(old);
}

/* ---- Users by name ---- */

bool acl_users_has(struct bytes name)
{
    pthread_mutex_lock(&mutex);
    bool found = acl_users_find(name) != NULL;
    pthread_mutex_unlock(&mutex);
    return found;
}

struct acl_user *acl_users_copy(struct bytes name)
{
    pthread_mutex_lock(&mutex);
    const struct acl_account *account = acl_users_find(name);
    struct acl_user *copy = account ? acl_user_copy(atomic_load(&account->user)) : NULL;
    pthread_mutex_unlock(&mutex);
    return copy;
}

bool acl_users_set(struct bytes name, const struct bytes *words, size_t count, bool *is_new,
    struct buffer *culprit, bool *unmatched, struct error *error)
{
    pthread_mutex_lock(&mutex);
    struct acl_account *account = acl_users_find(name);
    struct acl_user *user =
        account ? acl_user_copy(atomic_load(&account->user)) : acl_user_create();
    *is_new = account == NULL;
    bool done = acl_user_apply_all(user, words, count, culprit, unmatched, error);
    if (!done)
        acl_user_free(user);
    else if (account)
        acl_account_set_user(account, user);
    else
        acl_users_insert(acl_account_create(name, user));
    pthread_mutex_unlock(&mutex);
    return done;
}

bool acl_users_delete(struct bytes name)
{
    pthread_mutex_lock(&mutex);
    struct acl_account *account = acl_users_find(name);
    bool found = account && account != default_account;
    if (found)
        acl_users_remove(account);
    pthread_mutex_unlock(&mutex);
    return found;
}

void acl_users_each(
    void (*visit)(void *arg, const char *name, const struct acl_user *user), void *arg)
{
    pthread_mutex_lock(&mutex);
    struct name_map_cursor cursor = name_map_walk(&accounts);
    for (const struct acl_account *account; (account = name_map_next(&cursor));)
        visit(arg, account->name, atomic_load(&account->user));
    pthread_mutex_unlock(&mutex);
}

static void acl_users_write_user(void *arg, const char *name, const struct acl_user *user)
{
    struct buffer *out = arg;
    buffer_printf(out, "user %s ", name);
    acl_user_describe(user, out);
    buffer_append_char(out, '\n');
}

void acl_users_write(struct buffer *out)
{
    acl_users_each(acl_users_write_user, out);
}

/* ---- Loading all users at once ---- */

static struct acl_loaded_user *acl_loaded_find(const struct acl_loaded *loaded, struct bytes name)
{
    size_t at;
    struct dict_item *item = dict_find(&loaded->names, dict_hash(name), name);
    if (!item)
        return NULL;
    memcpy(&at, dict_extra(&loaded->names, item), sizeof(at));
    return &loaded->items[at];
}

bool acl_loaded_has(const struct acl_loaded *loaded, struct bytes name)
{
    return acl_loaded_find(loaded, name) != NULL;
}

struct acl_user *acl_loaded_add(struct acl_loaded *loaded, struct bytes name)
{
    struct dict_item *item = dict_item_create(0, name, sizeof(loaded->count));
    memcpy(dict_extra(&loaded->names, item), &loaded->count, sizeof(loaded->count));
    dict_insert(&loaded->names, dict_hash(name), item, 0);
    loaded->items = memory_resize(loaded->items, (loaded->count + 1) * sizeof(*loaded->items));
    struct acl_loaded_user *added = &loaded->items[loaded->count++];
    added->name = memory_alloc(name.len + 1);
    memcpy(added->name, name.data, name.len);
    added->name[name.len] = '\0';
    added->user = acl_user_create();
    return added->user;
}

void acl_loaded_free(struct acl_loaded *loaded)
{
    for (size_t i = 0; i < loaded->count; i++) {
        free(loaded->items[i].name);
        acl_user_free(loaded->items[i].user);
    }
    free(loaded->items);
    dict_free(&loaded->names);
    *loaded = (struct acl_loaded){};
}

/* Whether the file has the user as it is now. Then its account, and with it its sessions, can stay:
 * the loaded user is freed. The mutex is held. */
static bool acl_users_keep(const struct acl_account *account, struct acl_loaded *loaded)
{
    struct acl_loaded_user *item = acl_loaded_find(loaded, bytes_of(account->name));
    if (!item)
        return false;
    struct buffer before = {}, after = {};
    acl_user_describe(atomic_load(&account->user), &before);
    acl_user_describe(item->user, &after);
    bool same = bytes_equal(buffer_bytes(&before), buffer_bytes(&after));
    if (same) {
        acl_user_free(item->user);
        item->user = NULL;
    }
    buffer_free(&before);
    buffer_free(&after);
    return same;
}

void acl_users_replace(struct acl_loaded *loaded)
{
    pthread_mutex_lock(&mutex);
    for (size_t i = name_map_count(&accounts); i-- > 0;) {
        struct acl_account *account = name_map_at(&accounts, i);
        if (account != default_account && !acl_users_keep(account, loaded))
            acl_users_remove(account);
    }
    struct acl_user *user = NULL;
    for (size_t i = 0; i < loaded->count; i++) {
        struct acl_loaded_user *item = &loaded->items[i];
        if (strcmp(item->name, default_account->name) == 0)
            user = item->user;
        else if (item->user)
            acl_users_insert(acl_account_create(bytes_of(item->name), item->user));
        item->user = NULL;
    }
    acl_account_set_user(default_account, user ? user : acl_user_create_default());
    pthread_mutex_unlock(&mutex);
    acl_loaded_free(loaded);
}

/* ---- Sessions ---- */

static void acl_session_set_account(struct session *session, struct acl_account *account)
{
    struct acl_account *before = session->account;
    session->account = account;
    if (before)
        acl_account_release(before);
}

void acl_session_begin(struct session *session)
{
    if (default_account) {
        atomic_fetch_add(&default_account->refs, 1);
        acl_session_set_account(session, default_account);
    }
    session->flags &= ~(unsigned)SESSION_AUTHENTICATED;
    if (!(condition_all() & CONDITION_PASSWORD))
        session->flags |= SESSION_AUTHENTICATED;
}

void acl_session_copy(struct session *copy, const struct session *session)
{
    if (session->account)
        atomic_fetch_add(&session->account->refs, 1);
    acl_session_set_account(copy, session->account);
}

void acl_session_end(struct session *session)
{
    acl_session_set_account(session, NULL);
}

/* hash: of the password; NULL: none is needed. */
static bool acl_session_switch_user(
    struct session *session, struct bytes name, const unsigned char *hash)
{
    pthread_mutex_lock(&mutex);
    struct acl_account *account = acl_users_find(name);
    /* An unknown name takes as long as a wrong password. */
    const struct acl_user *user = atomic_load(&(account ? account : default_account)->user);
    bool right = (!hash || acl_user_has_hash(user, hash)) && account && user->flags & ACL_ON;
    if (right)
        atomic_fetch_add(&account->refs, 1);
    pthread_mutex_unlock(&mutex);
    if (right) {
        acl_session_set_account(session, account);
        session->flags |= SESSION_AUTHENTICATED;
    }
    return right;
}

bool acl_session_authenticate(struct session *session, struct bytes name, struct bytes password)
{
    unsigned char hash[ACL_HASH_SIZE];
    acl_hash_password(password, hash); /* outside the mutex, because a long password takes time */
    return acl_session_switch_user(session, name, hash);
}

bool acl_session_log_in(struct session *session, struct bytes name)
{
    return acl_session_switch_user(session, name, NULL);
}

bool acl_default_is_nopass(void)
{
    pthread_mutex_lock(&mutex);
    bool nopass = atomic_load(&default_account->user)->flags & ACL_NOPASS;
    pthread_mutex_unlock(&mutex);
    return nopass;
}

const char *acl_session_user_name(const struct session *session)
{
    return session->account ? session->account->name : "default";
}

static bool acl_session_may_subscribe(void *arg, enum channel_kind kind, struct bytes name)
{
    return acl_check_channel(arg, name, kind == CHANNEL_PATTERN);
}

bool acl_session_must_close(const struct session *session)
{
    if (acl_session_is_deleted(session))
        return true;
    if (acl_session_is_unrestricted(session) || !(session->flags & SESSION_SUBSCRIBED))
        return false;
    pthread_mutex_lock(&mutex); /* the caller may be outside of a turn */
    bool allowed = channel_each_subscription(
        session, acl_session_may_subscribe, atomic_load(&session->account->user));
    pthread_mutex_unlock(&mutex);
    return !allowed;
}

struct close_request {
    uint64_t except; /* ID of a session that stays open */
    struct executor *executor;
    void (*done)(void *arg); /* or NULL */
    void *arg;
};

static void acl_session_close_denied(void *arg, struct session *session)
{
    const struct close_request *request = arg;
    if (session->id != request->except && acl_session_must_close(session))
        session->executor->close(session);
}

static void acl_sessions_end_closing(void *arg)
{
    struct close_request *request = arg;
    if (request->done)
        request->done(request->arg);
    free(request);
}

static void acl_sessions_start_closing(void *arg)
{
    struct close_request *request = arg;
    request->executor->scan_sessions(
        request->executor, acl_session_close_denied, acl_sessions_end_closing, request);
}

void acl_sessions_close_denied(uint64_t except, void (*done)(void *arg), void *arg)
{
    struct close_request *request = memory_alloc(sizeof(*request));
    *request = (struct close_request){ except, NULL, done, arg };
    for (unsigned i = 0; i < executor_count(); i++) {
        struct executor *executor = executor_at(i);
        if (!executor->post || !executor->scan_sessions)
            continue;
        request->executor = executor;
        executor->post(executor, acl_sessions_start_closing, request);
        return;
    }
    acl_sessions_end_closing(request);
}

/* ---- Configuration and start ---- */

/* requirepass is the only password of the default user; if it is empty, the user needs no password.
 */
static void acl_users_apply_requirepass(struct acl_user *user)
{
    struct error error;
    size_t len;
    char *password = config_password(CONFIG_REQUIREPASS, &len);
    acl_user_apply(user, BYTES("resetpass"), &error);
    if (len > 0) {
        struct buffer rule = {};
        buffer_append_char(&rule, '>');
        buffer_append(&rule, password, len);
        acl_user_apply(user, buffer_bytes(&rule), &error);
        OPENSSL_cleanse(rule.data, rule.len);
        buffer_free(&rule);
    } else {
        acl_user_apply(user, BYTES("nopass"), &error);
    }
    free(password);
}

static bool acl_users_on_requirepass(enum config_id id, struct error *error)
{
    pthread_mutex_lock(&mutex);
    struct acl_user *user = acl_user_copy(atomic_load(&default_account->user));
    acl_users_apply_requirepass(user);
    acl_account_set_user(default_account, user);
    pthread_mutex_unlock(&mutex);
    return true;
}

/* Quotes the words of all lines, because patterns may contain characters with a meaning in
 * redis.conf. */
static void acl_users_quote_words(struct bytes line, struct buffer *out)
{
    while (line.len > 0) {
        size_t len = 0;
        while (len < line.len && line.data[len] != ' ' && line.data[len] != '\n')
            len++;
        words_quote(out, (struct bytes){ line.data, len });
        if (len < line.len)
            buffer_append_char(out, line.data[len++]);
        line.data += len;
        line.len -= len;
    }
}

/* Appends the `user` lines for CONFIG REWRITE. There are none if an aclfile is used, or if only the
 * default user exists and equals its defaults. */
static void acl_users_write_to_config(struct buffer *out)
{
    if (config_text_is_set(CONFIG_ACLFILE))
        return;
    struct buffer plain = {}, now = {};
    struct acl_user *user = acl_user_create_default();
    acl_users_apply_requirepass(user);
    acl_users_write_user(&plain, default_account->name, user);
    acl_user_free(user);
    acl_users_write(&now);
    if (!bytes_equal(buffer_bytes(&now), buffer_bytes(&plain)))
        acl_users_quote_words(buffer_bytes(&now), out);
    buffer_free(&plain);
    buffer_free(&now);
}

bool acl_users_init(struct error *error)
{
    struct acl_user *user = acl_user_create_default();
    acl_users_apply_requirepass(user);
    default_account = acl_account_create(BYTES("default"), user);
    acl_users_insert(default_account);
    acl_users_update_condition(user);
    config_on_change(CONFIG_REQUIREPASS, acl_users_on_requirepass);
    config_on_rewrite(acl_users_write_to_config);
    return acl_file_load_config(error);
}
