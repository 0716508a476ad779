/* The search indexes that a server would have after loading the checked file. */
#ifndef EIR_TOOLS_CHECK_INDEXES_H
#define EIR_TOOLS_CHECK_INDEXES_H

#include "base/buffer.h"
#include "base/json.h"

/* Start with all zero. */
struct check_indexes {
    struct keyspace *keyspace;      /* owned; has no keys; NULL until an index is seen */
    struct search_catalog *catalog; /* owned; the same */
    uint64_t dropped_count;
    struct buffer
        dropped; /* a list: the name and the reason of each of the first that are dropped */
};

void check_indexes_fini(struct check_indexes *indexes);
/* Takes a record (index_format/record.h) of a snapshot. */
void check_indexes_add_record(struct check_indexes *indexes, struct bytes text);
/* Takes any command of an AOF. False: it is of a search module, and the server skips it. */
bool check_indexes_add_command(struct check_indexes *indexes, uint32_t db, const struct bytes *argv,
                               uint32_t argc);
void check_indexes_print(const struct check_indexes *indexes);
void check_indexes_json(const struct check_indexes *indexes, struct json *json);

#endif
