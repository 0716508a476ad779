/* Prefetching for the snapshot reader: scans ahead so that the next keys' buckets are in the cache.
 *
 * Keys arrive in the order of another hash table, so each one misses the cache; that was a third of
 * the load time. The scan validates nothing and changes nothing. It stops at anything that it
 * cannot skip cheaply, and leaves that to the reader. */
#include "persist/internal.h"

/* How many records are prefetched at most: more than the cache misses that a processor keeps in
 * flight. */
#define RECORDS_MAX 32

/* Skips the RDB opcodes that may precede a key, and the key's type byte. Returns the codec for that
 * type, or NULL if no key follows. */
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
        /* Any other opcode is a value type. The file's RDB version is not known here, so recognize
         * only the types of SNAPSHOT_VERSION_OLD, whose numbers mean the same in all versions. */
        default: return rdb_codec_at(SNAPSHOT_VERSION_OLD, opcode);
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
