/* What the model knows about one node: what it reports about itself and about the others. */
#ifndef CONSOLE_MODEL_NODE_H
#define CONSOLE_MODEL_NODE_H

#include "console/model/settings.h"
#include "console/model/view.h"
#include <stdint.h>

enum {
    MODEL_FAR_BEHIND_BYTES = 1 << 20, /* a replica with a smaller lag counts as in sync */
    MODEL_HISTORY = 120,
    MODEL_VERSION_MAX = 48,
    MODEL_DATABASES_MAX = 64,                  /* databases with keys, per node */
    MODEL_CERTIFICATE_NEAR_S = 14 * 24 * 3600, /* one that expires sooner has to be renewed */
};

/* The outcome of the last attempt to poll a node. These numbers are stored in recordings. */
enum model_contact {
    MODEL_CLIENTS_FULL = -1, /* it accepts no more clients (maxclients) */
    MODEL_NOT_ASKED,         /* not yet, or slotctl may not open more files */
    MODEL_ANSWERED,
    MODEL_LOGIN_REFUSED,   /* it rejects the user or password */
    MODEL_COMMAND_REFUSED, /* the user may not run the commands that the console needs, or the node
                              accepts no clients from here (protected-mode) */
    MODEL_TLS_REFUSED,     /* one side refuses the other's certificate, or doesn't use TLS */
    MODEL_SCRIPT_RUNS,     /* a long-running script or function makes it answer BUSY */
    MODEL_NO_ANSWER,       /* it accepts connections, but doesn't answer within the limit */
    MODEL_NO_CONNECTION,   /* for a reason other than those below */
    MODEL_PORT_CLOSED,     /* its host refuses connections; not used for a mapped address */
    MODEL_OTHER_NODE,      /* another node answers at its address */
};

/* What was found at the address that a node announces, if it is polled at another one. These
 * numbers are stored in recordings. */
enum model_announced {
    MODEL_ANNOUNCED_NO_FAULT,
    MODEL_ANNOUNCED_REFUSES,    /* the port is closed */
    MODEL_ANNOUNCED_OTHER_NODE, /* another server answers */
    MODEL_ANNOUNCED_SILENT,     /* nothing answers */
};

/* The health of a node, worst last. */
enum model_health {
    MODEL_UNKNOWN,   /* not asked, see MODEL_NOT_ASKED */
    MODEL_UP,        /* answers us, and no node reports it as pfail or fail */
    MODEL_LOADING,   /* answers, but is loading its data or syncing from its primary */
    MODEL_CUT_OFF,   /* answers, but is a replica without a connection to its primary */
    MODEL_REFUSING,  /* answers, but refuses slotctl or its commands, or is busy with a script */
    MODEL_SUSPECTED, /* answers us, but another node reports it as pfail or fail */
    MODEL_HIDDEN,    /* doesn't answer us, but other nodes still get answers from it */
    MODEL_SILENT,    /* doesn't answer us; the other nodes don't report it as fail */
    MODEL_FAILED,    /* the other nodes report it as fail */
};

/* A ring of samples, one for each poll; the newest is at [(next - 1) mod MODEL_HISTORY]. */
struct model_history {
    float samples[MODEL_HISTORY];
    unsigned next, count;
};
/* The sample from `ago` polls ago, where the newest is 0. Returns 0 if there is none. */
float model_history_at(const struct model_history *history, unsigned ago);
void model_history_add(struct model_history *history, double sample);

/* The implementations of JSON. They share the format of documents, but the same command can have
 * different effects. */
enum model_json { MODEL_JSON_NONE, MODEL_JSON_SLOTD, MODEL_JSON_VALKEY, MODEL_JSON_REDIS };

/* After appendonly is enabled, nothing can be loaded from the append-only file until its first
 * rewrite has succeeded. */
enum model_aof {
    MODEL_AOF_UNKNOWN,
    MODEL_AOF_OFF,
    MODEL_AOF_INCOMPLETE,
    MODEL_AOF_UNCERTAIN, /* it is being rewritten, and may be either incomplete or complete */
    MODEL_AOF_COMPLETE,
};

enum { MODEL_CERT_SERVER, MODEL_CERT_CLIENT, MODEL_CERT_CA, MODEL_CERTS };

