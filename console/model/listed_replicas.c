/* Behind NAT, a member is listed under an address that it doesn't announce, just like a server
 * outside the cluster. Such entries can't be told apart, but they can be counted: if two members
 * are among three entries, and two entries have reached an offset, so has one of the members. */
#include "console/model/listed_replicas.h"

#include "console/client/reply.h"
#include "console/model/finding.h"
#include <stdio.h>

static_assert(MODEL_REPLICAS_MAX <= 64, "the replicas must fit in a 64-bit mask");

bool listed_replicas_parse(struct bytes info, unsigned number, struct listed_replica *entry)
{
    struct bytes value;
    long long port = 0, offset = -1, idle = -1;
    char text[ADDRESS_HOST_MAX + 100];
    snprintf(text, sizeof text, "slave%u", number);
    if (!reply_field(info, text, &value))
        return false;
    snprintf(text, sizeof text, "%.*s", BYTES_SHOWN(value, sizeof text - 1));
    sscanf(text, "ip=%*[^,],port=%lld,state=online,offset=%lld,lag=%lld", &port, &offset, &idle);
    *entry = (struct listed_replica){
        .address.port = (uint16_t)port, .offset = offset, .is_alive = idle == 0 || idle == 1
    };
    sscanf(text, "ip=%45[^,]", entry->address.ip); /* a host name may be longer */
    return true;
}

static void listed_replicas_add_member(
    struct listed_replicas *listed, const struct model_node *node)
{
    struct listed_member *member = &listed->members[listed->count++];
    struct address announced = model_node_peer_address(node);
    unsigned matches = 0, found = 0;
    for (unsigned i = 0; i < listed->unmatched_count; i++) {
        const struct address *address = &listed->unmatched[i].address;
        if (address_equal(address, &node->address) || address_equal(address, &announced)) {
            matches++;
            found = i;
        }
    }
    *member = (struct listed_member){ .node = node, .is_matched = matches == 1 };
    if (member->is_matched) {
        member->offset = listed->unmatched[found].offset;
        listed->unmatched[found] = listed->unmatched[--listed->unmatched_count];
    }
}

/* For a member without an entry of its own. One that has failed sends no acknowledgements. */
static bool listed_replicas_may_include(
    const struct listed_replicas *listed, const struct model_node *node)
{
    if (finding_has_figures(node))
        return node->figures.link_up || (node->syncs && listed->unmatched_count > 0);
    if (node->contact == MODEL_PORT_CLOSED && node->health != MODEL_HIDDEN)
        return false;
    for (unsigned i = 0; i < listed->unmatched_count; i++)
        if (node->health != MODEL_FAILED || !listed->unmatched[i].is_alive)
            return true;
    return false;
}

void listed_replicas_match(const struct model *model, const struct node_id *primary,
    struct bytes info, struct listed_replicas *listed)
{
    struct listed_replica entry;
    listed->count = listed->unmatched_count = 0;
    for (unsigned i = 0; i < MODEL_REPLICAS_MAX && listed_replicas_parse(info, i, &entry); i++)
        if (entry.address.port != 0)
            listed->unmatched[listed->unmatched_count++] = entry;
    for (size_t i = 0; i < model->node_count && listed->count < MODEL_REPLICAS_MAX; i++)
        if (model->nodes[i]->replica && node_id_equal(&model->nodes[i]->primary, primary))
            listed_replicas_add_member(listed, model->nodes[i]);
    for (unsigned i = 0; i < listed->count; i++)
        listed->members[i].may_be_connected =
            listed->members[i].is_matched ||
            listed_replicas_may_include(listed, listed->members[i].node);
}

bool listed_replicas_confirm(const struct listed_replicas *listed, uint64_t members, int64_t offset)
{
    unsigned candidates = 0, behind = 0;
    for (unsigned i = 0; i < listed->count; i++) {
        const struct listed_member *member = &listed->members[i];
        if ((members >> i & 1) == 0)
            continue;
        if (member->is_matched && member->offset >= offset)
            return true;
        candidates += !member->is_matched;
    }
    for (unsigned i = 0; i < listed->unmatched_count; i++)
        behind += listed->unmatched[i].offset < offset;
    return behind < candidates && behind < listed->unmatched_count;
}
