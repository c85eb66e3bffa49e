/* All command families. A new one is a .c file that ends in its table, and a line here. */
#include "server/command/command_list.h"

#define COMMAND_FAMILIES(FAMILY)                                                                   \
    FAMILY(acl_commands)                                                                           \
    FAMILY(bitfield_commands)                                                                      \
    FAMILY(bitmap_commands)                                                                        \
    FAMILY(client_commands)                                                                        \
    FAMILY(cluster_commands)                                                                       \
    FAMILY(command_commands)                                                                       \
    FAMILY(commandlog_commands)                                                                    \
    FAMILY(config_commands)                                                                        \
    FAMILY(connection_commands)                                                                    \
    FAMILY(debug_commands)                                                                         \
    FAMILY(dump_commands)                                                                          \
    FAMILY(expire_commands)                                                                        \
    FAMILY(flush_commands)                                                                         \
    FAMILY(function_commands)                                                                      \
    FAMILY(geo_commands)                                                                           \
    FAMILY(geo_search_commands)                                                                    \
    FAMILY(hash_commands)                                                                          \
    FAMILY(hash_expire_commands)                                                                   \
    FAMILY(hash_random_commands)                                                                   \
    FAMILY(hotkeys_commands)                                                                       \
    FAMILY(hyperloglog_commands)                                                                   \
    FAMILY(info_commands)                                                                          \
    FAMILY(generic_commands)                                                                       \
    FAMILY(json_array_commands)                                                                    \
    FAMILY(json_get_commands)                                                                      \
    FAMILY(json_scalar_commands)                                                                   \
    FAMILY(json_set_commands)                                                                      \
    FAMILY(latency_commands)                                                                       \
    FAMILY(lcs_commands)                                                                           \
    FAMILY(databases_commands)                                                                     \
    FAMILY(lolwut_commands)                                                                        \
    FAMILY(list_commands)                                                                          \
    FAMILY(list_move_commands)                                                                     \
    FAMILY(list_pop_commands)                                                                      \
    FAMILY(memory_commands)                                                                        \
    FAMILY(migrate_commands)                                                                       \
    FAMILY(module_commands)                                                                        \
    FAMILY(monitor_commands)                                                                       \
    FAMILY(object_commands)                                                                        \
    FAMILY(save_commands)                                                                          \
    FAMILY(shutdown_commands)                                                                      \
    FAMILY(pubsub_commands)                                                                        \
    FAMILY(replication_commands)                                                                   \
    FAMILY(scan_commands)                                                                          \
    FAMILY(script_commands)                                                                        \
    FAMILY(set_combine_commands)                                                                   \
    FAMILY(set_commands)                                                                           \
    FAMILY(set_random_commands)                                                                    \
    FAMILY(slot_migration_commands)                                                                \
    FAMILY(sort_commands)                                                                          \
    FAMILY(stream_add_commands)                                                                    \
    FAMILY(stream_claim_commands)                                                                  \
    FAMILY(stream_commands)                                                                        \
    FAMILY(stream_delete_commands)                                                                 \
    FAMILY(stream_group_commands)                                                                  \
    FAMILY(stream_info_commands)                                                                   \
    FAMILY(stream_producer_commands)                                                               \
    FAMILY(stream_read_commands)                                                                   \
    FAMILY(string_commands)                                                                        \
    FAMILY(string_condition_commands)                                                              \
    FAMILY(string_many_commands)                                                                   \
    FAMILY(transaction_commands)                                                                   \
    FAMILY(zset_combine_commands)                                                                  \
    FAMILY(zset_commands)                                                                          \
    FAMILY(zset_pop_commands)                                                                      \
    FAMILY(zset_random_commands)                                                                   \
    FAMILY(zset_range_commands)

#define DECLARE_FAMILY(name) extern const struct command name[];
COMMAND_FAMILIES(DECLARE_FAMILY)

#define LIST_FAMILY(name) name,
const struct command *const command_families[] = { COMMAND_FAMILIES(LIST_FAMILY) NULL };
