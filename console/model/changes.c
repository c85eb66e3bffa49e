#include "console/model/changes.h"

#include "console/client/client.h"
#include "console/client/reply.h"
#include <ctype.h>
#include <stdio.h>
#include <unistd.h>

enum {
    NEW_MS = 60000, /* older findings are not attributed to a change, unless one is under way */
    ANSWER_MS = 10000,
    CHANGED_MS = 4000, /* nodes need a moment to settle after a change ends */
};

static const char changes_prefix[] = "slotctl-changes:";

/* Writes "slotctl-changes:HOST:PROCESS:". */
static size_t changes_write_own(char *text, size_t size)
{
    char host[64] = "";
    gethostname(host, sizeof host - 1);
    for (char *c = host; *c != '\0'; c++)
        *c = (char)(isalnum((unsigned char)*c) || *c == '.' ? *c : '-');
    return (size_t)snprintf(text, size, "%s%s:%d:", changes_prefix, host, (int)getpid());
}

void changes_announce(struct model *model, const struct address *nodes, size_t count)
{
    char address[ADDRESS_TEXT_MAX];
    size_t size = sizeof model->changing;
    size_t len = count > 0 ? changes_write_own(model->changing, size) : 0;
    model->changing[len] = '\0';
    for (size_t i = 0; i < count && len + ADDRESS_TEXT_MAX + 1 < size; i++) {
        address_format(address, &nodes[i]);
        len +=
            (size_t)snprintf(model->changing + len, size - len, "%s%s", i > 0 ? "," : "", address);
    }
}

/* A problem affects clients whatever its cause. Moving slots are recognized in other ways. */
static bool changes_may_explain(const struct finding *finding)
{
    return finding->severity != FINDING_PROBLEM && finding->slots == NULL &&
           node_id_is_set(&finding->node);
}

/* Whether an announcement could explain a finding about this node; NULL: any node. */
static bool changes_are_in_question(
    const struct model *model, const struct model_node *node, int64_t now)
{
    for (size_t i = 0; i < model->findings.total; i++) {
        const struct finding *finding = model->findings.items[i];
        if (changes_may_explain(finding) && (finding->under_way || now - finding->since < NEW_MS) &&
            (node == NULL || node_id_equal(&node->id, &finding->node)))
            return true;
    }
    return false;
}

/* Whether `one` should be asked rather than `other`. A console that has restarted a node may not
 * have reconnected to it yet, so nodes with findings come last. */
static bool changes_prefer(const struct model *model, const struct model_node *one,
    const struct model_node *other, int64_t now)
{
    bool in_question = changes_are_in_question(model, other, now);
    if (in_question != changes_are_in_question(model, one, now))
        return in_question;
    return one->figures.clients != other->figures.clients
               ? one->figures.clients < other->figures.clients
               : one->place < other->place;
}

bool changes_are_wanted(const struct model *model, const struct model_node *node, int64_t now)
{
    bool wanted = node->contact == MODEL_ANSWERED && changes_are_in_question(model, NULL, now);
    for (size_t i = 0; wanted && i < model->node_count; i++) {
        const struct model_node *other = model->nodes[i];
        wanted = other == node || other->contact != MODEL_ANSWERED ||
                 changes_prefer(model, node, other, now);
    }
    return wanted;
}

/* The addresses "IP:PORT,IP:PORT" after the third colon of a name. */
static void changes_take_name(struct model *model, struct bytes name)
{
    char text[sizeof model->changing], own[100], *rest = text, *one;
    struct address address;
    struct error error;
    changes_write_own(own, sizeof own);
    if (!bytes_start_with(name, bytes_of(changes_prefix)) || bytes_start_with(name, bytes_of(own)))
        return;
    snprintf(text, sizeof text, "%.*s", BYTES_SHOWN(name, sizeof text - 1));
    for (int colons = 0; colons < 3 && rest != NULL; colons++)
        strsep(&rest, ":");
    while ((one = strsep(&rest, ",")) != NULL) {
        int node = address_parse(bytes_of(one), &address, &error)
                       ? model_find_address(model, &address)
                       : MODEL_NOBODY;
        if (node != MODEL_NOBODY)
            model->nodes[node]->changed_at = client_now();
    }
}

void changes_take(struct model *model, struct bytes client_list, int64_t asked_at)
{
    struct bytes name, value;
    while (client_list.len > 0) {
        struct bytes fields = bytes_cut(&client_list, '\n');
        while (reply_next_client_field(&fields, &name, &value))
            if (bytes_is(name, "name"))
                changes_take_name(model, value);
    }
    model->changes_known_at = asked_at;
}

bool changes_have_restarted(const struct model_node *node)
{
    int64_t started_at = node->figures_at - node->figures.uptime * 1000;
    return node->changed_at != 0 && started_at < node->changed_at + CHANGED_MS;
}

bool changes_explain(const struct model *model, const struct finding *finding, int64_t now)
{
    int node = model_find_id(model, &finding->node);
    if (!changes_may_explain(finding) || node == MODEL_NOBODY)
        return false;
    /* Only a reply ends an announcement: the node that is asked may hang. */
    int64_t changed_at = model->nodes[node]->changed_at;
    int64_t known_at = model->changes_known_at < now ? model->changes_known_at : now;
    return (changed_at != 0 && known_at - changed_at < CHANGED_MS &&
               now - changed_at < CHANGED_MS + ANSWER_MS) ||
           (model->changes_known_at < finding->since && now - finding->since < ANSWER_MS);
}
