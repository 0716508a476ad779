/* Snapshots in RDB format: written to a sink or a file, read by a parser that is fed.
 *
 * What is declared here writes in one go; snapshot_steps.h does so beside clients. Reading is
 * resumable at every byte: feed it whatever came from a file or a primary; it fills a keyspace
 * that nobody else uses yet. What it cannot keep it refuses by name; it never drops anything
 * silently, except keys that have expired, which it counts. */
#ifndef EIR_PERSIST_SNAPSHOT_H
#define EIR_PERSIST_SNAPSHOT_H

#include "base/buffer.h"
#include "base/compress.h"
#include "base/data_epoch.h"
#include "base/disk.h"
#include "base/err.h"
#include "base/restore_mark.h"
#include "base/sink.h"
#include "keyspace/keyspace.h"
#include "persist/unsupported.h"

#define SNAPSHOT_VERSION_OLD      11 /* REDIS0011: for replicas older than 9.0.0 */
#define SNAPSHOT_VERSION_REDIS    15 /* of Redis 8.10: 12 to this are read, never written */
#define SNAPSHOT_VERSION          80 /* VALKEY080 */
#define SNAPSHOT_VERSION_NEW      81 /* of Valkey 9.2: read, never written; adds path hashes only */
#define SNAPSHOT_VERSION_CHECKSUM 5  /* from here on a checksum follows the end */
#define SNAPSHOT_ID_SIZE          40
#define SNAPSHOT_REASON_SIZE      256

/* Whether only Redis writes this version: 7.4 or later. */
bool snapshot_version_is_redis(int version);
/* Whether it is of a Redis or Valkey that is newer than Eir knows. */
bool snapshot_version_is_later(int version);

/* Why it failed, for a log line: what, where and why. */
struct snapshot_error {
    char reason[SNAPSHOT_REASON_SIZE]; /* "offset 1234: string of 7 bytes where 16 are needed" */
};

/* Where in which history of replication the data stands. */
struct snapshot_lineage {
    bool is_known; /* false: the aux fields are left out, or were not there */
    char id[SNAPSHOT_ID_SIZE];
    int64_t offset;
    int64_t db; /* selected in the stream */
    struct data_epoch epoch; /* the field eir-epoch, which stands whether `is_known` or not */
    bool is_of_redis; /* Redis wrote the file, or the history that it is of: the field eir-redis */
    /* eir-last-write: later bytes of the stream have no write of a client. 0: not told. */
    int64_t written_offset;
};

/* The field eir-fork, "ID OFFSET DB": where the writer's history has left its former one. */
struct snapshot_fork {
    bool is_known;
    char id[SNAPSHOT_ID_SIZE];
    int64_t offset; /* of the last byte under that id */
    int db;         /* selected there; -1: the next write selects one */
};

/* One range of slots of an unfinished import. A list of them is handed around as bytes, in which
 * the ranges of one job stand together. */
struct snapshot_import {
    char name[SNAPSHOT_ID_SIZE];
    uint16_t first, last;
};

/* Takes the ranges of one job off a list that is not empty. */
static inline const struct snapshot_import *snapshot_next_import(struct bytes *list, size_t *count)
{
    const struct snapshot_import *ranges = (const void *)list->data;
    *count = 1;
    while (*count < list->size / sizeof(*ranges) &&
           memcmp(ranges[*count].name, ranges->name, SNAPSHOT_ID_SIZE) == 0)
        ++*count;
    *list = bytes_from(*list, *count * sizeof(*ranges));
    return ranges;
}

/* ---- writing ---- */

struct snapshot_options {
    int version;                /* one of the two above */
    bool has_older_back_lengths; /* for a reader that needs them: see types/listpack.h */
    bool is_compressed;         /* each long text by itself, with LZF */
    enum codec codec;           /* of the whole; with one, is_compressed is not looked at */
    bool has_checksum;          /* rdbchecksum */
    bool has_keys;              /* false: rdb-filter-only left the data out */
    bool has_idle_times;        /* an LRU policy rules: write how long keys were idle */
    bool has_frequencies;       /* an LFU policy does; at most one of the two */
    bool is_append_base;        /* aof-base */
    bool is_commands;           /* not RDB: the plain base of an append log, */
    bool has_timestamp;         /* which may begin with its time */
    const char *server_version; /* valkey-ver: "9.1.2" */
    time_ms wall_ms;
    uint64_t memory_used;
    struct snapshot_lineage lineage;
    struct snapshot_fork fork;
    struct restore_mark restore_mark;
    const uint8_t *slots;          /* a bit for each slot whose keys are written; NULL: all */
    struct bytes imports;          /* of struct snapshot_import */
    struct bytes slot_states;      /* cluster-slot-states; empty: not written */
    struct bytes standby;          /* eir-standby (repl/pair_heartbeat.h); likewise */
    struct bytes indexes;          /* a list of records (index_format/record.h) */
    const struct bytes *libraries; /* function libraries, raw text with their "#!" line */
    size_t library_count;
    /* Called about every 256 KiB, or after every few keys; NULL: nobody looks. */
    void (*progress)(void *context, uint64_t bytes, uint64_t keys);
    void *progress_context;
    bool tells_each_key;
};