/* Figures from INFO; -1 if the node doesn't report one. */
struct model_figures {
    int64_t keys, expires;   /* of all databases */
    int64_t average_ttl;     /* ms, of the keys with an expiry; 0: not known */
    int64_t expiring_hashes; /* hashes with expiring fields; the key goes with its last field */
    int64_t expired;         /* keys, since its start */
    int64_t loaded_expired;  /* keys of the last RDB file that it has read */
    int64_t keys_margin;     /* by this much, `keys` may differ from the count at `offset` */
    int64_t memory, memory_peak, memory_max, memory_rss; /* bytes; max 0: no limit */
    int64_t memory_swapped;                              /* bytes; -1: not reported */
    int64_t host_memory;                                 /* bytes that its host has */
    int64_t dataset;                                     /* bytes of keys and values alone */
    int64_t not_evictable;                               /* bytes that don't count toward max */
    int64_t client_memory, replica_memory;               /* bytes of their buffers */
    int64_t clients, clients_max, connections_total, connections_rejected;
    int64_t bus_connections;
    int64_t commands_total; /* sent by clients; excludes those from a primary */
    int64_t hits, misses, evicted;
    int64_t evicted_as_replica, written_as_replica; /* since its last full sync; only from slotd */
    int64_t migrate_sockets; /* they stay open for 10 seconds after a MIGRATE */
    int64_t offset;          /* replication offset; of a replica, how much it has processed */
    int64_t uptime;          /* seconds */
    int64_t clock_us;        /* since 1970, by the node's clock */
    bool loading, syncing;   /* reading its data; getting a full sync */
    int64_t loading_percent, loading_left; /* while loading; seconds */
    int64_t loading_since;                 /* seconds since 1970, by its own clock */
    int64_t replicas;                      /* connected replicas */
    int64_t replicated_bytes;              /* received from primaries since its start */
    int64_t full_syncs, partial_syncs;     /* served to its replicas */
    int64_t backlog_size, backlog_used;    /* bytes */
    int64_t backlog_start;                 /* the offset of its first byte */
    int64_t good_replicas;                 /* as min-replicas-to-write counts; -1: not counted */
    int64_t noreplicas_errors;             /* writes that it has refused for that reason */
    bool writes_paused;                    /* by CLIENT PAUSE, or for a failover */
    bool save_failed, append_failed;       /* the last RDB file; the last write to the AOF */
    bool rewrite_failed;                   /* the last rewrite of the AOF, which is enabled */
    /* A random ID that slotd gives a shard's data when its primary starts empty, or "none". Other
     * servers leave it empty. */
    char origin[41];
    /* Unless its configuration was edited. Only slotd reports this; otherwise both are false. */
    bool restarts_with_aof, restarts_without_aof;
    bool lacks_config_file; /* what CONFIG SET changes is lost in a restart */
    enum model_aof aof;
    int64_t saves;                     /* RDB files written since its start; -1: it doesn't say */
    int64_t saved_at, unsaved_changes; /* seconds since 1970; since the last RDB file */
    int64_t is_saving, save_seconds;   /* 1 during a BGSAVE; how long the last one took */
    int64_t loaded_keys;               /* from the last RDB file or full sync that it has read */
    /* slotd: the last file in which it saved its keys before a full sync. */
    char copy_file[256];                      /* empty: none */
    char copy_replid[41];                     /* the history that they belong to */
    int64_t copy_keys, copy_offset, copy_age; /* the age is in seconds */
    int64_t previous_copy_age;                /* of the file before that one */
    /* slotd: it has replaced a restarted primary, and discarded at least this many changes. */
    int64_t discarded_changes, takeover_age_ms;
    int64_t libraries; /* function libraries */
    struct model_certificate {
        bool loaded;
        int64_t left; /* seconds; 0: it has expired */
    } certificates[MODEL_CERTS];
    bool tls_transition; /* tls-cluster-transition */
    int64_t slow_fsyncs; /* how often writes have waited for an fsync */
    /* For its atomic slot migrations to other nodes: their slots, the bytes of their
     * buffers (Valkey), and why the last one failed, if that was recent. */
    int64_t exporting_slots, export_memory;
    char export_failure[160];
    unsigned export_failed_slot; /* the first slot of that migration; slotd doesn't report it */
    bool replica;
    bool link_up;           /* a replica is connected to its primary */
    bool json_used;         /* slotd: it has stored JSON documents since it started */
    bool idmp_used;         /* slotd: it has streams with idempotent IDs */
    enum model_json json;   /* meaningless while `version` is empty */
    bool has_rejected;      /* since its start, a command from its primary has failed */
    int64_t link_down_for;  /* seconds; -1: it is up */
    bool info_refused;      /* a slotd replica may not run INFO on its primary */
    bool writes_refused;    /* a slotd replica couldn't apply a command or a snapshot */
    bool has_no_offset;     /* a replica of Redis or Valkey that needs a full sync */
    int64_t link_idle;      /* seconds since the primary last sent something */
    char busy_script[12];   /* "script" or "function": it keeps some slots busy; empty: none does */
    char link_failure[256]; /* the reason that a disconnected replica reports; empty: none */
    char version[MODEL_VERSION_MAX]; /* "slotd 0.1.0", "redis 7.0.15" */
    char replid[41];  /* of the replication history to which the offset belongs; empty: none */
    char replid2[41]; /* of its previous history, which it left at second_offset */
    char loaded_replid[41]; /* from the append-only file that slotd loaded; empty: none */
    int64_t loaded_offset;  /* where that file ended */
    bool loaded_aof;        /* slotd has found an append-only file at its start */
    bool loaded_nothing;    /* slotd has loaded no keys, and has had no full sync */
    bool rewrite_pending;   /* an AOF rewrite is running or scheduled */
    bool has_no_aof_base;   /* aof_base_size is 0 */
    bool has_small_aof;     /* aof_current_size is under twice total_net_input_bytes */
    int64_t second_offset;  /* of the first byte of that history that it lacks */
    /* The databases that have keys; a cluster can have several. The count is higher than
     * MODEL_DATABASES_MAX if not all of them are listed. */
    unsigned databases[MODEL_DATABASES_MAX], database_count;
    int64_t first_database_keys; /* those of database 0 */
};

