/* The only door of liblzf and liblz4.
 *
 * liblz4 takes the memory of its contexts from malloc, uncounted: its stable interface has no place
 * for an allocator. That is some 200 KB each, and 8 MB to read a frame of the largest blocks. */
#include "base/compress.h"

#include "base/ensure.h"
#include "base/memory.h"

#include <lz4frame.h>
#include <lzf.h>

/* lzf takes unsigned int lengths; more than this is not worth one run of it anyway. */
#define LZF_SIZE_MAX ((size_t)INT32_MAX)

size_t lzf_pack(struct bytes bytes, char *into, size_t capacity)
{
    if (bytes.size == 0 || bytes.size > LZF_SIZE_MAX || capacity == 0) return 0;
    return lzf_compress(bytes.data, (unsigned)bytes.size, into,
                        (unsigned)MIN(capacity, LZF_SIZE_MAX));
}

bool lzf_unpack(struct bytes packed, char *into, size_t size)
{
    if (packed.size == 0 || size == 0) return false;
    if (packed.size > LZF_SIZE_MAX || size > LZF_SIZE_MAX) return false;
    return lzf_decompress(packed.data, (unsigned)packed.size, into, (unsigned)size) == size;
}

/* ---- LZ4: writing ---- */

#define ENVELOPE_SIZE    7
#define ENVELOPE_VERSION 1
#define CODEC_LZ4        1
#define CODEC_ZSTD       2
/* As far as LZ4 looks back, so larger blocks would gain nothing. */
#define PIECE_SIZE (64 * KIB)

/* Linked, so that a turn with one short command is compressed against those before it. Checksums by
 * block, since a stream has no end at which one for the whole could stand. */
static const LZ4F_preferences_t frame_form = {
    .frameInfo = { .blockSizeID = LZ4F_max64KB,
                   .blockMode = LZ4F_blockLinked,
                   .blockChecksumFlag = LZ4F_blockChecksumEnabled },
    .autoFlush = 1,
};

struct packer {
    struct sink sink;
    struct sink *to;    /* borrowed */
    LZ4F_cctx *context; /* owned */
    size_t size;        /* of the headers, which wait in `room` for the first block; then 0 */
    size_t capacity;
    char room[];
};

static enum err packer_emit(struct packer *packer, size_t made)
{
    ensure(!LZ4F_isError(made)); /* there is room for the worst case */
    struct bytes bytes = bytes_of(packer->room, packer->size + made);
    packer->size = 0;
    return packer->to->write(packer->to, bytes);
}

static enum err packer_write(struct sink *sink, struct bytes bytes)
{
    struct packer *packer = CONTAINER_OF(sink, struct packer, sink);
    enum err err = ERR_NONE;
    while (!err && bytes.size > 0) {
        size_t part = MIN(bytes.size, (size_t)PIECE_SIZE);
        size_t made = LZ4F_compressUpdate(packer->context, packer->room + packer->size,
                                          packer->capacity - packer->size, bytes.data, part, NULL);
        err = packer_emit(packer, made);
        bytes = bytes_from(bytes, part);
    }
    return err;
}

struct sink *packer_create(enum packed_kind kind, struct sink *to)
{
    size_t capacity =
        ENVELOPE_SIZE + LZ4F_HEADER_SIZE_MAX + LZ4F_compressBound(PIECE_SIZE, &frame_form);
    struct packer *packer = memory_alloc(sizeof(*packer) + capacity);
    *packer = (struct packer){ .sink = { .write = packer_write }, .to = to, .capacity = capacity };
    const char envelope[] = { 'V', 'C', 'S', ENVELOPE_VERSION, CODEC_LZ4, 0, (char)kind };
    memcpy(packer->room, envelope, ENVELOPE_SIZE);
    size_t made = LZ4F_createCompressionContext(&packer->context, LZ4F_VERSION);
    ensure(!LZ4F_isError(made));
    made = LZ4F_compressBegin(packer->context, packer->room + ENVELOPE_SIZE,
                              capacity - ENVELOPE_SIZE, &frame_form);
    ensure(!LZ4F_isError(made));
    packer->size = ENVELOPE_SIZE + made;
    return &packer->sink;
}

enum err packer_end(struct sink *sink)
{
    ensure(sink->write == packer_write);
    struct packer *packer = CONTAINER_OF(sink, struct packer, sink);
    return packer_emit(packer, LZ4F_compressEnd(packer->context, packer->room + packer->size,
                                                packer->capacity - packer->size, NULL));
}

