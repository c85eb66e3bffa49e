#include "server/command/geo_args.h"

#include "server/request/command_rows.h"

#include <stdio.h>

/* ---- Arguments ---- */

bool geo_parse_point(struct call *call, int index, struct geo_point *point)
{
    if (!zset_parse_double(call, call->argv[index], NULL, &point->longitude) ||
        !zset_parse_double(call, call->argv[index + 1], NULL, &point->latitude))
        return false;
    if (geo_point_is_valid(*point))
        return true;
    reply_error(
        call->reply, "invalid longitude,latitude pair %f,%f", point->longitude, point->latitude);
    return false;
}

bool geo_parse_unit(struct call *call, struct bytes word, double *metres)
{
    static const struct {
        const char *word;
        double metres;
    } units[] = { { "m", 1 }, { "km", 1000 }, { "ft", 0.3048 }, { "mi", 1609.34 } };
    for (size_t i = 0; i < sizeof(units) / sizeof(units[0]); i++) {
        if (bytes_is(word, units[i].word)) {
            *metres = units[i].metres;
            return true;
        }
    }
    reply_error(call->reply, "unsupported unit provided. please use M, KM, FT, MI");
    return false;
}

const struct command_arg geo_unit_args[] = { TOKEN("m", "M"), TOKEN("km", "KM"), TOKEN("ft", "FT"),
    TOKEN("mi", "MI"), {} };

/* ---- Replies ---- */

static void geo_reply_degrees(struct reply *reply, double value)
{
    char text[DOUBLE_TEXT_MAX];
    struct bytes digits = { text, number_format_long_double(text, value) };
    if (reply->protocol == 2) {
        reply_bulk(reply, digits);
        return;
    }
    reply_raw(reply, BYTES(","));
    reply_raw(reply, digits);
    reply_raw(reply, BYTES("\r\n"));
}

void geo_reply_point(struct reply *reply, struct geo_point point)
{
    reply_array(reply, 2);
    geo_reply_degrees(reply, point.longitude);
    geo_reply_degrees(reply, point.latitude);
}

void geo_reply_distance(struct reply *reply, double metres, double unit)
{
    char text[512];
    snprintf(text, sizeof(text), "%.4f", metres / unit);
    reply_bulk_text(reply, text);
}