/* Keys of a slot that the node doesn't own. */
struct model_stray {
    uint16_t slot;
    int32_t keys;
};

/* A slot that the node is migrating. As long as its key count falls, the move is in progress. */
struct model_migration {
    bool known; /* false: nothing is known about any slot */
    uint16_t slot;
    int64_t keys;
    int64_t changed_at; /* client_now() when the number of keys last changed; 0: never */
};

enum { MODEL_MIGRATIONS = 16 };

/* A few seconds of PINGs, see ping_sample.h. */
struct model_pings {
    unsigned slow;             /* how many took too long */
    int64_t slow_ms, total_ms; /* the time during which one would have; the length of the sample */
    int64_t poll_ms;           /* the part of total_ms that is a slow poll before the PINGs */
    int64_t longest_ms;
    int64_t ended_at; /* client_now() */
};

/* The result of sampling a busy node's commands, see load_sample.h. */
struct model_load {
    int64_t at; /* client_now() of the sample; 0: not sampled recently */
    unsigned key_percent,
        slot_percent;   /* share of the commands for the busiest key and the busiest slot */
    bool is_of_traffic; /* the percentages are of the bytes of requests and replies instead */
    unsigned key_slot, slot;
    char key[64];            /* its beginning, with escapes for unusual bytes */
    char client[160];        /* with the most traffic, see busiest_client.h; empty: not known */
    unsigned client_percent; /* of the traffic of all clients */
    char obstacle[160];      /* why HOTKEYS could not be used, although the node has it; or empty */
};

/* What a node had when a console on this machine last got an answer from it. It may have changed
 * since, so it is shown with its age, and it never makes a plan count as safe. */
struct model_last_seen {
    int64_t wall;                   /* milliseconds since 1970; 0: it has never been seen */
    char address[ADDRESS_TEXT_MAX]; /* empty: not known */
    char run_id[41];
    char version[MODEL_VERSION_MAX];
    int64_t keys, expires, average_ttl, unsaved_changes, saved_at; /* as in model_figures */
    int64_t evicted, dataset;                                      /* the same */
    unsigned highest_database;                                     /* with keys */
    int64_t missing_keys; /* model_missing_keys() when it could last be compared with its primary */
    char replid[41], replid2[41], origin[41];
    int64_t offset;
    /* When it was started, in milliseconds since 1970, if it has neither loaded data nor been a
     * replica since; otherwise 0. */
    int64_t empty_at;
    unsigned slots, first_slot; /* how many it owned, and the lowest */
    unsigned slots_crc;         /* see lost_keys_crc_slots; 0: not known */
    uint64_t config_epoch;      /* 0: not known */
    bool is_replica;   /* the slots are those of its primary, which was down or had lost data */
    bool had_surplus;  /* see model_has_surplus */
    bool is_split;     /* the node was a last copy, or the primary of one, so their data differed */
    bool is_refilled;  /* that primary had restarted empty, so none of its data was from the copy */
    bool is_remainder; /* it was down, and had lost most slots since its keys were counted */
    enum model_saving saving;
};

