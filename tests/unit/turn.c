/* Turns: the iterations of the workers' event loops. turn_stop_all waits until no turn is running,
 * and lets none begin before turn_resume_all. */
#include "server/store/turn.h"

#include "tests/support/wait.h"
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

enum { RUNNERS = 3, STOPS = 200 };

TestSuite(turn, .timeout = 60);

static atomic_bool runners_must_end;
static int counter; /* written by one runner in its turns, and read while all turns are stopped */
static _Atomic int running_turns;
static _Atomic uint64_t finished_turns;

/* A worker under full load: the next turn begins as soon as one has ended. With an argument, its
 * turns change the counter. */
static void *run_turns(void *arg)
{
    struct turn_runner *runner = turn_runner_create();
    while (!atomic_load(&runners_must_end)) {
        turn_begin(runner);
        atomic_fetch_add(&running_turns, 1);
        if (arg)
            counter++;
        for (volatile int i = 0; i < 2000; i++)
            ;
        atomic_fetch_sub(&running_turns, 1);
        turn_end(runner);
        atomic_fetch_add(&finished_turns, 1);
    }
    return NULL;
}

/* The runners are never idle. turn_stop_all must return all the same, after a few turns. */
Test(turn, stop_waits_for_running_turns_only)
{
    pthread_t threads[RUNNERS];
    for (int i = 0; i < RUNNERS; i++)
        pthread_create(&threads[i], NULL, run_turns, i == 0 ? &counter : NULL);
    wait_until(5000, atomic_load(&finished_turns) > 100);
    for (int i = 0; i < STOPS; i++) {
        turn_stop_all();
        uint64_t before = atomic_load(&finished_turns);
        int value = counter;
        cr_assert_eq(atomic_load(&running_turns), 0);
        cr_assert_eq(counter, value);
        cr_assert_leq(
            atomic_load(&finished_turns) - before, RUNNERS, "a turn ran although all were stopped");
        turn_resume_all();
    }
    uint64_t before = atomic_load(&finished_turns);
    wait_until(5000, atomic_load(&finished_turns) > before + 100);
    atomic_store(&runners_must_end, true);
    for (int i = 0; i < RUNNERS; i++)
        pthread_join(threads[i], NULL);
}

static void *stop_repeatedly(void *arg)
{
    for (int i = 0; i < STOPS; i++) {
        turn_stop_all();
        counter++;
        turn_resume_all();
    }
    return NULL;
}

/* Otherwise an increment of the counter would be lost. */
Test(turn, only_one_thread_at_a_time_has_all_turns_stopped)
{
    pthread_t runners[RUNNERS], stoppers[2];
    for (int i = 0; i < RUNNERS; i++)
        pthread_create(&runners[i], NULL, run_turns, NULL);
    for (int i = 0; i < 2; i++)
        pthread_create(&stoppers[i], NULL, stop_repeatedly, NULL);
    for (int i = 0; i < 2; i++)
        pthread_join(stoppers[i], NULL);
    atomic_store(&runners_must_end, true);
    for (int i = 0; i < RUNNERS; i++)
        pthread_join(runners[i], NULL);
    cr_assert_eq(counter, 2 * STOPS);
}

static void *run_long_turns(void *arg)
{
    struct turn_runner *runner = turn_runner_create();
    while (!atomic_load(&runners_must_end)) {
        turn_begin(runner);
        usleep(20000 + (useconds_t)(random() % 60000));
        turn_end(runner);
        atomic_fetch_add(&finished_turns, 1);
    }
    return NULL;
}

/* Hardly ever do so many turns end at about the same time by themselves. */
Test(turn, long_turns_can_be_stopped)
{
    enum { MANY = 16 };
    pthread_t threads[MANY];
    for (int i = 0; i < MANY; i++)
        pthread_create(&threads[i], NULL, run_long_turns, NULL);
    wait_until(5000, atomic_load(&finished_turns) > MANY);
    turn_stop_all();
    turn_resume_all();
    wait_until(5000, turn_try_stop_running());
    turn_resume_all();
    atomic_store(&runners_must_end, true);
    for (int i = 0; i < MANY; i++)
        pthread_join(threads[i], NULL);
}

static atomic_bool is_in_turn;

static void *run_one_turn(void *arg)
{
    struct turn_runner *runner = turn_runner_create();
    turn_begin(runner);
    atomic_store(&is_in_turn, true);
    while (!atomic_load(&runners_must_end))
        usleep(1000);
    turn_end(runner);
    return NULL;
}

/* The cluster bus tries again at each tick. Neither it nor other runners may wait for the end of a
 * single long command. */
Test(turn, nobody_insists_during_a_single_long_turn)
{
    pthread_t thread;
    pthread_create(&thread, NULL, run_one_turn, NULL);
    wait_until(5000, atomic_load(&is_in_turn));
    for (int i = 0; i < 30; i++) /* if its timeout grew each time, it would take weeks */
        cr_assert(!turn_try_stop_running());
    atomic_store(&runners_must_end, true);
    pthread_join(thread, NULL);
    cr_assert(turn_try_stop_running());
    turn_resume_all();
}

static void *wait_for_slot(void *slot)
{
    struct turn_runner *runner = turn_runner_create();
    turn_begin(runner);
    slot_lock_acquire(slot);
    slot_lock_release(slot);
    turn_end(runner);
    return NULL;
}

/* As when a replica applies a write to a slot that a script holds, which needs turns to make
 * progress. */
Test(turn, nobody_insists_while_a_turn_waits_for_a_script)
{
    struct slot_lock slot = {};
    pthread_t thread;
    slot_lock_acquire(&slot);
    slot_lock_hold_long(&slot);
    pthread_create(&thread, NULL, wait_for_slot, &slot);
    wait_until(5000, slot_queue_any());
    for (int i = 0; i < 30; i++) /* if its timeout grew each time, it would take weeks */
        cr_assert(!turn_try_stop_running());
    slot_lock_release(&slot);
    turn_stop_all();
    turn_resume_all();
    pthread_join(thread, NULL);
}

/* A runner's lock can be held before its first turn has been counted. */
Test(turn, a_turn_is_timed_from_when_it_is_first_seen)
{
    turn_watch(turn_runner_create());
    turn_stop_running();
    cr_expect_eq(turn_longest(5000000), 0);
    cr_expect_eq(turn_longest(5000100), 100);
    turn_resume_all();
    cr_expect_eq(turn_longest(5000200), 0);
}
