/* The names with the most weight in a stream, in bounded memory however many names there are. */
#ifndef EIR_BASE_HEAVY_HITTERS_H
#define EIR_BASE_HEAVY_HITTERS_H

#include "base/bytes.h"
#include "base/number_map.h"

/* The sums of a name since it got its counter. They are never too high. */
struct heavy_hitter {
    uint64_t id;
    uint64_t weight;
    uint64_t marked_weight; /* the part of `weight` that was added with `is_marked` */
    uint64_t count;         /* of additions */
    uint64_t error;         /* the most weight that it may have had before */
    uint32_t db;
    uint32_t name_size;
    char name[];
};

/* A struct that is zero but for `capacity` is an empty summary. */
struct heavy_hitters {
    uint32_t capacity;
    uint32_t count;
    struct heavy_hitter **items; /* the array and its counters are owned */
    struct number_map by_id;
    /* The most weight that any name lacks, whether it has a counter or not. That is 0 until there
     * are more than `capacity` names, and about twice the total divided by `capacity` at worst. */
    uint64_t error;
};

struct weighted_name {
    uint64_t hash; /* of the whole name, with a secret key */
    uint32_t db;
    struct bytes name; /* copied, so the caller limits its size */
    uint64_t weight;
    bool is_marked;
};

/* Leaves an empty summary of the same capacity, which holds no memory. */
void heavy_hitters_fini(struct heavy_hitters *summary);
void heavy_hitters_add(struct heavy_hitters *summary, const struct weighted_name *added);
/* Sorts `items`: the heaviest first, and equal ones by name. */
void heavy_hitters_sort(struct heavy_hitters *summary);

#endif
