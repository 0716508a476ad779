/* What only the files of persist share: the format's numbers, its tokens in both directions, and
 * the table of value codecs. */
#ifndef EIR_PERSIST_INTERNAL_H
#define EIR_PERSIST_INTERNAL_H

#include "persist/chunks.h"
#include "persist/snapshot.h"
#include "types/bloom_reader.h"
#include "types/hash.h"
#include "types/id_map.h"
#include "types/quicklist.h"
#include "types/set.h"
#include "types/zset.h"

/* A count in a file or payload may be false, so room is made ahead for no more elements than this:
 * about 150 KB. */
#define RDB_RESERVE_MAX ((uint64_t)16384)

/* First bytes of records; what is below is the type of a value. */
enum rdb_opcode {
    RDB_RAM_LRU = 107,      /* of Redis Enterprise, before a key: a hint for its tiering */
    RDB_TEMPLATE = 242,     /* of Redis: the field names that hashes share */
    RDB_SLOT_IMPORT = 243,  /* of Valkey */
    RDB_KEY_METADATA = 243, /* of Redis */
    RDB_SLOT_INFO = 244,
    RDB_FUNCTION = 245,
    RDB_FUNCTION_OLD = 246,
    RDB_MODULE_AUX = 247,
    RDB_IDLE = 248,
    RDB_FREQUENCY = 249,
    RDB_AUX = 250,
    RDB_RESIZE = 251,
    RDB_EXPIRE_MS = 252,
    RDB_EXPIRE_S = 253,
    RDB_SELECT = 254, /* a pinned database has RDB_PINNED added to its number */
    RDB_END = 255,
};

/* No server has so many databases. So Valkey and earlier releases, which would hash the keys and
 * delete those of other nodes' slots, refuse the file, and do not take it for damaged. */
#define RDB_PINNED (UINT64_C(1) << 31)

#define RDB_TYPE_STRING      0
#define RDB_TYPE_MODULE      7
#define RDB_TYPE_SHARED_LAST 21 /* higher numbers mean other things to Valkey than to Redis */
#define RDB_MODULE_NAME_SIZE 10
#define RDB_HEADER_SIZE      9
#define RDB_CHECKSUM_SIZE    8
#define RDB_STRING_MAX       STRING_SIZE_MAX
/* The longest reference of LZF makes 264 bytes from 3; nothing unpacks to more. */
#define RDB_LZF_RATIO_MAX 88

/* ---- rdb_write.c: bytes through a block to a sink, counted and summed ---- */

struct rdb_writer {
    struct sink *sink;   /* borrowed */
    struct chunks
        *chunks; /* borrowed; not NULL: takes all instead, neither compressed nor summed */
    struct buffer block;
    struct buffer packed; /* room for compression */
    struct buffer framed; /* room for a listpack with its frame */
    bool is_compressed;
    bool has_checksum;
    enum back_length back_length; /* in streams; other types avoid the texts with two forms */
    uint64_t futile; /* short strings since the last one that compressing made shorter */
    uint64_t crc;
    uint64_t bytes; /* given to the sink */
    enum err err;   /* the first failure; nothing is written after it */
};

void rdb_writer_init(struct rdb_writer *writer, struct sink *sink, bool is_compressed,
                     bool has_checksum);
void rdb_writer_fini(struct rdb_writer *writer);
/* Everything to the sink. */
void rdb_flush(struct rdb_writer *writer);

void rdb_put_bytes(struct rdb_writer *writer, struct bytes bytes);
void rdb_put_byte(struct rdb_writer *writer, uint8_t byte);
/* Little-endian, `size` bytes of it. */
void rdb_put_little(struct rdb_writer *writer, uint64_t value, size_t size);
void rdb_put_length(struct rdb_writer *writer, uint64_t length);
/* As an integer, compressed where that is worth a try and shorter, or as it is. */
void rdb_put_string(struct rdb_writer *writer, struct bytes text);
/* Writes a string of `size` bytes that LZF has compressed. */
void rdb_put_packed(struct rdb_writer *writer, struct bytes packed, size_t size);
/* The same of a text that may be counted (else NULL): a draft only refers to that. */
void rdb_put_shared(struct rdb_writer *writer, struct bytes text, struct shared *shared);
/* A body of so many elements, framed, as a string. */
void rdb_put_listpack(struct rdb_writer *writer, struct bytes body, size_t count);

/* ---- rdb_read.c: tokens out of bytes that may end anywhere ---- */

