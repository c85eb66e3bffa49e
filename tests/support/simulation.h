/* Simulates a cluster in one process: the state machines of server/cluster with a simulated clock
 * and network. All random events depend on one seed, so that a failed run can be repeated.
 *
 * The network behaves as TCP does. A connection delivers its packets in order, or breaks. A lost
 * packet is sent again, and delays all that follow it. Packets that meet a cut network arrive when
 * it is healed. When a process is killed, its kernel closes its connections and refuses new ones; a
 * host without power does not answer at all.
 *
 * Of replication only the offset is simulated: it grows at primaries, and replicas copy it. They
 * don't copy a primary that has lost its data, but report that (replication/lost_data.h).
 *
 * A node with the rules of redis-server still considers a primary failed for two node timeouts
 * after it is back, votes for a replica of it although it has let it take writes, and promises
 * nothing. It sends and understands no compact messages.
 *
 * Nodes are numbered from 0. All times are in ms. */
#ifndef TESTS_SUPPORT_SIMULATION_H
#define TESTS_SUPPORT_SIMULATION_H

#include "server/cluster/cluster_command.h"
#include "server/cluster/cluster_state.h"
#include "server/cluster/saved_state.h"

enum {
    SIM_NODES_MAX = 1000,
    SIM_REASON_MAX = 256,
    SIM_PORT = 7000,
    SIM_BUS_PORT = 17000,
    SIM_SYNC_TIME = 500, /* until a new replica is in sync */
    SIM_TIMEOUT = 5000,  /* the node timeout of sim_create_formed */
};

struct sim;

struct sim_options {
    uint64_t seed;
    unsigned nodes, primaries;
    int64_t node_timeout;
    int64_t delay_max; /* of a packet; at least 1 */
    unsigned loss;     /* how many of 1000 packets are lost */
    int migration_barrier;
    uint32_t redis; /* bit i % 32: node i has the rules of redis-server; see above */
    /* For measuring large clusters without faults. sim_create returns the nodes formed and
     * connected, and sim_run doesn't look for conflicts: both would take too long otherwise. */
    bool is_idle;
};

/* ---- Making a cluster ---- */

struct sim *sim_create(const struct sim_options *options); /* nodes that don't know each other */
void sim_free(struct sim *sim);
/* Forms a cluster as `redis-cli --cluster create` does, and returns when all nodes agree on it. */
void sim_form(struct sim *sim);
/* sim_create and sim_form, with short delays and without losses. Node n >= primaries is a replica
 * of node n % primaries. */
struct sim *sim_create_formed(unsigned nodes, unsigned primaries, uint64_t seed);

/* ---- Time ---- */

int64_t sim_now(const struct sim *sim);
/* Advances the time. The test fails as soon as sim_has_conflict is true. */
void sim_run(struct sim *sim, int64_t ms);
/* Runs in steps of 10 ms until the condition holds; false where it still does not after `limit`. */
bool sim_run_until(
    struct sim *sim, bool (*holds)(struct sim *sim, void *context), void *context, int64_t limit);
/* Runs until sim_is_settled; false where it still is not after `limit`. */
bool sim_run_until_settled(struct sim *sim, int64_t limit);

/* ---- The state of the cluster ---- */

/* Whether all nodes run, agree on the owner of each slot, and see no failure. */
bool sim_is_settled(struct sim *sim);
/* Whether two running primaries claim the same slot with the same epoch, which must never happen
 * but for a slot that one of them has just sent away. */
bool sim_has_conflict(struct sim *sim);
/* Whether clients can write there now: it runs, is a primary with slots, and nothing holds it. */
bool sim_takes_writes(struct sim *sim, unsigned node);
/* For how long, since the start, two nodes have taken writes for one slot at the same time; ms. */
int64_t sim_doubled(const struct sim *sim);
/* Why the last sim_is_settled was false, or the conflict; a buffer of SIM_REASON_MAX bytes. */
char *sim_reason(struct sim *sim);
const struct sim_options *sim_options(const struct sim *sim);
uint64_t sim_random(struct sim *sim, uint64_t bound); /* 0 to bound - 1 */

struct cluster *sim_cluster(struct sim *sim, unsigned node); /* NULL where it is killed */
/* What node `at` knows about `node`; NULL where it does not know it. */
struct cluster_node *sim_node_seen_by(struct sim *sim, unsigned at, unsigned node);
/* Whether the node sees itself as a primary with slots. */
bool sim_owns_slots(struct sim *sim, unsigned node);
bool sim_runs(struct sim *sim, unsigned node);  /* neither killed nor paused */
bool sim_is_up(struct sim *sim, unsigned node); /* not killed */
unsigned sim_index(struct sim *sim, const struct node_id *id);
uint64_t sim_offset(struct sim *sim, unsigned node); /* the replication offset */
bool sim_has_keys(struct sim *sim, unsigned node, unsigned slot);
void sim_set_keys(struct sim *sim, unsigned node, unsigned slot, bool keys);
/* Slots that an atomic migration has granted. The test keeps this set. The source takes no writes
 * to such a slot while it is in doubt, so two claims with one epoch are no conflict. */
struct slot_set *sim_granted(struct sim *sim);
bool sim_writes_are_paused(struct sim *sim, unsigned node);

/* After a test has called a function on sim_cluster(), this sends the messages and does everything
 * else that the node asks for. */
void sim_apply_effects(struct sim *sim, unsigned node);
/* CLUSTER SETSLOT at `node`, with the ID of `other` as the last argument. Returns false with an
 * error where the node refuses. */
bool sim_set_slot(struct sim *sim, unsigned node, unsigned slot, enum cluster_setslot action,
    unsigned other, struct error *error);

/* ---- Faults ---- */

void sim_kill(struct sim *sim, unsigned node); /* SIGKILL */
/* The host stops at once, and loses what was not synced to its disk. */
void sim_cut_power(struct sim *sim, unsigned node);
/* After one of these: its next start finds nodes.conf, but no data. */
void sim_lose_data(struct sim *sim, unsigned node);
void sim_start(struct sim *sim, unsigned node);  /* after sim_kill or sim_cut_power */
void sim_pause(struct sim *sim, unsigned node);  /* SIGSTOP */
void sim_resume(struct sim *sim, unsigned node); /* SIGCONT */
/* Cuts (or joins again) the network in one direction. */
void sim_cut(struct sim *sim, unsigned from, unsigned to, bool cut);
void sim_isolate(struct sim *sim, unsigned node); /* cuts it off from all others, both ways */
void sim_heal(struct sim *sim);                   /* ends all cuts */
void sim_reset_connections(struct sim *sim, unsigned node);
/* The node's address refuses connections although the process runs, as a firewall may do. */
void sim_refuse(struct sim *sim, unsigned node, bool refuse);
/* Whether the node's append-only file takes writes. A replica doesn't notice by itself that its
 * disk is read-only. */
enum sim_disk {
    SIM_DISK_WORKS,
    SIM_DISK_FULL,
    SIM_DISK_HANGS,
    SIM_DISK_READ_ONLY,
    SIM_DISK_STATES
};
void sim_set_disk(struct sim *sim, unsigned node, enum sim_disk disk);
/* The node, a replica, has received writes that it has not applied yet. */
void sim_hold_back(struct sim *sim, unsigned node, bool behind);
/* The node begins a shutdown that never ends. */
void sim_begin_shutdown(struct sim *sim, unsigned node);
/* Connections that the node tries to open get no answer. */
void sim_drop_connects(struct sim *sim, unsigned node, bool drop);

#endif
