/* What a version and a type number mean. No other file decides that.
 *
 * Valkey and Redis share the format up to version 11 and type 21. Since then each has numbered its
 * own types from 22, and only the version tells them apart: 12 to 79 is Redis, 80 and up is Valkey.
 * A number is looked up in the table of that family alone, however relaxed the version check is.
 *
 * A row without a step is a type that Eir does not have. If it has a layout (rdb_skip.c), such keys
 * can be counted and skipped; otherwise nothing after the first one can be read. */
#include "persist/internal.h"
#include "persist/rdb_bloom.h"
#include "persist/rdb_hash.h"
#include "persist/rdb_json.h"
#include "persist/rdb_list.h"
#include "persist/rdb_set.h"
#include "persist/rdb_template.h"
#include "persist/rdb_zset.h"

#include <stdio.h>

#define TEMPLATES_VERSION    15 /* of Redis 8.10 */
#define TEMPLATES_FIRST_TYPE 29

#define STREAM_HEAD        "(ss)llllllll"
#define STREAM_GROUP       "slll(888l)(s88(88))"
#define STREAM_IDEMPOTENCY "ll(s(sll))ll"

/* clang-format off */
static const struct rdb_codec shared_codecs[RDB_TYPE_SHARED_LAST + 1] = {
    [0] = { "string", "s", rdb_string_step, .is_one_string = true },
    [1] = { "list", "(s)", rdb_list_step },
    [2] = { "set", "(s)", rdb_set_step },
    [3] = { "sorted set with text scores", "(st)", rdb_zset_text_step },
    [4] = { "hash", "(ss)", rdb_hash_step },
    [5] = { "sorted set", "(s8)", rdb_zset_step },
    [6] = { .name = "module value of a pre-release" },
    /* A module value's layout starts after its module id, which rdb_take_unsupported_type reads. */
    [7] = { .name = "module value", .layout = "m" },
    [9] = { "hash as zipmap", "s", rdb_hash_zipmap_step },
    [10] = { "list as ziplist", "s", rdb_list_ziplist_step },
    [11] = { "set as intset", "s", rdb_set_intset_step, .is_one_string = true },
    [12] = { "sorted set as ziplist", "s", rdb_zset_ziplist_step },
    [13] = { "hash as ziplist", "s", rdb_hash_ziplist_step },
    [14] = { "list as quicklist", "(s)", rdb_list_ziplists_step },
    [15] = { "stream", "(ss)lll(sll(888l)(s8(88)))", rdb_stream_1_step },
    [16] = { "hash as listpack", "s", rdb_hash_listpack_step, .is_one_string = true },
    [17] = { "sorted set as listpack", "s", rdb_zset_listpack_step, .is_one_string = true },
    [18] = { "list as quicklist 2", "(ls)", rdb_list_nodes_step },
    [19] = { "stream 2", STREAM_HEAD "(slll(888l)(s8(88)))", rdb_stream_2_step },
    [20] = { "set as listpack", "s", rdb_set_listpack_step, .is_one_string = true },
    [21] = { "stream 3", STREAM_HEAD "(" STREAM_GROUP ")", rdb_stream_3_step },
};

static const struct rdb_codec valkey_codecs[] = {
    [22] = { "hash with field expiry", "(ss8)", rdb_hash_times_step },
    [23] = { .name = "path hash" },
};

static const struct rdb_codec redis_codecs[] = {
    [22] = { "hash with absolute field expiry", "(lss)", rdb_hash_redis_absolute_step },
    [23] = { "hash as listpack with field expiry", "s", rdb_hash_redis_triples_step },
    [24] = { "hash with relative field expiry", "8(lss)", rdb_hash_redis_relative_step },
    [25] = { "hash as listpack with field expiry 2", "8s", rdb_hash_redis_hinted_step },
    [26] = { "stream 4", STREAM_HEAD "(" STREAM_GROUP ")" STREAM_IDEMPOTENCY, rdb_stream_4_step },
    [27] = { "stream 5", STREAM_HEAD "(" STREAM_GROUP "(88))" STREAM_IDEMPOTENCY,
             rdb_stream_5_step },
    [28] = { .name = "array", .layout = "[lv)" },
    /* Only a template says where these values end, so they have no layout. */
    [29] = { "hash as listpack with inline template", NULL, rdb_template_inline_listpack_step },
    [30] = { "hash as listpack with template", NULL, rdb_template_listpack_step },
    [31] = { "hash with inline template", NULL, rdb_template_inline_array_step },
    [32] = { "hash with template", NULL, rdb_template_array_step },
};
/* clang-format on */

