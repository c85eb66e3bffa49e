/* The bits of a hash: the top ones select the segment. The lowest 16 are the tag in the cell and
 * determine where the search in the segment begins.
 *
 * A segment uses linear probing without tombstones: when a cell is removed, those after it move
 * up. */
#define XXH_INLINE_ALL
#include "server/type/dict.h"

#include "common/memory.h"
#include <stdlib.h>
#include <sys/random.h>
#include <time.h>
#include <xxhash.h>

enum {
    CELLS_MAX = 31,  /* a whole segment is four cache lines */
    FULL = 29,       /* used cells at which a segment is split or grows */
    CELLS_FIRST = 4, /* of the single segment of a small dictionary; then 8, 16, 31 */
    MERGE_AT = 12,   /* two neighbours with at most this many items are merged */
    DEPTH_MAX = 32,
};

struct dict_segment {
    _Atomic uint32_t refs;
    uint8_t depth; /* number of top bits of the hash that all items here share */
    uint8_t used;
    uint8_t capacity;
    uint64_t cells[]; /* 0: empty; else pointer | tag << 48 */
};

/* ---- Hashes ---- */

static uint64_t seed; /* set before main */

__attribute__((constructor)) static void dict_create_seed(void)
{
    if (getrandom(&seed, sizeof(seed), 0) != sizeof(seed))
        seed = (uint64_t)time(NULL) * 0x9e3779b97f4a7c15;
}

uint64_t dict_hash(struct bytes key)
{
    return XXH3_64bits_withSeed(key.data, key.len, seed);
}

static uint16_t dict_tag(uint64_t hash)
{
    return (uint16_t)hash;
}

static struct dict_item *dict_cell_item(uint64_t cell)
{
    return (struct dict_item *)(uintptr_t)(cell & 0x0000ffffffffffff);
}

static uint64_t dict_make_cell(uint16_t tag, struct dict_item *item)
{
    return (uint64_t)tag << 48 | (uintptr_t)item;
}

static unsigned dict_home_in(unsigned capacity, uint16_t tag)
{
    return (unsigned)tag * capacity >> 16;
}

static unsigned dict_home(const struct dict_segment *segment, uint16_t tag)
{
    return dict_home_in(segment->capacity, tag);
}

/* ---- Items ---- */

struct dict_item *dict_item_create(size_t prefix, struct bytes key, size_t extra)
{
    if (key.len > UINT32_MAX)
        memory_exhausted(key.len); /* request sizes are limited earlier */
    struct dict_item *item = memory_alloc(sizeof(*item) + prefix + key.len + extra);
    atomic_init(&item->refs, 1);
    item->key_len = (uint32_t)key.len;
    if (key.len > 0)
        memcpy(item->data + prefix, key.data, key.len);
    return item;
}

struct dict_item *dict_item_hold(struct dict_item *item)
{
    refs_add(&item->refs);
    return item;
}

void dict_item_release(struct dict_item *item)
{
    if (refs_drop(&item->refs))
        free(item);
}

/* ---- Segments ---- */

static struct dict_segment *dict_segment_create(unsigned capacity, unsigned depth)
{
    struct dict_segment *segment =
        memory_alloc_zeroed(1, sizeof(*segment) + capacity * sizeof(segment->cells[0]));
    atomic_init(&segment->refs, 1);
    segment->capacity = (uint8_t)capacity;
    segment->depth = (uint8_t)depth;
    return segment;
}

static void dict_segment_release(struct dict_segment *segment)
{
    if (!refs_drop(&segment->refs))
        return;
    for (unsigned i = 0; i < segment->capacity; i++)
        if (segment->cells[i])
            dict_item_release(dict_cell_item(segment->cells[i]));
    free(segment);
}

static void dict_segment_put(struct dict_segment *segment, uint64_t cell)
{
    unsigned i = dict_home(segment, (uint16_t)(cell >> 48));
    while (segment->cells[i])
        i = i + 1 < segment->capacity ? i + 1 : 0;
    segment->cells[i] = cell;
    segment->used++;
}

