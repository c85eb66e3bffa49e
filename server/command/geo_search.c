/* GEOSEARCH, GEOSEARCHSTORE, and the older GEORADIUS and GEORADIUSBYMEMBER.
 *
 * All of them read their arguments into one struct geo_search. The area is covered with boxes, each
 * of which is a range of scores; for every member in such a range the distance is computed. */
#include "server/command/geo_args.h"
#include "server/request/command_rows.h"

#include "common/memory.h"
#include "common/number.h"
#include "common/partial_sort.h"
#include <stdlib.h>

enum geo_search_kind { SEARCH, SEARCH_STORE, RADIUS, RADIUS_BY_MEMBER };
enum geo_search_order { ORDER_NONE, ORDER_NEAREST, ORDER_FARTHEST };

/* The options that were given, as bits. */
enum geo_search_option {
    WITH_DISTANCE = 1,
    WITH_HASH = 2,
    WITH_POINT = 4,
    FROM_MEMBER = 8,
    FROM_POINT = 16,
    BY_RADIUS = 32,
    BY_BOX = 64,
    BY_POLYGON = 128,
    ANY = 256,
};

struct geo_match {
    struct bytes member;    /* in `names`; data is set after the search, because `names` moves */
    size_t offset;          /* of the member in `names` */
    double score, distance; /* metres */
    size_t index;           /* in the order in which the matches were found */
    struct geo_point point;
};

struct geo_search {
    enum geo_search_kind kind;
    bool may_store; /* STORE and STOREDIST are allowed */
    struct key key;
    bool exists;            /* the key */
    struct geo_shape shape; /* its vertices are owned */
    unsigned options;       /* enum geo_search_option */
    enum geo_search_order order;
    int64_t count; /* 0: all */
    int store;     /* the argument that names the key for the result; 0: none */
    bool store_distance;
    struct geo_match *matches; /* owned */
    size_t match_count, capacity;
    struct buffer names; /* the members that were found, one after the other */
};

/* ---- Arguments ---- */

static bool geo_search_parse_distance(
    struct call *call, int index, const char *error, const char *negative, double *distance)
{
    if (!zset_parse_double(call, call->argv[index], error, distance))
        return false;
    if (negative && *distance < 0) {
        reply_error(call->reply, "%s", negative);
        return false;
    }
    return true;
}

static bool geo_search_parse_radius(struct call *call, int index, struct geo_shape *shape)
{
    shape->kind = GEO_CIRCLE;
    return geo_search_parse_distance(
               call, index, "need numeric radius", "radius cannot be negative", &shape->radius) &&
           geo_parse_unit(call, call->argv[index + 1], &shape->unit);
}

static bool geo_search_parse_box(struct call *call, int index, struct geo_shape *shape)
{
    shape->kind = GEO_BOX;
    if (!geo_search_parse_distance(call, index, "need numeric width", NULL, &shape->width) ||
        !geo_search_parse_distance(call, index + 1, "need numeric height", NULL, &shape->height))
        return false;
    if (shape->width < 0 || shape->height < 0) {
        reply_error(call->reply, "height or width cannot be negative");
        return false;
    }
    return geo_parse_unit(call, call->argv[index + 2], &shape->unit);
}

/* Reads the number of vertices at argv[index], and the vertices. Distances are in metres. */
static bool geo_search_parse_polygon(struct call *call, int index, struct geo_shape *shape)
{
    int64_t count;
    if (!number_parse(call->argv[index], &count)) {
        reply_error(call->reply, "invalid number of vertices");
        return false;
    }
    if (count < 3 || count > (call->argc - index - 1) / 2) {
        reply_error(call->reply, "ERR GEOSEARCH BYPOLYGON must have at least 3 vertices");
        return false;
    }
    shape->kind = GEO_POLYGON;
    shape->vertex_count = (size_t)count;
    shape->vertices = memory_resize(shape->vertices, (size_t)count * sizeof(*shape->vertices));
    for (int i = 0; i < count; i++)
        if (!geo_parse_point(call, index + 1 + 2 * i, &shape->vertices[i]))
            return false;
    shape->center = geo_polygon_center(shape->vertices, shape->vertex_count);
    return true;
}

