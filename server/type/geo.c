/* A cell is a rectangle in degrees: at step s the earth is 2^s cells wide and 2^s high. A search
 * looks into the cell of its center and the eight around it, at a step at which these cover the
 * shape. */
#include "server/type/geo.h"

#include <math.h>
#include <string.h>

#define EARTH_RADIUS 6372797.560856 /* metres */
#define EARTH_HALF 20037726.37      /* metres: half of the equator in the Mercator projection */
#define DEGREE (M_PI / 180.0)

struct geo_cell {
    uint32_t longitude, latitude; /* `step` bits each */
    unsigned step;
};

struct geo_area {
    double west, east, south, north; /* degrees */
};

/* ---- Bits ---- */

/* Inserts a zero before each bit. */
static uint64_t geo_spread_bits(uint32_t bits)
{
    static const uint64_t masks[] = { 0x0000ffff0000ffff, 0x00ff00ff00ff00ff, 0x0f0f0f0f0f0f0f0f,
        0x3333333333333333, 0x5555555555555555 };
    uint64_t wide = bits;
    for (unsigned i = 0; i < 5; i++)
        wide = (wide | wide << (16 >> i)) & masks[i];
    return wide;
}

/* Extracts every other bit. */
static uint32_t geo_gather_bits(uint64_t wide)
{
    static const uint64_t masks[] = { 0x3333333333333333, 0x0f0f0f0f0f0f0f0f, 0x00ff00ff00ff00ff,
        0x0000ffff0000ffff, 0x00000000ffffffff };
    wide &= 0x5555555555555555;
    for (unsigned i = 0; i < 5; i++)
        wide = (wide | wide >> (1 << i)) & masks[i];
    return (uint32_t)wide;
}

static uint64_t geo_cell_bits(struct geo_cell cell)
{
    return geo_spread_bits(cell.latitude) | geo_spread_bits(cell.longitude) << 1;
}

/* ---- Cells ---- */

static struct geo_cell geo_cell_at(struct geo_point point, unsigned step, double latitude_max)
{
    double x = (point.longitude + GEO_LONGITUDE_MAX) / (2 * GEO_LONGITUDE_MAX);
    double y = (point.latitude + latitude_max) / (latitude_max + latitude_max);
    double scale = (double)(UINT64_C(1) << step);
    return (struct geo_cell){ (uint32_t)(x * scale), (uint32_t)(y * scale), step };
}

static struct geo_area geo_cell_area(struct geo_cell cell)
{
    double scale = (double)(UINT64_C(1) << cell.step);
    double wide = 2 * GEO_LONGITUDE_MAX, high = GEO_LATITUDE_MAX + GEO_LATITUDE_MAX;
    return (struct geo_area){
        .west = -GEO_LONGITUDE_MAX + cell.longitude / scale * wide,
        .east = -GEO_LONGITUDE_MAX + ((double)cell.longitude + 1) / scale * wide,
        .south = -GEO_LATITUDE_MAX + cell.latitude / scale * high,
        .north = -GEO_LATITUDE_MAX + ((double)cell.latitude + 1) / scale * high,
    };
}

uint64_t geo_encode(struct geo_point point)
{
    return geo_cell_bits(geo_cell_at(point, GEO_STEP_MAX, GEO_LATITUDE_MAX));
}

/* Converts a score as x86-64 processors do, also one that was never a point: any score can be in
 * the set. */
static uint64_t geo_score_bits(double score)
{
    const double half = 9223372036854775808.0;
    if (score < 0)
        return score >= -half ? (uint64_t)(int64_t)score : UINT64_C(1) << 63;
    if (score < half)
        return (uint64_t)score;
    return score < 2 * half ? (uint64_t)(score - half) ^ UINT64_C(1) << 63 : 0;
}

static double geo_clamp(double value, double limit)
{
    return value > limit ? limit : value < -limit ? -limit : value;
}

struct geo_point geo_decode(double score)
{
    uint64_t bits = geo_score_bits(score);
    struct geo_cell cell = { geo_gather_bits(bits >> 1), geo_gather_bits(bits), GEO_STEP_MAX };
    struct geo_area area = geo_cell_area(cell);
    return (struct geo_point){ geo_clamp((area.west + area.east) / 2, GEO_LONGITUDE_MAX),
        geo_clamp((area.south + area.north) / 2, GEO_LATITUDE_MAX) };
}

/* The standard geohash covers latitudes up to 90 degrees. Its eleventh character would need 55
 * bits; as in Redis it is always the first character of the alphabet. */
void geo_text(double score, char *text)
{
    static const char alphabet[] = "0123456789bcdefghjkmnpqrstuvwxyz";
    uint64_t bits = geo_cell_bits(geo_cell_at(geo_decode(score), GEO_STEP_MAX, 90));
    for (unsigned i = 0; i < GEO_TEXT_LEN - 1; i++)
        text[i] = alphabet[bits >> (52 - (i + 1) * 5) & 0x1f];
    text[GEO_TEXT_LEN - 1] = alphabet[0];
}

