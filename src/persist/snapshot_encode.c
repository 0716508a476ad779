/* The snapshot encoder: header, auxiliary fields, function libraries, then the keys of a
 * point-in-time iterator.
 *
 * Without concurrent writes, the order is that of Valkey 9.1.2: per database SELECTDB, RESIZEDB and
 * its keys. In cluster mode the keys go slot by slot, each slot after its own "slot-info". A key
 * that is about to be modified is encoded early, after a SELECTDB if needed; readers accept any
 * order.
 *
 * The bytes of one value must be contiguous. So keys that arrive between the pieces of a large
 * value are deferred until it is complete. */
#include "base/ensure.h"
#include "base/number.h"
#include "index_format/record.h"
#include "keyspace/pinned.h"
#include "persist/entry_commands.h"
#include "persist/internal.h"
#include "persist/snapshot_steps.h"

#include <inttypes.h>
#include <stdio.h>

#define FIELD_TEXT_MAX 128

/* Encoded chunks, and the database selected at their end. */
struct track {
    struct chunks chunks;
    int64_t db; /* the database selected at the end of `chunks`; -1: none */
};

struct database_size {
    size_t keys; /* the key count for the RESIZEDB opcode; 0 once that has been written */
    size_t volatile_keys;
};

struct snapshot_encoder {
    struct snapshot_iterator_encoder encoder;
    /* Owned; yields the keys to encode. NULL if the snapshot is to have no keys. */
    struct snapshot_iterator *iterator;
    const struct keyspace *keyspace; /* borrowed; the keyspace that is being encoded */
    const time_ms *wall_ms; /* borrowed; the Unix time, for the keys' idle times and LFU counts */
    int version;
    bool is_commands, has_idle_times, has_frequencies;
    struct database_size *sizes; /* owned; each database's key counts when the snapshot began */

    struct track ready;
    struct track deferred;
    struct rdb_writer out; /* writes RDB data to the encoder's output, `ready` or `deferred` */
    struct buffer text;    /* encoded commands not yet copied to the chunks */

    bool is_in_pieces;
    struct rdb_walk walk;
    struct entry_commands *cursor; /* owned; yields the commands that rebuild the current key */

    enum err err;
    struct snapshot_error error;
};

/* ---- Encoding as RDB ---- */

static void put_field(struct rdb_writer *out, const char *name, struct bytes value)
{
    rdb_put_byte(out, RDB_AUX);
    rdb_put_string(out, bytes_text(name));
    rdb_put_string(out, value);
}

static void put_field_integer(struct rdb_writer *out, const char *name, int64_t value)
{
    char text[NUMBER_TEXT_MAX];
    put_field(out, name, bytes_of(text, number_print(value, text)));
}

static void put_imports(struct rdb_writer *out, struct bytes imports)
{
    while (imports.size > 0) {
        size_t count;
        const struct snapshot_import *ranges = snapshot_next_import(&imports, &count);
        rdb_put_byte(out, RDB_SLOT_IMPORT);
        rdb_put_string(out, bytes_of(ranges->name, SNAPSHOT_ID_SIZE));
        rdb_put_length(out, count);
        for (size_t i = 0; i < count; i++) {
            rdb_put_length(out, ranges[i].first);
            rdb_put_length(out, ranges[i].last);
        }
    }
}

static void put_fork(struct rdb_writer *out, const struct snapshot_fork *fork)
{
    struct buffer text = { 0 };
    buffer_printf(&text, "%.*s %lld %d", SNAPSHOT_ID_SIZE, fork->id, (long long)fork->offset,
                  fork->db);
    put_field(out, "eir-fork", buffer_bytes(&text));
    buffer_fini(&text);
}