void packer_destroy(struct sink *sink)
{
    if (sink == NULL) return;
    ensure(sink->write == packer_write);
    struct packer *packer = CONTAINER_OF(sink, struct packer, sink);
    (void)LZ4F_freeCompressionContext(packer->context);
    memory_free(packer);
}

/* ---- LZ4: reading ---- */

struct unpacker {
    enum packed_kind kind;
    enum unpacker_state state;
    char envelope[ENVELOPE_SIZE];
    size_t envelope_size;
    const char *fault;
    LZ4F_dctx *context; /* owned; like `room`, only once a frame begins */
    char *room;         /* owned; PIECE_SIZE, whatever the frame says of its sizes */
};

struct unpacker *unpacker_create(enum packed_kind kind)
{
    struct unpacker *unpacker = memory_alloc_zero(sizeof(*unpacker));
    unpacker->kind = kind;
    return unpacker;
}

void unpacker_destroy(struct unpacker *unpacker)
{
    if (unpacker == NULL) return;
    (void)LZ4F_freeDecompressionContext(unpacker->context);
    memory_free(unpacker->room);
    memory_free(unpacker);
}

enum unpacker_state unpacker_state(const struct unpacker *unpacker)
{
    return unpacker->state;
}

const char *unpacker_fault(const struct unpacker *unpacker)
{
    return unpacker->fault;
}

static const char *envelope_fault(const char *envelope, enum packed_kind kind)
{
    if (envelope[3] != ENVELOPE_VERSION || envelope[5] != 0) return "unknown compression format";
    if (envelope[4] == CODEC_ZSTD)
        return "compressed with zstd, which is not supported: save it with rdbcompression yes or "
               "lz4";
    if (envelope[4] != CODEC_LZ4) return "compressed with an unknown codec";
    return envelope[6] == (char)kind ? NULL : "unexpected kind of compressed data";
}

/* "VALKEY" begins like "VCS": bytes of earlier calls that turn out to be plain are the piece. */
static enum err take_envelope(struct unpacker *unpacker, struct bytes *input, struct bytes *piece)
{
    size_t held = unpacker->envelope_size;
    size_t part = MIN(input->size, ENVELOPE_SIZE - held);
    memcpy(unpacker->envelope + held, input->data, part);
    if (memcmp(unpacker->envelope, "VCS", MIN(held + part, (size_t)3)) != 0) {
        unpacker->state = UNPACKER_PLAIN;
        *piece = bytes_of(unpacker->envelope, held);
        return ERR_NONE;
    }
    *input = bytes_from(*input, part);
    unpacker->envelope_size += part;
    if (unpacker->envelope_size < ENVELOPE_SIZE) return ERR_NONE;

    unpacker->fault = envelope_fault(unpacker->envelope, unpacker->kind);
    if (unpacker->fault != NULL) return ERR_UNSUPPORTED;
    size_t made = LZ4F_createDecompressionContext(&unpacker->context, LZ4F_VERSION);
    ensure(!LZ4F_isError(made));
    unpacker->room = memory_alloc(PIECE_SIZE);
    unpacker->state = UNPACKER_IN_FRAME;
    return ERR_NONE;
}

static enum err take_frame(struct unpacker *unpacker, struct bytes *input, struct bytes *piece)
{
    /* Once also without input: the library may hold the rest of a block larger than our room. */
    do {
        size_t made = PIECE_SIZE;
        size_t taken = input->size;
        size_t wanted =
            LZ4F_decompress(unpacker->context, unpacker->room, &made, input->data, &taken, NULL);
        if (LZ4F_isError(wanted)) {
            unpacker->fault = "corrupt LZ4 data";
            return ERR_MALFORMED;
        }
        *input = bytes_from(*input, taken);
        *piece = bytes_of(unpacker->room, made);
        if (wanted == 0) unpacker->state = UNPACKER_ENDED;
    } while (piece->size == 0 && input->size > 0 && unpacker->state == UNPACKER_IN_FRAME);
    return ERR_NONE;
}

enum err unpacker_next(struct unpacker *unpacker, struct bytes *input, struct bytes *piece)
{
    *piece = BYTES("");
    if (unpacker->fault != NULL) return ERR_MALFORMED;
    if (unpacker->state == UNPACKER_BEGINS && input->size > 0) {
        enum err err = take_envelope(unpacker, input, piece);
        if (err || piece->size > 0) return err;
    }
    if (unpacker->state == UNPACKER_IN_FRAME) return take_frame(unpacker, input, piece);
    if (unpacker->state == UNPACKER_PLAIN) {
        *piece = *input;
        *input = bytes_from(*input, input->size);
    }
    return ERR_NONE;
}
