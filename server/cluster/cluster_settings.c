#include "server/cluster/cluster_settings.h"

#include "server/sys/log.h"
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* All directives that the state machine reads, and the fields that get them. Any of them may change
 * while it runs. */
#define SETTING(id, field)                                                                         \
    { id, offsetof(struct cluster_config, field), sizeof(((struct cluster_config *)NULL)->field) }
static const struct cluster_setting {
    enum config_id id;
    size_t offset, size; /* of the field */
} cluster_settings[] = {
    SETTING(CONFIG_CLUSTER_NODE_TIMEOUT, node_timeout),
    SETTING(CONFIG_CLUSTER_PING_INTERVAL, ping_interval),
    SETTING(CONFIG_CLUSTER_REQUIRE_FULL_COVERAGE, require_full_coverage),
    SETTING(CONFIG_CLUSTER_ALLOW_READS_WHEN_DOWN, allow_reads_when_down),
    SETTING(CONFIG_CLUSTER_ALLOW_REPLICA_MIGRATION, allow_replica_migration),
    SETTING(CONFIG_CLUSTER_REPLICA_NO_FAILOVER, replica_no_failover),
    SETTING(CONFIG_CLUSTER_CONFIG_SAVE_BEHAVIOR, survives_failed_save),
    SETTING(CONFIG_CLUSTER_FAILOVER_ON_DISK_FAILURE, failover_on_disk_failure),
    SETTING(CONFIG_CLUSTER_REPLICA_VALIDITY_FACTOR, replica_validity_factor),
    SETTING(CONFIG_CLUSTER_MIGRATION_BARRIER, migration_barrier),
    SETTING(CONFIG_REPL_PING_REPLICA_PERIOD, replica_ping_period),
    SETTING(CONFIG_CLUSTER_ANNOUNCE_IP, announce_ip),
    SETTING(CONFIG_CLUSTER_ANNOUNCE_PORT, announce_port),
    SETTING(CONFIG_CLUSTER_ANNOUNCE_BUS_PORT, announce_bus_port),
    SETTING(CONFIG_CLUSTER_ANNOUNCE_HOSTNAME, announce_hostname),
    SETTING(CONFIG_CLUSTER_ANNOUNCE_HUMAN_NODENAME, announce_names.nodename),
    SETTING(CONFIG_CLUSTER_ANNOUNCE_CLIENT_IPV4, announce_names.client_ipv4),
    SETTING(CONFIG_CLUSTER_ANNOUNCE_CLIENT_IPV6, announce_names.client_ipv6),
    SETTING(CONFIG_PORT, listen.port),
    SETTING(CONFIG_TLS_PORT, other_port),
    SETTING(CONFIG_CLUSTER_ANNOUNCE_TLS_PORT, announce_other_port),
    SETTING(CONFIG_TLS_CLUSTER, tls),
    SETTING(CONFIG_TLS_REPLICATION, tls_replication),
};
enum { CLUSTER_SETTINGS = sizeof(cluster_settings) / sizeof(cluster_settings[0]) };

static uint16_t cluster_settings_configured_bus_port(void)
{
    int64_t port = config_number(CONFIG_CLUSTER_PORT);
    enum config_id base = config_port_id(config_is(CONFIG_TLS_CLUSTER));
    return (uint16_t)(port ? port : config_number(base) + ADDRESS_BUS_PORT_OFFSET);
}

/* The bus stays where it is when `port` is changed later. */
uint16_t cluster_settings_bus_port(void)
{
    static uint16_t first; /* set before the bus thread runs */
    if (first == 0)
        first = cluster_settings_configured_bus_port();
    return first;
}

/* After a change of tls-cluster, a restart would move the bus to another port. If all nodes were
 * restarted, none would find the others. So the present port is set, for CONFIG REWRITE. */
static bool cluster_settings_keep_bus_port(enum config_id id, struct error *error)
{
    if (config_is(CONFIG_CLUSTER_ENABLED) &&
        cluster_settings_bus_port() != cluster_settings_configured_bus_port())
        config_set_number(CONFIG_CLUSTER_PORT, cluster_settings_bus_port());
    return true;
}

/* The size of a field tells its type: all longer ones are strings. */
static void cluster_settings_read_one(const struct cluster_setting *setting, char *field)
{
    char *text;
    switch (setting->size) {
    case sizeof(bool):
        *(bool *)field = config_is(setting->id);
        break;
    case sizeof(uint16_t):
        *(uint16_t *)field = (uint16_t)config_number(setting->id);
        break;
    case sizeof(int):
        *(int *)field = (int)config_number(setting->id);
        break;
    case sizeof(int64_t):
        *(int64_t *)field = config_number(setting->id);
        break;
    default:
        text = config_text(setting->id);
        snprintf(field, setting->size, "%s", text);
        if (setting->id == CONFIG_CLUSTER_ANNOUNCE_IP && strlen(text) >= setting->size)
            log_write(LOG_WARNING,
                "cluster-announce-ip is longer than the %zu characters that the cluster bus can "
                "carry, so this node announces \"%s\". Use cluster-announce-hostname for a long "
                "host name",
                setting->size - 1, field);
        free(text);
    }
}

void cluster_settings_read(struct cluster_config *config)
{
    *config = (struct cluster_config){ .listen.bus_port = cluster_settings_bus_port() };
    for (size_t i = 0; i < CLUSTER_SETTINGS; i++)
        cluster_settings_read_one(
            &cluster_settings[i], (char *)config + cluster_settings[i].offset);
    config->replica_ping_period *= 1000; /* the directive is in seconds */
    if (config->tls) {
        struct cluster_config plain = *config;
        config->listen.port = plain.other_port;
        config->other_port = plain.listen.port;
        config->announce_port = plain.announce_other_port;
        config->announce_other_port = plain.announce_port;
    }
}

void cluster_settings_watch(config_apply_fn *changed)
{
    for (size_t i = 0; i < CLUSTER_SETTINGS; i++)
        config_on_change(cluster_settings[i].id, changed);
    config_on_change(CONFIG_TLS_CLUSTER_TRANSITION, changed);
    config_on_change(CONFIG_TLS_CLUSTER, cluster_settings_keep_bus_port);
    config_on_change(CONFIG_TLS_PORT, cluster_settings_keep_bus_port);
}