enum rdb_token {
    RDB_OK,
    RDB_MORE, /* cursor->needed says how many bytes there must be for another try */
    RDB_BAD,  /* cursor->err and cursor->why say why */
};

struct rdb_cursor {
    struct bytes input;
    size_t at;
    size_t needed;
    enum err err;
    const char *why; /* static words */
};

enum rdb_token rdb_bad(struct rdb_cursor *cursor, enum err err, const char *why);
enum rdb_token rdb_take_bytes(struct rdb_cursor *cursor, size_t size, struct bytes *bytes);
enum rdb_token rdb_take_byte(struct rdb_cursor *cursor, uint8_t *byte);
enum rdb_token rdb_take_little(struct rdb_cursor *cursor, size_t size, uint64_t *value);
enum rdb_token rdb_take_length(struct rdb_cursor *cursor, uint64_t *length);
/* Borrowed from the input or from `room`, until the next use of either. */
enum rdb_token rdb_take_string(struct rdb_cursor *cursor, struct buffer *room, struct bytes *text);
/* What stands before the bytes of a string. */
struct rdb_string_head {
    uint64_t stored_size; /* of the bytes that follow */
    uint64_t size;        /* of the string; of an integer, as it is stored */
    bool is_plain;        /* those bytes are the string */
};
enum rdb_token rdb_take_string_head(struct rdb_cursor *cursor, struct rdb_string_head *head);
/* Unpacks nothing: `text` is empty unless the string stands there as it is. */
enum rdb_token rdb_skip_string(struct rdb_cursor *cursor, struct bytes *text);

/* ---- snapshot_prefetch.c ---- */

/* `input` begins at an opcode. Returns how many of its bytes need no scouting again. */
size_t snapshot_prefetch(const struct keyspace *keyspace, uint32_t db, struct bytes input);

/* ---- rdb_values.c: decoding and encoding one value ---- */

struct rdb_value {
    enum value_type type;
    struct bytes text; /* of a string; borrowed from the input or the decoder */
    void *object;      /* of all others; owned by whoever takes it. NULL: a collection without
                          elements, which no key may hold */
};

struct rdb_decoder;
struct rdb_templates;

struct rdb_codec {
    const char *name;
    const char *layout; /* for rdb_skip_begin; NULL: only `step` can find the value's end */
    /* Takes the next piece, an element of a collection, say; sets is_done behind the last. NULL:
     * this build has no such type yet. */
    enum rdb_token (*step)(struct rdb_decoder *decoder, struct rdb_cursor *cursor);
    bool is_one_string; /* and written today: worth stepping over for snapshot_prefetch */
    enum module_type module_type;
};

struct rdb_decoder {
    const struct rdb_codec *codec;
    const struct value_rules *rules; /* borrowed; what objects are built by */
    struct rdb_templates *templates; /* borrowed; those of the snapshot; NULL in a payload */
    /* A codec without a layout builds no object then, and only adds up the size of its strings. */
    bool is_skipping;
    uint64_t skipped_size;
    bool is_limited; /* the value comes from a client, so the limits in `rules` apply */
    bool is_done;
    struct rdb_value value; /* the object may be built up over many steps */
    struct buffer room;
    struct buffer second; /* room for another string at the same time */
    struct buffer stack;  /* the step's own: what is open in a nested value */
    uint64_t left;        /* the step's own: elements still to come */
    unsigned phase;       /* the step's own: 0 at the beginning */
    uint64_t inner_left;  /* the step's own: of what these consist of */
    uint64_t outer_left;  /* the step's own: of what surrounds those */
    void *parts[2];       /* the step's own: what is being filled in the object; borrowed */
    uint64_t base_ms;     /* the step's own: what times in the value are relative to */
    /* Of this value: what the steps have read and cannot keep. */
    uint64_t idempotency_records;
    uint64_t released_entries;
    unsigned json_depth; /* the containers that nest in a document */
    bool has_two_forms;  /* a listpack of the value had a text that not all programs read */
};

enum rdb_token rdb_string_step(struct rdb_decoder *decoder, struct rdb_cursor *cursor);
/* Takes a string that claims to be a listpack, as rdb_take_string does with `room`, and gives its
 * back lengths the form that listpack_open reads. */
enum rdb_token rdb_take_listpack(struct rdb_decoder *decoder, struct rdb_cursor *cursor,
                                 struct buffer *room, struct bytes *framed);
void rdb_decoder_fini(struct rdb_decoder *decoder);
void rdb_decoder_begin(struct rdb_decoder *decoder, const struct rdb_codec *codec,
                       const struct value_rules *rules);