/* Returns a segment of another capacity with the same items. Takes over the caller's reference to
 * the old one; if it was not shared, its items move. */
static struct dict_segment *dict_segment_resize(struct dict_segment *old, unsigned capacity)
{
    struct dict_segment *segment = dict_segment_create(capacity, old->depth);
    bool shared = refs_are_shared(&old->refs);
    for (unsigned i = 0; i < old->capacity; i++) {
        if (!old->cells[i])
            continue;
        dict_segment_put(segment, old->cells[i]);
        if (shared)
            dict_item_hold(dict_cell_item(old->cells[i]));
    }
    if (shared)
        dict_segment_release(old);
    else
        free(old);
    return segment;
}

/* If there are several segments, all have the full capacity: a lookup need not read the header of
 * one. */
static unsigned dict_segment_capacity(const struct dict *dict, const struct dict_segment *segment)
{
    return dict->depth ? CELLS_MAX : segment->capacity;
}

static uint64_t *dict_segment_find(
    const struct dict *dict, struct dict_segment *segment, uint16_t tag, struct bytes key)
{
    unsigned capacity = dict_segment_capacity(dict, segment), i = dict_home_in(capacity, tag);
    for (unsigned seen = 0; seen < capacity; seen++) {
        uint64_t cell = segment->cells[i];
        if (!cell)
            return NULL;
        if (cell >> 48 == tag && bytes_equal(dict_key(dict, dict_cell_item(cell)), key))
            return &segment->cells[i];
        i = i + 1 < capacity ? i + 1 : 0;
    }
    return NULL;
}

/* Removes a cell. Cells after it that could not be put at their home move up. */
static void dict_segment_remove(struct dict_segment *segment, uint64_t *cell)
{
    unsigned gap = (unsigned)(cell - segment->cells), i = gap, size = segment->capacity;
    segment->cells[gap] = 0;
    segment->used--;
    for (;;) {
        i = i + 1 < size ? i + 1 : 0;
        uint64_t moving = segment->cells[i];
        if (!moving)
            return;
        unsigned home = dict_home(segment, (uint16_t)(moving >> 48));
        /* It may move if its home is not between the gap and itself. */
        unsigned from_home = i >= home ? i - home : i + size - home;
        unsigned from_gap = i >= gap ? i - gap : i + size - gap;
        if (from_home >= from_gap) {
            segment->cells[gap] = moving;
            segment->cells[i] = 0;
            gap = i;
        }
    }
}

/* ---- The directory ---- */

static size_t dict_place_count(const struct dict *dict)
{
    return (size_t)1 << dict->depth;
}

static struct dict_segment **dict_places(const struct dict *dict)
{
    return dict->depth ? dict->directory : (struct dict_segment **)&dict->single;
}

static size_t dict_place(const struct dict *dict, uint64_t hash)
{
    return dict->depth ? hash >> (64 - dict->depth) : 0;
}

/* The first of the places in the directory that have the same segment as this one. There are
 * 2^(dict->depth - segment->depth) of them. */
static size_t dict_first_place(
    const struct dict *dict, size_t place, const struct dict_segment *segment)
{
    return place & ~(((size_t)1 << (dict->depth - segment->depth)) - 1);
}

static void dict_set_places(struct dict *dict, size_t place, struct dict_segment *segment)
{
    size_t count = (size_t)1 << (dict->depth - segment->depth);
    struct dict_segment **directory = dict_places(dict);
    for (size_t i = 0; i < count; i++)
        directory[place + i] = segment;
}

/* Returns the segment at this place; if other dictionaries share it, this one gets a copy. */
static struct dict_segment *dict_own_segment(struct dict *dict, size_t place)
{
    struct dict_segment *segment = dict_places(dict)[place];
    if (!refs_are_shared(&segment->refs))
        return segment;
    struct dict_segment *mine = dict_segment_resize(segment, segment->capacity);
    dict_set_places(dict, dict_first_place(dict, place, mine), mine);
    return mine;
}