static void put_header(struct rdb_writer *out, const struct snapshot_options *options)
{
    const struct snapshot_lineage *lineage = &options->lineage;
    bool is_old = options->version == SNAPSHOT_VERSION_OLD;
    ensure(is_old || options->version == SNAPSHOT_VERSION);
    ensure(!(options->has_idle_times && options->has_frequencies));

    rdb_put_bytes(out, is_old ? BYTES("REDIS0011") : BYTES("VALKEY080"));
    put_field(out, "valkey-ver", bytes_text(options->server_version));
    put_field_integer(out, "redis-bits", 64);
    put_field_integer(out, "ctime", options->wall_ms / 1000);
    put_field_integer(out, "used-mem", (int64_t)options->memory_used);
    if (lineage->is_known) {
        put_field_integer(out, "repl-stream-db", MAX(lineage->db, 0));
        put_field(out, "repl-id", bytes_of(lineage->id, SNAPSHOT_ID_SIZE));
        put_field_integer(out, "repl-offset", lineage->offset);
    }
    char epoch[DATA_EPOCH_TEXT_MAX];
    if (data_epoch_is_known(&lineage->epoch))
        put_field(out, "eir-epoch", data_epoch_print(&lineage->epoch, epoch));
    if (lineage->is_of_redis) put_field_integer(out, "eir-redis", 1);
    if (lineage->written_offset > 0)
        put_field_integer(out, "eir-last-write", lineage->written_offset);
    if (options->fork.is_known) put_fork(out, &options->fork);
    char mark[RESTORE_MARK_TEXT_MAX];
    if (options->restore_mark.stage != RESTORE_NONE)
        put_field(out, "eir-restore", bytes_text(restore_mark_print(&options->restore_mark, mark)));
    put_field_integer(out, "aof-base", options->is_append_base);
    if (options->slot_states.size > 0) put_field(out, "cluster-slot-states", options->slot_states);
    if (options->standby.size > 0) put_field(out, "eir-standby", options->standby);
    for (struct bytes list = options->indexes, text; index_records_next(&list, &text);)
        put_field(out, INDEX_RECORD_FIELD, text);
    for (size_t i = 0; i < options->library_count; i++) {
        rdb_put_byte(out, RDB_FUNCTION);
        rdb_put_string(out, options->libraries[i]);
    }
    if (!is_old) put_imports(out, options->imports);
}

static void put_database(struct snapshot_encoder *encoder, uint32_t db)
{
    struct database_size *size = &encoder->sizes[db];
    rdb_put_byte(&encoder->out, RDB_SELECT);
    rdb_put_length(&encoder->out, keyspace_is_pinned(encoder->keyspace, db) ? RDB_PINNED + db : db);
    if (size->keys == 0) return;
    rdb_put_byte(&encoder->out, RDB_RESIZE);
    rdb_put_length(&encoder->out, size->keys);
    rdb_put_length(&encoder->out, size->volatile_keys);
    size->keys = 0;
}

static void refuse(struct snapshot_encoder *encoder, const struct entry *entry, enum err err)
{
    struct bytes key = entry_key(entry);
    encoder->err = err;
    (void)snprintf(encoder->error.reason, sizeof(encoder->error.reason),
                   "key %.*s: its type %s cannot be stored in RDB version %d",
                   (int)MIN(key.size, (size_t)100), key.data, entry_type_name(entry),
                   encoder->version);
}

/* Writes what precedes a value in an RDB file: expiry, idle time or frequency, type and key. */
static void put_key(struct snapshot_encoder *encoder, const struct snapshot_iterator_key *key)
{
    const struct entry *entry = key->entry;
    struct rdb_writer *out = &encoder->out;
    time_ms expiry_ms = entry_expiry_ms(entry);
    uint8_t number = 0;
    enum err err = rdb_entry_number(entry, key->reader, encoder->version, &number);
    if (err) refuse(encoder, entry, err);
    if (expiry_ms != EXPIRY_NONE) {
        rdb_put_byte(out, RDB_EXPIRE_MS);
        rdb_put_little(out, (uint64_t)expiry_ms, 8);
    }
    if (encoder->has_idle_times) {
        rdb_put_byte(out, RDB_IDLE);
        rdb_put_length(out, keyspace_idle_seconds(encoder->keyspace, entry, *encoder->wall_ms));
    } else if (encoder->has_frequencies) {
        rdb_put_byte(out, RDB_FREQUENCY);
        rdb_put_byte(out, keyspace_frequency(encoder->keyspace, entry, *encoder->wall_ms));
    }
    rdb_put_byte(out, number);
    rdb_put_string(out, entry_key(entry));
}

