/* Creates findings, and provides the texts that many kinds share. */
#include "console/model/finding.h"

#include "common/memory.h"
#include "common/text.h"
#include "console/client/node.h"
#include "console/model/findings.h"
#include "console/model/format.h"
#include "console/model/model.h"
#include "console/model/poll.h"
#include "console/model/slot_load.h"
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

struct finding *finding_add(struct findings *findings, const struct finding_row *row,
    const struct model *model, int node, const char *format, ...)
{
    struct finding *finding = memory_alloc_zeroed(1, sizeof *finding);
    MEMORY_RESERVE(findings->items, findings->capacity, findings->total + 1);
    findings->items[findings->total] = finding;
    finding->row = row;
    finding->severity = row->severity;
    finding->setting = SETTING_COUNT;
    finding->order = (unsigned)findings->total++;
    if (node != MODEL_NOBODY) {
        if (row->note_if_no_slots && model->nodes[node]->slot_count == 0)
            finding->severity = FINDING_NOTE;
        finding->node = model->nodes[node]->id;
        model_node_name(model, node, finding->name, sizeof finding->name);
    }
    va_list args;
    va_start(args, format);
    text_vprint(finding->text, sizeof finding->text, format, args);
    va_end(args);
    return finding;
}

void finding_set_slots(struct finding *finding, const struct slot_set *set)
{
    finding->slots = memory_copy(set, sizeof *set);
}

void finding_advise(struct finding *finding, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    text_vprint(finding->advice, sizeof finding->advice, format, args);
    va_end(args);
}

struct bytes finding_cut_sentence(struct bytes *advice)
{
    const char *text = advice->data;
    size_t len = advice->len, next = len;
    int depth = 0;
    for (size_t i = 0; i + 2 < advice->len && next == advice->len; i++) {
        depth += (text[i] == '(') - (text[i] == ')');
        if (depth <= 0 && text[i] == '.' && text[i + 1] == ' ' && text[i + 2] >= 'A' &&
            text[i + 2] <= 'Z') {
            len = i + 1;
            next = i + 2;
        }
    }
    *advice = (struct bytes){ text + next, advice->len - next };
    return (struct bytes){ text, len };
}

/* The model may include a node that is about to join, and doesn't lead to the cluster yet. */
static int finding_rate_entry(const struct model_node *node)
{
    return 2 * (node->view.line_count > 1) + !node->replica;
}

const struct model_node *finding_entry(const struct model *model)
{
    const struct model_node *entry = NULL;
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (node->contact == MODEL_ANSWERED &&
            (entry == NULL || finding_rate_entry(node) > finding_rate_entry(entry)))
            entry = node;
    }
    return entry;
}

struct client_command finding_command(const struct model *model, const struct model_node *node)
{
    return client_command(model->poll != NULL ? model_poll_client(model) : NULL, &node->address);
}

void finding_set_repair(
    struct finding *finding, const struct model *model, enum finding_repair repair, int node)
{
    int subject = model_find_id(model, &finding->node);
    /* Other nodes may not lead to one that has been forgotten. */
    const struct model_node *entry = subject != MODEL_NOBODY && model_is_outsider(model, subject)
                                         ? model->nodes[subject]
                                         : finding_entry(model);
    if (entry == NULL)
        return;
    finding->repair = repair;
    if (node != MODEL_NOBODY)
        finding->repair_node = model->nodes[node]->id;
    finding_advise(finding, "%s fix %s", finding_command(model, entry).text, finding->row->name);
}

struct finding_text finding_describe_unreadable(const struct model *model, int replica)
{
    struct finding_text text;
    int primary = model_find_id(model, &model->nodes[replica]->primary);
    text_print(text.text, sizeof text.text,
        "replica %s (%s) fails every full sync: it probably can't read the RDB format of its "
        "primary %s (%s)",
        finding_node_name(model, replica).text, model->nodes[replica]->figures.version,
        finding_node_name(model, primary).text, model->nodes[primary]->figures.version);
    return text;
}

const char *finding_kill_command(const struct model_node *node)
{
    static const char *const commands[] = { "SCRIPT KILL", "FUNCTION KILL" };
    if (node->contact == MODEL_ANSWERED && node->figures.busy_script[0] != '\0')
        return commands[strcmp(node->figures.busy_script, "function") == 0];
    for (size_t i = 0; i < sizeof commands / sizeof *commands; i++)
        if (strstr(node->trouble, commands[i]) != NULL)
            return commands[i];
    return NULL;
}

