/* The commands that carry a Bloom filter's bits: RedisBloom's BF.SCANDUMP and BF.LOADCHUNK, and
 * valkey-bloom's BF.LOAD. Each is for keys of its module's kind, whatever bf.module is.
 *
 * A cursor of the first two is 1 plus the number of bytes up to the end of its chunk. The header
 * has the cursor 1. */
#include "base/error_text.h"
#include "commands/bloom.h"
#include "commands/rows.h"
#include "types/bloom_codec.h"

#define CHUNK_SIZE_MAX (16 * MIB)
#define BAD_CHUNK      "ERR received bad data"

static bool is_of_redis(struct call *call, const struct bloom *bloom)
{
    if (bloom_shape(bloom)->kind == BLOOM_REDIS) return true;
    reply_error(call, error_bloom_has_no_chunks);
    return false;
}

static void reply_chunk(struct call *call, uint64_t cursor, struct bytes chunk)
{
    reply_array(call, 2);
    reply_integer(call, (int64_t)cursor);
    reply_bytes(call, chunk);
}

static void scandump(struct call *call)
{
    int64_t cursor;
    const struct bloom *bloom = bloom_find_existing(call);
    if (bloom == NULL || !is_of_redis(call, bloom)) return;
    if (!call_integer_or(call, 2, "Second argument must be numeric", &cursor)) return;
    if (cursor == 0) {
        struct buffer header = { 0 };
        bloom_header_write(bloom, &header);
        reply_chunk(call, 1, buffer_bytes(&header));
        buffer_fini(&header);
        return;
    }
    /* A negative cursor becomes an offset beyond any filter. */
    struct bytes chunk = bloom_bits_from(bloom, (uint64_t)cursor - 1);
    chunk.size = MIN(chunk.size, CHUNK_SIZE_MAX);
    reply_chunk(call, chunk.size == 0 ? 0 : (uint64_t)cursor + chunk.size, chunk);
}

/* Creates the key from the last argument, which is a header or a payload according to `kind`. */
static bool create_from(struct call *call, const struct key *key, enum bloom_kind kind,
                        const char *malformed)
{
    if (!call_may_create(call, bloom_module_type(kind))) return false;
    struct bloom_limits limits = bloom_limits_of(call, kind, 0);
    struct bloom *bloom;
    enum bloom_fault fault = (kind == BLOOM_REDIS ? bloom_header_read : bloom_payload_read)(
        call_arg(call, call->argc - 1), &limits, &bloom);
    if (fault) {
        reply_error(call, fault == BLOOM_MALFORMED ? malformed : bloom_error(call, kind, fault));
        return false;
    }
    (void)keyspace_put_value(call->keyspace, call->access, key, VALUE_BLOOM, bloom,
                             &(struct put){ .expiry_ms = EXPIRY_NONE });
    reply_ok(call);
    return true;
}

static void overwrite(struct call *call, const struct key *key, struct entry *entry, int64_t cursor)
{
    struct bloom *bloom = entry_value(entry);
    struct bytes chunk = call_arg(call, 3);
    if (!is_of_redis(call, bloom)) return;
    if (cursor <= (int64_t)chunk.size) {
        reply_error(call, BAD_CHUNK);
        return;
    }
    uint64_t offset = (uint64_t)cursor - 1 - chunk.size;
    size_t room = bloom_bits_from(bloom, offset).size;
    if (room == 0 || room < chunk.size) {
        reply_error(call, room == 0 ? "ERR invalid offset - no link found" : BAD_CHUNK);
        return;
    }
    bloom_overwrite(bloom, offset, chunk);
    call_edited(call, key, entry, bloom);
    reply_ok(call);
}

static void loadchunk(struct call *call)
{
    struct key key = call_key(call, 1);
    struct entry *entry;
    int64_t cursor;
    if (!call_integer_or(call, 2, "ERR Second argument must be numeric", &cursor)) return;
    if (!call_find_for_write(call, &key, VALUE_BLOOM, &entry)) return;
    if (entry != NULL)
        overwrite(call, &key, entry, cursor);
    else if (cursor == 1)
        (void)create_from(call, &key, BLOOM_REDIS, BAD_CHUNK);
    else
        reply_error(call, BLOOM_NOT_FOUND);
}

static void load(struct call *call)
{
    struct key key = call_key(call, 1);
    struct bytes payload = call_arg(call, 2);
    struct entry *entry;
    if (!call_find_for_write(call, &key, VALUE_BLOOM, &entry)) return;
    if (entry != NULL)
        reply_error(call, "BUSYKEY Target key name already exists.");
    else if (payload.size > 0 && payload.data[0] != BLOOM_PAYLOAD_VERSION)
        reply_error(call, "ERR bloom object decoding failed. Unsupported version");
    else if (create_from(call, &key, BLOOM_VALKEY, "ERR bloom object decoding failed"))
        bloom_notify(call, "bloom.reserve", &key);
}

#define LOADS .flags = CMD_WRITE | CMD_DENY_OOM, BLOOM_ROW

/* clang-format off */
const struct command bloom_transfer_commands[] = {
    { .name = "bf.load", .run = load, .arity = 3, LOADS, .args = "key payload",
      .complexity = "O(N) where N is the size of the payload",
      .summary = "Creates a Bloom filter from what valkey-bloom writes to an AOF.",
      .is_ours = true },
    { .name = "bf.loadchunk", .run = loadchunk, .arity = 4, LOADS,
      .args = "key cursor:integer chunk", .complexity = "O(N) where N is the size of the chunk",
      .summary = "Creates a Bloom filter, or sets a part of its bits, from a reply of "
          "BF.SCANDUMP.",
      .is_ours = true },
    { .name = "bf.scandump", .run = scandump, .arity = 3, .flags = CMD_READ, BLOOM_ROW,
      .args = "key cursor:integer", .complexity = "O(N) where N is the size of the chunk",
      .summary = "Returns the next cursor and up to 16 MiB of a Bloom filter of RedisBloom's "
          "kind.",
      .is_ours = true },
    { 0 },
};
/* clang-format on */
