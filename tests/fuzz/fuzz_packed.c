/* Fuzzes LZ4 and zstd frames: the result does not depend on how the input is split, and compressed
 * data survives a round trip. */
#include "base/buffer.h"
#include "base/compress.h"
#include "base/ensure.h"

/* The limit on decompressed output. It is needed because four bytes of zstd can expand to 128
 * KiB. */
#define OUTPUT_MAX (16 * MIB)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct collector {
    struct sink sink;
    struct buffer buffer;
};

static enum err collect(struct sink *sink, struct bytes bytes)
{
    buffer_append(&CONTAINER_OF(sink, struct collector, sink)->buffer, bytes);
    return ERR_NONE;
}

static enum err unpack(struct bytes all, size_t step, struct buffer *into)
{
    struct unpacker *unpacker = unpacker_create(PACKED_SNAPSHOT);
    enum err err = ERR_NONE;
    buffer_clear(into);
    for (size_t at = 0; !err && at < all.size; at += step) {
        struct bytes input = bytes_of(all.data + at, MIN(step, all.size - at));
        struct bytes piece;
        while (!err && !(err = unpacker_next(unpacker, &input, &piece)) && piece.size > 0) {
            buffer_append(into, piece);
            if (into->size > OUTPUT_MAX) err = ERR_TOO_LARGE;
        }
    }
    unpacker_destroy(unpacker);
    return err;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct bytes input = bytes_of(data, size);
    struct buffer whole = { 0 }, cut = { 0 };
    if (!unpack(input, size, &whole) && !unpack(input, 1, &cut))
        ensure(bytes_equal(buffer_bytes(&whole), buffer_bytes(&cut)));

    struct collector packed = { .sink = { .write = collect } };
    enum codec codec = size / 11 % 2 == 0 ? CODEC_LZ4 : CODEC_ZSTD;
    struct sink *packer = packer_create(PACKED_SNAPSHOT, codec, &packed.sink);
    ensure(!packer->write(packer, bytes_of(data, size / 2)));
    ensure(!packer->write(packer, bytes_from(input, size / 2)));
    ensure(!unpack(buffer_bytes(&packed.buffer), 1 + size % 11, &cut));
    ensure(bytes_equal(buffer_bytes(&cut), input));
    packer_destroy(packer);
    buffer_fini(&packed.buffer);
    buffer_fini(&whole);
    buffer_fini(&cut);
    return 0;
}
