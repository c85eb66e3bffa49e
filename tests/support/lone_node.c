#include "tests/support/lone_node.h"

#include <criterion/criterion.h>
#include <limits.h>

static void lone_node_make_zeroes(void *context, void *out, size_t len)
{
    (void)context;
    memset(out, 0, len);
}

static struct cluster_replication lone_node_replication(void *context)
{
    (void)context;
    return (struct cluster_replication){ .has_data = true };
}

static size_t lone_node_count_keys(void *context, unsigned slot)
{
    (void)context, (void)slot;
    return 0;
}

static bool lone_node_can_save(void *context)
{
    return true;
}

static bool lone_node_has_unsaved_conf(void *context)
{
    return false;
}

static bool lone_node_has_replica(void *context, const char *ip, int port, bool online)
{
    return true;
}

static size_t lone_node_count_all_keys(void *context)
{
    (void)context;
    return 0;
}

struct cluster *lone_node_create(const char *conf, int64_t node_timeout, int64_t now)
{
    struct cluster_config config = { .node_timeout = node_timeout, .listen = { .bus_port = 2 } };
    struct cluster_host host = { NULL, lone_node_make_zeroes, lone_node_replication,
        lone_node_count_keys, lone_node_count_all_keys, lone_node_can_save,
        lone_node_has_unsaved_conf, lone_node_has_replica };
    struct topology saved;
    struct error error = { "" };
    cr_assert(topology_parse(bytes_of(conf), &saved, &error), "%s", error.text);
    struct cluster *cluster = cluster_create(&config, &host, &saved, now, &error);
    cr_assert_not_null(cluster, "%s", error.text);
    topology_free(&saved);
    return cluster;
}
