#include "console/model/busiest_client.h"
#include <criterion/criterion.h>

#define LINE(id, address, name, flags, in, out)                                                    \
    "id=" #id " addr=" address " name=" name " flags=" flags " user=app tot-net-in=" #in           \
    " tot-net-out=" #out "\n"

/* clang-format off */
static const char before[] = LINE(9, "10.0.0.1:1", "old", "N", 900000, 0)
                             LINE(3, "10.0.0.2:1", "web", "N", 100, 100)
                             LINE(4, "10.0.0.3:1", "", "S", 0, 0);
static const char after[] = LINE(9, "10.0.0.1:1", "old", "N", 900400, 0)
                            LINE(3, "10.0.0.2:1", "web", "N", 200, 300)
                            LINE(4, "10.0.0.3:1", "", "S", 0, 50000)
                            LINE(10, "10.0.0.4:1", "slotctl", "N", 0, 50000)
                            LINE(11, "10.0.0.2:2", "web", "N", 150, 150);
/* clang-format on */

Test(busiest_client, connections_of_a_pool_count_together)
{
    struct model_load load = {};
    busiest_client_find(bytes_of(before), bytes_of(after), 1000, &load);
    cr_expect_str_eq(load.client, "10.0.0.2 (name web, user app, 2 connections)");
    cr_expect_eq(load.client_percent, 60);
}

Test(busiest_client, a_name_that_only_begins_like_that_of_slotctl_counts)
{
    struct model_load load = {};
    busiest_client_find(BYTES(LINE(3, "10.0.0.2:1", "slotctl-exporter", "N", 0, 0)),
        BYTES(LINE(3, "10.0.0.2:1", "slotctl-exporter", "N", 500, 500)), 1000, &load);
    cr_expect_eq(load.client_percent, 100);
}

Test(busiest_client, nobody_is_named_if_the_traffic_came_from_closed_connections)
{
    struct model_load load = {};
    busiest_client_find(bytes_of(before), bytes_of(after), 1001, &load);
    busiest_client_find(BYTES(""), BYTES(""), 0, &load);
    cr_expect_str_eq(load.client, "");
}
