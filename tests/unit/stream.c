/* Streams and the pending entries of their consumer groups. Random changes are made to a stream and
 * to plain arrays; both must have the same content. Clones must not see later changes. */
#include "server/type/stream.h"

#include "server/type/stream_idmp.h"
#include "server/type/stream_usage.h"
#include <criterion/criterion.h>
#include <stdlib.h>

enum { ENTRIES_MAX = 3000, STEPS = 30000, PENDING_MAX = 500 };

static const struct stream_limits limits = { 400, 20 };

/* The stream as a plain array. The entry with the ID N-0 has one field, whose value is N. */
struct expected {
    bool exists[ENTRIES_MAX];
    uint64_t count;
    uint64_t next; /* the number of the next new entry */
};

static struct stream *append_entry(struct stream *stream, struct expected *expected)
{
    char digits[NUMBER_TEXT_MAX];
    struct bytes value = { digits, number_format(digits, (int64_t)expected->next) };
    struct bytes fields[] = { expected->next % 7 ? BYTES("name") : BYTES("other"), value };
    stream = stream_own(stream);
    cr_assert(stream_append(stream, (struct stream_id){ expected->next, 0 }, fields, 1, &limits));
    expected->exists[expected->next++] = true;
    expected->count++;
    return stream;
}

static void expect_entry(struct stream_entry *entry, uint64_t number)
{
    char scratch[2][NUMBER_TEXT_MAX];
    struct bytes name, value;
    int64_t read;
    cr_assert_eq(entry->id.ms, number);
    cr_assert_eq(entry->field_count, 1);
    stream_field(entry, &name, &value, scratch[0], scratch[1]);
    cr_assert(bytes_equal(name, number % 7 ? BYTES("name") : BYTES("other")));
    cr_assert(number_parse(value, &read));
    cr_assert_eq((uint64_t)read, number);
}

static void expect_equal(const struct stream *stream, const struct expected *expected)
{
    struct stream_cursor cursor = stream_walk(stream, STREAM_ID_MIN, STREAM_ID_MAX, false);
    struct stream_entry entry;
    cr_assert_eq(stream->length, expected->count);
    for (uint64_t i = 0; i < expected->next; i++) {
        cr_assert_eq(stream_has(stream, (struct stream_id){ i, 0 }), expected->exists[i]);
        if (expected->exists[i]) {
            cr_assert(stream_next(&cursor, &entry));
            expect_entry(&entry, i);
        }
    }
    cr_assert_not(stream_next(&cursor, &entry));
    cursor = stream_walk(stream, STREAM_ID_MIN, STREAM_ID_MAX, true);
    for (uint64_t i = expected->next; i-- > 0;) {
        if (expected->exists[i]) {
            cr_assert(stream_next(&cursor, &entry));
            expect_entry(&entry, i);
        }
    }
    cr_assert_not(stream_next(&cursor, &entry));
}

static void trim_to(struct expected *expected, uint64_t length)
{
    for (uint64_t i = 0; expected->count > length; i++) {
        expected->count -= expected->exists[i];
        expected->exists[i] = false;
    }
}

Test(stream, random_changes_give_the_same_as_a_plain_array)
{
    static struct expected expected, expected_clone;
    struct stream *stream = stream_create(), *clone = NULL;
    unsigned seed = 5;
    expected.next = 1;
    for (int step = 0; step < STEPS && expected.next < ENTRIES_MAX; step++) {
        switch (rand_r(&seed) % 8) {
        case 0:
        case 1:
        case 2:
            stream = append_entry(stream, &expected);
            break;
        case 3:
        case 4: {
            uint64_t number = 1 + (uint64_t)rand_r(&seed) % expected.next;
            stream = stream_own(stream);
            bool deleted = stream_delete(stream, (struct stream_id){ number, 0 });
            cr_assert_eq(deleted, number < expected.next && expected.exists[number]);
            if (deleted) {
                expected.exists[number] = false;
                expected.count--;
            }
            break;
        }
        case 5:
            if (rand_r(&seed) % 20 == 0) {
                uint64_t length = (uint64_t)rand_r(&seed) % 100;
                stream = stream_own(stream);
                stream_trim(stream, &(struct stream_trim){ STREAM_TRIM_LENGTH, .length = length });
                trim_to(&expected, length);
            }
            break;
        default:
            if (step % 500 == 0) {
                if (clone) {
                    expect_equal(clone, &expected_clone);
                    stream_release(clone);
                }
                clone = stream_share(stream);
                expected_clone = expected;
            }
        }
        if (step % 400 == 0)
            expect_equal(stream, &expected);
    }
    expect_equal(stream, &expected);
    stream_release(stream);
    if (clone) {
        expect_equal(clone, &expected_clone);
        stream_release(clone);
    }
}