/* Keys that a slot move has brought to a node, see guard_is_move_unsaved. */
struct model_move {
    int64_t keys;     /* 0: there is no such move */
    int64_t moved_at; /* seconds since 1970 when it last made progress, by our clock */
    int64_t saves;    /* snapshots that the node had begun when the move was over; -1: not known */
    char run_id[41];  /* of the node at that time */
};

struct model_node {
    struct node_id id;        /* empty: a seed that hasn't answered yet */
    size_t place;             /* in model->by_id */
    struct address address;   /* where we connect to it */
    struct address announced; /* where other nodes connect to it; empty: not known */
    /* After a change of IP address, Redis and Valkey keep reporting the old one as their own. This
     * is the one at which other nodes reach it; empty: the announced one. */
    char new_ip[ADDRESS_IP_MAX];
    bool answers_at_announced; /* for a seed with another address: that has been verified */
    char hostname[ADDRESS_HOST_MAX];

    bool replica;
    struct node_id primary; /* of a replica */
    uint64_t config_epoch;
    struct slot_set slots; /* that it owns, see model_slots_count */
    unsigned slot_count;
    int shard; /* index in model->shards; -1: none (it hasn't answered yet) */

    enum model_health health;
    int64_t health_since; /* client_now() when health last changed */
    enum model_contact contact;
    int64_t contact_since; /* client_now() when contact last changed */
    bool was_unreachable;  /* this console has failed to reach it at least once */
    /* While it doesn't answer us: the newest pong that other nodes had from it when it stopped
     * answering, by their clocks; 0: not known. */
    int64_t last_pong;
    /* It doesn't answer us, and no other node reports it as fail. Either none reports it as pfail,
     * or one still gets its pongs: they may still reach it, or may not have noticed yet. */
    bool unnoticed;
    /* The same, and most nodes have a bus connection to it, which a dead process would have closed.
     * Unlike MODEL_HIDDEN, this is known after a single poll. */
    bool seems_alive;
    /* It is hidden, and no other node can connect to it either, or it doesn't listen on the client
     * port that it announces: that address is wrong. */
    bool misplaced;
    /* It is hidden but not misplaced, and its replicas can't connect to it either. No node suspects
     * it yet. This may be a partition, a firewall or a wrong address. */
    bool blocked;
    /* For a replica: its primary gets acknowledgements from this replica's port at an IP address
     * that no node announces, and gets them from as many replicas as it has. */
    bool listed_elsewhere;
    enum model_announced at_announced;
    char trouble[400];       /* why it doesn't answer; empty: it does */
    int64_t lost_at;         /* client_now() when it became silent or failed; 0: it is neither */
    int64_t heard_at;        /* client_now() of the last answer; 0: never */
    int64_t fresh_until;     /* client_now() when its answers go stale unless new ones arrive */
    int64_t latency_us;      /* of the last PING; -1: no answer */
    bool says_misconf;       /* in reply to that: it refuses writes because it can't save */
    int64_t slowest_poll_ms; /* since the last sample of PINGs */
    struct model_pings pings;
    bool no_failover;
    /* The unfinished `rolling` that has restarted this node, and ended before its full sync;
     * 0: none. Set by last_seen_update(). */
    unsigned unsynced_by;
    /* A slotd replica that has accepted writes from clients, or has evicted keys although it isn't
     * the replica of a full cache. */
    bool has_diverged;
    bool awaits_full_sync; /* rolling will resynchronize it, so its misplaced keys are ignored */

    bool has_view;   /* it has answered CLUSTER NODES */
    int64_t view_at; /* client_now() of that */
    /* client_wall_clock() of that; the view's pong times are on the same clock. */
    int64_t view_wall;
    struct model_view view; /* its CLUSTER NODES */
    /* Another node has reported a new role or epoch for this one, so poll.c polls it early. */
    bool outdated;
    int64_t active_tasks;  /* atomic slot migrations of Redis, in both directions */
    bool has_unsaved_conf; /* its last attempt to write nodes.conf has failed */
    bool says_ok;          /* its cluster_state is ok */
    uint64_t says_epoch;   /* its current epoch */
    bool seed;             /* a user named it: it stays even if no other node knows it */
    bool member; /* it has been in a cluster with other nodes, or was the only one, with slots */

