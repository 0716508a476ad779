/* Drafting a snapshot: header, auxiliary fields, libraries, then the keys of a picture.
 *
 * While nobody writes, the order is that of Valkey 9.1.2: for each database SELECTDB, RESIZEDB and
 * its keys, slot by slot in cluster mode, each slot behind its own "slot-info". Keys that writes
 * bring forward come in between, behind a SELECTDB where needed: no reader minds the order.
 *
 * The bytes of one value must stand together. So keys that come between the pieces of a large one
 * are set aside, and follow it. */
#include "base/ensure.h"
#include "base/number.h"
#include "persist/aof/entry.h"
#include "persist/internal.h"
#include "persist/snapshot_steps.h"

#include <inttypes.h>
#include <stdio.h>

#define FIELD_TEXT_MAX 128

/* A draft, and the database that is selected at its end. */
struct track {
    struct draft draft;
    int64_t db; /* -1: none */
};

struct database_size {
    size_t keys; /* 0: it has been told */
    size_t volatile_keys;
};

struct drafter {
    struct picture_encoder encoder;
    struct picture *picture;         /* owned; NULL: no keys are wanted */
    const struct keyspace *keyspace; /* borrowed */
    const time_ms *wall_ms;          /* borrowed */
    int version;
    bool is_commands, has_idle_times, has_frequencies;
    struct database_size *sizes; /* owned; as at the moment */

    struct track ready;
    struct track aside;
    struct rdb_writer out; /* into one of them */
    struct buffer text;    /* commands on their way there */

    bool is_in_pieces;
    struct rdb_walk walk;
    struct aof_entry_cursor *cursor; /* owned */

    enum err err;
    struct snapshot_error error;
};

/* ---- As RDB ---- */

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
    put_field_integer(out, "aof-base", options->is_append_base);
    if (options->slot_states.size > 0) put_field(out, "cluster-slot-states", options->slot_states);
    for (size_t i = 0; i < options->library_count; i++) {
        rdb_put_byte(out, RDB_FUNCTION);
        rdb_put_string(out, options->libraries[i]);
    }
    if (!is_old) put_imports(out, options->imports);
}

static void put_database(struct drafter *drafter, uint32_t db)
{
    struct database_size *size = &drafter->sizes[db];
    rdb_put_byte(&drafter->out, RDB_SELECT);
    rdb_put_length(&drafter->out, db);
    if (size->keys == 0) return;
    rdb_put_byte(&drafter->out, RDB_RESIZE);
    rdb_put_length(&drafter->out, size->keys);
    rdb_put_length(&drafter->out, size->volatile_keys);
    size->keys = 0;
}

static void refuse(struct drafter *drafter, const struct entry *entry, enum err err)
{
    struct bytes key = entry_key(entry);
    drafter->err = err;
    (void)snprintf(drafter->error.reason, sizeof(drafter->error.reason),
                   "key %.*s: its type %s has no form in version %d",
                   (int)MIN(key.size, (size_t)100), key.data, value_type_name(entry_type(entry)),
                   drafter->version);
}

/* All that stands before the value. */
static void put_key(struct drafter *drafter, const struct entry *entry)
{
    struct rdb_writer *out = &drafter->out;
    time_ms expiry_ms = entry_expiry_ms(entry);
    uint8_t number = 0;
    enum err err = rdb_entry_number(entry, drafter->version, &number);
    if (err) refuse(drafter, entry, err);
    if (expiry_ms != EXPIRY_NONE) {
        rdb_put_byte(out, RDB_EXPIRE_MS);
        rdb_put_little(out, (uint64_t)expiry_ms, 8);
    }
    if (drafter->has_idle_times) {
        rdb_put_byte(out, RDB_IDLE);
        rdb_put_length(out, keyspace_idle_seconds(drafter->keyspace, entry, *drafter->wall_ms));
    } else if (drafter->has_frequencies) {
        rdb_put_byte(out, RDB_FREQUENCY);
        rdb_put_byte(out, keyspace_frequency(drafter->keyspace, entry, *drafter->wall_ms));
    }
    rdb_put_byte(out, number);
    rdb_put_string(out, entry_key(entry));
}

static bool put_piece(struct drafter *drafter, const struct entry *entry, bool is_first)
{
    if (is_first) {
        put_key(drafter, entry);
        drafter->walk = (struct rdb_walk){ 0 };
    }
    drafter->walk.until = drafter->out.draft->size + PICTURE_PIECE_BYTES;
    return rdb_put_piece(&drafter->out, entry, &drafter->walk);
}

/* ---- As commands ---- */

static void put_text(struct drafter *drafter)
{
    draft_append(drafter->out.draft, buffer_bytes(&drafter->text));
    buffer_trim(&drafter->text, 4 * PICTURE_PIECE_BYTES);
}

static void put_commands(struct drafter *drafter, const struct entry *entry)
{
    struct shared *shared = entry_string_shared(entry);
    if (shared == NULL) {
        aof_entry_write(entry, &drafter->text);
    } else {
        struct scratch scratch;
        aof_string_write_before(entry, &drafter->text);
        put_text(drafter);
        draft_append_shared(drafter->out.draft, DRAFT_BYTES, shared, entry_string(entry, &scratch));
        aof_string_write_after(entry, &drafter->text);
    }
    put_text(drafter);
}