/* ---- Distances ---- */

static double geo_radians(double degrees)
{
    return degrees * DEGREE;
}

static double geo_degrees(double of_radians)
{
    return of_radians / DEGREE;
}

double geo_distance(struct geo_point a, struct geo_point b)
{
    double latitude = geo_radians(a.latitude), other = geo_radians(b.latitude);
    double u = sin((other - latitude) / 2);
    double v = sin((geo_radians(b.longitude) - geo_radians(a.longitude)) / 2);
    return 2.0 * EARTH_RADIUS * asin(sqrt(u * u + cos(latitude) * cos(other) * v * v));
}

struct geo_point geo_polygon_center(const struct geo_point *vertices, size_t count)
{
    double x = 0, y = 0, z = 0;
    for (size_t i = 0; i < count; i++) {
        double longitude = geo_radians(vertices[i].longitude);
        double latitude = geo_radians(vertices[i].latitude);
        x += cos(latitude) * cos(longitude);
        y += cos(latitude) * sin(longitude);
        z += sin(latitude);
    }
    return (struct geo_point){ geo_degrees(atan2(y, x)), geo_degrees(atan2(z, hypot(x, y))) };
}

/* The even-odd rule: a point is inside if an odd number of edges are east of it. Edges are straight
 * lines in degrees, so none crosses the 180th meridian. */
static bool geo_polygon_has(const struct geo_shape *shape, struct geo_point point)
{
    bool inside = false;
    struct geo_point from = shape->vertices[shape->vertex_count - 1];
    for (size_t i = 0; i < shape->vertex_count; from = shape->vertices[i++]) {
        struct geo_point to = shape->vertices[i];
        if ((from.latitude > point.latitude) == (to.latitude > point.latitude))
            continue;
        double part = (point.latitude - to.latitude) / (from.latitude - to.latitude);
        inside ^= point.longitude < to.longitude + part * (from.longitude - to.longitude);
    }
    return inside;
}

bool geo_shape_has(const struct geo_shape *shape, struct geo_point point, double *distance)
{
    struct geo_point center = shape->center;
    if (shape->kind == GEO_POLYGON) {
        if (!geo_polygon_has(shape, point))
            return false;
        *distance = geo_distance(center, point);
        return true;
    }
    if (shape->kind == GEO_CIRCLE) {
        *distance = geo_distance(center, point);
        return *distance <= shape->radius * shape->unit;
    }
    struct geo_point beside = { center.longitude, point.latitude };
    struct geo_point above = { point.longitude, center.latitude };
    if (geo_distance(point, beside) > shape->width * shape->unit / 2 ||
        geo_distance(point, above) > shape->height * shape->unit / 2)
        return false;
    *distance = geo_distance(center, point);
    return true;
}

/* ---- Covering a shape ---- */

/* The bounding box of a circle or box, in degrees. */
static struct geo_area geo_shape_bounds(const struct geo_shape *shape)
{
    struct geo_point center = shape->center;
    double high = shape->unit * (shape->kind == GEO_BOX ? shape->height / 2 : shape->radius);
    double wide = shape->unit * (shape->kind == GEO_BOX ? shape->width / 2 : shape->radius);
    double up = geo_degrees(high / EARTH_RADIUS);
    /* Use the latitude nearest to a pole: there a degree of longitude is shortest. */
    double narrow = center.latitude < 0 ? center.latitude - up : center.latitude + up;
    double aside = geo_degrees(wide / EARTH_RADIUS / cos(geo_radians(narrow)));
    return (struct geo_area){ center.longitude - aside, center.longitude + aside,
        center.latitude - up, center.latitude + up };
}

static unsigned geo_choose_step(double metres, double latitude)
{
    int step = 1;
    if (metres == 0)
        return GEO_STEP_MAX;
    for (; metres < EARTH_HALF; metres *= 2)
        step++;
    step -= 2;
    if (fabs(latitude) > 66)
        step--;
    if (fabs(latitude) > 80)
        step--;
    return step < 1 ? 1 : step > GEO_STEP_MAX ? GEO_STEP_MAX : (unsigned)step;
}

/* The cell that is this many cells to the east and north; the map wraps around. */
static struct geo_cell geo_neighbour(struct geo_cell cell, int east, int north)
{
    uint32_t mask = (uint32_t)((UINT64_C(1) << cell.step) - 1);
    if (east)
        cell.longitude = (cell.longitude + (uint32_t)east) & mask;
    if (north)
        cell.latitude = (cell.latitude + (uint32_t)north) & mask;
    return cell;
}