    struct model_figures figures;
    int64_t figures_at; /* client_now() of its last INFO; 0: there are no figures yet */
    /* The figures at two earlier moments, at most MODEL_WINDOW_MS apart, the older first. */
    struct model_figures earlier[2];
    int64_t earlier_at[2];   /* client_now(); 0: none */
    int64_t certificate_end; /* seconds since 1970; 0: it has shown no certificate */
    char run_id[41];
    struct model_last_seen last_seen; /* set by console/operation/last_seen.h */
    /* The same for the node that was last seen with this primary's slots, if it has left the
     * cluster since. */
    struct model_last_seen predecessor;
    struct model_settings settings;
    struct model_migration migrations[MODEL_MIGRATIONS]; /* some of those in progress */
    struct model_stray *strays; /* owned; by slot; as last counted, see key_count.h */
    size_t stray_count, stray_capacity;
    int64_t strays_at;    /* client_now() when it was last asked for all slots, or became known */
    bool strays_unknown;  /* some slots could not be counted then */
    bool refuses_samples; /* it denies the commands that measure the sizes of keys */
    /* The slots without an owner for which it has reported a key count. They may be among the
     * strays. */
    struct slot_set counted;
    /* Keys in slots that it neither owns nor imports, if it doesn't tell which slots these are; as
     * last counted. See model_node_may_hide_keys. */
    int64_t hidden_keys;
    bool hidden_keys_unknown;   /* it may have some, but the last count has failed */
    bool hidden_keys_postponed; /* they can't be counted until a migration or trim has ended */
    /* Slots of others in which it has keys that may be outdated. Only slotd reports them. */
    struct slot_set leftovers;
    /* Redis imports the slots of others in which it has loaded keys. True if, at the last count, the
     * node had loaded an RDB file and had received no key from MIGRATE since its start. */
    bool imported_keys_are_from_rdb;
    struct model_move unsaved_move; /* set by console/operation/move_unsaved.h */
    struct model_load load;
    char refusal[160];  /* why the primary of this replica refuses it, see refusals.h */
    int64_t changed_at; /* client_now() when a console last announced a change to the node */
    struct model_announcer {
        char text[200]; /* the client that last announced one; empty: none */
        int64_t at;     /* client_now() */
        bool trusted;   /* see peer_console.h; only then is changed_at set */
    } announcer;
    bool is_partly_known;         /* it answers, but several polls in a row have ended halfway */
    bool has_lost_keys;           /* its shard has a keys-lost report that isn't dismissed */
    bool has_sent_lost_keys;      /* such a report is about a move out of its shard */
    bool has_sent_uncounted_keys; /* the target of such a move has failed; see move_recount.c */
    bool has_pending_loss;        /* keys are missing, but no loss is reported yet */
    unsigned refused;             /* commands that the user may not run, see permission.h */
    struct model_figures
        rated;               /* the figures at rated_at, from which the next rates are measured */
    int64_t rated_at;        /* client_now() */
    int64_t own_requests;    /* of this console, answered since rated_at; not counted in ops */
    int64_t client_commands; /* of a replica, see probe_commands.h; -1: not known */
    bool has_foreign_keys;   /* a replica has most of its keys outside its shard's slots */
    double ops;              /* client operations per second; -1: not known */
    int64_t lag;             /* of a replica: bytes behind its primary; -1: not known */
    int64_t lag_earlier;     /* the same some time ago; -1: not known */
    int64_t clock_ahead;     /* ms that its clock is ahead of ours; 0: not known */
    int64_t told_lag;        /* `lag` as its primary reports it; -1: waiting for a full sync */
    bool is_listed_twice;    /* by its primary, so told_lag may be that of a sibling */
    int64_t told_lag_at;     /* client_now(); 0: its primary reports nothing */
    bool syncs;              /* a replica that is receiving or waiting for a full sync */
    /* For a replica that has begun a full sync and hasn't been connected since: its primary, and
     * how many full syncs that had served at the time. The ID is empty for other nodes. */
    struct node_id awaited;
    int64_t awaited_syncs;
    struct model_history ops_history, latency_history; /* latency in ms */
    /* Owned; see setting_write_others. Empty unless there is a recording, or it was requested. */
    struct buffer other_settings;
    struct buffer users;       /* owned; see acl_users_write. Read with other_settings */
    struct model_probe *probe; /* its connection and timer; NULL: not polled */
};