static void dict_double_directory(struct dict *dict)
{
    size_t count = dict_place_count(dict);
    struct dict_segment **old = dict_places(dict);
    struct dict_segment **directory = memory_alloc(2 * count * sizeof(struct dict_segment *));
    for (size_t i = 0; i < count; i++)
        directory[2 * i] = directory[2 * i + 1] = old[i];
    if (dict->depth)
        free(dict->directory);
    dict->directory = directory;
    dict->depth++;
    dict->deepest = 0;
}

/* Halves the directory while no segment needs its last bit, that is, while every two places are
 * equal. */
static void dict_halve_directory(struct dict *dict)
{
    while (dict->depth > 0 && dict->deepest == 0) {
        struct dict_segment **old = dict->directory;
        size_t count = dict_place_count(dict) / 2;
        dict->depth--;
        if (dict->depth == 0) {
            dict->single = old[0];
            free(old);
            return;
        }
        for (size_t i = 0; i < count; i++) {
            old[i] = old[2 * i];
            dict->deepest += old[i]->depth == dict->depth;
        }
        dict->directory = memory_resize(old, count * sizeof(struct dict_segment *));
    }
}

/* Splits the segment at this place in two, by one more bit of the hashes. It must not be shared. */
static void dict_split_segment(struct dict *dict, size_t place)
{
    struct dict_segment *old = dict_places(dict)[place];
    if (old->depth == dict->depth) {
        dict_double_directory(dict);
        place *= 2;
    }
    place = dict_first_place(dict, place, old);
    struct dict_segment *low = dict_segment_create(CELLS_MAX, old->depth + 1u);
    struct dict_segment *high = dict_segment_create(CELLS_MAX, old->depth + 1u);
    for (unsigned i = 0; i < old->capacity; i++) {
        if (!old->cells[i])
            continue;
        uint64_t hash = dict_hash(dict_key(dict, dict_cell_item(old->cells[i])));
        dict_segment_put(hash >> (63 - old->depth) & 1 ? high : low, old->cells[i]);
    }
    dict_set_places(dict, place, low);
    dict_set_places(dict, place + ((size_t)1 << (dict->depth - high->depth)), high);
    if (low->depth == dict->depth)
        dict->deepest += 2;
    free(old);
}

/* If this segment and its neighbour have become small, merges them. */
static void dict_merge_segments(struct dict *dict, size_t place)
{
    struct dict_segment *segment = dict_places(dict)[place];
    if (segment->depth == 0 || segment->used > MERGE_AT)
        return;
    place = dict_first_place(dict, place, segment);
    size_t width = (size_t)1 << (dict->depth - segment->depth), buddy_place = place ^ width;
    struct dict_segment *buddy = dict_places(dict)[buddy_place];
    if (buddy->depth != segment->depth || buddy->used + segment->used > MERGE_AT)
        return;
    buddy = dict_own_segment(dict, buddy_place);
    for (unsigned i = 0; i < buddy->capacity; i++)
        if (buddy->cells[i])
            dict_segment_put(segment, buddy->cells[i]);
    free(buddy);
    if (segment->depth == dict->depth)
        dict->deepest -= 2;
    segment->depth--;
    dict_set_places(dict, place & ~width, segment);
    dict_halve_directory(dict);
}

/* ---- Creating and freeing ---- */

void dict_init(struct dict *dict, unsigned prefix)
{
    memset(dict, 0, sizeof(*dict));
    dict->prefix = (uint8_t)prefix;
}

/* The first place after those of the segment at this place. */
static size_t dict_next_place(const struct dict *dict, size_t place)
{
    return place + ((size_t)1 << (dict->depth - dict_places(dict)[place]->depth));
}

/* Reads a byte instead of using a prefetch instruction: processors ignore a prefetch if the page's
 * address translation is not cached. As nothing depends on the byte, several reads run in
 * parallel. */
static void dict_touch_line(const void *at)
{
    (void)*(const volatile char *)at;
}