bool snapshot_version_is_redis(int version)
{
    return version > SNAPSHOT_VERSION_OLD && version < SNAPSHOT_VERSION;
}

bool rdb_version_is_readable(int version, bool is_relaxed)
{
    if (version < 1) return false;
    bool is_valkey = version >= SNAPSHOT_VERSION && version <= SNAPSHOT_VERSION_NEW;
    return version <= SNAPSHOT_VERSION_REDIS || is_valkey || is_relaxed;
}

bool snapshot_version_is_later(int version)
{
    return version > 0 && !rdb_version_is_readable(version, false);
}

static const struct rdb_codec *row_at(const struct rdb_codec *rows, size_t count, uint8_t number)
{
    return number < count && rows[number].name != NULL ? &rows[number] : NULL;
}

const struct rdb_codec *rdb_codec_at(int version, uint8_t number)
{
    if (number <= RDB_TYPE_SHARED_LAST || version <= SNAPSHOT_VERSION_OLD)
        return row_at(shared_codecs, COUNT_OF(shared_codecs), number);
    if (rdb_version_has_templates(version))
        return row_at(redis_codecs, COUNT_OF(redis_codecs), number);
    if (snapshot_version_is_redis(version))
        return row_at(redis_codecs, TEMPLATES_FIRST_TYPE, number);
    return row_at(valkey_codecs, COUNT_OF(valkey_codecs), number);
}

const char *rdb_later_feature(int version, uint8_t number)
{
    if (!snapshot_version_is_redis(version) || !snapshot_version_is_later(version)) return NULL;
    switch (number) {
    case 33: return "compressed bitmaps";
    case 34:
    case 35: return "sets with expiring members (SEXPIRE)";
    case 36: return "rate limiters";
    case 241: return "keys that are never evicted (BLESS)";
    default: return NULL;
    }
}

bool rdb_is_key_metadata(int version, uint8_t opcode)
{
    return opcode == RDB_KEY_METADATA && snapshot_version_is_redis(version);
}

bool rdb_version_has_templates(int version)
{
    return snapshot_version_is_redis(version) && version >= TEMPLATES_VERSION;
}

void rdb_module_name(uint64_t id, char name[RDB_MODULE_NAME_SIZE])
{
    static const char letters[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    for (int i = 0; i < 9; i++) name[i] = letters[id >> (58 - 6 * i) & 63];
    name[9] = '\0';
}

enum rdb_token rdb_take_module_codec(struct rdb_cursor *cursor, const struct rdb_codec **codec)
{
    if (*codec != &shared_codecs[RDB_TYPE_MODULE]) return RDB_OK;
    size_t start = cursor->at;
    uint64_t id;
    enum rdb_token token = rdb_take_length(cursor, &id);
    if (token != RDB_OK) return token;
    const struct rdb_codec *found = rdb_json_codec(id);
    if (found == NULL) found = rdb_bloom_codec(id);
    if (found != NULL)
        *codec = found;
    else
        cursor->at = start;
    return RDB_OK;
}

enum rdb_token rdb_take_unsupported_type(struct rdb_cursor *cursor, const struct rdb_codec *codec,
                                         char name[UNSUPPORTED_TYPE_SIZE])
{
    if (codec != &shared_codecs[RDB_TYPE_MODULE]) {
        (void)snprintf(name, UNSUPPORTED_TYPE_SIZE, "%.*s", UNSUPPORTED_TYPE_SIZE - 1, codec->name);
        return RDB_OK;
    }
    uint64_t id;
    enum rdb_token token = rdb_take_length(cursor, &id);
    if (token != RDB_OK) return token;
    unsigned encoding = (unsigned)(id & RDB_MODULE_ENCODING_MASK);
    char module[RDB_MODULE_NAME_SIZE];
    rdb_module_name(id, module);
    id -= encoding;
    /* The name includes the encoding if Eir reads other encodings of that type. */
    if (id == RDB_JSON_ID || id == RDB_REDIS_BLOOM_ID || id == RDB_VALKEY_BLOOM_ID)
        (void)snprintf(name, UNSUPPORTED_TYPE_SIZE, "%s v%u", module, encoding);
    else
        memcpy(name, module, sizeof(module));
    return RDB_OK;
}
