/* Data that are no keys travel in the replication stream and the AOF as the argument of a PING.
 *
 * Valkey and earlier releases pass over a PING. A command that they do not know would stop them
 * from loading an AOF, and Valkey would discard the whole transaction in which it stands. */
#ifndef EIR_BASE_DATA_PING_H
#define EIR_BASE_DATA_PING_H

#include "base/restore_mark.h"

/* The text after the prefix belongs to the layer index_format. */
#define INDEX_RECORD_FIELD  "eir-index"
#define INDEX_RECORD_PREFIX INDEX_RECORD_FIELD ":"

static inline bool ping_carries_index(const struct bytes *argv, size_t argc)
{
    return argc == 2 && bytes_is_word(argv[0], "ping") &&
           bytes_starts_with(argv[1], BYTES(INDEX_RECORD_PREFIX));
}

/* Whether the command is a PING that must be executed and logged like a write. */
static inline bool ping_carries_data(const struct bytes *argv, size_t argc)
{
    return restore_mark_is_record(argv, argc) || ping_carries_index(argv, argc);
}

#endif
