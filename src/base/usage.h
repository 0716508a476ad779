/* Who uses memory and CPU time: the report of one node, or the sum of several. Nodes, the status
 * page and eir-cli share it. It is only shown; no decision depends on it. */
#ifndef EIR_BASE_USAGE_H
#define EIR_BASE_USAGE_H

#include "base/usage_name.h"

struct json;

#define USAGE_MANY_SHARDS UINT32_MAX

struct usage_amounts {
    uint64_t bytes, unevictable_bytes, key_count, cpu_us_per_s;
};

struct usage_row {
    enum usage_kind kind;
    uint32_t db;
    uint32_t shard; /* the reader's number for the one shard that the row is of */
    uint8_t name_size;
    char name[USAGE_NAME_MAX];
    struct usage_amounts amounts;
};

/* A zeroed struct is an empty report. */
struct usage_report {
    struct usage_amounts total; /* of all keys, indexes and requests, with a row or without */
    uint64_t error_bytes;       /* the most that a row lacks, or that a name without a row has */
    struct usage_row *rows;     /* owned */
    size_t count, capacity;
};

/* The field that lists the rows of a kind, such as "tags". */
const char *usage_kind_name(enum usage_kind kind);

static inline struct bytes usage_row_name(const struct usage_row *row)
{
    return bytes_of(row->name, row->name_size);
}

void usage_fini(struct usage_report *usage); /* leaves an empty report */
void usage_amounts_add(struct usage_amounts *sum, struct usage_amounts more);
/* Appends a row with the name shortened, and leaves the total as it is. */
void usage_add_row(struct usage_report *usage, enum usage_kind kind, uint32_t db, struct bytes name,
                   struct usage_amounts amounts);
/* Appends the rows of a shard's report, and adds its total and its error. */
void usage_add_report(struct usage_report *usage, const struct usage_report *report,
                      uint32_t shard);

/* Sums the rows of equal kind, database and name, and sorts the rows by these. */
void usage_merge(struct usage_report *usage);
/* After usage_merge: drops each prefix that has hardly anything but one longer prefix. A report
 * that will be added to others must keep those, since other shards may have more under them. */
void usage_drop_redundant(struct usage_report *usage);
/* Sorts the rows of each kind by their share of the memory or of the CPU time, whichever is
 * greater, and keeps the first `count_max` of each kind. */
void usage_keep_largest(struct usage_report *usage, size_t count_max);

/* Adds the amounts as fields of the object that is open. */
void usage_print_amounts(struct json *json, const struct usage_amounts *amounts);

#endif
