/* What a GROUPBY or SORTBY has collected of its rows. A collector is filled, by rows or by what
 * other shards' collectors have written. Then it is either written out, or finished and read.
 *
 * Each row has an *order*, which no other row of its step has: at first its key, after a GROUPBY
 * its group's values, and after a SORTBY its sort keys and its order before. So no result depends
 * on the sequence in which rows arrive, and shards agree with one server. */
#ifndef EIR_SEARCH_AGGREGATE_COLLECTOR_H
#define EIR_SEARCH_AGGREGATE_COLLECTOR_H

#include "search/aggregate/pipeline.h"

struct collector;

/* Borrows the step and the workspace. */
struct collector *collector_create(const struct pipeline_step *step, struct workspace *space,
                                   uint64_t seed);
void collector_destroy(struct collector *collector); /* NULL is allowed */

/* Counts a row. True: collector_keep must follow, and the caller may set other slots than those of
 * the step's keys and reducers before. */
bool collector_add(struct collector *collector, const struct datum *values, struct bytes order);
void collector_keep(struct collector *collector, const struct datum *values);
/* Adds so many equal rows at once, if the step groups and only counts. */
void collector_add_count(struct collector *collector, const struct datum *values, uint64_t count);
uint64_t collector_added_count(const struct collector *collector);

/* ---- Between shards. A part is a sequence of items, each a letter and some data ---- */

enum part_item {
    ITEM_COUNT = 'C',  /* how many rows were added */
    ITEM_ROW = 'R',    /* its values, and its order */
    ITEM_GROUP = 'G',  /* its key, and the three sums of each reducer that has those */
    ITEM_RECORD = 'V', /* of the last group: the reducer's place, the bytes, and the order */
    ITEM_LOOSE = 'L',  /* a row that is not collected (aggregation.h): its values, and its key */
};

/* True when all is written. */
bool collector_write(struct collector *collector, struct buffer *into, int64_t *work);
/* Adds the item at the beginning of `rest`, and takes it from there. False: it is malformed. */
bool collector_merge(struct collector *collector, struct bytes *rest);

/* These write and read an item with two texts, and the values of a row. False: it is malformed. */
void item_write(struct workspace *space, enum part_item item, struct bytes first,
                struct bytes second, struct buffer *into);
bool item_read(struct bytes *rest, struct bytes *first, struct bytes *second);
void values_write(struct workspace *space, const struct datum *values, size_t count,
                  struct buffer *into);
bool values_read(struct bytes bytes, struct datum *values, size_t count);

/* ---- Reading ---- */

/* True when the rows can be read. */
bool collector_finish(struct collector *collector, int64_t *work);
size_t collector_row_count(const struct collector *collector);
/* Sets the slots that the step passes on, and returns the row's order. Both last until the end of
 * the workspace's row. */
struct bytes collector_row_at(struct collector *collector, size_t index, struct datum *values);

#endif