void dict_clone(struct dict *to, const struct dict *from)
{
    enum { BATCH = 128 };
    *to = *from;
    if (from->count == 0 && !dict_places(from)[0])
        return;
    if (from->depth) {
        to->directory = memory_alloc(dict_place_count(from) * sizeof(struct dict_segment *));
        memcpy(
            to->directory, from->directory, dict_place_count(from) * sizeof(struct dict_segment *));
    }
    /* A command that writes waits for this during a snapshot or a slot move. An atomic addition
     * waits for its cache miss, so the segments of a batch are read first. */
    struct dict_segment **places = dict_places(from);
    for (size_t first = 0, count = dict_place_count(from); first < count; first += BATCH) {
        size_t end = count - first < BATCH ? count : first + BATCH;
        for (size_t i = first; i < end; i++)
            dict_touch_line(&places[i]->depth);
        for (size_t i = first; i < end; i++)
            if (i == 0 || places[i] != places[i - 1])
                refs_add(&places[i]->refs);
    }
}

void dict_free(struct dict *dict)
{
    if (!dict_places(dict)[0])
        return;
    for (size_t i = 0; i < dict_place_count(dict);) {
        size_t next = dict_next_place(dict, i);
        dict_segment_release(dict_places(dict)[i]);
        i = next;
    }
    if (dict->depth)
        free(dict->directory);
    dict_init(dict, dict->prefix);
}

size_t dict_memory(const struct dict *dict)
{
    size_t cells = dict->depth    ? dict->count + dict->count / 2
                   : dict->single ? dict->single->capacity
                                  : 0;
    size_t directory = dict->depth ? dict_place_count(dict) * sizeof(struct dict_segment *) : 0;
    return directory + cells * sizeof(uint64_t) + dict->memory;
}

/* ---- Members ---- */

struct dict_item *dict_find(const struct dict *dict, uint64_t hash, struct bytes key)
{
    struct dict_segment *segment = dict_places(dict)[dict_place(dict, hash)];
    uint64_t *cell = segment ? dict_segment_find(dict, segment, dict_tag(hash), key) : NULL;
    return cell ? dict_cell_item(*cell) : NULL;
}

/* Prefetches the items whose tags match. */
static void dict_prefetch_items(
    const struct dict *dict, const struct dict_segment *segment, uint16_t tag)
{
    unsigned capacity = dict_segment_capacity(dict, segment), i = dict_home_in(capacity, tag);
    for (unsigned seen = 0; seen < capacity && segment->cells[i]; seen++) {
        if (segment->cells[i] >> 48 == tag)
            dict_touch_line(&dict_cell_item(segment->cells[i])->key_len);
        i = i + 1 < capacity ? i + 1 : 0;
    }
}

void dict_prefetch(const struct dict *dict, uint64_t hash, unsigned step)
{
    size_t place = dict_place(dict, hash);
    if (step == 0) {
        __builtin_prefetch(&dict_places(dict)[place]);
        return;
    }
    const struct dict_segment *segment = dict_places(dict)[place];
    if (step == 2 && segment) {
        dict_prefetch_items(dict, segment, dict_tag(hash));
    } else if (segment) {
        __builtin_prefetch(segment);
        __builtin_prefetch(&segment->cells[dict_home_in(CELLS_MAX, dict_tag(hash))]);
    }
}

/* The cell of the key, in a segment that is this dictionary's own; NULL: it is not there. */
static uint64_t *dict_find_own_cell(struct dict *dict, uint64_t hash, struct bytes key)
{
    size_t place = dict_place(dict, hash);
    struct dict_segment *segment = dict_places(dict)[place];
    uint64_t *cell = segment ? dict_segment_find(dict, segment, dict_tag(hash), key) : NULL;
    if (!cell || !refs_are_shared(&segment->refs))
        return cell;
    return dict_segment_find(dict, dict_own_segment(dict, place), dict_tag(hash), key);
}

