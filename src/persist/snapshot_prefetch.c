/* Running ahead of the snapshot reader, so that the buckets of the next keys are in the cache.
 *
 * Keys come in the order of another table, so each one misses the cache here, which was a third of
 * the time of a load. The scout judges nothing and changes nothing: it stops at whatever it cannot
 * step over at once, and the reader finds out what that is. */
#include "persist/internal.h"

#define RECORDS_MAX 32 /* more misses than a processor keeps in flight */

/* Over what may stand before a key, and its type. NULL: something else stands there. */
static const struct rdb_codec *take_head(struct rdb_cursor *cursor)
{
    uint8_t opcode;
    uint64_t number;
    while (rdb_take_byte(cursor, &opcode) == RDB_OK) {
        enum rdb_token token;
        switch (opcode) {
        case RDB_EXPIRE_MS: token = rdb_take_little(cursor, 8, &number); break;
        case RDB_FREQUENCY: token = rdb_take_little(cursor, 1, &number); break;
        case RDB_IDLE: token = rdb_take_length(cursor, &number); break;
        default: return rdb_codec_at(opcode);
        }
        if (token != RDB_OK) break;
    }
    return NULL;
}

size_t snapshot_prefetch(const struct keyspace *keyspace, uint32_t db, struct bytes input)
{
    struct rdb_cursor cursor = { .input = input };
    struct key keys[RECORDS_MAX];
    size_t count = 0;
    for (unsigned i = 0; i < RECORDS_MAX; i++) {
        struct bytes text;
        const struct rdb_codec *codec = take_head(&cursor);
        if (codec == NULL || rdb_skip_string(&cursor, &text) != RDB_OK) break;
        if (text.size > 0) keys[count++] = keyspace_key(keyspace, db, text);
        if (!codec->is_one_string || rdb_skip_string(&cursor, &text) != RDB_OK) break;
    }
    if (count > 0) keyspace_look_ahead(keyspace, keys, count);
    return cursor.at;
}