enum {
    MODEL_WINDOW_MS = 10000,
    MODEL_RATE_MS = 500, /* rates are measured over at least this time: a few commands within a few
                            milliseconds would look like thousands per second */
};

void model_node_free(struct model_node *node); /* all but its probe */
/* Whether the node has answered within the last `ms` milliseconds. */
bool model_node_is_fresh(const struct model_node *node, int64_t now, int64_t ms);
/* Whether its view counts in the merge: it answers, and the view is at most fresh_ms old. */
bool model_node_is_usable(const struct model_node *node, int64_t now, int64_t fresh_ms);
/* Whether it has replied to the last poll, if only with a refusal. False if it wasn't asked. */
bool model_node_responds(const struct model_node *node);
/* Whether it responds, and is loading its data. */
bool model_node_is_loading(const struct model_node *node);
/* Whether the node is hidden, silent or failed, so that it can't be asked for anything. */
bool model_node_is_lost(const struct model_node *node);
/* Sets the error to the node's address and why it doesn't answer properly. Returns false. */
bool model_node_fail(const struct model_node *node, struct error *error);
/* Whether clients can use the node's slots, as far as the console can know. */
bool model_node_is_serving(const struct model_node *node);
/* What the node writes to disk by itself. An incomplete append-only file doesn't count. */
enum model_saving model_node_saving(const struct model_node *node);
/* The same, but an append-only file doesn't count if a restart is known to ignore it. */
enum model_saving model_node_saving_at_restart(const struct model_node *node);
/* How many connections count toward its maxclients. */
int64_t model_node_count_connections(const struct model_node *node);
bool model_node_is_at_maxclients(const struct model_node *node);
/* Whether the node is known to be slotd. */
bool model_node_is_slotd(const struct model_node *node);
bool model_node_is_valkey(const struct model_node *node);
bool model_node_is_localhost(const char *host);
/* The IP address that identifies its host: the announced one if that is known, because the user may
 * have named a node by another, such as 127.0.0.1. It belongs to the node. */
const char *model_node_host(const struct model_node *node);
/* The announced address, corrected by new_ip; `address` if there is none. */
struct address model_node_peer_address(const struct model_node *node);
/* model_node_host() with the announced port. Unlike `address`, it doesn't depend on what the user
 * has named as the seed. */
struct address model_node_own_address(const struct model_node *node);
/* The address for names and suggested commands. A seed may be a load balancer, which would lead to
 * another node next time. So this is the node's own address, unless the seed is its port on this
 * host, or that address is known to be wrong. */
struct address model_node_shown_address(const struct model_node *node);
bool model_node_shares_host(const struct model_node *one, const struct model_node *other);
/* Whether the node can read the data that the other one sends. It may be unable to if it is older,
 * if it lacks JSON, or if one is Redis and the other Valkey; but Valkey reads Redis up to 7.2. */
bool model_node_reads(const struct model_node *node, const struct model_node *other);
/* The same by their versions alone, such as "redis 7.0.15". True if one of them is empty. */
bool model_version_reads(const char *version, const char *other);
/* Whether this is slotd with rdb-format valkey, which writes all data as Valkey 9.0 does. */
bool model_node_has_valkey_format(const struct model_node *node);
/* The version that the node has reported, or else the one that slotctl remembers. May be empty. */
const char *model_node_last_version(const struct model_node *node);
/* Whether one version is Redis 8 or later, and the other Valkey 8 or later. Valkey takes the internal
 * secret on the cluster bus of Redis for an address, saves it, and then rejects its nodes.conf. */
bool model_version_clashes(const char *version, const char *other);
/* Like model_version_reads, but allows for the rdb-format of the other node. */
bool model_version_reads_node(const char *version, const struct model_node *other);
/* Whether that version could read the present data of a slotd node in either rdb-format, as far as
 * INFO shows. */
bool model_version_reads_slotd(
    const char *version, const struct model_node *other, bool is_valkey_format);
/* Whether the other node is slotd, and has data in the format of Redis that this node can't read:
 * hashes with field expiry, or streams with idempotent IDs. */