static bool geo_search_parse_member(struct call *call, int index, struct geo_search *search)
{
    double score;
    if (!search->exists)
        return true; /* the reply will be empty, unless other arguments are wrong */
    struct zset zset = zset_from_entry(search->key.entry);
    if (!zset_score(&zset, call->argv[index], &score)) {
        reply_error(call->reply, "could not decode requested zset member");
        return false;
    }
    search->shape.center = geo_decode(score);
    return true;
}

static bool geo_search_parse_count(struct call *call, int index, int64_t *count)
{
    if (!call_integer(call, index, count))
        return false;
    if (*count > 0)
        return true;
    reply_error(call->reply, "COUNT must be > 0");
    return false;
}

static bool geo_search_parse_flag(struct bytes word, struct geo_search *search)
{
    static const struct {
        const char *word;
        unsigned flag;
        enum geo_search_order order;
    } flags[] = { { "WITHDIST", WITH_DISTANCE, ORDER_NONE }, { "WITHHASH", WITH_HASH, ORDER_NONE },
        { "WITHCOORD", WITH_POINT, ORDER_NONE }, { "ANY", ANY, ORDER_NONE },
        { "ASC", 0, ORDER_NEAREST }, { "DESC", 0, ORDER_FARTHEST } };
    for (size_t i = 0; i < sizeof(flags) / sizeof(flags[0]); i++) {
        if (bytes_is(word, flags[i].word)) {
            search->options |= flags[i].flag;
            if (flags[i].order)
                search->order = flags[i].order;
            return true;
        }
    }
    return false;
}

/* Reads one of GEOSEARCH's options that say where to search. Returns how many arguments follow the
 * option at argv[at]; 0: it is another option; -1: an error is in the reply. */
static int geo_search_parse_area(struct call *call, int at, struct geo_search *search)
{
    struct bytes word = call->argv[at];
    int left = call->argc - at - 1;
    unsigned options = search->options;
    if (left >= 1 && !(options & (FROM_POINT | BY_POLYGON)) && bytes_is(word, "FROMMEMBER")) {
        search->options |= FROM_MEMBER;
        return geo_search_parse_member(call, at + 1, search) ? 1 : -1;
    }
    if (left >= 2 && !(options & (FROM_MEMBER | BY_POLYGON)) && bytes_is(word, "FROMLONLAT")) {
        search->options |= FROM_POINT;
        return geo_parse_point(call, at + 1, &search->shape.center) ? 2 : -1;
    }
    if (left >= 2 && !(options & (BY_BOX | BY_POLYGON)) && bytes_is(word, "BYRADIUS")) {
        search->options |= BY_RADIUS;
        return geo_search_parse_radius(call, at + 1, &search->shape) ? 2 : -1;
    }
    if (left >= 3 && !(options & (BY_RADIUS | BY_POLYGON)) && bytes_is(word, "BYBOX")) {
        search->options |= BY_BOX;
        return geo_search_parse_box(call, at + 1, &search->shape) ? 3 : -1;
    }
    if (left >= 2 && !(options & (FROM_MEMBER | FROM_POINT | BY_RADIUS | BY_BOX)) &&
        bytes_is(word, "BYPOLYGON")) {
        search->options |= BY_POLYGON;
        bool ok = geo_search_parse_polygon(call, at + 1, &search->shape);
        return ok ? 1 + 2 * (int)search->shape.vertex_count : -1;
    }
    return 0;
}

/* GEOSEARCH or GEOSEARCHSTORE: options say where to search, not positional arguments. */
static bool geo_search_is_geosearch(const struct geo_search *search)
{
    return search->kind == SEARCH || search->kind == SEARCH_STORE;
}