static bool put_some_commands(struct drafter *drafter, const struct entry *entry, bool is_first)
{
    if (is_first) drafter->cursor = aof_entry_cursor_create(entry, AOF_ITEMS_A_COMMAND);
    bool has_more = true;
    while (has_more && drafter->text.size < PICTURE_PIECE_BYTES)
        has_more = aof_entry_next(drafter->cursor, &drafter->text);
    put_text(drafter);
    if (has_more) return false;
    aof_entry_cursor_destroy(drafter->cursor);
    drafter->cursor = NULL;
    return true;
}

/* ---- The picture's encoder ---- */

static void turn_to(struct drafter *drafter, struct track *track, uint32_t db)
{
    drafter->out.draft = &track->draft;
    if (track->db == db) return;
    track->db = db;
    if (drafter->is_commands) {
        aof_select_write(db, &drafter->text);
        put_text(drafter);
    } else {
        put_database(drafter, db);
    }
}

static void encode_slot(struct picture_encoder *encoder, const struct picture_table *table)
{
    struct drafter *drafter = CONTAINER_OF(encoder, struct drafter, encoder);
    char text[FIELD_TEXT_MAX];
    turn_to(drafter, drafter->is_in_pieces ? &drafter->aside : &drafter->ready, table->db);
    /* Hints for the size of tables. The last, of hashes with fields that end, is not worth it. */
    int size = snprintf(text, sizeof(text), "%" PRIu32 ",%zu,%zu,0", table->slot, table->key_count,
                        table->volatile_count);
    put_field(&drafter->out, "slot-info", bytes_of(text, (size_t)size));
}

static size_t encode_key(struct picture_encoder *encoder, const struct picture_key *key)
{
    struct drafter *drafter = CONTAINER_OF(encoder, struct drafter, encoder);
    turn_to(drafter, drafter->is_in_pieces ? &drafter->aside : &drafter->ready, key->db);
    size_t before = drafter->out.draft->size;
    if (drafter->is_commands) {
        put_commands(drafter, key->entry);
    } else {
        put_key(drafter, key->entry);
        rdb_put_value(&drafter->out, key->entry);
    }
    return drafter->out.draft->size - before;
}

static bool encode_piece(struct picture_encoder *encoder, const struct picture_key *key,
                         bool is_first)
{
    struct drafter *drafter = CONTAINER_OF(encoder, struct drafter, encoder);
    ensure(is_first != drafter->is_in_pieces);
    turn_to(drafter, &drafter->ready, key->db);
    bool is_last = drafter->is_commands ? put_some_commands(drafter, key->entry, is_first)
                                        : put_piece(drafter, key->entry, is_first);
    drafter->is_in_pieces = !is_last;
    if (is_last && drafter->aside.db >= 0) {
        draft_move(&drafter->ready.draft, &drafter->aside.draft, SIZE_MAX);
        drafter->ready.db = drafter->aside.db;
        drafter->aside.db = -1;
    }
    return is_last;
}

/* ---- The drafter ---- */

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

struct drafter *drafter_create(struct keyspace *keyspace, const struct snapshot_options *options,
                               const time_ms *wall_ms)
{
    bool has_slots = keyspace_is_clustered(keyspace) && !options->is_commands;
    struct drafter *drafter = memory_alloc(sizeof(*drafter));
    *drafter = (struct drafter){
        .encoder = { encode_key, encode_piece, has_slots ? encode_slot : NULL },
        .keyspace = keyspace,
        .wall_ms = wall_ms,
        .version = options->version,
        .is_commands = options->is_commands,
        .has_idle_times = options->has_idle_times,
        .has_frequencies = options->has_frequencies,
        .sizes = sizes_create(keyspace),
        .ready = { .db = -1 },
        .aside = { .db = -1 },
    };
    rdb_writer_init(&drafter->out, NULL, options->is_compressed && !options->is_packed, false);
    drafter->out.draft = &drafter->ready.draft;
    if (options->is_commands) {
        aof_head_write(options, options->has_timestamp, &drafter->text);
        put_text(drafter);
    } else {
        put_header(&drafter->out, options);
    }
    struct picture_options all = { .encoder = &drafter->encoder };
    if (options->has_keys) drafter->picture = picture_open(keyspace, &all);
    return drafter;
}

void drafter_destroy(struct drafter *drafter)
{
    if (drafter == NULL) return;
    if (drafter->cursor != NULL) aof_entry_cursor_destroy(drafter->cursor);
    rdb_walk_fini(&drafter->walk);
    picture_drop(drafter->picture);
    draft_fini(&drafter->ready.draft);
    draft_fini(&drafter->aside.draft);
    rdb_writer_fini(&drafter->out);
    buffer_fini(&drafter->text);
    memory_free(drafter->sizes);
    memory_free(drafter);
}

bool drafter_read(struct drafter *drafter, size_t bytes)
{
    return drafter->picture == NULL || picture_read(drafter->picture, bytes);
}

struct draft *drafter_draft(struct drafter *drafter)
{
    return &drafter->ready.draft;
}

size_t drafter_aside(const struct drafter *drafter)
{
    return drafter->aside.draft.size;
}

enum err drafter_check(const struct drafter *drafter, struct snapshot_error *error)
{
    if (drafter->err) *error = drafter->error;
    return drafter->err;
}

struct picture_progress drafter_progress(const struct drafter *drafter)
{
    if (drafter->picture == NULL) return (struct picture_progress){ 0 };
    return picture_progress(drafter->picture);
}
