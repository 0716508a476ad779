/* The two modules' own binary forms of a Bloom filter, apart from that in snapshots
 * (persist/rdb_bloom.c). What reads one checks it, and leaves `*bloom` NULL after a fault. */
#ifndef EIR_TYPES_BLOOM_CODEC_H
#define EIR_TYPES_BLOOM_CODEC_H

#include "base/buffer.h"
#include "types/bloom.h"

struct value_reader;

/* ---- RedisBloom ---- */

/* The header of BF.SCANDUMP and BF.LOADCHUNK: all but the bits. */
void bloom_header_write(const struct bloom *bloom, struct buffer *into);
NODISCARD enum bloom_fault bloom_header_read(struct bytes header, const struct bloom_limits *limits,
                                             struct bloom **bloom);
/* Appends a stored filter, as bloom_append does. The first one creates `*bloom`, since only its
 * rate tells which rate the key was to have. The caller destroys `*bloom` after a fault. */
NODISCARD enum bloom_fault bloom_append_redis(struct bloom **bloom, const struct bloom_shape *shape,
                                              const struct bloom_filter *filter, const char *bits,
                                              const struct bloom_limits *limits);

/* ---- valkey-bloom ---- */

/* A bitmap is a head of this size, and then the bits of one filter. */
#define BLOOM_BITMAP_HEAD_SIZE (13 + BLOOM_SEED_SIZE)
void bloom_bitmap_head_write(const struct bloom *bloom, size_t index, struct buffer *into);

/* What is stored of a key before its filters. */
struct bloom_stored {
    struct bloom_shape shape; /* without the seed, which each bitmap has */
    uint64_t filter_count;
    bool has_random_seed;
};
/* Like bloom_append_redis, for a bitmap. `filter` has only its capacity and count. */
NODISCARD enum bloom_fault bloom_append_valkey(struct bloom **bloom,
                                               const struct bloom_stored *stored,
                                               struct bloom_filter filter, struct bytes bitmap,
                                               const struct bloom_limits *limits);
bool bloom_has_random_seed(const struct bloom *bloom);

/* The payload of BF.LOAD: a whole key. `reader` is as in bloom_walk_next. */
size_t bloom_payload_size(const struct bloom *bloom);
void bloom_payload_write(const struct bloom *bloom, struct value_reader *reader,
                         struct buffer *into);
#define BLOOM_PAYLOAD_VERSION 1 /* its first byte */
NODISCARD enum bloom_fault bloom_payload_read(struct bytes payload,
                                              const struct bloom_limits *limits,
                                              struct bloom **bloom);

#endif