/* ERR_UNSUPPORTED when a value cannot be said in this version; otherwise what the sink said. */
NODISCARD enum err snapshot_write(struct sink *sink, struct keyspace *keyspace,
                                  const struct snapshot_options *options,
                                  struct snapshot_error *error);
/* Crash-safe: to temp-<process id>.rdb, synced, renamed over `name`, directory synced. On an
 * error the old file is what it was and the temporary one is gone. */
NODISCARD enum err snapshot_save(struct disk *disk, const char *name, long process_id,
                                 struct keyspace *keyspace,
                                 const struct snapshot_options *options,
                                 struct snapshot_error *error);

/* Removes the temporary file of this process. */
void snapshot_forget(struct disk *disk, long process_id);

/* ---- reading ---- */

/* A key as it stands in the file, with its value. */
struct snapshot_record {
    struct bytes key;
    uint32_t slot;     /* that it had at the file's writer */
    time_ms expiry_ms; /* EXPIRY_NONE: none */
    const char *unsupported_type; /* not NULL: it was walked over; what follows says nothing */
    enum value_type type;
    struct bytes text;  /* of a string */
    const void *object; /* of all others; NULL: a collection without elements */
    enum module_type module_type; /* known also of an unwanted value */
    uint64_t skipped_size; /* of an unwanted value, which has only this: the size of its strings */
};

enum snapshot_sight {
    SNAPSHOT_SEES_VERSION,  /* number, is_relaxed */
    SNAPSHOT_SEES_FIELD,    /* an auxiliary one: name, value */
    SNAPSHOT_SEES_DATABASE, /* number, is_pinned; keys that follow are in it */
    SNAPSHOT_SEES_MODULE,   /* auxiliary data of one: name */
    SNAPSHOT_SEES_INDEX,    /* of Eir or a search module: value, a record (index_format/record.h) */
    SNAPSHOT_SEES_LIBRARY,  /* of functions: value */
    SNAPSHOT_SEES_KEY,      /* name; its value follows */
    SNAPSHOT_SEES_RECORD,   /* record */
};

/* What was read, up to `offset`. All of it is borrowed for the call. */
struct snapshot_sighting {
    enum snapshot_sight sight;
    uint64_t offset;
    uint64_t number;
    bool is_pinned;
    bool is_relaxed; /* a node reads that version with rdb-version-check relaxed only */
    struct bytes name;
    struct bytes value;
    const struct snapshot_record *record;
};

typedef void (*snapshot_visit)(void *context, const struct snapshot_sighting *sighting);

enum snapshot_duplicate { DUPLICATE_IS_ERROR, DUPLICATE_IS_SKIPPED, DUPLICATE_REPLACES };

struct snapshot_reader_options {
    struct keyspace *keyspace; /* empty; borrowed, and filled */
    snapshot_visit visit;      /* not NULL: sees everything, and nothing goes into the keyspace */
    void *visit_context;
    /* NULL: all are wanted. Other values are stepped over, unchecked and in constant memory. */
    bool (*wants_key)(void *visit_context, struct bytes key);
    /* What becomes of a key that the keyspace has already. NULL: it is an error. */
    enum snapshot_duplicate (*on_duplicate)(void *visit_context, struct bytes key);
    /* NULL, or told of each key that has gone into the keyspace, which may then be in use. */
    void (*has_put)(void *visit_context, uint32_t db, const struct entry *entry);
    time_ms wall_ms;
    bool keeps_expired;    /* a replica, and the base of an append log */
    bool keeps_replicated; /* the same if it names a stream: replicas may have those keys too */
    bool is_relaxed;       /* rdb-version-check relaxed */
    bool skips_unsupported; /* skip-unsupported-keys; else such keys refuse it, at its end */
    bool ignores_checksum; /* rdbchecksum no */
    bool keeps_libraries;  /* function libraries are taken out of the result; else refused */
    bool keeps_slots; /* refuses a key whose database is pinned only here or only in the file */
};

/* What was read and has no place in Eir, though the keys were kept: tell the operator. */
struct snapshot_losses {
    uint64_t module_aux;          /* records of modules that belong to no key */
    uint64_t key_metadata;        /* keys to which modules had attached data */
    uint64_t idempotency_records; /* of XADD IDMP */
    uint64_t released_entries;    /* of XNACK; see stream_consumer_for_released */
};

