/* Finishing drafts: all of a snapshot that takes time and needs no keyspace. */
#include "base/blocks.h"
#include "base/compress.h"
#include "persist/internal.h"
#include "persist/snapshot_steps.h"

#define PIECE_BYTES (4 * KIB) /* about 20 microseconds of compressing short strings */

struct press {
    struct rdb_writer out;
    struct sink *packer; /* owned; NULL: the bytes go out as they are */
    bool is_rdb;
    bool is_hurried;        /* this run: memory grows while it waits */
    void (*give_way)(void); /* may be NULL */
    size_t piece_bytes;
};

struct press *press_create(struct sink *sink, const struct snapshot_options *options)
{
    struct press *press = memory_alloc_zero(sizeof(*press));
    press->is_rdb = !options->is_commands;
    if (press->is_rdb && options->is_packed)
        sink = press->packer = packer_create(PACKED_SNAPSHOT, sink);
    rdb_writer_init(&press->out, sink, true, press->is_rdb && options->has_checksum);
    return press;
}

void press_set_give_way(struct press *press, void (*give_way)(void))
{
    press->give_way = give_way;
}

void press_give_way(struct press *press)
{
    press->piece_bytes = 0;
    if (press->give_way != NULL && !press->is_hurried) press->give_way();
}

void press_destroy(struct press *press)
{
    if (press == NULL) return;
    rdb_writer_fini(&press->out);
    packer_destroy(press->packer);
    memory_free(press);
}

/* The room for compressing a long string must not have keys evicted on the loop's thread. */
static void put_string(struct rdb_writer *out, struct bytes text)
{
    size_t told = 0;
    if (out->is_compressed && text.size >= STRING_SHARE_MIN)
        memory_waits_now(MEMORY_SNAPSHOTS, &told, block_size_meanwhile(text.size));
    rdb_put_string(out, text);
    memory_waits_now(MEMORY_SNAPSHOTS, &told, 0);
}

static void put_part(void *context, enum draft_part part, struct bytes bytes)
{
    struct press *press = context;
    struct rdb_writer *out = &press->out;
    if (out->err) return;
    if (part == DRAFT_STRING)
        put_string(out, bytes);
    else
        rdb_put_bytes(out, bytes);
    press->piece_bytes += bytes.size;
    if (press->piece_bytes >= PIECE_BYTES) press_give_way(press);
}

enum err press_run(struct press *press, struct draft *draft, bool is_hurried)
{
    press->is_hurried = is_hurried;
    press->out.is_compressed = !is_hurried; /* a draft marks no string that must stay as it is */
    draft_consume(draft, put_part, press);
    rdb_flush(&press->out);
    return press->out.err;
}

enum err press_end(struct press *press)
{
    struct rdb_writer *out = &press->out;
    if (!press->is_rdb) return out->err;
    rdb_put_byte(out, RDB_END);
    rdb_flush(out); /* what is summed ends here */
    rdb_put_little(out, out->crc, RDB_CHECKSUM_SIZE);
    rdb_flush(out);
    return out->err || press->packer == NULL ? out->err : packer_end(press->packer);
}