static bool geo_search_parse_options(struct call *call, int first, struct geo_search *search)
{
    for (int at = first; at < call->argc; at++) {
        struct bytes word = call->argv[at];
        bool has_value = at + 1 < call->argc;
        bool distance = bytes_is(word, "STOREDIST");
        if (geo_search_parse_flag(word, search))
            continue;
        if (has_value && bytes_is(word, "COUNT")) {
            if (!geo_search_parse_count(call, ++at, &search->count))
                return false;
        } else if (has_value && search->may_store && (distance || bytes_is(word, "STORE"))) {
            search->store = ++at;
            search->store_distance = distance;
        } else if (search->kind == SEARCH_STORE && distance) {
            search->store_distance = true;
        } else {
            int following =
                geo_search_is_geosearch(search) ? geo_search_parse_area(call, at, search) : 0;
            if (following == 0)
                call_error_syntax(call);
            if (following <= 0)
                return false;
            at += following;
        }
    }
    return true;
}

static bool geo_search_is_complete(struct call *call, const struct geo_search *search)
{
    const unsigned with = WITH_DISTANCE | WITH_HASH | WITH_POINT;
    bool needs_center = geo_search_is_geosearch(search) && !(search->options & BY_POLYGON);
    int name_len = (int)call->argv[0].len;
    const char *name = call->argv[0].data; /* as the client wrote it */
    if (search->store && search->options & with)
        reply_error(call->reply,
            "%s is not compatible with WITHDIST, WITHHASH and WITHCOORD options",
            search->kind == SEARCH_STORE ? "GEOSEARCHSTORE" : "STORE option in GEORADIUS");
    else if (needs_center && !(search->options & (FROM_MEMBER | FROM_POINT)))
        reply_error(call->reply,
            "exactly one of FROMMEMBER or FROMLONLAT can be specified for %.*s", name_len, name);
    else if (needs_center && !(search->options & (BY_RADIUS | BY_BOX)))
        reply_error(call->reply, "exactly one of BYRADIUS and BYBOX can be specified for %.*s",
            name_len, name);
    else if (search->options & ANY && search->count == 0)
        reply_error(call->reply, "the ANY argument requires COUNT argument");
    else
        return true;
    return false;
}

/* ---- Searching ---- */

static void geo_search_add_match(struct geo_search *search, const struct zset_element *element,
    struct geo_point point, double distance)
{
    MEMORY_RESERVE(search->matches, search->capacity, search->match_count + 1);
    search->matches[search->match_count] = (struct geo_match){ { NULL, element->member.len },
        search->names.len, element->score, distance, search->match_count, point };
    search->match_count++;
    buffer_append(&search->names, element->member.data, element->member.len);
}

/* With ANY the search ends as soon as COUNT members are found, however far away they are. */
static bool geo_search_has_enough(const struct geo_search *search)
{
    return search->options & ANY && search->match_count >= (uint64_t)search->count;
}

static void geo_search_find_in_box(
    struct geo_search *search, const struct zset *zset, const struct geo_box *box)
{
    struct zset_score_range range = { box->min, box->max, false, true };
    struct zset_span span = zset_span_of_scores(zset, &range);
    struct zset_cursor cursor;
    struct zset_element element;
    if (span.first == span.end)
        return;
    zset_walk(zset, span.first, false, &cursor);
    for (size_t i = span.first; i < span.end && zset_next(&cursor, &element); i++) {
        double distance;
        struct geo_point point = geo_decode(element.score);
        if (geo_shape_has(&search->shape, point, &distance))
            geo_search_add_match(search, &element, point, distance);
        if (geo_search_has_enough(search))
            return;
    }
}

static int geo_search_compare_nearest(const void *a, const void *b)
{
    const struct geo_match *left = a, *right = b;
    return (left->distance > right->distance) - (left->distance < right->distance);
}

static int geo_search_compare_farthest(const void *a, const void *b)
{
    return geo_search_compare_nearest(b, a);
}

