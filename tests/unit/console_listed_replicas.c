/* Which entries in a primary's INFO confirm an offset for its replicas, 7004 and 7005. */
#include "console/model/build.h"
#include "console/model/listed_replicas.h"
#include "tests/support/fake_cluster.h"
#include "tests/support/scratch.h"

enum { FIRST = 1, SECOND = 2, OFFSET = 100 };

#define AHEAD ",state=online,offset=100,lag=0"
#define BEHIND ",state=online,offset=99,lag=9"
#define AT_7004 "ip=127.0.0.1,port=7004"
#define ELSEWHERE "ip=10.0.0.9,port=6379"

static struct model *model;
static struct listed_replicas listed;

static void begin(void)
{
    model = model_build_new();
    fake_cluster_create(model, "0-5460", "10923-16383");
}

static void end(void)
{
    model_build_free(model);
}

TestSuite(console_listed_replicas, .init = begin, .fini = end);

static bool confirm(uint64_t members, const char *first, const char *second)
{
    listed_replicas_match(model, &model->nodes[fake_cluster_find(model, 7001)]->id,
        bytes_of(scratch_printf("slave0:%s\r\nslave1:%s\r\n", first, second)), &listed);
    return listed_replicas_confirm(&listed, members, OFFSET);
}

Test(console_listed_replicas, a_member_with_its_own_entry_depends_on_no_other)
{
    cr_expect(confirm(FIRST, ELSEWHERE BEHIND, AT_7004 AHEAD));
    cr_expect_not(confirm(FIRST, ELSEWHERE AHEAD, AT_7004 BEHIND));
    cr_expect_not(confirm(SECOND, ELSEWHERE BEHIND, AT_7004 AHEAD));
}

Test(console_listed_replicas, entries_behind_nat_are_counted)
{
    cr_expect_not(confirm(FIRST, ELSEWHERE AHEAD, ELSEWHERE BEHIND));
    cr_expect_not(confirm(FIRST, AT_7004 BEHIND, AT_7004 AHEAD));
    cr_expect_not(confirm(0, ELSEWHERE AHEAD, ELSEWHERE AHEAD));
    cr_expect(confirm(FIRST, ELSEWHERE AHEAD, ELSEWHERE AHEAD));
    cr_expect(confirm(FIRST | SECOND, ELSEWHERE AHEAD, ELSEWHERE BEHIND));
}

Test(console_listed_replicas, a_tool_does_not_count_but_a_long_host_name_does)
{
    const char *named = scratch_printf("ip=%0200d,port=1" AHEAD, 0);
    cr_expect(confirm(FIRST, "ip=10.0.0.9,port=0" BEHIND, named));
    cr_expect_not(confirm(FIRST | SECOND, "ip=10.0.0.9,port=0" AHEAD, ELSEWHERE BEHIND));
}
