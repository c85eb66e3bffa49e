/* The order in which waiters get slots that scripts hold for a long time. */
#include "server/store/slot_queue.h"

#include "server/dispatch/busy_scripts.h"
#include "server/request/executor.h"
#include "server/request/session.h"
#include "server/store/store.h"
#include "server/store/turn.h"
#include "tests/support/wait.h"
#include <pthread.h>

TestSuite(slot_queue, .timeout = 60);

/* Each waiter notes here that it was woken. */
static struct slot_waiter *woken[16];
static int woken_count;

static void note_wake(struct slot_waiter *waiter)
{
    woken[woken_count++] = waiter;
}

#define WAITER { .wake = note_wake }

static struct slot a, b;

static void hold_long(struct slot *slot)
{
    cr_assert(slot_lock_try(&slot->lock));
    slot_lock_hold_long(&slot->lock);
}

Test(slot_queue, first_is_woken_first)
{
    struct slot_waiter first = WAITER, second = WAITER, third = WAITER;
    hold_long(&a);
    slot_queue_join(&first, &a.lock);
    slot_queue_join(&second, &a.lock);
    slot_queue_join(&third, &a.lock);
    cr_assert_eq(woken_count, 0);
    slot_lock_release(&a.lock);
    cr_assert(woken_count == 1 && woken[0] == &first);
    slot_queue_leave(&second); /* its client has gone */
    cr_assert_eq(woken_count, 1);
    slot_queue_leave(&first);
    cr_assert(woken_count == 2 && woken[1] == &third);
    slot_queue_leave(&third);
    cr_assert(!slot_queue_any());
}

/* A waiter doesn't miss a release that comes just before it joins. */
/* The first waiter belongs to a worker that has stopped, and the second to the snapshot thread. */
Test(slot_queue, no_waiter_holds_up_the_others_at_a_shutdown)
{
    struct slot_waiter first = WAITER, second = WAITER, third = WAITER;
    hold_long(&a);
    slot_queue_join(&first, &a.lock);
    slot_queue_join(&second, &a.lock);
    slot_lock_release(&a.lock);
    cr_assert_eq(woken_count, 1);
    slot_queue_wake_all();
    cr_assert(woken_count == 2 && woken[1] == &second);
    slot_queue_join(&third, &a.lock);
    cr_assert(woken_count == 3 && woken[2] == &third);
    slot_queue_leave(&first);
    slot_queue_leave(&second);
    slot_queue_leave(&third);
}

Test(slot_queue, who_waits_for_a_free_lock_is_woken_at_once)
{
    struct slot_waiter waiter = WAITER;
    slot_queue_join(&waiter, &a.lock);
    cr_assert_eq(woken_count, 1);
    slot_queue_leave(&waiter);
    slot_queue_join(&waiter, &slot_queue_all);
    cr_assert_eq(woken_count, 2);
    slot_queue_leave(&waiter);
}

/* It waited for `a` first, so it is before the one that has only waited for `b`. */
Test(slot_queue, place_is_that_of_the_first_question)
{
    struct slot_waiter both = WAITER, other = WAITER;
    hold_long(&a);
    hold_long(&b);
    slot_queue_join(&both, &a.lock);
    slot_queue_join(&other, &b.lock);
    slot_lock_release(&a.lock);
    slot_queue_join(&both, &b.lock);
    woken_count = 0;
    slot_lock_release(&b.lock);
    cr_assert(woken_count == 1 && woken[0] == &both);
    slot_queue_leave(&both);
    cr_assert(woken_count == 2 && woken[1] == &other);
    slot_queue_leave(&other);
}

Test(slot_queue, scripts_wait_for_those_who_asked_earlier)
{
    struct slot *slots[] = { &a };
    struct slot_waiter reader = WAITER, script = WAITER, late = WAITER;
    cr_assert(!slot_queue_must_wait(&script, slots, 1));
    hold_long(&a);
    slot_queue_join(&reader, &a.lock);
    slot_lock_release(&a.lock);
    cr_assert(slot_queue_must_wait(&script, slots, 1));
    cr_assert(!slot_queue_must_wait(&late, (struct slot *[]){ &b }, 1), "it needs another slot");
    slot_queue_leave(&reader);
    cr_assert(woken_count == 2 && woken[1] == &script);
    cr_assert(!slot_queue_must_wait(&script, slots, 1));
    slot_queue_leave(&script);
}