static int geo_search_compare_index(const void *a, const void *b)
{
    return ((const struct geo_match *)a)->index < ((const struct geo_match *)b)->index ? -1 : 1;
}

static int geo_search_compare_nearest_stable(const void *a, const void *b)
{
    int order = geo_search_compare_nearest(a, b);
    return order ? order : geo_search_compare_index(a, b);
}

static int geo_search_compare_farthest_stable(const void *a, const void *b)
{
    int order = geo_search_compare_farthest(a, b);
    return order ? order : geo_search_compare_index(a, b);
}

/* Puts the first `wanted` matches in order. Members at the same distance stay in the order in which
 * they were found, but only if all matches are sorted, as in redis-server. */
static void geo_search_sort(struct geo_search *search, size_t wanted)
{
    bool nearest = search->order == ORDER_NEAREST;
    if (wanted == search->match_count)
        qsort(search->matches, wanted, sizeof(*search->matches),
            nearest ? geo_search_compare_nearest_stable : geo_search_compare_farthest_stable);
    else
        partial_sort(search->matches, search->match_count, sizeof(*search->matches),
            nearest ? geo_search_compare_nearest : geo_search_compare_farthest, 0, wanted - 1);
}

static void geo_search_find(struct geo_search *search)
{
    struct geo_box boxes[GEO_BOXES];
    unsigned count = geo_shape_cover(&search->shape, boxes);
    struct zset zset = zset_from_entry(search->key.entry);
    for (unsigned i = 0; i < count && !geo_search_has_enough(search); i++)
        geo_search_find_in_box(search, &zset, &boxes[i]);
    for (size_t i = 0; i < search->match_count; i++)
        search->matches[i].member.data = search->names.data + search->matches[i].offset;
    size_t wanted = search->match_count;
    if (search->count > 0 && (uint64_t)search->count < wanted)
        wanted = (size_t)search->count;
    if (search->count > 0 && search->order == ORDER_NONE && !(search->options & ANY))
        search->order = ORDER_NEAREST; /* COUNT alone means the nearest members */
    if (search->order != ORDER_NONE && search->match_count > 0)
        geo_search_sort(search, wanted);
    search->match_count = wanted;
}

/* ---- Results ---- */

static void geo_search_reply(struct call *call, const struct geo_search *search)
{
    bool distance = search->options & WITH_DISTANCE, hash = search->options & WITH_HASH,
         point = search->options & WITH_POINT;
    size_t details = (size_t)distance + hash + point;
    reply_array(call->reply, search->match_count);
    for (size_t i = 0; i < search->match_count; i++) {
        const struct geo_match *match = &search->matches[i];
        if (details > 0)
            reply_array(call->reply, details + 1);
        reply_bulk(call->reply, match->member);
        if (distance)
            geo_reply_distance(call->reply, match->distance, search->shape.unit);
        if (hash)
            reply_integer(call->reply, (int64_t)match->score);
        if (point)
            geo_reply_point(call->reply, match->point);
    }
}

static double geo_search_stored_score(
    const struct geo_search *search, const struct geo_match *match)
{
    return search->store_distance ? match->distance / search->shape.unit : match->score;
}

/* Only Valkey 9 knows polygons. So the result is journaled, which every replica understands. */
static void geo_search_journal_result(struct call *call, const struct geo_search *search)
{
    enum { BATCH = 64 }; /* members per ZADD */
    char scores[BATCH][128];
    struct bytes argv[2 + 2 * BATCH] = { BYTES("ZADD"), call->argv[search->store] };
    call_effect_delete(call, argv[1]);
    for (size_t i = 0; i < search->match_count; i++) {
        const struct geo_match *match = &search->matches[i];
        size_t at = i % BATCH;
        size_t len = number_format_double(scores[at], geo_search_stored_score(search, match));
        argv[2 + 2 * at] = (struct bytes){ scores[at], len };
        argv[3 + 2 * at] = match->member;
        if (at + 1 == BATCH || i + 1 == search->match_count)
            call_effect(call, argv, 4 + 2 * (int)at);
    }
}

