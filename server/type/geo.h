/* Points on the earth as scores of a sorted set. Longitude and latitude become integers of 26 bits,
 * whose bits are interleaved: so points near each other mostly have scores near each other.
 *
 * All numbers and roundings are those of Redis: the same points get the same scores, the same
 * scores give the same distances, and a search finds points in the same order. The constants were
 * checked against redis-server 7.0.15. */
#ifndef SERVER_TYPE_GEO_H
#define SERVER_TYPE_GEO_H

#include <stddef.h>
#include <stdint.h>

enum { GEO_STEP_MAX = 26, GEO_TEXT_LEN = 11, GEO_BOXES = 9 };

#define GEO_LONGITUDE_MAX 180.0
#define GEO_LATITUDE_MAX 85.05112878

struct geo_point {
    double longitude, latitude; /* degrees */
};

static inline bool geo_point_is_valid(struct geo_point point)
{
    return point.longitude >= -GEO_LONGITUDE_MAX && point.longitude <= GEO_LONGITUDE_MAX &&
           point.latitude >= -GEO_LATITUDE_MAX && point.latitude <= GEO_LATITUDE_MAX;
}

/* Returns 52 bits. The point must be valid. */
uint64_t geo_encode(struct geo_point point);
/* The middle of the cell that a score stands for. Accepts any score, as the set may contain
 * others. */
struct geo_point geo_decode(double score);
/* Writes the standard geohash, GEO_TEXT_LEN characters, without a terminating zero. */
void geo_text(double score, char *text);
double geo_distance(struct geo_point a, struct geo_point b); /* metres */

/* --- Searches. --- */

/* The area of a search: a circle or a box around a point, or a polygon. */
struct geo_shape {
    struct geo_point center;
    enum { GEO_CIRCLE, GEO_BOX, GEO_POLYGON } kind;
    double radius, width, height; /* in units */
    double unit;                  /* metres */
    struct geo_point *vertices;   /* of a polygon; they belong to the owner of the shape */
    size_t vertex_count;
};

/* The center of a polygon, from which distances are measured: the mean of its vertices on the
 * sphere. */
struct geo_point geo_polygon_center(const struct geo_point *vertices, size_t count);

/* Whether the point is in the shape. *distance: from the center, in metres. */
bool geo_shape_has(const struct geo_shape *shape, struct geo_point point, double *distance);

/* Scores from min up to but not including max. */
struct geo_box {
    double min, max;
};
/* Returns the boxes that together cover the shape, in the order in which Redis searches them: the
 * one of the center, then its neighbours. Returns their number. */
unsigned geo_shape_cover(const struct geo_shape *shape, struct geo_box boxes[GEO_BOXES]);

#endif