static inline void snapshot_losses_add(struct snapshot_losses *sum,
                                       const struct snapshot_losses *more)
{
    sum->module_aux += more->module_aux;
    sum->key_metadata += more->key_metadata;
    sum->idempotency_records += more->idempotency_records;
    sum->released_entries += more->released_entries;
}

struct snapshot_result {
    struct snapshot_lineage lineage;
    struct snapshot_fork fork;
    struct restore_mark restore_mark;
    struct database_set pinned; /* of the databases that have keys in the file */
    int version; /* also if it is refused */
    char server_version[32]; /* of the writer; empty: not told */
    bool is_of_valkey;       /* or of Eir: it has the field valkey-ver */
    int64_t created_s;       /* ctime; 0: not told */
    int64_t memory_used;     /* used-mem: by its writer; 0: not told */
    bool is_append_base;
    bool has_ended;    /* all of it was read, even if it was then refused */
    bool has_checksum; /* and it is right; false: the writer did not compute it */
    uint64_t keys_loaded;
    uint64_t keys_expired;     /* dropped */
    uint64_t bytes;            /* of the snapshot, checksum included */
    struct unsupported_keys unsupported; /* walked over: tell the operator */
    struct snapshot_losses losses;
    struct buffer imports;     /* of struct snapshot_import */
    struct buffer slot_states; /* cluster-slot-states */
    struct buffer standby;     /* eir-standby */
    struct buffer indexes;     /* a list of records of indexes, unchecked; not for a visitor */
    struct bytes *libraries;   /* owned by the reader; terminated texts */
    size_t library_count;
};

struct snapshot_reader;

struct snapshot_reader *snapshot_reader_create(const struct snapshot_reader_options *options);
void snapshot_reader_destroy(struct snapshot_reader *reader); /* NULL is allowed */
/* Takes bytes in. *consumed is less than their size only when the snapshot ended before them
 * (an append log or the stream may follow). After an error it returns that error again. */
NODISCARD enum err snapshot_reader_feed(struct snapshot_reader *reader, struct bytes bytes,
                                        size_t *consumed);
/* The end was read and its checksum is right. */
bool snapshot_reader_is_complete(const struct snapshot_reader *reader);
/* It failed, and not by damage: a node with these options would fail on the next snapshot of the
 * same data too. */
bool snapshot_reader_is_refused(const struct snapshot_reader *reader);
/* Whether it failed, and wants to be fed the rest all the same, to look for a right checksum. */
bool snapshot_reader_wants_rest(const struct snapshot_reader *reader);
/* Feeds it that rest, from `offset` of a file. A read error only ends the search. */
void snapshot_reader_read_rest(struct snapshot_reader *reader, struct file *file, uint64_t offset);
/* Whether it failed although the checksum is right; its error then says so too. */
bool snapshot_reader_is_intact(const struct snapshot_reader *reader);
/* No more bytes come: ERR_TRUNCATED unless it is complete. */
NODISCARD enum err snapshot_reader_end(struct snapshot_reader *reader);
const struct snapshot_result *snapshot_reader_result(const struct snapshot_reader *reader);
const struct snapshot_error *snapshot_reader_error(const struct snapshot_reader *reader);
/* For the callbacks: the database of the key at hand, and the slot that it had at the writer. */
uint32_t snapshot_reader_database(const struct snapshot_reader *reader);
uint32_t snapshot_reader_slot(const struct snapshot_reader *reader, struct bytes key);
/* Bytes of its buffers, which grow with the longest string. */
size_t snapshot_reader_buffer_bytes(const struct snapshot_reader *reader);

enum snapshot_part {
    SNAPSHOT_START,
    SNAPSHOT_TYPE, /* the first byte of a record, and small things that belong to the next key */
    SNAPSHOT_FIELD,
    SNAPSHOT_FUNCTIONS,
    SNAPSHOT_MODULE,
    SNAPSHOT_LENGTH, /* of or about a database */
    SNAPSHOT_EXPIRY,
    SNAPSHOT_KEY,
    SNAPSHOT_VALUE,
    SNAPSHOT_CHECKSUM,
};

/* Where reading stands, or where it failed: the first token that could not be read. */
struct snapshot_place {
    uint64_t offset;
    enum snapshot_part part;
    uint8_t type;     /* of a key or value */
    const char *redis_type; /* its name if only Redis has it, else NULL */
    struct bytes key; /* of a value; borrowed */
};
struct snapshot_place snapshot_reader_place(const struct snapshot_reader *reader);

/* The whole file at once, for tools and tests; a node feeds slices. ERR_NOT_FOUND: no such file,
 * which is no error at a first start. */
NODISCARD enum err snapshot_load(struct disk *disk, const char *name,
                                 struct snapshot_reader *reader);

#endif