static void geo_search_store(struct call *call, const struct geo_search *search)
{
    struct zset_limits limits = zset_key_limits();
    struct zset result = zset_create_large();
    double now;
    for (size_t i = 0; i < search->match_count; i++) {
        const struct geo_match *match = &search->matches[i];
        zset_add(&result, match->member, geo_search_stored_score(search, match), 0, &limits, &now);
    }
    zset_shrink(&result, &limits);
    size_t count = zset_key_store(call, search->store, &result,
        geo_search_is_geosearch(search) ? "geosearchstore" : "georadiusstore");
    call_count_changes(call, count);
    if (search->shape.kind == GEO_POLYGON && call->changed)
        geo_search_journal_result(call, search);
    reply_integer(call->reply, (int64_t)count);
}

static void geo_search_finish(struct call *call, struct geo_search *search)
{
    if (search->exists)
        geo_search_find(search);
    if (search->store)
        geo_search_store(call, search);
    else
        geo_search_reply(call, search);
    free(search->matches);
    buffer_free(&search->names);
}

/* ---- The commands ---- */

/* Reads the positional arguments. *options: the index of the first option. */
static bool geo_search_parse_positional(struct call *call, struct geo_search *search, int *options)
{
    switch (search->kind) {
    case SEARCH:
        *options = 2;
        return true;
    case SEARCH_STORE:
        *options = 3;
        search->store = 1;
        return true;
    case RADIUS:
        *options = 6;
        return geo_parse_point(call, 2, &search->shape.center) &&
               geo_search_parse_radius(call, 4, &search->shape);
    default:
        *options = 5;
        return !search->exists || (geo_search_parse_member(call, 2, search) &&
                                      geo_search_parse_radius(call, 3, &search->shape));
    }
}

static void geo_search_run(struct call *call, enum geo_search_kind kind, bool may_store)
{
    struct geo_search search = { .kind = kind, .may_store = may_store, .shape = { .unit = 1 } };
    bool wrong;
    int options;
    search.exists =
        key_read_type(call, kind == SEARCH_STORE ? 2 : 1, TYPE_ZSET, &search.key, &wrong);
    if (!wrong && geo_search_parse_positional(call, &search, &options) &&
        geo_search_parse_options(call, options, &search) && geo_search_is_complete(call, &search))
        geo_search_finish(call, &search);
    free(search.shape.vertices);
}

static void geo_geosearch(struct call *call)
{
    geo_search_run(call, SEARCH, false);
}

static void geo_geosearchstore(struct call *call)
{
    geo_search_run(call, SEARCH_STORE, false);
}

static void geo_georadius(struct call *call)
{
    geo_search_run(call, RADIUS, true);
}

static void geo_georadius_ro(struct call *call)
{
    geo_search_run(call, RADIUS, false);
}

static void geo_georadiusbymember(struct call *call)
{
    geo_search_run(call, RADIUS_BY_MEMBER, true);
}

static void geo_georadiusbymember_ro(struct call *call)
{
    geo_search_run(call, RADIUS_BY_MEMBER, false);
}

/* ---- The table ---- */

/* redis-server's COMMAND DOCS gives the version that added ANY only for GEORADIUS. */
static const struct command_arg count_args[] = { WITH("count", ARG_INTEGER, "COUNT"),
    OPTION("any", ARG_PURE_TOKEN, "ANY", NULL), {} };
static const struct command_arg georadius_count_args[] = { WITH("count", ARG_INTEGER, "COUNT"),
    OPTION("any", ARG_PURE_TOKEN, "ANY", "6.2.0"), {} };
static const struct command_arg order_args[] = { TOKEN("asc", "ASC"), TOKEN("desc", "DESC"), {} };
static const struct command_arg longitude_latitude_args[] = { ARG("longitude", ARG_DOUBLE),
    ARG("latitude", ARG_DOUBLE), {} };
