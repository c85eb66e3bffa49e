/* LOLWUT draws a picture with braille characters, which have eight dots each. Each picture is a
 * function that decides for a position whether it has a dot. All of them play with powers of two,
 * such as the number of slots. */
#include "server/request/call.h"
#include "server/request/command_rows.h"
#include "server/request/info.h"

enum {
    EDGE = 64, /* dots in a row, unless the client gives a number */
    EDGE_MIN = 8,
    EDGE_MAX = 128, /* 128 * 128 slots */
    VERSION_NEWEST = 7,
};

/* Positions whose coordinates have no bit in common: a triangle of triangles. */
static bool lolwut_is_in_triangle(unsigned x, unsigned y, unsigned edge)
{
    return (x & y) == 0;
}

/* Whether both coordinates together have an odd number of ones: no row ever repeats. */
static bool lolwut_is_odd(unsigned x, unsigned y, unsigned edge)
{
    return __builtin_popcount(x ^ y) & 1;
}

/* Squares modulo the edge: rings, and rings again between them. */
static bool lolwut_is_on_ring(unsigned x, unsigned y, unsigned edge)
{
    int across = 2 * (int)x - (int)edge + 1, down = 2 * (int)y - (int)edge + 1;
    return (unsigned)(across * across + down * down) / 4 % edge < edge / 3;
}

static const struct picture {
    int64_t version;
    bool (*is_dot)(unsigned x, unsigned y, unsigned edge);
    const char *title;
} lolwut_pictures[] = {
    { 5, lolwut_is_in_triangle, "A slot and its neighbours that share no bit" },
    { 6, lolwut_is_odd, "Odd and even, by Thue and Morse" },
    { VERSION_NEWEST, lolwut_is_on_ring, "Rings of squares" },
};

static void lolwut_draw(const struct picture *picture, unsigned edge, struct buffer *out)
{
    static const unsigned char dots[4][2] = { { 1, 8 }, { 2, 16 }, { 4, 32 }, { 64, 128 } };
    for (unsigned top = 0; top < edge; top += 4) {
        for (unsigned left = 0; left < edge; left += 2) {
            unsigned character = 0;
            for (unsigned y = 0; y < 4; y++) {
                for (unsigned x = 0; x < 2; x++) {
                    bool inside = left + x < edge && top + y < edge;
                    if (inside && picture->is_dot(left + x, top + y, edge))
                        character |= dots[y][x];
                }
            }
            /* U+2800 and on, in UTF-8. */
            buffer_printf(
                out, "\xe2%c%c", (char)(0xa0 | character >> 6), (char)(0x80 | (character & 63)));
        }
        buffer_append_text(out, "\n");
    }
    buffer_printf(out, "\n%s, drawn by slotd %s. ", picture->title, SLOTD_VERSION);
}

/* LOLWUT [VERSION version] [edge]. A version without a picture gets the last line only. */
static void lolwut_command(struct call *call)
{
    int64_t version = VERSION_NEWEST, edge = EDGE;
    int next = 1;
    if (call->argc > 2 && bytes_is(call->argv[1], "VERSION")) {
        if (!call_integer(call, 2, &version))
            return;
        next = 3;
    }
    const struct picture *picture = NULL;
    for (size_t i = 0; i < sizeof(lolwut_pictures) / sizeof(*lolwut_pictures); i++)
        if (lolwut_pictures[i].version == version)
            picture = &lolwut_pictures[i];
    /* As in Redis, the arguments after VERSION version belong to the picture. */
    if (picture && call->argc > next && next == 3 && !call_integer(call, next, &edge))
        return;
    edge = edge < EDGE_MIN ? EDGE_MIN : edge > EDGE_MAX ? EDGE_MAX : edge;
    struct buffer text = {};
    if (picture)
        lolwut_draw(picture, (unsigned)edge, &text);
    /* Client libraries look for this in the reply. */
    buffer_append_text(&text, "Redis ver. " INFO_REDIS_VERSION "\n");
    reply_verbatim(call->reply, "txt", buffer_bytes(&text));
    buffer_free(&text);
}

const struct command lolwut_commands[] = {
    { "lolwut", lolwut_command, -1, CMD_READONLY | CMD_FAST, .group = "server", .since = "5.0.0",
        .summary = "Draws a picture and shows the version of the server",
        .args = ARGS(OPTION("version", ARG_INTEGER, "VERSION", NULL)) },
    {},
};