/* A payload of RESTORE or an RDB file may have any bytes. What is accepted must have as many
 * entries as it says. */
Test(stream, damaged_listpacks_are_refused_or_can_be_read)
{
    static struct expected expected;
    struct stream *stream = stream_create();
    expected.next = 1;
    for (int i = 0; i < 15; i++)
        stream = append_entry(stream, &expected);
    const struct listpack *pack = stream_node_pack(stream, 0);
    for (size_t at = 0; at < listpack_size(pack); at++) {
        for (int bit = 0; bit < 8; bit++) {
            struct listpack *copy = listpack_copy(pack);
            copy->bytes[at] ^= (unsigned char)(1 << bit);
            struct stream *other = stream_create();
            if (listpack_is_valid((struct bytes){ (char *)copy->bytes, listpack_size(pack) }) &&
                stream_add_pack(other, (struct stream_id){ 1, 0 }, copy, NULL)) {
                struct stream_cursor cursor =
                    stream_walk(other, STREAM_ID_MIN, STREAM_ID_MAX, at % 2);
                struct stream_entry entry;
                uint64_t count = 0;
                while (stream_next(&cursor, &entry))
                    count++;
                cr_assert_eq(count, other->length);
            } else {
                listpack_free(copy);
            }
            stream_release(other);
        }
    }
    stream_release(stream);
}

static void expect_pending(const struct stream_group *group, const int *owner)
{
    size_t count = 0, of_consumer[3] = {};
    for (int i = 0; i < PENDING_MAX; i++) {
        const struct stream_pending *pending =
            idmap_find(&group->pending, (struct stream_id){ (uint64_t)i, 0 });
        cr_assert_eq(pending != NULL, owner[i] >= 0);
        if (!pending)
            continue;
        char name[2] = { (char)('a' + owner[i]), 0 };
        const struct stream_consumer *consumer = stream_consumer_find(group, bytes_of(name));
        cr_assert_eq(stream_consumer_of(group, pending), consumer);
        cr_assert_not_null(idmap_find(&consumer->pending, (struct stream_id){ (uint64_t)i, 0 }));
        cr_assert_eq(pending->deliveries, (uint64_t)i);
        count++;
        of_consumer[owner[i]]++;
    }
    cr_assert_eq(group->pending.count, count);
    for (int i = 0; i < 3; i++) {
        char name[2] = { (char)('a' + i), 0 };
        cr_assert_eq(stream_consumer_find(group, bytes_of(name))->pending.count, of_consumer[i]);
    }
}

/* Also by a clone, which is made while some numbers are unused. */
Test(stream, numbers_of_removed_consumers_are_used_again)
{
    struct stream *stream = stream_create();
    struct stream_group *group = stream_group_add(stream, BYTES("group"), STREAM_ID_MIN, 0);
    for (int i = 0; i < 5; i++)
        stream_consumer_add(group, (struct bytes){ &"abcde"[i], 1 });
    for (int i = 0; i < 3; i++)
        stream_consumer_remove(group, stream_consumer_find(group, (struct bytes){ &"cae"[i], 1 }));
    struct stream *clone = stream_own(stream_share(stream));
    stream_release(stream);
    group = stream_group_find(clone, BYTES("group"));
    for (int i = 0; i < 4; i++)
        stream_consumer_add(group, (struct bytes){ &"wxyz"[i], 1 });
    cr_assert_eq(group->number_count, 6);
    for (size_t i = 0; i < 6; i++) {
        struct stream_consumer *consumer = name_map_at(&group->consumers, i);
        struct stream_id id = { i, 0 };
        cr_expect_eq(consumer->name.data[0], "bdwxyz"[i]);
        cr_expect_eq(stream_consumer_of(group, stream_pending_give(group, id, consumer)), consumer);
    }
    stream_release(clone);
}

static struct stream_id id_or_max(int number)
{
    return number < 60 ? (struct stream_id){ (uint64_t)number, 0 } : STREAM_ID_MAX;
}

static void add_random_groups(struct stream *stream, int count, unsigned *seed)
{
    for (char name = 0; name < count; name++) {
        struct stream_group *group = stream_group_add(
            stream, (struct bytes){ &name, 1 }, id_or_max(20 + rand_r(seed) % 50), 0);
        struct stream_consumer *consumer = stream_consumer_add(group, BYTES("c"));
        for (int left = rand_r(seed) % 8; left > 0; left--)
            stream_pending_give(group, id_or_max(rand_r(seed) % 62), consumer);
    }
}