static const struct command_arg from_args[] = { WITH("member", ARG_STRING, "FROMMEMBER"),
    { "longitude_latitude", ARG_BLOCK, 0, "FROMLONLAT", 0, NULL, longitude_latitude_args }, {} };
static const struct command_arg circle_args[] = { WITH("radius", ARG_DOUBLE, "BYRADIUS"),
    CHOICE("unit", 0, geo_unit_args), {} };
static const struct command_arg box_args[] = { WITH("width", ARG_DOUBLE, "BYBOX"),
    ARG("height", ARG_DOUBLE), CHOICE("unit", 0, geo_unit_args), {} };
static const struct command_arg polygon_args[] = { WITH("num-vertices", ARG_INTEGER, "BYPOLYGON"),
    { "vertices", ARG_BLOCK, ARG_MULTIPLE, NULL, 0, NULL, longitude_latitude_args }, {} };
static const struct command_arg by_args[] = { { "circle", ARG_BLOCK, 0, NULL, 0, NULL,
                                                  circle_args },
    { "box", ARG_BLOCK, 0, NULL, 0, NULL, box_args },
    { "polygon", ARG_BLOCK, 0, NULL, 0, "9.0.0", polygon_args }, {} };

/* clang-format off */
#define COUNT_ARG(choices) { "count", ARG_BLOCK, ARG_OPTIONAL, NULL, 0, NULL, choices }
#define ORDER_ARG CHOICE("order", ARG_OPTIONAL, order_args)
#define DETAIL_ARGS \
    OPTION("withcoord", ARG_PURE_TOKEN, "WITHCOORD", NULL), \
    OPTION("withdist", ARG_PURE_TOKEN, "WITHDIST", NULL), \
    OPTION("withhash", ARG_PURE_TOKEN, "WITHHASH", NULL)

/* What follows the center in GEORADIUS and GEORADIUSBYMEMBER. */
#define RADIUS_ARGS(count_choices) \
    ARG("radius", ARG_DOUBLE), CHOICE("unit", 0, geo_unit_args), DETAIL_ARGS, \
    COUNT_ARG(count_choices), ORDER_ARG
#define STORE_ARGS \
    { "key", ARG_KEY, ARG_OPTIONAL, "STORE", 1, NULL, NULL }, \
    { "key", ARG_KEY, ARG_OPTIONAL, "STOREDIST", 2, NULL, NULL }
/* The key after a keyword at position `first` or later. */
#define KEY_AFTER(word, first) \
    { KEY_BEGIN_KEYWORD, KEY_OW | KEY_UPDATE, first, word, KEY_FIND_RANGE, 0, 1, 0, 0, 0, NULL }
#define RADIUS_KEYS(first) \
    KEYS(ONE_KEY(KEY_RO | KEY_ACCESS), KEY_AFTER("STORE", first), KEY_AFTER("STOREDIST", first))

#define SEARCH_COMPLEXITY "O(N+log(M)) for N members in and around the area, M in the geo index"
#define ANY_HISTORY { "6.2.0", "New option `ANY` of `COUNT`" }
#define UNIT_HISTORY { "7.0.0", "Units may be written in upper case" }
#define POLYGON_HISTORY { "9.0.0", "New option `BYPOLYGON`" }
/* clang-format on */