bool model_node_lacks_types(const struct model_node *node, const struct model_node *other);
/* Like model_node_reads, but allows for the data that a slotd node has now. */
bool model_node_reads_now(const struct model_node *node, const struct model_node *other);
/* Whether a full sync works even if the replica is older, as long as the primary has no data of a
 * newer kind, such as hash fields with an expiry. */
bool model_version_adapts_sync(const char *primary, const char *replica);
/* Whether the other node supports kinds of data that this one may be unable to read, such as hash
 * field expiration on slotd, or the vector sets of Redis 8. */
bool model_node_reads_only_some(const struct model_node *node, const struct model_node *other);
/* Whether the node reads the other's data, whatever that contains. */
bool model_node_reads_all(const struct model_node *node, const struct model_node *other);
/* Whether it has rejected a replicated command, and continued. slotd would resynchronize. */
bool model_node_has_skipped_writes(const struct model_node *node);
/* Whether it is slotd and, as a replica, has evicted keys or accepted client writes since its last
 * full sync. It may have been promoted since. */
bool model_node_has_own_changes(const struct model_node *node);
/* Whether it has skipped writes, may have done so before a rolling restart (unsynced_by), or has
 * diverged from its primary (has_diverged). */
bool model_node_may_lack_writes(const struct model_node *node);
/* Whether it has a memory limit at which it may evict any key. The application can then do without
 * its keys. */
bool model_node_is_cache(const struct model_node *node);
/* Whether it is known not to evict keys while it is a replica. */
bool model_node_ignores_maxmemory(const struct model_node *node);
/* Whether it is slotd and has stored JSON documents, or has a JSON module: INFO doesn't show
 * whether a module is in use. */
bool model_node_may_have_json(const struct model_node *node);
/* Whether the other node may have JSON documents, and the node is a server without JSON, or may
 * have rejected some of their commands. As a replica, it skips these commands, so it appears to be
 * in sync. */
bool model_node_lacks_json(const struct model_node *node, const struct model_node *other);
/* Whether it is Redis or Valkey, and is known to use repl-diskless-load. A full sync then replaces
 * only the keys in memory, so its RDB file may have others. */
bool model_node_loads_diskless(const struct model_node *node);
/* The same, or that directive can't be read. */
bool model_node_may_load_diskless(const struct model_node *node);
/* Whether it is Redis 7.0.12 to 7.2.1. Once the owner of a slot has not claimed it in a message,
 * these versions accept any node's claim to it, even after they have taken over the slot. */
bool model_node_keeps_unclaimed_slots(const struct model_node *node);
/* Whether it is Redis, or Valkey before 8.1. These start at most one election in four node
 * timeouts, even for a manual failover, and use its votes again during the first two. */
bool model_node_reuses_votes(const struct model_node *node);
/* Whether it is Redis after 8.0. In 8.6, the keys of slots that a node neither owns nor imports are
 * counted by INFO and DBSIZE, but no command lists them, and a restart deletes them. */
bool model_node_may_hide_keys(const struct model_node *node);
/* Whether it answers, and reports a running atomic slot migration. */
bool model_node_is_migrating(const struct model_node *node);
/* Whether its last RDB save, AOF write or AOF rewrite has failed. */
bool model_node_has_disk_error(const struct model_node *node);
/* Whether it is Valkey, which deletes the keys of slots that it neither owns nor imports: 8.1 in a
 * restart, and 9.1 also when it is promoted. */
bool model_node_deletes_strays(const struct model_node *node);
bool model_node_deletes_strays_if_promoted(const struct model_node *node);
bool model_version_deletes_strays_if_promoted(const char *version);
/* How many keys the node had in those of these slots that it doesn't own, when last counted. */
int64_t model_node_count_strays(const struct model_node *node, const struct slot_set *slots);
/* Whether it is Valkey with several databases. After a restart from its RDB file, a replica of 9.1
 * applies writes to database 0 until its primary selects another one. */
bool model_node_may_misplace_keys(const struct model_node *node);
/* Whether the node has keys in databases other than 0. */
bool model_node_has_databases(const struct model_node *node);
/* "up", "loading", "refusing", "suspected", "hidden", "silent", "failed", "not asked" */
const char *model_health_text(enum model_health health);
/* Whether another node's line about this one shows a bus connection. Redis also reports "connected"
 * during each attempt to reconnect to a process that has exited. */
bool model_node_is_linked(const struct model_node *node, const struct model_view_line *line);

#endif