static bool put_piece(struct snapshot_encoder *encoder, const struct snapshot_iterator_key *key,
                      bool is_first)
{
    if (is_first) {
        put_key(encoder, key);
        encoder->walk = (struct rdb_walk){ .reader = key->reader };
    }
    encoder->walk.until = encoder->out.chunks->size + ITERATOR_PIECE_BYTES;
    return rdb_put_piece(&encoder->out, key->entry, &encoder->walk);
}

/* ---- Encoding as commands ---- */

static void put_text(struct snapshot_encoder *encoder)
{
    chunks_append(encoder->out.chunks, buffer_bytes(&encoder->text));
    buffer_trim(&encoder->text, 4 * ITERATOR_PIECE_BYTES);
}

static void put_commands(struct snapshot_encoder *encoder, const struct entry *entry)
{
    struct shared *shared = entry_string_shared(entry);
    if (shared == NULL) {
        entry_commands_write(entry, &encoder->text);
    } else {
        struct scratch scratch;
        entry_commands_write_before_value(entry, &encoder->text);
        put_text(encoder);
        chunks_append_shared(encoder->out.chunks, CHUNK_BYTES, shared,
                             entry_string(entry, &scratch));
        entry_commands_write_after_value(entry, &encoder->text);
    }
    put_text(encoder);
}

static bool put_some_commands(struct snapshot_encoder *encoder,
                              const struct snapshot_iterator_key *key, bool is_first)
{
    if (is_first)
        encoder->cursor = entry_commands_create_with(key->entry, key->reader, ITEMS_PER_COMMAND);
    bool has_more = true;
    while (has_more && encoder->text.size < ITERATOR_PIECE_BYTES)
        has_more = entry_commands_next(encoder->cursor, &encoder->text);
    put_text(encoder);
    if (has_more) return false;
    entry_commands_destroy(encoder->cursor);
    encoder->cursor = NULL;
    return true;
}

/* ---- Callbacks of the iterator ---- */

static void switch_track(struct snapshot_encoder *encoder, struct track *track, uint32_t db)
{
    encoder->out.chunks = &track->chunks;
    if (track->db == db) return;
    track->db = db;
    if (encoder->is_commands) {
        entry_commands_write_select(db, &encoder->text);
        put_text(encoder);
    } else {
        put_database(encoder, db);
    }
}

static void encode_slot(struct snapshot_iterator_encoder *callbacks,
                        const struct snapshot_iterator_table *table)
{
    struct snapshot_encoder *encoder = CONTAINER_OF(callbacks, struct snapshot_encoder, encoder);
    char text[FIELD_TEXT_MAX];
    switch_track(encoder, encoder->is_in_pieces ? &encoder->deferred : &encoder->ready, table->db);
    /* Write the RDB field slot-info, whose counts help a loader to size the slot's tables. The last
     * count, of hashes with expiring fields, is written as 0 because it is not worth computing. */
    int size = snprintf(text, sizeof(text), "%" PRIu32 ",%zu,%zu,0", table->slot, table->key_count,
                        table->volatile_count);
    put_field(&encoder->out, "slot-info", bytes_of(text, (size_t)size));
}

static size_t encode_key(struct snapshot_iterator_encoder *callbacks,
                         const struct snapshot_iterator_key *key)
{
    struct snapshot_encoder *encoder = CONTAINER_OF(callbacks, struct snapshot_encoder, encoder);
    switch_track(encoder, encoder->is_in_pieces ? &encoder->deferred : &encoder->ready, key->db);
    size_t before = encoder->out.chunks->size;
    if (encoder->is_commands) {
        put_commands(encoder, key->entry);
    } else {
        put_key(encoder, key);
        rdb_put_value(&encoder->out, key->entry);
    }
    return encoder->out.chunks->size - before;
}

