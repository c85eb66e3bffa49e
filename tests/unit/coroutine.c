/* Coroutines: functions that suspend partway and resume later, each on a stack of its own. */
#include "server/sys/coroutine.h"

#include <criterion/criterion.h>
#include <setjmp.h>
#include <string.h>

TestSuite(coroutine, .timeout = 60);

enum { MANY = 20 }; /* more than a thread keeps when they are unused */

/* Suspends itself `steps` times, each time deeper in its stack, and checks on the way back that
 * every frame is as it was. */
struct walk {
    int steps, taken;
    bool ok;
};

static void walk_down(struct walk *walk, int depth)
{
    char frame[1000];
    memset(frame, depth, sizeof(frame));
    if (depth < walk->steps) {
        walk->taken++;
        coroutine_suspend();
        walk_down(walk, depth + 1);
    }
    for (size_t i = 0; i < sizeof(frame); i++)
        walk->ok = walk->ok && frame[i] == (char)depth;
}

static void run_walk(void *arg)
{
    struct walk *walk = arg;
    walk->ok = coroutine_self() != NULL;
    walk_down(walk, 0);
}

Test(coroutine, each_goes_on_where_it_was)
{
    for (int round = 0; round < 3; round++) { /* the stacks are used again */
        struct walk walks[MANY];
        struct coroutine *coroutines[MANY];
        for (int i = 0; i < MANY; i++) {
            walks[i] = (struct walk){ .steps = i };
            cr_assert(coroutine_prepare());
            coroutines[i] = coroutine_run(run_walk, &walks[i]);
            cr_assert_eq(coroutines[i] == NULL, i == 0, "only the first has nothing to wait for");
        }
        for (int left = MANY - 1; left > 0;)
            for (int i = 0; i < MANY; i++)
                if (coroutines[i] && !coroutine_resume(coroutines[i])) {
                    coroutines[i] = NULL;
                    left--;
                }
        for (int i = 0; i < MANY; i++)
            cr_assert(
                walks[i].ok && walks[i].taken == i, "number %d took %d steps", i, walks[i].taken);
    }
    cr_assert_null(coroutine_self());
}

/* As Lua does for its errors. */
static void jump_within_the_stack(void *arg)
{
    int *jumps = arg;
    jmp_buf place;
    for (volatile int i = 0; i < 3; i++) {
        if (setjmp(place) == 0) {
            coroutine_suspend();
            longjmp(place, 1);
        }
        (*jumps)++;
    }
}

Test(coroutine, jumps_within_its_stack_work)
{
    int jumps = 0;
    cr_assert(coroutine_prepare());
    struct coroutine *coroutine = coroutine_run(jump_within_the_stack, &jumps);
    while (coroutine_resume(coroutine))
        ;
    cr_assert_eq(jumps, 3);
}