struct dict_item *dict_find_for_change(struct dict *dict, uint64_t hash, struct bytes key)
{
    uint64_t *cell = dict_find_own_cell(dict, hash, key);
    return cell ? dict_cell_item(*cell) : NULL;
}

/* Returns a segment with a free cell for this hash; it is not shared. */
static struct dict_segment *dict_make_room(struct dict *dict, uint64_t hash)
{
    if (!dict_places(dict)[0])
        dict->single = dict_segment_create(CELLS_FIRST, 0);
    for (;;) {
        size_t place = dict_place(dict, hash);
        struct dict_segment *segment = dict_own_segment(dict, place);
        if (segment->used < (segment->capacity < CELLS_MAX ? segment->capacity : FULL))
            return segment;
        if (segment->capacity < CELLS_MAX) {
            unsigned larger = segment->capacity < 16 ? segment->capacity * 2u : CELLS_MAX;
            segment = dict_segment_resize(segment, larger);
            dict_set_places(dict, dict_first_place(dict, place, segment), segment);
        } else if (segment->used < CELLS_MAX && segment->depth == DEPTH_MAX) {
            return segment;
        } else {
            dict_split_segment(dict, place);
        }
    }
}

void dict_insert(struct dict *dict, uint64_t hash, struct dict_item *item, size_t size)
{
    dict_segment_put(dict_make_room(dict, hash), dict_make_cell(dict_tag(hash), item));
    dict->count++;
    dict->memory += size;
}

void dict_replace(struct dict *dict, uint64_t hash, struct dict_item *item, int64_t growth)
{
    struct dict_segment *segment = dict_own_segment(dict, dict_place(dict, hash));
    uint64_t *cell = dict_segment_find(dict, segment, dict_tag(hash), dict_key(dict, item));
    struct dict_item *old = dict_cell_item(*cell);
    *cell = dict_make_cell(dict_tag(hash), item);
    dict->memory += (size_t)growth;
    dict_item_release(old);
}

struct dict_item *dict_remove(struct dict *dict, uint64_t hash, struct bytes key)
{
    uint64_t *cell = dict_find_own_cell(dict, hash, key);
    if (!cell)
        return NULL;
    size_t place = dict_place(dict, hash);
    struct dict_item *item = dict_cell_item(*cell);
    dict_segment_remove(dict_places(dict)[place], cell);
    dict->count--;
    dict_merge_segments(dict, place);
    return item;
}

void dict_reserve(struct dict *dict, size_t count)
{
    enum { FILL = 20 }; /* items per segment */
    if (dict_places(dict)[0] || count <= CELLS_MAX)
        return;
    unsigned depth = 1;
    while (((size_t)FILL << depth) < count)
        depth++;
    dict->directory = memory_alloc(((size_t)1 << depth) * sizeof(struct dict_segment *));
    dict->depth = (uint8_t)depth;
    dict->deepest = UINT32_C(1) << depth;
    for (size_t i = 0; i < dict_place_count(dict); i++)
        dict->directory[i] = dict_segment_create(CELLS_MAX, depth);
}

/* ---- Iterating ---- */

struct dict_item *dict_next(struct dict_iterator *iterator)
{
    const struct dict *dict = iterator->dict;
    if (!dict_places(dict)[0])
        return NULL;
    while (iterator->at < dict_place_count(dict)) {
        const struct dict_segment *segment = dict_places(dict)[iterator->at];
        while (iterator->cell < segment->capacity) {
            uint64_t cell = segment->cells[iterator->cell++];
            if (cell)
                return dict_cell_item(cell);
        }
        iterator->at = dict_next_place(dict, iterator->at);
        iterator->cell = 0;
    }
    return NULL;
}

/* Lists the cells of a segment whose items are at or after the position, in the order of the
 * scan. An entry is the upper half of the item's hash, and the index of the cell below it. */
