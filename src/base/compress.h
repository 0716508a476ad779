/* Compression: the only door of liblzf (strings in snapshots), liblz4 (whole snapshots and streams)
 * and libzstd (whole snapshots). */
#ifndef EIR_BASE_COMPRESS_H
#define EIR_BASE_COMPRESS_H

#include "base/bytes.h"
#include "base/err.h"
#include "base/sink.h"

/* Bytes written to `into`, 0 when it does not fit into `capacity`. */
size_t lzf_pack(struct bytes bytes, char *into, size_t capacity);
/* True when exactly `size` bytes came out. */
bool lzf_unpack(struct bytes packed, char *into, size_t size);

/* ---- LZ4 and Zstandard, in the form of Valkey 9.2 ----
 *
 *   | "VCS" | version: 1 | codec | 0 | kind | one standard frame of that codec ...
 *
 * A snapshot's frame ends with it; a stream's goes on for as long as its connection. */

enum packed_kind { PACKED_SNAPSHOT = 1, PACKED_STREAM = 2 };
/* A reader of one codec also reads those before it. Streams are never in Zstandard, because Eir
 * announces that to no peer. */
enum codec { CODEC_NONE, CODEC_LZ4, CODEC_ZSTD };

/* A sink that compresses into `to`, which it borrows. It keeps nothing back: the other side can
 * read all that was written so far, so write much at once. NULL if the library lacks memory.
 * liblz4 needs none after that, and promises that writing then succeeds. */
struct sink *packer_create(enum packed_kind kind, enum codec codec, struct sink *to);
/* Writes the end of the frame. */
NODISCARD enum err packer_end(struct sink *sink);
void packer_destroy(struct sink *sink); /* NULL is allowed */

/* Reads what may be compressed: bytes that begin in another way pass through, uncopied. */
struct unpacker;

enum unpacker_state {
    UNPACKER_BEGINS, /* too few bytes came to tell */
    UNPACKER_PLAIN,
    UNPACKER_IN_FRAME,
    UNPACKER_ENDED, /* what follows the frame is left in the input */
};

struct unpacker *unpacker_create(enum packed_kind kind);
void unpacker_destroy(struct unpacker *unpacker); /* NULL is allowed */
/* Takes bytes off the front of `input` and lends the next piece, until the next call. Call it until
 * that is empty. After an error, unpacker_fault says what is wrong, and nothing more is read. */
NODISCARD enum err unpacker_next(struct unpacker *unpacker, struct bytes *input,
                                 struct bytes *piece);
enum unpacker_state unpacker_state(const struct unpacker *unpacker);
const char *unpacker_fault(const struct unpacker *unpacker); /* static text */

#endif
