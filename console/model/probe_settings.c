#include "console/model/probe_settings.h"

#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/model/acl_users.h"
#include "console/model/permission.h"
#include "console/model/probe_record.h"
#include "console/model/probe_state.h"
#include <string.h>

enum { SETTINGS_MS = 30000 /* between two requests for a node's directives */ };

/* The replies come in the order of enum setting. If the node refuses CONFIG or lacks the directive,
 * the value becomes unknown: it may be that of an earlier process. */
static void probe_take_setting(void *context, struct client_answer *answer)
{
    struct model_probe *probe = context;
    const redisReply *reply = probe->node->contact == MODEL_OTHER_NODE ? NULL : answer->reply;
    struct model_settings before = probe->node->settings;
    enum setting setting = probe->settings_answered++;
    struct bytes name, value;
    if (answer->error == NULL && reply != NULL && reply->elements == 2 &&
        reply_text(reply->element[0], &name) && reply_text(reply->element[1], &value))
        setting_keep(&probe->node->settings, name, value);
    if (permission_is_denial(reply) ||
        (answer->error == NULL && reply != NULL && reply->elements == 0))
        setting_forget(&probe->node->settings, setting);
    if (answer->reply == NULL || reply_error_is(answer->reply, "BUSY")) {
        probe->is_partial = true;
        probe_ask_settings(probe);
    }
    if (memcmp(&before, &probe->node->settings, sizeof before) != 0)
        probe_keep_settings(probe);
    probe_count_answer(probe, PERMISSION_CONFIG, answer);
}

/* Takes ownership of `text`, which replaces `kept` unless it is empty. */
static void probe_keep_text(struct model_probe *probe, struct buffer *kept, struct buffer text)
{
    if (text.len > 0 && !bytes_equal(buffer_bytes(&text), buffer_bytes(kept))) {
        buffer_free(kept);
        *kept = text;
        probe_keep_settings(probe);
    } else {
        buffer_free(&text);
    }
}

static void probe_take_other_settings(void *context, struct client_answer *answer)
{
    struct model_probe *probe = context;
    struct buffer text = {};
    if (answer->error == NULL && probe->node->contact != MODEL_OTHER_NODE)
        setting_write_others(answer->reply, &text);
    else if (permission_is_denial(answer->reply))
        buffer_append_text(&text, SETTING_OTHERS_DENIED);
    probe_keep_text(probe, &probe->node->other_settings, text);
    probe_count_answer(probe, PERMISSION_CONFIG, answer);
}

static void probe_take_users(void *context, struct client_answer *answer)
{
    struct model_probe *probe = context;
    struct buffer text = {};
    acl_users_write(answer->reply, &text);
    probe_keep_text(probe, &probe->node->users, text);
    probe_count_answer(probe, PERMISSION_USERS, answer);
}

bool probe_has_old_settings(const struct model_probe *probe)
{
    return probe->settings_at == 0 || probe->started - probe->settings_at >= SETTINGS_MS;
}

void probe_ask_directives(struct model_probe *probe, int64_t limit)
{
    probe->settings_at = probe->started;
    probe->settings_answered = 0;
    probe->waiting += SETTING_COUNT;
    probe->node->own_requests += SETTING_COUNT;
    for (unsigned s = 0; s < SETTING_COUNT; s++) {
        client_node_send_words(probe->connection, limit, probe_take_setting, probe, "CONFIG", "GET",
            setting_name(s), NULL);
    }
    if (probe->probing->recording == NULL && !probe->probing->all_settings)
        return;
    probe->waiting += 2;
    probe->node->own_requests += 2;
    client_node_send_words(
        probe->connection, limit, probe_take_other_settings, probe, "CONFIG", "GET", "*", NULL);
    client_node_send_words(probe->connection, limit, probe_take_users, probe, "ACL", "LIST", NULL);
}
