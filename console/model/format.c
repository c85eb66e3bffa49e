/* Numbers get few digits and a unit. */
#include "console/model/format.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

enum { SECOND = 1000, MINUTE = 60 * SECOND, HOUR = 60 * MINUTE, DAY = 24 * HOUR };

const char *format_count(struct format *out, int64_t value)
{
    if (value < 0)
        return snprintf(out->text, sizeof out->text, "-"), out->text;
    char digits[24];
    int len = snprintf(digits, sizeof digits, "%" PRId64, value);
    int to = 0;
    for (int i = 0; i < len; i++) {
        if (i > 0 && (len - i) % 3 == 0)
            out->text[to++] = ',';
        out->text[to++] = digits[i];
    }
    out->text[to] = '\0';
    return out->text;
}

const char *format_keys(struct format *out, int64_t count)
{
    format_count(out, count);
    strcat(out->text, count == 1 ? " key" : " keys");
    return out->text;
}

const char *format_in_database(struct format *out, unsigned database)
{
    out->text[0] = '\0';
    if (database != 0)
        snprintf(out->text, sizeof out->text, " in database %u", database);
    return out->text;
}

const char *format_short(struct format *out, double value)
{
    static const char units[] = { 0, 'k', 'M', 'G', 'T' };
    if (value < 0)
        return snprintf(out->text, sizeof out->text, "-"), out->text;
    unsigned unit = 0;
    while (value >= 999.5 && unit + 1 < sizeof units) {
        value /= 1000;
        unit++;
    }
    if (unit == 0)
        snprintf(out->text, sizeof out->text, "%.0f", value);
    else if (value < 99.95)
        snprintf(out->text, sizeof out->text, "%.1f%c", value, units[unit]);
    else
        snprintf(out->text, sizeof out->text, "%.0f%c", value, units[unit]);
    return out->text;
}

const char *format_bytes(struct format *out, int64_t bytes)
{
    static const char *const units[] = { "B", "kB", "MB", "GB", "TB" };
    if (bytes < 0)
        return snprintf(out->text, sizeof out->text, "-"), out->text;
    double value = (double)bytes;
    unsigned unit = 0;
    while (value >= 999.5 && unit + 1 < sizeof units / sizeof units[0]) {
        value /= 1024;
        unit++;
    }
    snprintf(out->text, sizeof out->text, unit > 0 && value < 9.95 ? "%.1f %s" : "%.0f %s", value,
        units[unit]);
    return out->text;
}

const char *format_duration(struct format *out, int64_t ms)
{
    if (ms < 0)
        ms = 0;
    if (ms > 0 && ms < SECOND / 10)
        snprintf(out->text, sizeof out->text, "%d ms", (int)ms);
    else if (ms < 10 * SECOND)
        snprintf(out->text, sizeof out->text, "%.1f s", (double)ms / SECOND);
    else if (ms < MINUTE)
        snprintf(out->text, sizeof out->text, "%d s", (int)(ms / SECOND));
    else if (ms < HOUR)
        snprintf(out->text, sizeof out->text, "%d min %d s", (int)(ms / MINUTE),
            (int)(ms % MINUTE / SECOND));
    else if (ms < 2 * DAY)
        snprintf(out->text, sizeof out->text, "%d h %d min", (int)(ms / HOUR),
            (int)(ms % HOUR / MINUTE));
    else
        snprintf(
            out->text, sizeof out->text, "%" PRId64 " d %d h", ms / DAY, (int)(ms % DAY / HOUR));
    return out->text;
}

const char *format_latency(struct format *out, double us)
{
    double ms = us / 1000;
    if (ms < 1)
        snprintf(out->text, sizeof out->text, "%.0f us", us);
    else if (ms < SECOND)
        snprintf(out->text, sizeof out->text, "%.*f ms", ms < 10, ms);
    else
        snprintf(out->text, sizeof out->text, "%.1f s", ms / SECOND);
    return out->text;
}