/* A snapshot, say, waits for a moment without scripts. */
Test(slot_queue, no_script_begins_before_those_who_need_all_slots)
{
    struct slot *slots[] = { &a };
    struct slot_waiter all = {}, script = WAITER, other = WAITER;
    hold_long(&b);
    slot_queue_join(&all, &slot_queue_all);
    cr_assert(slot_queue_must_wait(&script, slots, 1));
    slot_lock_release(&b.lock);
    cr_assert(slot_queue_must_wait(&script, slots, 1));
    woken_count = 0;
    slot_queue_leave(&all);
    cr_assert(woken_count == 1 && woken[0] == &script);
    cr_assert(!slot_queue_must_wait(&script, slots, 1));
    cr_assert(!slot_queue_must_wait(&other, (struct slot *[]){ &b }, 1),
        "scripts wait beside each other");
    slot_queue_leave(&script);
}

/* Otherwise each command that leaves would wake all of them again. */
Test(slot_queue, those_who_wait_for_something_else_are_passed_over)
{
    struct slot *slots[] = { &a };
    struct slot_waiter both = WAITER, script = WAITER, reader = WAITER;
    hold_long(&b);
    slot_queue_reserve(&both, (struct slot *[]){ &a, &b }, 2);
    slot_queue_join(&both, &b.lock);
    cr_assert(slot_queue_must_wait(&script, slots, 1), "the slot is reserved");
    slot_queue_join(&reader, &a.lock);
    cr_assert(woken_count == 1 && woken[0] == &reader);
    slot_queue_leave(&reader);
    cr_assert_eq(woken_count, 1);
    slot_lock_release(&b.lock);
    cr_assert(woken_count == 2 && woken[1] == &both);
    slot_queue_leave(&both);
    cr_assert(woken_count == 3 && woken[2] == &script);
    slot_queue_leave(&script);
}

static void *lock_within_command(void *executor)
{
    executor_lock_slot(executor, &a);
    slot_lock_release(&a.lock);
    return NULL;
}

/* Otherwise the command would wait behind the script, and the script for the end of the batch. */
Test(slot_queue, a_command_that_waits_halfway_gives_up_the_places_of_its_batch)
{
    static struct executor executor;
    static struct session session = { .executor = &executor };
    struct slot *slots[] = { &a };
    struct slot_waiter script = WAITER;
    pthread_t thread;
    executor.run.client = &session;
    session_wait_for(&session, &a.lock);
    session_keep_queues(&session, &a.lock);
    cr_assert(slot_queue_must_wait(&script, slots, 1));
    hold_long(&a);
    pthread_create(&thread, NULL, lock_within_command, &executor);
    wait_until(5000, !slot_queue_must_wait(&script, slots, 1));
    slot_lock_release(&a.lock);
    slot_queue_leave(&script);
    pthread_join(thread, NULL);
    session_leave_queues(&session, true);
}

static void *take_lock(void *arg)
{
    slot_lock_acquire(arg);
    slot_lock_release(arg);
    return NULL;
}

Test(slot_queue, threads_wait_in_the_queue)
{
    pthread_t thread;
    struct slot *slots[] = { &a };
    struct slot_waiter script = WAITER;
    hold_long(&a);
    pthread_create(&thread, NULL, take_lock, &a.lock);
    wait_until(5000, slot_queue_any());
    cr_assert(slot_queue_must_wait(&script, slots, 1));
    slot_lock_release(&a.lock);
    pthread_join(thread, NULL);
    cr_assert(woken_count == 1 && woken[0] == &script);
    slot_queue_leave(&script);
}

/* KEYS waits like this. If it were woken at once, its worker would try it again without a pause. */
Test(slot_queue, who_needs_all_slots_sleeps_until_a_script_without_keys_has_ended)
{
    struct running_script script = {};
    struct slot_waiter waiter = WAITER;
    busy_script_enter(&script);
    slot_queue_join(&waiter, &slot_queue_all);
    cr_assert_eq(woken_count, 0);
    busy_script_leave(&script);
    cr_assert_eq(woken_count, 1);
    slot_queue_leave(&waiter);
}

static atomic_bool stopped;

static void *stop_turns(void *arg)
{
    turn_stop_all();
    atomic_store(&stopped, true);
    turn_resume_all();
    return NULL;
}

/* A script that has changed data is suspended between two turns. */
Test(slot_queue, stopping_all_turns_waits_for_suspended_commands)
{
    pthread_t thread;
    struct turn_runner *runner = turn_runner_create();
    struct slot_waiter waiter = {};
    turn_begin(runner);
    hold_long(&a);
    turn_suspend_command();
    turn_end(runner);
    pthread_create(&thread, NULL, stop_turns, NULL);
    wait_until(5000, slot_queue_any());
    cr_assert(!turn_try_stop_all(&waiter));
    turn_begin(runner); /* other turns continue */
    turn_end_command();
    cr_assert(!atomic_load(&stopped));
    slot_lock_release(&a.lock);
    turn_end(runner);
    pthread_join(thread, NULL);
    cr_assert(atomic_load(&stopped));
    cr_assert(turn_try_stop_all(&waiter));
    turn_resume_all();
    cr_assert(!slot_queue_any());
}
