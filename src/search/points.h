/* The points of GEO fields, and the circles by which queries seek them.
 *
 * A point is indexed as a number, which is the score that GEOADD would give it. So a GEO field
 * needs no structure of its own, and a circle is a few ranges of numbers and a test. */
#ifndef EIR_SEARCH_POINTS_H
#define EIR_SEARCH_POINTS_H

#include "base/bytes.h"
#include "types/geo.h"

/* Reads a longitude and a latitude, with a comma or spaces between them. False: the text is no
 * point, or one that is off the map. */
bool search_point_parse(struct bytes text, struct geo_point *point);
double search_point_number(struct geo_point point);

struct search_circle {
    struct geo_shape shape;
    /* Each point within the circle has its number in exactly one of these. */
    struct geo_area areas[GEO_AREAS_MAX];
    size_t area_count;
};

/* Returns NULL, or what is wrong with the arguments. */
const char *search_circle_init(struct search_circle *circle, struct geo_point center, double radius,
                               struct bytes unit);
bool search_circle_contains(const struct search_circle *circle, double number, int64_t *work);

#endif