static bool encode_piece(struct snapshot_iterator_encoder *callbacks,
                         const struct snapshot_iterator_key *key, bool is_first)
{
    struct snapshot_encoder *encoder = CONTAINER_OF(callbacks, struct snapshot_encoder, encoder);
    ensure(is_first != encoder->is_in_pieces);
    switch_track(encoder, &encoder->ready, key->db);
    bool is_last = encoder->is_commands ? put_some_commands(encoder, key, is_first)
                                        : put_piece(encoder, key, is_first);
    encoder->is_in_pieces = !is_last;
    if (is_last && encoder->deferred.db >= 0) {
        chunks_move(&encoder->ready.chunks, &encoder->deferred.chunks, SIZE_MAX);
        encoder->ready.db = encoder->deferred.db;
        encoder->deferred.db = -1;
    }
    return is_last;
}

/* ---- The encoder ---- */

static struct database_size *sizes_create(const struct keyspace *keyspace)
{
    uint32_t count = keyspace_database_count(keyspace);
    struct database_size *sizes = memory_alloc(count * sizeof(*sizes));
    for (uint32_t db = 0; db < count; db++) {
        struct keyspace_database_stats stats;
        keyspace_database_stats_read(keyspace, db, 0, &stats);
        sizes[db] = (struct database_size){ stats.keys, stats.volatile_keys };
    }
    return sizes;
}

struct snapshot_encoder *snapshot_encoder_create(struct keyspace *keyspace,
                                                 const struct snapshot_options *options,
                                                 const time_ms *wall_ms)
{
    bool has_slots = keyspace_is_clustered(keyspace) && !options->is_commands;
    struct snapshot_encoder *encoder = memory_alloc(sizeof(*encoder));
    *encoder = (struct snapshot_encoder){
        .encoder = { encode_key, encode_piece, has_slots ? encode_slot : NULL },
        .keyspace = keyspace,
        .wall_ms = wall_ms,
        .version = options->version,
        .is_commands = options->is_commands,
        .has_idle_times = options->has_idle_times,
        .has_frequencies = options->has_frequencies,
        .sizes = sizes_create(keyspace),
        .ready = { .db = -1 },
        .deferred = { .db = -1 },
    };
    rdb_writer_init(&encoder->out, NULL, options->is_compressed && !options->codec, false);
    if (options->has_older_back_lengths) encoder->out.back_length = BACK_LENGTH_OLDER;
    encoder->out.chunks = &encoder->ready.chunks;
    if (options->is_commands) {
        if (!database_set_is_empty(keyspace_pinned(keyspace)))
            entry_commands_write_pinned(keyspace_pinned(keyspace), &encoder->text);
        entry_commands_write_header(options, &encoder->text);
        put_text(encoder);
    } else {
        put_header(&encoder->out, options);
    }
    struct snapshot_iterator_options all = { .encoder = &encoder->encoder,
                                             .slots = options->slots };
    if (options->has_keys) encoder->iterator = snapshot_iterator_open(keyspace, &all);
    return encoder;
}

void snapshot_encoder_destroy(struct snapshot_encoder *encoder)
{
    if (encoder == NULL) return;
    if (encoder->cursor != NULL) entry_commands_destroy(encoder->cursor);
    rdb_walk_fini(&encoder->walk);
    snapshot_iterator_drop(encoder->iterator);
    chunks_fini(&encoder->ready.chunks);
    chunks_fini(&encoder->deferred.chunks);
    rdb_writer_fini(&encoder->out);
    buffer_fini(&encoder->text);
    memory_free(encoder->sizes);
    memory_free(encoder);
}

bool snapshot_encoder_read(struct snapshot_encoder *encoder, size_t bytes)
{
    return encoder->iterator == NULL || snapshot_iterator_read(encoder->iterator, bytes);
}

struct chunks *snapshot_encoder_chunks(struct snapshot_encoder *encoder)
{
    return &encoder->ready.chunks;
}

size_t snapshot_encoder_deferred_size(const struct snapshot_encoder *encoder)
{
    return encoder->deferred.chunks.size;
}

enum err snapshot_encoder_check(const struct snapshot_encoder *encoder,
                                struct snapshot_error *error)
{
    if (encoder->err) *error = encoder->error;
    return encoder->err;
}

struct snapshot_iterator_progress snapshot_encoder_progress(const struct snapshot_encoder *encoder)
{
    if (encoder->iterator == NULL) return (struct snapshot_iterator_progress){ 0 };
    return snapshot_iterator_progress(encoder->iterator);
}
