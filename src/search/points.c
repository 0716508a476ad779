/* Reading points, and covering a circle with ranges of their numbers.
 *
 * geo_shape_areas is not used. It follows Valkey, whose rectangles miss some points of a circle
 * that comes near a pole, and a query must find all. */
#include "search/points.h"

#include "base/ensure.h"
#include "base/number.h"
#include <math.h>

/* A number has this many bits of each coordinate. */
#define LEVELS 26
/* These degrees are about 10 cm: more than rounding can lose, and less than the smallest cell. */
#define MARGIN 1e-6

static struct bytes trimmed(struct bytes text)
{
    while (text.size > 0 && text.data[0] == ' ') text = bytes_from(text, 1);
    while (text.size > 0 && text.data[text.size - 1] == ' ') text.size--;
    return text;
}

bool search_point_parse(struct bytes text, struct geo_point *point)
{
    text = trimmed(text);
    ptrdiff_t at = bytes_index_of(text, ',');
    if (at < 0) at = bytes_index_of(text, ' ');
    return at > 0 &&
           number_parse_double(trimmed(bytes_of(text.data, (size_t)at)), &point->longitude) &&
           number_parse_double(trimmed(bytes_from(text, (size_t)at + 1)), &point->latitude) &&
           geo_point_is_valid(*point);
}

/* The eastern and northern edges would have scores beyond all cells, so they join the last cell. */
double search_point_number(struct geo_point point)
{
    point.longitude = MIN(point.longitude, GEO_LONGITUDE_MAX - MARGIN);
    point.latitude = MIN(point.latitude, GEO_LATITUDE_MAX - MARGIN);
    return geo_score(point);
}

/* Returns by how many degrees a point of the circle can differ from its center. */
static struct geo_point reach_of(const struct geo_shape *shape)
{
    double meters_per_degree = geo_distance((struct geo_point){ 0, 0 }, (struct geo_point){ 0, 1 });
    double up = MIN(shape->radius_m / meters_per_degree + MARGIN, 180);
    if (fabs(shape->center.latitude) + up >= 90) return (struct geo_point){ 180, up };
    double sine = sin(up * M_PI / 180) / cos(shape->center.latitude * M_PI / 180);
    return (struct geo_point){ asin(MIN(sine, 1)) * 180 / M_PI, up };
}

static void add_cell(struct search_circle *circle, struct geo_point point, int level)
{
    if (fabs(point.longitude) > GEO_LONGITUDE_MAX)
        point.longitude -= copysign(2 * GEO_LONGITUDE_MAX, point.longitude);
    point.latitude = MAX(-GEO_LATITUDE_MAX, MIN(point.latitude, GEO_LATITUDE_MAX));
    double size = ldexp(1, 2 * (LEVELS - level));
    double min = floor(search_point_number(point) / size) * size;
    for (size_t i = 0; i < circle->area_count; i++)
        if (circle->areas[i].min == min) return;
    ensure(circle->area_count < GEO_AREAS_MAX);
    circle->areas[circle->area_count++] = (struct geo_area){ min, min + size };
}

/* The cells are the smallest that exceed the circle's reach. So each cell that the circle touches
 * has the center, a corner or the middle of a side of its bounding box. */
static void cover(struct search_circle *circle)
{
    struct geo_point center = circle->shape.center, reach = reach_of(&circle->shape);
    int level = LEVELS;
    while (level > 0 && (ldexp(2 * GEO_LONGITUDE_MAX, -level) < reach.longitude + MARGIN ||
                         ldexp(2 * GEO_LATITUDE_MAX, -level) < reach.latitude + MARGIN))
        level--;
    for (int east = -1; east <= 1; east++) {
        for (int north = -1; north <= 1; north++) {
            struct geo_point point = { center.longitude + east * reach.longitude,
                                       center.latitude + north * reach.latitude };
            add_cell(circle, point, level);
        }
    }
}

const char *search_circle_init(struct search_circle *circle, struct geo_point center, double radius,
                               struct bytes unit)
{
    double unit_m = geo_unit_meters(unit);
    if (unit_m == 0) return "Invalid GeoFilter unit";
    if (!geo_point_is_valid(center)) return "Invalid GeoFilter lat/lon";
    if (!(radius > 0)) return "Invalid GeoFilter radius";
    *circle = (struct search_circle){
        .shape = { .kind = GEO_CIRCLE, .center = center, .radius_m = radius * unit_m },
    };
    cover(circle);
    return NULL;
}

bool search_circle_contains(const struct search_circle *circle, double number, int64_t *work)
{
    double distance_m;
    *work -= 6;
    return geo_shape_contains(&circle->shape, geo_point_of(number), &distance_m);
}