static bool geo_neighbours_cover(struct geo_cell cell, const struct geo_area *bounds)
{
    return geo_cell_area(geo_neighbour(cell, 0, 1)).north >= bounds->north &&
           geo_cell_area(geo_neighbour(cell, 0, -1)).south <= bounds->south &&
           geo_cell_area(geo_neighbour(cell, 1, 0)).east >= bounds->east &&
           geo_cell_area(geo_neighbour(cell, -1, 0)).west <= bounds->west;
}

static struct geo_box geo_cell_box(struct geo_cell cell)
{
    unsigned shift = 52 - cell.step * 2;
    uint64_t bits = geo_cell_bits(cell);
    return (struct geo_box){ (double)(bits << shift), (double)((bits + 1) << shift) };
}

static bool geo_is_same_cell(struct geo_cell a, struct geo_cell b)
{
    return a.longitude == b.longitude && a.latitude == b.latitude;
}

/* The middle one of the nine cells that cover a circle or box. */
static struct geo_cell geo_shape_cell(const struct geo_shape *shape, const struct geo_area *bounds)
{
    double half_width = shape->width / 2, half_height = shape->height / 2;
    double metres = shape->kind == GEO_BOX
                        ? sqrt(half_width * half_width + half_height * half_height)
                        : shape->radius;
    unsigned step = geo_choose_step(metres * shape->unit, shape->center.latitude);
    struct geo_cell cell = geo_cell_at(shape->center, step, GEO_LATITUDE_MAX);
    if (step > 1 && !geo_neighbours_cover(cell, bounds))
        cell = geo_cell_at(shape->center, step - 1, GEO_LATITUDE_MAX);
    return cell;
}

static struct geo_area geo_polygon_bounds(const struct geo_shape *shape)
{
    struct geo_area bounds = { INFINITY, -INFINITY, INFINITY, -INFINITY };
    for (size_t i = 0; i < shape->vertex_count; i++) {
        bounds.west = fmin(bounds.west, shape->vertices[i].longitude);
        bounds.east = fmax(bounds.east, shape->vertices[i].longitude);
        bounds.south = fmin(bounds.south, shape->vertices[i].latitude);
        bounds.north = fmax(bounds.north, shape->vertices[i].latitude);
    }
    return bounds;
}

/* The same for a polygon, whose center may be far from the middle of its bounding box: the smallest
 * cell in that middle that is at least half as wide and high as the box. */
static struct geo_cell geo_polygon_cell(const struct geo_area *bounds)
{
    double part = fmax((bounds->east - bounds->west) / (2 * GEO_LONGITUDE_MAX),
        (bounds->north - bounds->south) / (2 * GEO_LATITUDE_MAX));
    struct geo_point middle = { (bounds->west + bounds->east) / 2,
        (bounds->south + bounds->north) / 2 };
    unsigned step = GEO_STEP_MAX;
    while (step > 1 && ldexp(part, (int)step) > 2)
        step--;
    return geo_cell_at(middle, step, GEO_LATITUDE_MAX);
}

unsigned geo_shape_cover(const struct geo_shape *shape, struct geo_box boxes[GEO_BOXES])
{
    static const struct {
        int east, north;
    } ways[GEO_BOXES] = { { 0, 0 }, { 0, 1 }, { 0, -1 }, { 1, 0 }, { -1, 0 }, { 1, 1 }, { -1, 1 },
        { 1, -1 }, { -1, -1 } };
    bool is_polygon = shape->kind == GEO_POLYGON;
    struct geo_area bounds = is_polygon ? geo_polygon_bounds(shape) : geo_shape_bounds(shape);
    struct geo_cell cell = is_polygon ? geo_polygon_cell(&bounds) : geo_shape_cell(shape, &bounds);
    unsigned step = cell.step;
    struct geo_area area = geo_cell_area(cell);
    /* Sides on which the shape ends within the middle cell. Not used where cells wrap around. */
    bool no_south = step > 1 && area.south < bounds.south;
    bool no_north = step > 1 && area.north > bounds.north;
    bool no_west = step > 1 && area.west < bounds.west;
    bool no_east = step > 1 && area.east > bounds.east;
    struct geo_cell last = cell;
    unsigned count = 0, place_of_last = 0;
    for (unsigned i = 0; i < GEO_BOXES; i++) {
        if ((no_south && ways[i].north < 0) || (no_north && ways[i].north > 0) ||
            (no_west && ways[i].east < 0) || (no_east && ways[i].east > 0))
            continue;
        struct geo_cell next = geo_neighbour(cell, ways[i].east, ways[i].north);
        if (place_of_last > 0 && geo_is_same_cell(next, last))
            continue; /* the map has wrapped around to the same cell */
        boxes[count++] = geo_cell_box(next);
        last = next;
        place_of_last = i;
    }
    return count;
}