void finding_set_kill(
    struct finding *finding, const struct model *model, const struct model_node *node)
{
    const char *command = finding_kill_command(node);
    if (command == NULL)
        return;
    finding_advise(finding, "%s exec %s", finding_command(model, node).text, command);
    finding_set_repair(finding, model, REPAIR_KILL, MODEL_NOBODY);
}

bool finding_has_figures(const struct model_node *node)
{
    return node->figures_at != 0 && node->contact == MODEL_ANSWERED;
}

int64_t finding_counted_memory(const struct model_node *node)
{
    const struct model_figures *figures = &node->figures;
    return figures->memory - (figures->not_evictable > 0 ? figures->not_evictable : 0);
}

struct finding_text finding_why_no_eviction(const struct model_node *node)
{
    struct finding_text why = { "" };
    const char *policy = node->settings.values[SETTING_MAXMEMORY_POLICY];
    bool only_expiring = strncmp(policy, "volatile-", 9) == 0;
    if (strcmp(policy, "noeviction") == 0 || (only_expiring && node->figures.expires == 0))
        text_print(why.text, sizeof why.text, "maxmemory-policy is %s%s", policy,
            only_expiring ? ", but no key has an expiry" : "");
    return why;
}

/* The CPU time per slot, if the node tracks it, is more reliable than a sample of commands. */
unsigned finding_hottest_slot(
    const struct model *model, const struct model_node *node, unsigned *slot)
{
    double sum = 0, most = 0;
    *slot = node->load.slot;
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        double cpu = slot_set_has(&node->slots, s) ? slot_load_of(model, s).cpu : 0;
        sum += cpu > 0 ? cpu : 0;
        if (cpu > most) {
            most = cpu;
            *slot = s;
        }
    }
    return sum > 0 ? (unsigned)(most * 100 / sum) : node->load.slot_percent;
}

int64_t finding_growth(const struct model_node *node, int64_t total, int64_t earlier)
{
    return node->earlier_at[0] != 0 && earlier >= 0 && total > earlier ? total - earlier : 0;
}

/* The limit is never reached if idle clients time out first. */
int64_t finding_clients_full_in(const struct model_node *node)
{
    int64_t now = node->figures.clients, middle = node->earlier[1].clients,
            first = node->earlier[0].clients, ms = node->figures_at - node->earlier_at[0];
    int64_t timeout = setting_number(&node->settings, SETTING_TIMEOUT, 0);
    bool grows = node->earlier_at[0] != 0 && node->earlier_at[0] != node->earlier_at[1] &&
                 now >= middle && middle > first;
    int64_t left = grows ? (node->figures.clients_max - now) * ms / (now - first) / 1000 : -1;
    return timeout > 0 && timeout <= left ? -1 : left;
}

const char *finding_window(struct format *out, const struct model_node *node)
{
    return format_duration(out, node->figures_at - node->earlier_at[0]);
}

const struct finding *finding_explaining(
    const struct findings *findings, const struct node_id *node)
{
    for (size_t i = 0; node_id_is_set(node) && i < findings->total; i++)
        if (findings->items[i]->explains && node_id_equal(&findings->items[i]->node, node))
            return findings->items[i];
    return NULL;
}

struct finding_text finding_node_name(const struct model *model, int node)
{
    struct finding_text name = { "an unknown node" };
    if (node != MODEL_NOBODY)
        model_node_name(model, node, name.text, 64);
    return name;
}

const char *finding_reason(const struct model_node *node)
{
    return client_reason(node->trouble);
}

static struct finding_text finding_loading_state(const struct model_node *node)
{
    struct finding_text state = { "is loading its data" };
    struct format left;
    const struct model_figures *figures = &node->figures;
    if (figures->loading_percent >= 0 && figures->loading_left >= 0) {
        text_print(state.text, sizeof state.text, "is loading its data (%lld %%, about %s left)",
            (long long)figures->loading_percent,
            format_duration(&left, figures->loading_left * 1000));
    }
    return state;
}

/* Other nodes clear a node's failure at its next pong, or after two node timeouts if it is a
 * primary whose slots have not been taken over. */