static unsigned dict_sort_cells(const struct dict *dict, const struct dict_segment *segment,
    uint64_t position, uint64_t sorted[CELLS_MAX])
{
    unsigned count = 0;
    for (unsigned cell = 0; cell < segment->capacity; cell++) {
        if (!segment->cells[cell])
            continue;
        uint64_t hash = dict_hash(dict_key(dict, dict_cell_item(segment->cells[cell]))) >> 32;
        if (hash < position)
            continue;
        uint64_t entry = hash << 32 | cell;
        unsigned i = count++;
        for (; i > 0 && sorted[i - 1] > entry; i--)
            sorted[i] = sorted[i - 1];
        sorted[i] = entry;
    }
    return count;
}

/* Visits the items of a segment from the position on, until `enough` were visited and the next one
 * has a position of its own. Moves the position on, and returns how many were visited. */
static size_t dict_scan_segment(
    const struct dict *dict, uint64_t *position, size_t enough, dict_visit_fn *visit, void *arg)
{
    size_t place = dict_place(dict, *position << 32);
    const struct dict_segment *segment = dict_places(dict)[place];
    place = dict_first_place(dict, place, segment);
    uint64_t from = *position, sorted[CELLS_MAX];
    *position = (uint64_t)dict_next_place(dict, place) << (32 - dict->depth);
    if (from == (uint64_t)place << (32 - dict->depth) && segment->used <= enough) {
        for (unsigned cell = 0; cell < segment->capacity; cell++)
            if (segment->cells[cell])
                visit(arg, dict_cell_item(segment->cells[cell]));
        return segment->used;
    }
    unsigned i = 0, count = dict_sort_cells(dict, segment, from, sorted);
    for (; i < count && (i < enough || sorted[i] >> 32 == sorted[i - 1] >> 32); i++)
        visit(arg, dict_cell_item(segment->cells[(uint32_t)sorted[i]]));
    if (i < count)
        *position = sorted[i] >> 32;
    return i;
}

uint64_t dict_scan(
    const struct dict *dict, uint64_t position, size_t enough, dict_visit_fn *visit, void *arg)
{
    size_t visited = 0;
    if (!dict_places(dict)[0] || position >= DICT_SCAN_END)
        return DICT_SCAN_END;
    while (position < DICT_SCAN_END && visited < enough)
        visited += dict_scan_segment(dict, &position, enough - visited, visit, arg);
    return position;
}

/* The next number of a pseudo-random sequence (splitmix64). */
static uint64_t dict_next_random(uint64_t *state)
{
    uint64_t z = *state += 0x9e3779b97f4a7c15;
    z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9;
    z = (z ^ z >> 27) * 0x94d049bb133111eb;
    return z ^ z >> 31;
}

/* The first item at or after the place. Not all have the same probability. */
static struct dict_item *dict_first_item_from(const struct dict *dict, size_t place)
{
    while (dict_places(dict)[place]->used == 0) {
        place = dict_next_place(dict, dict_first_place(dict, place, dict_places(dict)[place]));
        if (place >= dict_place_count(dict))
            place = 0;
    }
    for (const uint64_t *cell = dict_places(dict)[place]->cells;; cell++)
        if (*cell)
            return dict_cell_item(*cell);
}

/* Draws a first place of a segment and a cell until the cell has an item. So all items have the
 * same probability. This usually takes about ten tries. */
struct dict_item *dict_random(const struct dict *dict, uint64_t random)
{
    enum { TRIES = 2000 };
    if (dict->count == 0)
        return NULL;
    unsigned cells = dict->depth ? CELLS_MAX : dict->single->capacity;
    size_t place = 0;
    for (int i = 0; i < TRIES; i++) {
        uint64_t number = dict_next_random(&random);
        place = dict_place(dict, number);
        const struct dict_segment *segment = dict_places(dict)[place];
        unsigned cell = (unsigned)((number & 0xffffffff) * cells >> 32);
        if (place == dict_first_place(dict, place, segment) && cell < segment->capacity &&
            segment->cells[cell])
            return dict_cell_item(segment->cells[cell]);
    }
    return dict_first_item_from(dict, place);
}
