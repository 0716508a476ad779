/* The snapshot writer: compresses, checksums and writes encoded chunks. This is the slow part of a
 * snapshot, and it needs no access to the keyspace. */
#include "base/blocks.h"
#include "base/compress.h"
#include "persist/internal.h"
#include "persist/long_string.h"
#include "persist/snapshot_steps.h"

/* The writer yields the CPU after this many bytes, which take about 20 microseconds to compress if
 * the strings are short. */
#define PIECE_BYTES (4 * KIB)

struct snapshot_writer {
    struct rdb_writer out;
    struct sink *packer; /* owned; compresses the snapshot; NULL: the bytes go out as they are */
    struct long_string long_string;
    bool is_rdb;
    /* The writer must hurry, and neither compresses strings nor yields the CPU, because memory
     * grows while snapshot data wait to be written. */
    bool is_urgent;
    void (*yield)(void); /* called every few kilobytes to give up the CPU; may be NULL */
    size_t piece_bytes;
};

struct snapshot_writer *snapshot_writer_create(struct sink *sink,
                                               const struct snapshot_options *options)
{
    struct snapshot_writer *writer = memory_alloc_zero(sizeof(*writer));
    writer->is_rdb = !options->is_commands;
    bool is_packed = writer->is_rdb && options->codec != CODEC_NONE;
    if (is_packed) writer->packer = packer_create(PACKED_SNAPSHOT, options->codec, sink);
    rdb_writer_init(&writer->out, writer->packer != NULL ? writer->packer : sink, true,
                    writer->is_rdb && options->has_checksum);
    if (is_packed && writer->packer == NULL) writer->out.err = ERR_NO_MEMORY;
    return writer;
}

void snapshot_writer_set_yield(struct snapshot_writer *writer, void (*yield)(void))
{
    writer->yield = yield;
}

void snapshot_writer_yield(struct snapshot_writer *writer)
{
    writer->piece_bytes = 0;
    if (writer->yield != NULL && !writer->is_urgent) writer->yield();
}

void snapshot_writer_destroy(struct snapshot_writer *writer)
{
    if (writer == NULL) return;
    rdb_writer_fini(&writer->out);
    long_string_fini(&writer->long_string);
    packer_destroy(writer->packer);
    memory_free(writer);
}

/* Writes a string to the snapshot. The buffer for compressing a long string is counted as snapshot
 * memory, so that it does not make the main thread evict keys. */
static void put_string(struct rdb_writer *out, struct bytes text)
{
    size_t reported = 0;
    if (out->is_compressed && text.size >= STRING_SHARE_MIN)
        memory_waits_now(MEMORY_SNAPSHOTS, &reported, block_size_growing(text.size));
    rdb_put_string(out, text);
    memory_waits_now(MEMORY_SNAPSHOTS, &reported, 0);
}

static size_t size_in(struct bytes chunk)
{
    size_t size;
    ensure(chunk.size == sizeof(size));
    memcpy(&size, chunk.data, sizeof(size));
    return size;
}

static void put_part(void *context, enum chunk_kind part, struct bytes bytes)
{
    struct snapshot_writer *writer = context;
    struct rdb_writer *out = &writer->out;
    if (out->err) return;
    switch (part) {
    case CHUNK_BYTES: rdb_put_bytes(out, bytes); break;
    case CHUNK_STRING: put_string(out, bytes); break;
    case CHUNK_STRING_SIZE: long_string_begin(&writer->long_string, out, size_in(bytes)); break;
    case CHUNK_STRING_PIECE: long_string_put(&writer->long_string, out, bytes); break;
    }
    writer->piece_bytes += bytes.size;
    if (writer->piece_bytes >= PIECE_BYTES) snapshot_writer_yield(writer);
}

enum err snapshot_writer_run(struct snapshot_writer *writer, struct chunks *chunks, bool is_urgent)
{
    writer->is_urgent = is_urgent;
    /* Compress the strings that the encoder has marked as compressible, unless time is short. */
    writer->out.is_compressed = !is_urgent;
    chunks_consume(chunks, put_part, writer);
    rdb_flush(&writer->out);
    return writer->out.err;
}

enum err snapshot_writer_end(struct snapshot_writer *writer)
{
    struct rdb_writer *out = &writer->out;
    if (!writer->is_rdb) return out->err;
    rdb_put_byte(out, RDB_END);
    /* Flush first, so that the checksum covers all bytes up to here. */
    rdb_flush(out);
    rdb_put_little(out, out->crc, RDB_CHECKSUM_SIZE);
    rdb_flush(out);
    return out->err || writer->packer == NULL ? out->err : packer_end(writer->packer);
}