const struct command geo_search_commands[] = {
    { "georadius", geo_georadius, -6, CMD_WRITE | CMD_DENYOOM | CMD_MOVABLE_KEYS, RADIUS_KEYS(6),
        .first_option = 6, .options = OPTIONS({ "COUNT", 1 }), .group = "geo", .since = "3.2.0",
        .complexity = SEARCH_COMPLEXITY,
        .summary = "Returns or stores the members within a radius around a point",
        .history = HISTORY(ANY_HISTORY, UNIT_HISTORY),
        .args = ARGS(KEY_ARG, ARG("longitude", ARG_DOUBLE), ARG("latitude", ARG_DOUBLE),
            RADIUS_ARGS(georadius_count_args), STORE_ARGS),
        .deprecated_since = "6.2.0",
        .replaced_by = "`GEOSEARCH` and `GEOSEARCHSTORE` with the `BYRADIUS` argument" },
    { "georadius_ro", geo_georadius_ro, -6, CMD_READONLY, KEYS(ONE_KEY(KEY_RO | KEY_ACCESS)),
        .group = "geo", .since = "3.2.10", .complexity = SEARCH_COMPLEXITY,
        .summary = "Returns the members within a radius around a point",
        .history = HISTORY(ANY_HISTORY),
        .args = ARGS(KEY_ARG, ARG("longitude", ARG_DOUBLE), ARG("latitude", ARG_DOUBLE),
            RADIUS_ARGS(georadius_count_args)),
        .deprecated_since = "6.2.0", .replaced_by = "`GEOSEARCH` with the `BYRADIUS` argument" },
    { "georadiusbymember", geo_georadiusbymember, -5, CMD_WRITE | CMD_DENYOOM | CMD_MOVABLE_KEYS,
        RADIUS_KEYS(5), .first_option = 5, .options = OPTIONS({ "COUNT", 1 }), .group = "geo",
        .since = "3.2.0", .complexity = SEARCH_COMPLEXITY,
        .summary = "Returns or stores the members within a radius around another member",
        .history = HISTORY(UNIT_HISTORY),
        .args = ARGS(KEY_ARG, ARG("member", ARG_STRING), RADIUS_ARGS(count_args), STORE_ARGS),
        .deprecated_since = "6.2.0",
        .replaced_by =
            "`GEOSEARCH` and `GEOSEARCHSTORE` with the `BYRADIUS` and `FROMMEMBER` arguments" },
    { "georadiusbymember_ro", geo_georadiusbymember_ro, -5, CMD_READONLY,
        KEYS(ONE_KEY(KEY_RO | KEY_ACCESS)), .group = "geo", .since = "3.2.10",
        .complexity = SEARCH_COMPLEXITY,
        .summary = "Returns the members within a radius around another member",
        .args = ARGS(KEY_ARG, ARG("member", ARG_STRING), RADIUS_ARGS(count_args)),
        .deprecated_since = "6.2.0",
        .replaced_by = "`GEOSEARCH` with the `BYRADIUS` and `FROMMEMBER` arguments" },
    { "geosearch", geo_geosearch, -7, CMD_READONLY, KEYS(ONE_KEY(KEY_RO | KEY_ACCESS)),
        .group = "geo", .since = "6.2.0", .complexity = SEARCH_COMPLEXITY,
        .summary = "Returns the members in a circle, a rectangle or a polygon",
        .history = HISTORY(UNIT_HISTORY, POLYGON_HISTORY),
        .args = ARGS(KEY_ARG, CHOICE("from", ARG_OPTIONAL, from_args), CHOICE("by", 0, by_args),
            ORDER_ARG, COUNT_ARG(count_args), DETAIL_ARGS) },
    { "geosearchstore", geo_geosearchstore, -8, CMD_WRITE | CMD_DENYOOM,
        KEYS(ONE_KEY(KEY_OW | KEY_UPDATE), KEYS_AT(2, KEY_RO | KEY_ACCESS, 0)), .group = "geo",
        .since = "6.2.0", .complexity = SEARCH_COMPLEXITY,
        .summary = "Stores the members in a circle, a rectangle or a polygon under another key",
        .history = HISTORY(UNIT_HISTORY, POLYGON_HISTORY),
        .args = ARGS({ "destination", ARG_KEY, 0, NULL, 0, NULL, NULL },
            { "source", ARG_KEY, 0, NULL, 1, NULL, NULL }, CHOICE("from", ARG_OPTIONAL, from_args),
            CHOICE("by", 0, by_args), ORDER_ARG, COUNT_ARG(count_args),
            OPTION("storedist", ARG_PURE_TOKEN, "STOREDIST", NULL)) },
    {}
};
