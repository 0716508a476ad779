/* The only door of liblzf, liblz4 and libzstd.
 *
 * The last two take the memory of their contexts from malloc, uncounted: their stable interfaces
 * have no place for an allocator. For LZ4 that is some 200 KB each, and 8 MB to read a frame of the
 * largest blocks. For Zstandard it is 1.4 MB to write, and the frame's window to read. */
#include "base/compress.h"

#include "base/ensure.h"
#include "base/memory.h"

#include <lz4frame.h>
#include <lzf.h>
#include <zstd.h>
#include <zstd_errors.h>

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

/* ---- writing a frame ---- */

#define ENVELOPE_SIZE    7
#define ENVELOPE_VERSION 1
/* As far as LZ4 looks back, so larger blocks would gain nothing. */
#define PIECE_SIZE (64 * KIB)
/* The fastest regular level: values that are overwritten stay in memory until they are saved. */
#define ZSTD_LEVEL 1
/* 32 MiB. Every level up to 20 fits, and a header alone cannot make a reader take more. */
#define ZSTD_WINDOW_LOG_MAX 25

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
    LZ4F_cctx *context; /* owned; either this or the next is NULL */
    ZSTD_CCtx *zstd;    /* owned */
    size_t size;        /* of the headers, which wait in `room` for the first block; then 0 */
    size_t capacity;
    char room[];
};

static enum err packer_emit(struct packer *packer, size_t made)
{
    if (LZ4F_isError(made)) return ERR_INVALID;
    struct bytes bytes = bytes_of(packer->room, packer->size + made);
    packer->size = 0;
    return packer->to->write(packer->to, bytes);
}

static enum err zstd_write(struct packer *packer, struct bytes bytes, ZSTD_EndDirective end)
{
    ZSTD_inBuffer input = { bytes.data, bytes.size, 0 };
    enum err err = ERR_NONE;
    for (size_t left = 1; !err && left > 0;) {
        ZSTD_outBuffer output = { packer->room + packer->size, packer->capacity - packer->size, 0 };
        left = ZSTD_compressStream2(packer->zstd, &output, &input, end);
        /* libzstd takes its memory at the first write. */
        if (ZSTD_getErrorCode(left) == ZSTD_error_memory_allocation) return ERR_NO_MEMORY;
        if (ZSTD_isError(left)) return ERR_INVALID;
        if (output.pos > 0) err = packer_emit(packer, output.pos);
    }
    return err;
}

