#include "console/model/refusals.h"

#include "common/text.h"
#include "console/client/reply.h"
#include "console/model/permission.h"
#include <stdlib.h>

enum { LATELY_S = 3 }; /* replicas retry every second */

/* One entry of the log. Missing fields are empty. */
struct refusal {
    struct bytes reason, object, user, age, client;
};

static struct refusal refusals_read(const redisReply *entry)
{
    struct refusal refusal = {};
    const struct {
        const char *name;
        struct bytes *value;
    } fields[] = { { "reason", &refusal.reason }, { "object", &refusal.object },
        { "username", &refusal.user }, { "age-seconds", &refusal.age },
        { "client-info", &refusal.client } };
    struct bytes name;
    for (size_t i = 0; i + 1 < entry->elements; i += 2)
        for (size_t f = 0; f < sizeof fields / sizeof *fields; f++)
            if (reply_text(entry->element[i], &name) && bytes_is(name, fields[f].name))
                reply_text(entry->element[i + 1], fields[f].value);
    return refusal;
}

/* Whether the client at the other end has this IP address. */
static bool refusals_is_from(const struct refusal *refusal, const char *ip)
{
    struct bytes line = refusal->client, name, value;
    while (reply_next_client_field(&line, &name, &value))
        if (bytes_is(name, "addr"))
            return value.len > strlen(ip) && memcmp(value.data, ip, strlen(ip)) == 0 &&
                   value.data[strlen(ip)] == ':';
    return false;
}

/* Other clients on the same host may have sent a wrong password, too, but probably not as this
 * user. A replica without a password sends none. */
static bool refusals_is_login_of(const struct refusal *refusal, const struct model_node *replica)
{
    struct model_settings user = {};
    const struct model_settings *own = &replica->settings;
    if (!bytes_is(refusal->user, "default"))
        setting_keep(&user, bytes_of(setting_name(SETTING_PRIMARY_USER)), refusal->user);
    bool gives_none =
        own->known[SETTING_PRIMARY_PASSWORD] && own->values[SETTING_PRIMARY_PASSWORD][0] == '\0';
    return bytes_is(refusal->reason, "auth") && own->known[SETTING_PRIMARY_USER] && !gives_none &&
           strcmp(user.values[SETTING_PRIMARY_USER], own->values[SETTING_PRIMARY_USER]) == 0;
}

static bool refusals_is_replication(const struct refusal *refusal)
{
    return bytes_is(refusal->reason, "command") &&
           (bytes_is(refusal->object, "psync") || bytes_is(refusal->object, "sync") ||
               bytes_is(refusal->object, "replconf"));
}

static bool refusals_is_unexplained(const struct model_node *replica, const struct node_id *primary)
{
    return replica->figures.replica && !replica->figures.link_up &&
           replica->figures.link_failure[0] == '\0' && node_id_equal(&replica->primary, primary);
}

bool refusals_are_wanted(const struct model *model, const struct model_node *primary)
{
    for (size_t i = 0; i < model->node_count && !permission_is_refused(primary, PERMISSION_ACL_LOG);
        i++)
        if (refusals_is_unexplained(model->nodes[i], &primary->id))
            return true;
    return false;
}

void refusals_take(struct model *model, struct model_node *primary, const redisReply *log)
{
    for (size_t i = 0; i < model->node_count; i++) {
        struct model_node *replica = model->nodes[i];
        if (!refusals_is_unexplained(replica, &primary->id))
            continue;
        replica->refusal[0] = '\0';
        for (size_t e = 0; e < log->elements && replica->refusal[0] == '\0'; e++) {
            struct refusal refusal = refusals_read(log->element[e]);
            bool login = refusals_is_login_of(&refusal, replica);
            if (refusal.age.len == 0 || strtod(refusal.age.data, NULL) > LATELY_S ||
                !refusals_is_from(&refusal, model_node_host(replica)) ||
                (!login && !refusals_is_replication(&refusal)))
                continue;
            text_print(replica->refusal, sizeof replica->refusal,
                login ? "WRONGPASS for the user %.*s" : "NOPERM: the user %.*s may not run %.*s",
                BYTES_SHOWN(refusal.user, 60), BYTES_SHOWN(refusal.object, 20));
        }
    }
}