const char *format_age(struct format *out, int64_t ms)
{
    if (ms < 0)
        snprintf(out->text, sizeof out->text, "-");
    else if (ms < 10 * SECOND)
        snprintf(out->text, sizeof out->text, "%.1fs", (double)ms / SECOND);
    else if (ms < 2 * MINUTE)
        snprintf(out->text, sizeof out->text, "%ds", (int)(ms / SECOND));
    else if (ms < 2 * HOUR)
        snprintf(out->text, sizeof out->text, "%dm", (int)(ms / MINUTE));
    else if (ms < 2 * DAY)
        snprintf(out->text, sizeof out->text, "%" PRId64 "h", ms / HOUR);
    else
        snprintf(out->text, sizeof out->text, "%" PRId64 "d", ms / DAY);
    return out->text;
}

const char *format_seconds(struct format *out, int64_t ms)
{
    if (ms < 0 || ms >= 10 * SECOND)
        return format_age(out, ms);
    snprintf(out->text, sizeof out->text, "%ds", (int)(ms / SECOND));
    return out->text;
}

static void format_local_time(int64_t wall_ms, struct tm *parts)
{
    time_t seconds = (time_t)(wall_ms / SECOND);
    localtime_r(&seconds, parts);
}

const char *format_clock(struct format *out, int64_t wall_ms)
{
    struct tm parts;
    format_local_time(wall_ms, &parts);
    strftime(out->text, sizeof out->text, "%H:%M:%S", &parts);
    return out->text;
}

const char *format_utc(struct format *out, int64_t seconds)
{
    time_t moment = (time_t)seconds;
    struct tm utc;
    if (gmtime_r(&moment, &utc) == NULL ||
        strftime(out->text, sizeof out->text, "%Y-%m-%d %H:%M:%S UTC", &utc) == 0)
        snprintf(out->text, sizeof out->text, "an invalid time");
    return out->text;
}

const char *format_day_clock(struct format *out, int64_t wall_ms, int64_t now_wall_ms)
{
    struct tm then, now;
    format_local_time(wall_ms, &then);
    format_local_time(now_wall_ms, &now);
    bool today = then.tm_yday == now.tm_yday && then.tm_year == now.tm_year;
    strftime(out->text, sizeof out->text, today ? "%H:%M:%S" : "%b %d %H:%M", &then);
    return out->text;
}

const char *format_moment(struct format *out, int64_t wall_ms, int64_t now_wall_ms)
{
    int64_t ago = now_wall_ms - wall_ms;
    if (ago < MINUTE) {
        snprintf(out->text, sizeof out->text, "%d s ago", (int)(ago < 0 ? 0 : ago / SECOND));
    } else if (ago < HOUR) {
        snprintf(out->text, sizeof out->text, "%d min ago", (int)(ago / MINUTE));
    } else {
        struct tm then, now;
        format_local_time(wall_ms, &then);
        format_local_time(now_wall_ms, &now);
        bool today = then.tm_yday == now.tm_yday && then.tm_year == now.tm_year;
        strftime(out->text, sizeof out->text, today ? "%H:%M" : "%b %d %H:%M", &then);
    }
    return out->text;
}

struct format_slots format_slots(const struct slot_set *set)
{
    enum { RANGES_SHOWN = 6 };
    struct format_slots slots;
    struct buffer ranges = {};
    format_ranges(set, RANGES_SHOWN, &ranges);
    snprintf(slots.text, sizeof slots.text, "slot%s %.*s", slot_set_count(set) == 1 ? "" : "s",
        (int)ranges.len, ranges.len > 0 ? ranges.data : "");
    buffer_free(&ranges);
    return slots;
}

const char *format_slots_are(const struct slot_set *set)
{
    return slot_set_count(set) == 1 ? "is" : "are";
}

void format_ranges(const struct slot_set *set, unsigned most, struct buffer *out)
{
    unsigned first = 0, last, count = 0;
    while (slot_set_next_range(set, &first, &last)) {
        if (most > 0 && count == most) {
            buffer_append_text(out, ",...");
            return;
        }
        buffer_append_text(out, count++ > 0 ? "," : "");
        if (first == last)
            buffer_printf(out, "%u", first);
        else
            buffer_printf(out, "%u-%u", first, last);
        first = last + 1;
    }
}