static enum err packer_write(struct sink *sink, struct bytes bytes)
{
    struct packer *packer = CONTAINER_OF(sink, struct packer, sink);
    if (packer->zstd != NULL) return zstd_write(packer, bytes, ZSTD_e_flush);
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

static bool lz4_begin(struct packer *packer)
{
    if (LZ4F_isError(LZ4F_createCompressionContext(&packer->context, LZ4F_VERSION))) return false;
    size_t made = LZ4F_compressBegin(packer->context, packer->room + packer->size,
                                     packer->capacity - packer->size, &frame_form);
    if (LZ4F_isError(made)) return false;
    packer->size += made;
    return true;
}

static bool zstd_begin(struct packer *packer)
{
    ZSTD_CCtx *zstd = packer->zstd = ZSTD_createCCtx();
    return zstd != NULL &&
           !ZSTD_isError(ZSTD_CCtx_setParameter(zstd, ZSTD_c_compressionLevel, ZSTD_LEVEL)) &&
           !ZSTD_isError(ZSTD_CCtx_setParameter(zstd, ZSTD_c_checksumFlag, 1));
}

struct sink *packer_create(enum packed_kind kind, enum codec codec, struct sink *to)
{
    ensure(codec == CODEC_LZ4 || (codec == CODEC_ZSTD && kind == PACKED_SNAPSHOT));
    size_t capacity =
        ENVELOPE_SIZE + LZ4F_HEADER_SIZE_MAX + LZ4F_compressBound(PIECE_SIZE, &frame_form);
    struct packer *packer = memory_alloc(sizeof(*packer) + capacity);
    *packer = (struct packer){ .sink = { .write = packer_write }, .to = to, .capacity = capacity };
    const char envelope[] = { 'V', 'C', 'S', ENVELOPE_VERSION, (char)codec, 0, (char)kind };
    memcpy(packer->room, envelope, ENVELOPE_SIZE);
    packer->size = ENVELOPE_SIZE;
    if (codec == CODEC_ZSTD ? zstd_begin(packer) : lz4_begin(packer)) return &packer->sink;
    packer_destroy(&packer->sink);
    return NULL;
}

enum err packer_end(struct sink *sink)
{
    ensure(sink->write == packer_write);
    struct packer *packer = CONTAINER_OF(sink, struct packer, sink);
    if (packer->zstd != NULL) return zstd_write(packer, BYTES(""), ZSTD_e_end);
    return packer_emit(packer, LZ4F_compressEnd(packer->context, packer->room + packer->size,
                                                packer->capacity - packer->size, NULL));
}

void packer_destroy(struct sink *sink)
{
    if (sink == NULL) return;
    ensure(sink->write == packer_write);
    struct packer *packer = CONTAINER_OF(sink, struct packer, sink);
    (void)LZ4F_freeCompressionContext(packer->context);
    (void)ZSTD_freeCCtx(packer->zstd);
    memory_free(packer);
}

/* ---- reading a frame ---- */

/* This fault is told apart, because it is no reason to repair or discard a file. */
static const char no_memory[] = "no memory to decompress";

struct unpacker {
    enum packed_kind kind;
    enum unpacker_state state;
    char envelope[ENVELOPE_SIZE];
    size_t envelope_size;
    const char *fault;
    bool may_hold_more;
    LZ4F_dctx *context; /* owned; like `room`, only once a frame begins */
    ZSTD_DCtx *zstd;    /* owned; in its place */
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
    (void)ZSTD_freeDCtx(unpacker->zstd);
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
    if (envelope[4] == CODEC_ZSTD && kind == PACKED_STREAM)
        return "compressed with zstd, which this node has not asked for";
    if (envelope[4] != CODEC_LZ4 && envelope[4] != CODEC_ZSTD)
        return "compressed with an unknown codec";
    return envelope[6] == (char)kind ? NULL : "unexpected kind of compressed data";
}

static bool frame_begin(struct unpacker *unpacker)
{
    unpacker->room = memory_alloc(PIECE_SIZE);
    unpacker->state = UNPACKER_IN_FRAME;
    if (unpacker->envelope[4] == CODEC_LZ4)
        return !LZ4F_isError(LZ4F_createDecompressionContext(&unpacker->context, LZ4F_VERSION));
    ZSTD_DCtx *zstd = unpacker->zstd = ZSTD_createDCtx();
    return zstd != NULL &&
           !ZSTD_isError(ZSTD_DCtx_setParameter(zstd, ZSTD_d_windowLogMax, ZSTD_WINDOW_LOG_MAX));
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
    if (frame_begin(unpacker)) return ERR_NONE;
    unpacker->fault = no_memory;
    return ERR_NO_MEMORY;
}

/* What one call of a library has done. */
struct step {
    size_t taken, made;
    bool has_ended;
    const char *fault;
};

static struct step lz4_step(struct unpacker *unpacker, struct bytes input)
{
    struct step step = { .taken = input.size, .made = PIECE_SIZE };
    size_t wanted = LZ4F_decompress(unpacker->context, unpacker->room, &step.made, input.data,
                                    &step.taken, NULL);
    step.has_ended = wanted == 0;
    if (!LZ4F_isError(wanted)) return step;
    /* The shared library tells its errors only by name. */
    bool lacks_memory = strcmp(LZ4F_getErrorName(wanted), "ERROR_allocation_failed") == 0;
    step.fault = lacks_memory ? no_memory : "corrupt LZ4 data";
    return step;
}

static struct step zstd_step(struct unpacker *unpacker, struct bytes input)
{
    ZSTD_inBuffer from = { input.data, input.size, 0 };
    ZSTD_outBuffer to = { unpacker->room, PIECE_SIZE, 0 };
    size_t wanted = ZSTD_decompressStream(unpacker->zstd, &to, &from);
    struct step step = { .taken = from.pos, .made = to.pos, .has_ended = wanted == 0 };
    if (ZSTD_getErrorCode(wanted) == ZSTD_error_frameParameter_windowTooLarge)
        step.fault = "compressed by zstd with a window of more than 32 MiB";
    else if (ZSTD_getErrorCode(wanted) == ZSTD_error_memory_allocation)
        step.fault = no_memory;
    else if (ZSTD_isError(wanted))
        step.fault = "corrupt zstd data";
    return step;
}

static enum err take_frame(struct unpacker *unpacker, struct bytes *input, struct bytes *piece)
{
    /* Without input a library has something only after it has filled our room. libzstd fails if it
     * is called again and again in vain. */
    while (piece->size == 0 && (input->size > 0 || unpacker->may_hold_more) &&
           unpacker->state == UNPACKER_IN_FRAME) {
        struct step step =
            unpacker->zstd != NULL ? zstd_step(unpacker, *input) : lz4_step(unpacker, *input);
        unpacker->fault = step.fault;
        if (step.fault != NULL) return step.fault == no_memory ? ERR_NO_MEMORY : ERR_MALFORMED;
        *input = bytes_from(*input, step.taken);
        *piece = bytes_of(unpacker->room, step.made);
        unpacker->may_hold_more = step.made == PIECE_SIZE;
        if (step.has_ended) unpacker->state = UNPACKER_ENDED;
    }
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