/* Drops a value that nobody took. */
void rdb_decoder_drop(struct rdb_decoder *decoder);
/* A collection without elements: files may hold one, which is passed over; DUMP never gives one. */
bool rdb_value_is_empty(const struct rdb_value *value);
/* Drops fields of a hash that have ended; true when none is left: the value is empty then. */
bool rdb_value_expire(struct rdb_value *value, time_ms wall_ms);
/* Puts the finished value, which is not empty, under the key. */
struct entry *rdb_value_put(struct rdb_value *value, struct keyspace *keyspace,
                            const struct access *access, const struct key *key,
                            const struct put *put);

/* The type number under which this version stores the entry; ERR_UNSUPPORTED when it cannot.
 * `reader` is as in struct rdb_walk. */
NODISCARD enum err rdb_entry_number(const struct entry *entry, const struct value_reader *reader,
                                    int version, uint8_t *number);
/* The value alone, as that number says. */
void rdb_put_value(struct rdb_writer *writer, const struct entry *entry);

/* How far a value is written; start with all zero. */
struct rdb_walk {
    /* Borrowed; yields the value's content. If NULL, the value must not change between pieces. */
    struct value_reader *reader;
    size_t until; /* a piece ends when the writer's draft is so large; 0: with the value */
    bool is_begun;
    struct quicklist_walk list;
    union {
        struct rdb_stream_walk {
            unsigned phase;
            size_t group, consumer;
            struct id_place place;
            struct stream_id id;
            const void *next; /* node or pending entry; NULL: the phase has no more */
        } stream;
        struct hash_walk hash;
        struct set_walk set;
        struct zset_cursor zset;
        size_t json_offset;
        struct bloom_walk bloom;
    };
};

static inline bool rdb_piece_is_full(const struct rdb_writer *writer, const struct rdb_walk *walk)
{
    return walk->until != 0 && writer->chunks->size >= walk->until;
}

/* The next piece of the value; true when it was the last. */
bool rdb_put_piece(struct rdb_writer *writer, const struct entry *entry, struct rdb_walk *walk);
/* For a walk that may have been given up. */
void rdb_walk_fini(struct rdb_walk *walk);

/* ---- rdb_types.c: what versions and type numbers mean ---- */

/* Versions that are later than those we know are readable only by the relaxed check. */
bool rdb_version_is_readable(int version, bool is_relaxed);
/* NULL when no value type has this number in the family of this version. */
const struct rdb_codec *rdb_codec_at(int version, uint8_t number);
bool rdb_is_key_metadata(int version, uint8_t opcode);
bool rdb_version_has_templates(int version);
/* Returns what Redis 8.12 stores with this type or opcode, which Eir cannot read, or NULL. */
const char *rdb_later_feature(int version, uint8_t number);
/* The nine characters in the upper 54 bits of a module's number. */
void rdb_module_name(uint64_t id, char name[RDB_MODULE_NAME_SIZE]);
/* For a module's value, which begins with its id: if we have that type, takes the id and gives the
 * type's codec instead. */
enum rdb_token rdb_take_module_codec(struct rdb_cursor *cursor, const struct rdb_codec **codec);
/* Names the type of a value whose codec has no step; that of a module stands before its value. */
enum rdb_token rdb_take_unsupported_type(struct rdb_cursor *cursor, const struct rdb_codec *codec,
                                         char name[UNSUPPORTED_TYPE_SIZE]);

/* ---- rdb_stream.c: a step for each of the forms, of which the older ones know less ---- */

enum rdb_token rdb_stream_1_step(struct rdb_decoder *decoder, struct rdb_cursor *cursor);
enum rdb_token rdb_stream_2_step(struct rdb_decoder *decoder, struct rdb_cursor *cursor);
enum rdb_token rdb_stream_3_step(struct rdb_decoder *decoder, struct rdb_cursor *cursor);
enum rdb_token rdb_stream_4_step(struct rdb_decoder *decoder, struct rdb_cursor *cursor);
enum rdb_token rdb_stream_5_step(struct rdb_decoder *decoder, struct rdb_cursor *cursor);
uint8_t rdb_stream_number(const struct entry *entry, const struct value_reader *reader);
/* As a stream that has these groups, and has never had an entry. */
void rdb_stream_put_groups(struct rdb_writer *writer, const struct entry *entry);
bool rdb_stream_put(struct rdb_writer *writer, const struct entry *entry, struct rdb_walk *walk);

#endif
