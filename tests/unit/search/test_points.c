/* Reading points, and the ranges of numbers that cover a circle. */
#include "base/prng.h"
#include "search/points.h"
#include <math.h>

TEST(a_point_has_a_comma_or_spaces_between_its_two_numbers)
{
    static const char *const good[] = { "2.5,-48", "2.5 -48", " 2.5 ,  -48 ", "25e-1  -48" };
    static const char *const bad[] = { "",      "2.5",   "2.5,",  ",48",   "1,2,3", "1 2 3",
                                       "181,0", "0,-86", "nan,0", "0,inf", "x,y" };
    struct geo_point point;
    for (size_t i = 0; i < COUNT_OF(good); i++) {
        ck_assert_msg(search_point_parse(bytes_text(good[i]), &point), "%s", good[i]);
        ck_assert(point.longitude == 2.5 && point.latitude == -48);
    }
    for (size_t i = 0; i < COUNT_OF(bad); i++)
        ck_assert_msg(!search_point_parse(bytes_text(bad[i]), &point), "%s", bad[i]);
}

/* Returns a number within `reach` of `middle`. One that would be beyond the edge is the edge. */
static double around(struct prng *prng, double middle, double reach, double edge)
{
    double number = middle + reach * ((double)prng_below(prng, 2000001) / 1e6 - 1);
    return MAX(-edge, MIN(number, edge));
}

TEST(each_point_of_a_circle_is_in_one_of_its_areas_also_at_the_edges_of_the_map)
{
    struct prng prng;
    prng_init(&prng, 1);
    size_t inside_count = 0;
    for (int round = 0; round < 4000; round++) {
        struct geo_point center = { around(&prng, 0, 200, GEO_LONGITUDE_MAX),
                                    around(&prng, 0, 95, GEO_LATITUDE_MAX) };
        double radius_m = round == 0 ? INFINITY : pow(10, around(&prng, 4, 4, 8));
        double reach = MIN(radius_m / 100000, 360);
        struct search_circle circle;
        ck_assert_ptr_null(search_circle_init(&circle, center, radius_m, BYTES("m")));
        for (int i = 0; i < 100; i++) {
            double longitude = around(&prng, center.longitude, reach * (i % 2 ? 1 : 12), INFINITY);
            double number = search_point_number(
                (struct geo_point){ remainder(longitude, 360),
                                    around(&prng, center.latitude, reach, GEO_LATITUDE_MAX) });
            if (!search_circle_contains(&circle, number, &(int64_t){ 0 })) continue;
            size_t count = 0;
            for (size_t area = 0; area < circle.area_count; area++)
                count += number >= circle.areas[area].min && number < circle.areas[area].max;
            if (count != 1) ck_abort_msg("round %d: a point is in %zu areas", round, count);
            inside_count++;
        }
    }
    ck_assert_uint_gt(inside_count, 100000);
}

TEST(a_small_circle_has_small_areas_and_finds_its_center_in_a_corner_of_the_map)
{
    struct geo_point corner = { GEO_LONGITUDE_MAX, GEO_LATITUDE_MAX };
    struct search_circle circle;
    ck_assert_ptr_null(search_circle_init(&circle, corner, 1, BYTES("M")));
    ck_assert(search_circle_contains(&circle, search_point_number(corner), &(int64_t){ 0 }));
    ck_assert(circle.areas[0].max - circle.areas[0].min <= 1024);
}