bool finding_has_just_returned(const struct model_node *node)
{
    enum { NODE_TIMEOUT_MS = 15000, PONG_MS = 5000, RESTART_MS = 3000 };
    int64_t limit =
        2 * setting_number(&node->settings, SETTING_NODE_TIMEOUT, NODE_TIMEOUT_MS) + PONG_MS;
    if (!model_node_responds(node))
        return false;
    if (node->was_unreachable && node->lost_at != 0 && node->lost_at < node->contact_since)
        return node->heard_at - node->contact_since < limit;
    int64_t answering_since =
        MAX(node->contact_since, node->figures_at - node->figures.uptime * 1000);
    if (node->lost_at != 0 && node->lost_at - answering_since > RESTART_MS)
        return false; /* this process was seen before it failed */
    return node->figures_at != 0 && node->figures.uptime >= 0 &&
           node->figures.uptime * 1000 < limit; /* it came back before we polled it */
}

struct finding_text finding_save_elsewhere(
    const struct model *model, const struct model_node *primary)
{
    struct finding_text text = { "" };
    int replica = model_saving_replica(model, primary);
    if (replica == MODEL_NOBODY)
        return text;
    struct finding_text name = finding_node_name(model, replica);
    text_print(text.text, sizeof text.text, "; until then, %s can take over: %s failover %s",
        name.text, finding_command(model, model->nodes[replica]).text, name.text);
    return text;
}

const char finding_not_asked_advice[] =
    "raise the limit on open files for slotctl (ulimit -n), and run slotctl check again";

const char finding_stuck_reasons[] =
    "it may be stopped, swapped out, or busy with one slow command";

struct finding_text finding_node_state(const struct model_node *node)
{
    struct finding_text state = { "is busy with a script" };
    const char *words = "is down";
    if (node->contact == MODEL_SCRIPT_RUNS)
        return state;
    if (node->address.port == 0) { /* "noaddr" in CLUSTER NODES */
        text_print(state.text, sizeof state.text, "has lost its address to another node");
        return state;
    }
    if (node->misplaced && node->contact == MODEL_OTHER_NODE) {
        text_print(state.text, sizeof state.text,
            "can't be reached: the address that it announces, %s:%u, belongs to another node",
            node->address.ip, node->address.port);
        return state;
    }
    if (model_node_is_loading(node))
        return finding_loading_state(node); /* and may have no cluster bus yet */
    if (finding_has_just_returned(node))
        words = "is back, but the other nodes haven't noticed yet";
    else if (node->contact == MODEL_NOT_ASKED)
        words = "can't be polled, and the other nodes report it as failed";
    else if (model_node_responds(node))
        words = "answers, but the other nodes can't reach it";
    else if (node->misplaced)
        words = "is running, but the address that it announces is unreachable";
    else if (node->blocked)
        words = "is running, but can't be reached from here or from its replicas";
    else if (node->health == MODEL_HIDDEN && node->contact == MODEL_NO_ANSWER)
        words = "doesn't answer commands, although other nodes can reach it";
    else if (node->health == MODEL_HIDDEN)
        words = "can't be reached from here, although other nodes can reach it";
    else if (node->unnoticed && node->contact >= MODEL_NO_CONNECTION)
        words = "can't be reached from here";
    else if (node->contact == MODEL_NO_ANSWER)
        words = "accepts connections, but doesn't answer";
    bool reason = node->contact >= MODEL_NO_ANSWER && node->trouble[0] != '\0';
    text_print(state.text, sizeof state.text, "%s%s%.100s%s", words, reason ? " (" : "",
        reason ? finding_reason(node) : "", reason ? ")" : "");
    return state;
}

struct finding_text finding_wrong_address(const struct model *model, int index)
{
    const struct model_node *node = model->nodes[index];
    struct finding_text text;
    text_print(text.text, sizeof text.text,
        "%s answers, but the address that it announces, %s:%u, %s",
        finding_node_name(model, index).text, node->announced.ip, node->announced.port,
        node->at_announced == MODEL_ANNOUNCED_REFUSES  ? "refuses connections"
        : node->at_announced == MODEL_ANNOUNCED_SILENT ? "doesn't answer"
                                                       : "belongs to another node");
    return text;
}
