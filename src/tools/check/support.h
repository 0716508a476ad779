/* What valid files hold that Eir does not support: whether eir-server would refuse them at its
 * default options, and what it would leave out. */
#ifndef EIR_TOOLS_CHECK_SUPPORT_H
#define EIR_TOOLS_CHECK_SUPPORT_H

#include "base/json.h"
#include "persist/aof/foreign.h"
#include "persist/snapshot.h"
#include "tools/check/indexes.h"

/* The unsupported data found in a file. Start with all zero, and set `is_aof`. */
struct check_support {
    bool is_aof; /* the file is an AOF, in which the same unsupported key may occur many times */
    bool is_of_redis;    /* Redis 7.4 or later wrote the file, or a part of it */
    bool has_redis_json; /* the file's JSON commands come from Redis, of any version */
    struct aof_foreign_keys keys;
    struct snapshot_losses losses;
    struct check_indexes indexes;
    /* The file's RDB version, if it loads only with rdb-version-check relaxed; otherwise 0. */
    int later_version;
    bool has_unknown_type; /* the file has a type that even rdb-version-check relaxed refuses */
    /* The server cannot parse the snapshot, but its checksum is right. */
    bool is_intact;
    /* The snapshot could not be read to its end, for a reason other than damage. */
    bool is_unreadable;
    struct keyspace *scratch; /* owned; a keyspace to decode DUMP payloads in; NULL until needed */
};

void check_support_fini(struct check_support *support);
void check_support_add_key(struct check_support *support, const char *type, uint32_t db,
                           struct bytes key);
void check_support_add_command(struct check_support *support, uint32_t db, const struct bytes *argv,
                               uint32_t argc);
bool check_support_is_refused(const struct check_support *support);
/* Whether eir-check exits with 1 because the file has data that Eir does not support. For files of
 * Valkey and older Redis it does not: like valkey-check-rdb, it fails only if they are invalid. */
bool check_support_fails(const struct check_support *support);
/* Prints the search indexes, and what the server would drop or refuse. */
void check_support_print(const struct check_support *support);
/* Adds JSON fields for the data in the checked file that eir-server would drop or refuse. */
void check_support_json(const struct check_support *support, struct json *json);

#endif