/* The IDs mostly rise, as in a trim, but also repeat and fall, as the arguments of XDELEX may. */
Test(stream, usage_agrees_with_a_search_of_all_groups)
{
    unsigned seed = 3;
    for (int round = 0; round < 200; round++) {
        struct stream *stream = stream_create();
        add_random_groups(stream, round % 40, &seed);
        struct stream_usage usage = { .stream = stream };
        int wrong = 0, number = round % 2 ? 60 : 0;
        for (int step = 0; step < 100; step++, number = (number + rand_r(&seed) % 4) % 64) {
            struct stream_id id = id_or_max(number);
            bool unread = false, pending = false;
            struct name_map_cursor groups = name_map_walk(&stream->groups);
            for (struct stream_group *group; (group = name_map_next(&groups));) {
                if (rand_r(&seed) % 8 == 0)
                    stream_pending_remove(group, id);
                unread |= stream_id_compare(group->last_id, id) < 0;
                pending |= idmap_find(&group->pending, id) != NULL;
            }
            struct stream_group *found = stream_usage_find_pending(&usage, id);
            wrong += stream_usage_is_unread(&usage, id) != unread;
            wrong += found ? !idmap_find(&found->pending, id) : pending;
            if (found && rand_r(&seed) % 2)
                stream_pending_remove(found, id);
        }
        cr_assert_eq(wrong, 0, "round %d", round);
        stream_usage_free(&usage);
        stream_release(stream);
    }
}

Test(stream, pending_entries_are_those_of_a_plain_array)
{
    static int owner[PENDING_MAX], clone_owner[PENDING_MAX];
    struct stream *stream = stream_create(), *clone = NULL;
    unsigned seed = 9;
    stream_group_add(stream, BYTES("group"), STREAM_ID_MIN, 0);
    for (int i = 0; i < 3; i++)
        stream_consumer_add(
            stream_group_find(stream, BYTES("group")), (struct bytes){ &"abc"[i], 1 });
    memset(owner, -1, sizeof(owner));
    for (int step = 0; step < STEPS; step++) {
        int i = rand_r(&seed) % PENDING_MAX;
        struct stream_id id = { (uint64_t)i, 0 };
        stream = stream_own(stream);
        struct stream_group *group = stream_group_find(stream, BYTES("group"));
        if (rand_r(&seed) % 2) {
            owner[i] = rand_r(&seed) % 3;
            struct stream_pending *pending = stream_pending_give(
                group, id, stream_consumer_find(group, (struct bytes){ &"abc"[owner[i]], 1 }));
            pending->deliveries = (uint64_t)i;
        } else {
            cr_assert_eq(stream_pending_remove(group, id), owner[i] >= 0);
            owner[i] = -1;
        }
        if (step % 3000 == 1500) {
            if (clone) {
                expect_pending(stream_group_find(clone, BYTES("group")), clone_owner);
                stream_release(clone);
            }
            clone = stream_share(stream);
            memcpy(clone_owner, owner, sizeof(owner));
            expect_pending(group, owner);
        }
    }
    expect_pending(stream_group_find(stream, BYTES("group")), owner);
    expect_pending(stream_group_find(clone, BYTES("group")), clone_owner);
    stream_release(stream);
    stream_release(clone);
}

Test(stream, idempotent_ids_expire_and_are_freed)
{
    struct stream_idmp *idmp = stream_idmp_create((struct stream_idmp_limits){ 1, 2 });
    struct stream_id id;
    stream_idmp_add(idmp, BYTES("p"), BYTES("a"), (struct stream_id){ 5000, 0 }, 5000);
    stream_idmp_add(idmp, BYTES("p"), BYTES("b"), (struct stream_id){ 5001, 0 }, 5001);
    stream_idmp_add(idmp, BYTES("p"), BYTES("b"), (struct stream_id){ 5002, 0 }, 5002);
    cr_expect(stream_idmp_find(idmp, BYTES("p"), BYTES("a"), 5999, &id) && id.ms == 5000);
    cr_expect_not(stream_idmp_find(idmp, BYTES("p"), BYTES("a"), 6000, &id));
    struct stream_idmp *clone = stream_idmp_clone(idmp);
    /* Each producer adds one entry and never comes back. Those of 100 are remembered at a time. */
    for (int64_t now = 6000; now < 56000; now += 10) {
        char name[NUMBER_TEXT_MAX];
        stream_idmp_add(idmp, (struct bytes){ name, number_format(name, now * 7919 % 100003) },
            BYTES("a"), (struct stream_id){ (uint64_t)now, 0 }, now);
        cr_assert_lt(name_map_count(&idmp->producers), 400);
    }
    uint64_t producers, records;
    stream_idmp_count(idmp, 55990, &producers, &records);
    cr_expect(producers == 100 && records == 100);
    stream_idmp_free(idmp);
    cr_expect(stream_idmp_find(clone, BYTES("p"), BYTES("b"), 6000, &id) && id.ms == 5002);
    stream_idmp_free(clone);
}
