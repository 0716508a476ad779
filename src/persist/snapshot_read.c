/* Reading a snapshot that comes in pieces: a state machine over units.
 *
 * A unit is what is understood at once: the header, an opcode with its payload, the type and key
 * of a record, one piece of a value. A unit that is not wholly there is tried again from its start
 * when as many bytes came as it said it needs; so a value of a gigabyte is looked at twice, not
 * once for each piece. Bytes are used where they are; only a unit that is cut in two is copied. */
#include "base/compress.h"
#include "base/digest.h"
#include "base/ensure.h"
#include "base/memory.h"
#include "base/number.h"
#include "index_format/record.h"
#include "persist/checksum_search.h"
#include "persist/internal.h"
#include "persist/other_formats.h"
#include "persist/rdb_search.h"
#include "persist/rdb_skip.h"
#include "persist/rdb_template.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#define FILE_SLICE_SIZE (1 * MIB)
#define BUFFER_KEEP_MAX (256 * KIB)
#define SLOT_RANGES_MAX 16384

enum reader_state {
    READER_HEADER,
    READER_OPCODE,
    READER_VALUE,
    READER_SKIP,   /* a value that is not wanted, or of a type that we do not have */
    READER_MODULE, /* auxiliary data of a module, or what it has attached to the next key */
    READER_TEMPLATE, /* the field names of a hash template */
    READER_CHECKSUM,
    READER_COMPLETE,
    READER_FAILED,
};

struct snapshot_reader {
    struct snapshot_reader_options options;
    struct snapshot_result result;
    struct snapshot_error error;
    enum reader_state state;
    enum err err;

    struct unpacker *unpacker; /* owned; offsets below count what comes out of it */

    struct buffer waiting; /* the beginning of a unit */
    size_t needed;         /* bytes that `waiting` must hold for another try */
    uint64_t offset;       /* of the first byte that is not used yet */
    uint64_t stopped_at;   /* offset of the token that was not there, or wrong */
    enum snapshot_part part;
    uint8_t type; /* of the record at hand */
    uint64_t crc;
    bool has_magic;    /* the input begins as a snapshot does */
    bool is_searching; /* parsing has failed, and `search` is fed the rest */
    struct checksum_search search;

    uint32_t db;         /* stays 0 for a visitor */
    int32_t pinned_slot; /* of the selected database, as the file has it; -1: not pinned */
    time_ms expiry_ms; /* these belong to the next key */
    int64_t idle_s;    /* -1: not told */
    int frequency;     /* -1: not told */
    struct buffer key;
    struct buffer room;  /* of names in auxiliary fields */
    const struct rdb_codec *codec; /* of the key at hand */
    char unsupported_type[UNSUPPORTED_TYPE_SIZE]; /* its name, if the codec has no step */
    bool has_metadata; /* the next key has */
    struct rdb_decoder decoder;
    struct rdb_skip skip;
    struct rdb_search search_module;
    struct rdb_templates templates;
};

struct snapshot_reader *snapshot_reader_create(const struct snapshot_reader_options *options)
{
    struct snapshot_reader *reader = memory_alloc_zero(sizeof(*reader));
    ensure(options->keyspace != NULL);
    reader->options = *options;
    reader->unpacker = unpacker_create(PACKED_SNAPSHOT);
    (void)buffer_reserve(&reader->key, 1); /* an empty key must not be a null pointer */
    rdb_templates_init(&reader->templates);
    reader->decoder.templates = &reader->templates;
    reader->state = READER_HEADER;
    reader->needed = RDB_HEADER_SIZE;
    reader->pinned_slot = -1;
    reader->expiry_ms = EXPIRY_NONE;
    reader->idle_s = -1;
    reader->frequency = -1;
    return reader;
}

void snapshot_reader_destroy(struct snapshot_reader *reader)
{
    if (reader == NULL) return;
    for (size_t i = 0; i < reader->result.library_count; i++)
        memory_free((char *)(uintptr_t)reader->result.libraries[i].data);
    memory_free(reader->result.libraries);
    buffer_fini(&reader->result.slot_states);
    buffer_fini(&reader->result.standby);
    buffer_fini(&reader->result.indexes);
    buffer_fini(&reader->result.imports);
    buffer_fini(&reader->waiting);
    buffer_fini(&reader->key);
    buffer_fini(&reader->room);
    rdb_decoder_fini(&reader->decoder);
    rdb_search_fini(&reader->search_module);
    rdb_templates_fini(&reader->templates);
    unpacker_destroy(reader->unpacker);
    memory_free(reader);
}

bool snapshot_reader_is_complete(const struct snapshot_reader *reader)
{
    return reader->state == READER_COMPLETE &&
           unpacker_state(reader->unpacker) != UNPACKER_IN_FRAME;
}

bool snapshot_reader_is_refused(const struct snapshot_reader *reader)
{
    return reader->state == READER_FAILED &&
           (reader->err == ERR_INVALID || reader->err == ERR_UNSUPPORTED);
}

bool snapshot_reader_wants_rest(const struct snapshot_reader *reader)
{
    return reader->is_searching;
}

bool snapshot_reader_is_intact(const struct snapshot_reader *reader)
{
    return reader->search.is_found;
}

const struct snapshot_result *snapshot_reader_result(const struct snapshot_reader *reader)
{
    return &reader->result;
}

const struct snapshot_error *snapshot_reader_error(const struct snapshot_reader *reader)
{
    return &reader->error;
}

uint32_t snapshot_reader_database(const struct snapshot_reader *reader)
{
    return reader->db;
}

uint32_t snapshot_reader_slot(const struct snapshot_reader *reader, struct bytes key)
{
    return reader->pinned_slot >= 0 ? (uint32_t)reader->pinned_slot : key_slot(key);
}

size_t snapshot_reader_buffer_bytes(const struct snapshot_reader *reader)
{
    return reader->waiting.capacity + reader->key.capacity + reader->room.capacity +
           reader->decoder.room.capacity + reader->decoder.second.capacity +
           reader->decoder.stack.capacity + rdb_templates_memory(&reader->templates);
}

struct snapshot_place snapshot_reader_place(const struct snapshot_reader *reader)
{
    const struct rdb_codec *codec = rdb_codec_at(reader->result.version, reader->type);
    bool is_redis_type = codec != NULL && reader->type > RDB_TYPE_SHARED_LAST &&
                         snapshot_version_is_redis(reader->result.version);
    return (struct snapshot_place){ .offset = reader->stopped_at,
                                    .part = reader->part,
                                    .type = reader->type,
                                    .redis_type = is_redis_type ? codec->name : NULL,
                                    .key = buffer_bytes(&reader->key) };
}

/* Tells whoever looks at the snapshot; called when a unit was read to its end, so once for each. */
static void reader_tell(struct snapshot_reader *reader, const struct rdb_cursor *cursor,
                        struct snapshot_sighting sighting)
{
    if (reader->options.visit == NULL) return;
    sighting.offset = reader->offset + cursor->at;
    reader->options.visit(reader->options.visit_context, &sighting);
}

/* What is wrong at the start of the unit at hand. */
static enum rdb_token reader_refuse(struct snapshot_reader *reader, struct rdb_cursor *cursor,
                                    enum err err, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

static enum rdb_token reader_refuse(struct snapshot_reader *reader, struct rdb_cursor *cursor,
                                    enum err err, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(reader->error.reason, sizeof(reader->error.reason), format, arguments);
    va_end(arguments);
    return rdb_bad(cursor, err, reader->error.reason);
}

/* ---- header and end ---- */

static bool digits_parse(struct bytes text, int *value)
{
    *value = 0;
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] < '0' || text.data[i] > '9') return false;
        *value = *value * 10 + (text.data[i] - '0');
    }
    return text.size > 0;
}

static enum rdb_token step_header(struct snapshot_reader *reader, struct rdb_cursor *cursor)
{
    static const struct bytes new_magic = { "VALKEY", 6 };
    static const struct bytes old_magic = { "REDIS", 5 };
    struct bytes header;
    int version;
    enum rdb_token token = rdb_take_bytes(cursor, RDB_HEADER_SIZE, &header);
    if (token != RDB_OK) return token;
    bool is_new = bytes_starts_with(header, new_magic);
    if (!is_new && !bytes_starts_with(header, old_magic))
        return reader_refuse(reader, cursor, ERR_MALFORMED, "not a snapshot: %s",
                             other_format_text(other_format_detect(cursor->input)));
    reader->has_magic = true;
    if (!digits_parse(bytes_from(header, is_new ? new_magic.size : old_magic.size), &version))
        return rdb_bad(cursor, ERR_MALFORMED, "the version is not a number");
    if (is_new != (version >= SNAPSHOT_VERSION))
        return reader_refuse(reader, cursor, ERR_MALFORMED,
                             "version %d does not match the magic %s", version,
                             is_new ? "VALKEY" : "REDIS");
    reader->result.version = version;
    if (!rdb_version_is_readable(version, reader->options.is_relaxed))
        return reader_refuse(reader, cursor, ERR_UNSUPPORTED, "version %d is not supported%s",
                             version,
                             version > 0 ? "; with rdb-version-check relaxed it is read if Eir "
                                           "knows all of its types, which eir-check tells"
                                         : "");
    reader->result.lineage.is_of_redis = snapshot_version_is_redis(version);
    reader->state = READER_OPCODE;
    reader_tell(
        reader, cursor,
        (struct snapshot_sighting){ .sight = SNAPSHOT_SEES_VERSION,
                                    .number = (uint64_t)version,
                                    .is_relaxed = !rdb_version_is_readable(version, false) });
    return RDB_OK;
}

/* After a key that refuses the snapshot, the rest is walked only to count the others. */
static bool is_only_counting(const struct snapshot_reader *reader)
{
    return reader->result.unsupported.count > 0 && !reader->options.skips_unsupported;
}

static enum rdb_token reader_complete(struct snapshot_reader *reader, struct rdb_cursor *cursor)
{
    char why[SNAPSHOT_REASON_SIZE];
    reader->state = READER_COMPLETE;
    reader->result.has_ended = true;
    if (!is_only_counting(reader)) return RDB_OK;
    unsupported_keys_summarize(&reader->result.unsupported, why, sizeof(why));
    return reader_refuse(reader, cursor, ERR_INVALID, "%s", why);
}

static enum rdb_token step_checksum(struct snapshot_reader *reader, struct rdb_cursor *cursor)
{
    uint64_t stored;
    enum rdb_token token = rdb_take_little(cursor, RDB_CHECKSUM_SIZE, &stored);
    if (token != RDB_OK) return token;
    /* Zero says that the writer did not compute it. */
    if (stored != 0 && stored != reader->crc && !reader->options.ignores_checksum)
        return reader_refuse(reader, cursor, ERR_CHECKSUM,
                             "checksum %016" PRIx64 " differs from the computed %016" PRIx64,
                             stored, reader->crc);
    reader->result.has_checksum = stored != 0;
    return reader_complete(reader, cursor);
}

/* ---- auxiliary fields ---- */

static enum rdb_token aux_integer(struct snapshot_reader *reader, struct rdb_cursor *cursor,
                                  const char *name, struct bytes value, int64_t *number)
{
    if (number_parse(value, number)) return RDB_OK;
    return reader_refuse(reader, cursor, ERR_MALFORMED, "field %s is not a number", name);
}

static enum rdb_token aux_lineage(struct snapshot_reader *reader, struct rdb_cursor *cursor,
                                  struct bytes name, struct bytes value)
{
    struct snapshot_lineage *lineage = &reader->result.lineage;
    if (bytes_equal(name, BYTES("repl-stream-db")))
        return aux_integer(reader, cursor, "repl-stream-db", value, &lineage->db);
    if (bytes_equal(name, BYTES("repl-offset")))
        return aux_integer(reader, cursor, "repl-offset", value, &lineage->offset);
    if (value.size != SNAPSHOT_ID_SIZE)
        return rdb_bad(cursor, ERR_MALFORMED, "field repl-id is not 40 characters long");
    memcpy(lineage->id, value.data, SNAPSHOT_ID_SIZE);
    lineage->is_known = true;
    return RDB_OK;
}

static void take_index(struct snapshot_reader *reader, const struct rdb_cursor *cursor,
                       struct bytes text)
{
    if (reader->options.visit == NULL) index_records_add(&reader->result.indexes, text);
    reader_tell(reader, cursor,
                (struct snapshot_sighting){ .sight = SNAPSHOT_SEES_INDEX, .value = text });
}

/* A form of a later release counts as unknown. */
static struct snapshot_fork parse_fork(struct bytes text)
{
    struct snapshot_fork fork = { .is_known = false };
    if (bytes_index_of(text, ' ') != SNAPSHOT_ID_SIZE) return fork;
    struct bytes numbers = bytes_from(text, SNAPSHOT_ID_SIZE + 1);
    ptrdiff_t blank = bytes_index_of(numbers, ' ');
    int64_t offset, db;
    if (blank < 0 || !number_parse(bytes_of(numbers.data, (size_t)blank), &offset) ||
        !number_parse(bytes_from(numbers, (size_t)blank + 1), &db))
        return fork;
    if (offset < 0 || offset == INT64_MAX || db < -1 || db > INT32_MAX) return fork;
    fork = (struct snapshot_fork){ .is_known = true, .offset = offset, .db = (int)db };
    memcpy(fork.id, text.data, SNAPSHOT_ID_SIZE);
    return fork;
}

/* Names that we do not know mean nothing to us; those with "%" are for people only. */
static enum rdb_token aux_take(struct snapshot_reader *reader, struct rdb_cursor *cursor,
                               struct bytes name, struct bytes value)
{
    struct snapshot_result *result = &reader->result;
    int64_t number;
    if (bytes_starts_with(name, BYTES("repl-"))) {
        bool is_known = bytes_equal(name, BYTES("repl-stream-db")) ||
                        bytes_equal(name, BYTES("repl-offset")) ||
                        bytes_equal(name, BYTES("repl-id"));
        return is_known ? aux_lineage(reader, cursor, name, value) : RDB_OK;
    }
    if (bytes_equal(name, BYTES("valkey-ver")) || bytes_equal(name, BYTES("redis-ver"))) {
        (void)bytes_to_text(value, result->server_version, sizeof(result->server_version));
        result->is_of_valkey |= bytes_equal(name, BYTES("valkey-ver"));
    } else if (bytes_equal(name, BYTES("ctime"))) {
        return aux_integer(reader, cursor, "ctime", value, &result->created_s);
    } else if (bytes_equal(name, BYTES("used-mem"))) {
        if (number_parse(value, &number) && number > 0) result->memory_used = number;
    } else if (bytes_equal(name, BYTES("aof-base")) || bytes_equal(name, BYTES("aof-preamble"))) {
        enum rdb_token token = aux_integer(reader, cursor, "aof-base", value, &number);
        if (token != RDB_OK) return token;
        result->is_append_base = number != 0;
    } else if (bytes_equal(name, BYTES("eir-epoch"))) {
        /* In a form of a later release it counts as unknown: that only makes the node rank last. */
        (void)data_epoch_parse(value, &result->lineage.epoch);
    } else if (bytes_equal(name, BYTES("eir-redis"))) {
        result->lineage.is_of_redis = true;
    } else if (bytes_equal(name, BYTES("eir-last-write"))) {
        if (number_parse(value, &number) && number > 0) result->lineage.written_offset = number;
    } else if (bytes_equal(name, BYTES("eir-fork"))) {
        result->fork = parse_fork(value);
    } else if (bytes_equal(name, BYTES("eir-restore"))) {
        result->restore_mark = restore_mark_parse(value);
    } else if (bytes_equal(name, BYTES("cluster-slot-states"))) {
        buffer_clear(&result->slot_states);
        buffer_append(&result->slot_states, value);
    } else if (bytes_equal(name, BYTES("eir-standby"))) {
        buffer_clear(&result->standby);
        buffer_append(&result->standby, value);
    } else if (bytes_equal(name, BYTES(INDEX_RECORD_FIELD))) {
        take_index(reader, cursor, value);
    }
    return RDB_OK;
}

static enum rdb_token step_aux(struct snapshot_reader *reader, struct rdb_cursor *cursor)
{
    struct bytes name;
    struct bytes value;
    enum rdb_token token = rdb_take_string(cursor, &reader->room, &name);
    if (token == RDB_OK) token = rdb_take_string(cursor, &reader->decoder.room, &value);
    if (token != RDB_OK) return token;
    reader_tell(
        reader, cursor,
        (struct snapshot_sighting){ .sight = SNAPSHOT_SEES_FIELD, .name = name, .value = value });
    return aux_take(reader, cursor, name, value);
}

/* ---- opcodes ---- */

static enum rdb_token step_select(struct snapshot_reader *reader, struct rdb_cursor *cursor)
{
    const struct keyspace *keyspace = reader->options.keyspace;
    uint64_t db;
    enum rdb_token token = rdb_take_length(cursor, &db);
    if (token != RDB_OK) return token;
    bool is_pinned = db >= RDB_PINNED && db < RDB_PINNED + DATABASE_SET_LIMIT;
    if (is_pinned) {
        db -= RDB_PINNED;
        database_set_add(&reader->result.pinned, (uint32_t)db);
    }
    reader->pinned_slot = is_pinned ? (int32_t)pinned_slot((uint32_t)db) : -1;
    reader_tell(reader, cursor,
                (struct snapshot_sighting){
                    .sight = SNAPSHOT_SEES_DATABASE, .number = db, .is_pinned = is_pinned });
    if (reader->options.visit != NULL) return RDB_OK; /* how many there are is the node's choice */
    if (keyspace_has_database(keyspace, (int64_t)db)) {
        reader->db = (uint32_t)db;
        return RDB_OK;
    }
    if (is_pinned && keyspace_is_clustered(keyspace))
        return reader_refuse(reader, cursor, ERR_INVALID,
                             "database %" PRIu64 " is pinned, but 'cluster-pinned-databases' does "
                             "not name it; add it there",
                             db);
    return reader_refuse(reader, cursor, ERR_INVALID,
                         "database %" PRIu64 ", but only %" PRIu32
                         " are configured; raise 'databases' or 'cluster-databases'",
                         db, keyspace_layout(keyspace)->count);
}

/* RESIZEDB and the slot information of 8.x: hints about sizes that we need not believe. */
static enum rdb_token skip_lengths(struct rdb_cursor *cursor, unsigned count)
{
    uint64_t length;
    enum rdb_token token = RDB_OK;
    while (count-- > 0 && token == RDB_OK) token = rdb_take_length(cursor, &length);
    return token;
}

static enum rdb_token step_expire(struct snapshot_reader *reader, struct rdb_cursor *cursor,
                                  bool is_seconds)
{
    uint64_t raw;
    enum rdb_token token = rdb_take_little(cursor, is_seconds ? 4 : 8, &raw);
    if (token != RDB_OK) return token;
    int64_t expiry_ms = is_seconds ? (int64_t)(int32_t)raw * 1000 : (int64_t)raw;
    /* -1 is how Valkey says none; any other time before 1970 is over as well as 1970 is. */
    reader->expiry_ms = expiry_ms == -1 ? EXPIRY_NONE : MAX(expiry_ms, 0);
    return RDB_OK;
}

static enum rdb_token step_idle(struct snapshot_reader *reader, struct rdb_cursor *cursor)
{
    uint64_t seconds;
    enum rdb_token token = rdb_take_length(cursor, &seconds);
    if (token == RDB_OK) reader->idle_s = (int64_t)MIN(seconds, (uint64_t)INT32_MAX);
    return token;
}

static enum rdb_token step_frequency(struct snapshot_reader *reader, struct rdb_cursor *cursor)
{
    uint8_t frequency;
    enum rdb_token token = rdb_take_byte(cursor, &frequency);
    if (token == RDB_OK) reader->frequency = frequency;
    return token;
}

static enum rdb_token step_function(struct snapshot_reader *reader, struct rdb_cursor *cursor)
{
    struct snapshot_result *result = &reader->result;
    struct bytes text;
    enum rdb_token token = rdb_take_string(cursor, &reader->decoder.room, &text);
    if (token != RDB_OK) return token;
    reader_tell(reader, cursor,
                (struct snapshot_sighting){ .sight = SNAPSHOT_SEES_LIBRARY, .value = text });
    if (!reader->options.keeps_libraries) {
        ptrdiff_t end = bytes_index_of(text, '\n');
        char why[SNAPSHOT_REASON_SIZE];
        (void)snprintf(why, sizeof(why), "a function library (%.*s) where none is expected",
                       (int)MIN(end < 0 ? text.size : (size_t)end, (size_t)80), text.data);
        return reader_refuse(reader, cursor, ERR_UNSUPPORTED, "%s", why);
    }
    result->libraries =
        memory_realloc(result->libraries, (result->library_count + 1) * sizeof(*result->libraries));
    result->libraries[result->library_count++] = bytes_of(bytes_copy_text(text), text.size);
    return RDB_OK;
}

static enum rdb_token take_import_range(struct rdb_cursor *cursor, struct bytes name,
                                        struct buffer *imports)
{
    uint64_t first, last;
    enum rdb_token token = rdb_take_length(cursor, &first);
    if (token == RDB_OK) token = rdb_take_length(cursor, &last);
    if (token != RDB_OK) return token;
    if (first > last || last >= SLOT_COUNT || name.size != SNAPSHOT_ID_SIZE)
        return rdb_bad(cursor, ERR_MALFORMED, "a slot import with a wrong name or range");
    struct snapshot_import range = { .first = (uint16_t)first, .last = (uint16_t)last };
    memcpy(range.name, name.data, name.size);
    buffer_append(imports, bytes_of(&range, sizeof(range)));
    return RDB_OK;
}

/* An import of slots that was under way: its name, and the ranges. */
static enum rdb_token step_slot_import(struct snapshot_reader *reader, struct rdb_cursor *cursor)
{
    struct buffer *imports = &reader->result.imports;
    size_t before = imports->size;
    struct bytes name;
    uint64_t ranges;
    enum rdb_token token = rdb_take_string(cursor, &reader->room, &name);
    if (token == RDB_OK) token = rdb_take_length(cursor, &ranges);
    if (token != RDB_OK) return token;
    if (ranges > SLOT_RANGES_MAX - before / sizeof(struct snapshot_import))
        return rdb_bad(cursor, ERR_MALFORMED, "a slot import of more ranges than there are slots");
    while (token == RDB_OK && ranges-- > 0) token = take_import_range(cursor, name, imports);
    if (token != RDB_OK) imports->size = before; /* it is read again when more has come */
    return token;
}

static enum rdb_token step_module_aux(struct snapshot_reader *reader, struct rdb_cursor *cursor)
{
    uint64_t id;
    uint64_t item;
    uint64_t when;
    enum rdb_token token = rdb_take_length(cursor, &id);
    if (token == RDB_OK) token = rdb_take_length(cursor, &item);
    if (token == RDB_OK) token = rdb_take_length(cursor, &when);
    if (token != RDB_OK) return token;
    char name[RDB_MODULE_NAME_SIZE];
    rdb_module_name(id, name);
    if (item != 2 || when < 1 || when > 2) {
        return reader_refuse(reader, cursor, ERR_MALFORMED,
                             "the data of module %s have no valid load phase", name);
    }
    reader_tell(
        reader, cursor,
        (struct snapshot_sighting){ .sight = SNAPSHOT_SEES_MODULE, .name = bytes_text(name) });
    if (!rdb_search_begin(&reader->search_module, id)) reader->result.losses.module_aux++;
    rdb_skip_begin(&reader->skip, RDB_LAYOUT_MODULE_AUX);
    reader->state = READER_MODULE;
    return RDB_OK;
}

static enum rdb_token step_key_metadata(struct snapshot_reader *reader)
{
    reader->has_metadata = true;
    rdb_skip_begin(&reader->skip, RDB_LAYOUT_KEY_METADATA);
    reader->state = READER_MODULE;
    return RDB_OK;
}

static enum rdb_token step_template(struct snapshot_reader *reader, struct rdb_cursor *cursor)
{
    struct rdb_templates *templates = &reader->templates;
    enum rdb_token token = reader->state == READER_TEMPLATE
                               ? rdb_templates_step(templates, cursor, &reader->room)
                               : rdb_templates_begin(templates, cursor);
    reader->state = templates->names_left > 0 ? READER_TEMPLATE : READER_OPCODE;
    return token;
}

/* What stands before a key was for this one alone. */
static void next_record(struct snapshot_reader *reader)
{
    rdb_decoder_drop(&reader->decoder);
    reader->expiry_ms = EXPIRY_NONE;
    reader->idle_s = -1;
    reader->frequency = -1;
    reader->has_metadata = false;
    reader->state = READER_OPCODE;
}

/* The value of a key is complete, and nobody keeps it. */
static void tell_record(struct snapshot_reader *reader, const struct rdb_cursor *cursor)
{
    const struct rdb_value *value = &reader->decoder.value;
    struct snapshot_record record = { .key = buffer_bytes(&reader->key),
                                      .expiry_ms = reader->expiry_ms,
                                      .type = value->type,
                                      .text = value->text,
                                      .object = value->object,
                                      .module_type = reader->codec->module_type };
    record.slot = snapshot_reader_slot(reader, record.key);
    if (reader->codec->step == NULL) record.unsupported_type = reader->unsupported_type;
    if (reader->state == READER_SKIP) record.skipped_size = reader->skip.size;
    if (reader->state == READER_VALUE) record.skipped_size = reader->decoder.skipped_size;
    reader_tell(reader, cursor,
                (struct snapshot_sighting){ .sight = SNAPSHOT_SEES_RECORD, .record = &record });
    next_record(reader);
}

static enum rdb_token step_module(struct snapshot_reader *reader, struct rdb_cursor *cursor)
{
    struct rdb_search *search = &reader->search_module;
    enum rdb_token token = reader->skip.left == 0 ? rdb_search_look(search, cursor) : RDB_OK;
    if (token == RDB_OK) token = rdb_skip_step(&reader->skip, cursor);
    if (token == RDB_OK && rdb_skip_is_done(&reader->skip)) reader->state = READER_OPCODE;
    for (struct bytes list = buffer_bytes(&search->found), text; index_records_next(&list, &text);)
        take_index(reader, cursor, text);
    buffer_clear(&search->found);
    return token;
}

/* ---- keys ---- */

static void begin_value(struct snapshot_reader *reader, const struct rdb_cursor *cursor,
                        struct bytes key)
{
    buffer_clear(&reader->key);
    buffer_append(&reader->key, key);
    reader_tell(reader, cursor,
                (struct snapshot_sighting){ .sight = SNAPSHOT_SEES_KEY, .name = key });
}

static bool is_wanted(const struct snapshot_reader *reader, struct bytes key)
{
    const struct snapshot_reader_options *options = &reader->options;
    return options->wants_key == NULL || options->wants_key(options->visit_context, key);
}

static void skip_value(struct snapshot_reader *reader)
{
    rdb_skip_begin(&reader->skip, reader->codec->layout);
    reader->state = READER_SKIP;
}

/* We do not understand the value, but can find its end. */
static enum rdb_token step_unsupported(struct snapshot_reader *reader, struct rdb_cursor *cursor,
                                       struct bytes key)
{
    char *type = reader->unsupported_type;
    enum rdb_token token = rdb_take_unsupported_type(cursor, reader->codec, type);
    if (token != RDB_OK) return token;
    begin_value(reader, cursor, key);
    if (reader->options.visit != NULL || is_wanted(reader, key))
        unsupported_keys_add(&reader->result.unsupported, type, key);
    skip_value(reader);
    return RDB_OK;
}

static enum rdb_token refuse_unknown_type(struct snapshot_reader *reader, struct rdb_cursor *cursor,
                                          uint8_t number)
{
    int version = reader->result.version;
    const char *feature = rdb_later_feature(version, number);
    if (feature != NULL)
        return reader_refuse(reader, cursor, ERR_UNSUPPORTED,
                             "Eir cannot read Redis 8.12's %s, type or opcode %d, and no option "
                             "skips them. Remove or convert them at the source",
                             feature, number);
    return reader_refuse(reader, cursor, ERR_UNSUPPORTED,
                         "value type or opcode %d is unknown in version %d%s", number, version,
                         rdb_version_is_readable(version, false)
                             ? ""
                             : ", and no option skips it. Upgrade Eir, or remove at the source "
                               "what only that version can store");
}

static enum rdb_token step_key(struct snapshot_reader *reader, struct rdb_cursor *cursor,
                               uint8_t number)
{
    struct bytes key;
    const struct rdb_codec *codec = rdb_codec_at(reader->result.version, number);
    if (codec == NULL) return refuse_unknown_type(reader, cursor, number);
    reader->part = SNAPSHOT_KEY;
    enum rdb_token token = rdb_take_string(cursor, &reader->room, &key);
    if (token == RDB_OK) token = rdb_take_module_codec(cursor, &codec);
    if (token != RDB_OK) return token;
    reader->codec = codec;
    if (codec->layout == NULL && codec->step == NULL)
        return reader_refuse(reader, cursor, ERR_UNSUPPORTED,
                             "key %.*s is a %s (type %d), which this build cannot hold. Delete "
                             "such keys at the source",
                             (int)MIN(key.size, (size_t)60), key.data, codec->name, number);
    if (codec->step == NULL) return step_unsupported(reader, cursor, key);
    begin_value(reader, cursor, key);
    bool is_skipped = is_only_counting(reader) || !is_wanted(reader, key);
    if (is_skipped && codec->layout != NULL) {
        skip_value(reader);
        return RDB_OK;
    }
    rdb_decoder_begin(&reader->decoder, codec, keyspace_value_rules(reader->options.keyspace));
    reader->decoder.is_skipping = is_skipped;
    reader->templates.file_bytes = reader->offset + cursor->at;
    reader->state = READER_VALUE;
    return RDB_OK;
}

/* True when the key may go in; false: it is over, or was there before. */
static enum rdb_token put_key(struct snapshot_reader *reader, struct rdb_cursor *cursor)
{
    struct keyspace *keyspace = reader->options.keyspace;
    struct access access = { .wall_ms = reader->options.wall_ms, .ignores_expiry = true };
    struct put put = { .expiry_ms = reader->expiry_ms };
    struct key key = keyspace_key(keyspace, reader->db, buffer_bytes(&reader->key));
    if (reader->options.keeps_slots && keyspace_is_clustered(keyspace) &&
        keyspace_is_pinned(keyspace, reader->db) != (reader->pinned_slot >= 0))
        return reader_refuse(reader, cursor, ERR_INVALID,
                             "database %" PRIu32
                             " is pinned only %s; see 'cluster-pinned-databases'",
                             reader->db, reader->pinned_slot >= 0 ? "in the snapshot" : "here");
    size_t count = keyspace_count(keyspace, reader->db);
    enum snapshot_duplicate duplicate = DUPLICATE_IS_ERROR;
    if (reader->options.on_duplicate != NULL)
        duplicate = reader->options.on_duplicate(reader->options.visit_context, key.bytes);
    if (duplicate == DUPLICATE_IS_SKIPPED && keyspace_peek(keyspace, &access, &key) != NULL)
        return RDB_OK;

    struct entry *entry = rdb_value_put(&reader->decoder.value, keyspace, &access, &key, &put);
    bool is_new = keyspace_count(keyspace, reader->db) != count;
    if (!is_new && duplicate != DUPLICATE_REPLACES)
        return reader_refuse(reader, cursor, ERR_MALFORMED, "key %.*s appears twice",
                             (int)MIN(key.bytes.size, (size_t)100), key.bytes.data);
    if (reader->idle_s >= 0)
        keyspace_set_idle_seconds(keyspace, entry, (uint64_t)reader->idle_s, access.wall_ms);
    if (reader->frequency >= 0)
        keyspace_set_frequency(keyspace, entry, (uint8_t)reader->frequency, access.wall_ms);
    reader->result.keys_loaded += is_new;
    if (reader->options.has_put != NULL)
        reader->options.has_put(reader->options.visit_context, reader->db, entry);
    return RDB_OK;
}

static enum rdb_token finish_key(struct snapshot_reader *reader, struct rdb_cursor *cursor)
{
    struct snapshot_losses *losses = &reader->result.losses;
    losses->key_metadata += reader->has_metadata;
    losses->idempotency_records += reader->decoder.idempotency_records;
    losses->released_entries += reader->decoder.released_entries;
    if (reader->options.visit != NULL) {
        tell_record(reader, cursor);
        return RDB_OK;
    }
    bool is_expired =
        reader->expiry_ms != EXPIRY_NONE && reader->expiry_ms <= reader->options.wall_ms;
    enum rdb_token token = RDB_OK;
    bool drops_expired = !reader->options.keeps_expired &&
                         !(reader->options.keeps_replicated && reader->result.lineage.is_known);
    if (drops_expired && rdb_value_expire(&reader->decoder.value, reader->options.wall_ms))
        is_expired = true; /* all of its fields have ended */
    if (is_expired && drops_expired)
        reader->result.keys_expired++;
    else if (!rdb_value_is_empty(&reader->decoder.value))
        token = put_key(reader, cursor);
    next_record(reader);
    return token;
}

static enum rdb_token step_value(struct snapshot_reader *reader, struct rdb_cursor *cursor)
{
    enum rdb_token token = reader->decoder.codec->step(&reader->decoder, cursor);
    if (token != RDB_OK || !reader->decoder.is_done) return token;
    if (!reader->decoder.is_skipping) return finish_key(reader, cursor);
    tell_record(reader, cursor);
    return RDB_OK;
}

static enum rdb_token step_skip(struct snapshot_reader *reader, struct rdb_cursor *cursor)
{
    enum rdb_token token = rdb_skip_step(&reader->skip, cursor);
    if (token == RDB_OK && rdb_skip_is_done(&reader->skip)) tell_record(reader, cursor);
    return token;
}

static enum snapshot_part part_of(uint8_t opcode)
{
    switch (opcode) {
    case RDB_SELECT:
    case RDB_RESIZE: return SNAPSHOT_LENGTH;
    case RDB_EXPIRE_S:
    case RDB_EXPIRE_MS: return SNAPSHOT_EXPIRY;
    case RDB_AUX: return SNAPSHOT_FIELD;
    case RDB_MODULE_AUX: return SNAPSHOT_MODULE;
    case RDB_FUNCTION: return SNAPSHOT_FUNCTIONS;
    default: return SNAPSHOT_TYPE;
    }
}

static enum rdb_token step_opcode(struct snapshot_reader *reader, struct rdb_cursor *cursor)
{
    uint8_t opcode;
    reader->part = SNAPSHOT_TYPE;
    enum rdb_token token = rdb_take_byte(cursor, &opcode);
    if (token != RDB_OK) return token;
    reader->part = part_of(opcode);
    reader->type = opcode;
    switch (opcode) {
    case RDB_END:
        if (reader->result.version < SNAPSHOT_VERSION_CHECKSUM)
            return reader_complete(reader, cursor);
        reader->state = READER_CHECKSUM;
        return RDB_OK;
    case RDB_SELECT: return step_select(reader, cursor);
    case RDB_EXPIRE_S: return step_expire(reader, cursor, true);
    case RDB_EXPIRE_MS: return step_expire(reader, cursor, false);
    case RDB_RESIZE: return skip_lengths(cursor, 2);
    case RDB_AUX: return step_aux(reader, cursor);
    case RDB_FREQUENCY: return step_frequency(reader, cursor);
    case RDB_IDLE: return step_idle(reader, cursor);
    case RDB_MODULE_AUX: return step_module_aux(reader, cursor);
    case RDB_FUNCTION: return step_function(reader, cursor);
    case RDB_FUNCTION_OLD:
        return rdb_bad(cursor, ERR_UNSUPPORTED, "functions of a pre-release of Redis 7");
    case RDB_SLOT_INFO: return skip_lengths(cursor, 3);
    case RDB_SLOT_IMPORT:
        if (rdb_is_key_metadata(reader->result.version, opcode)) return step_key_metadata(reader);
        return step_slot_import(reader, cursor);
    case RDB_TEMPLATE:
        if (rdb_version_has_templates(reader->result.version)) return step_template(reader, cursor);
        break;
    case RDB_RAM_LRU:
        if (reader->result.version < SNAPSHOT_VERSION) return skip_lengths(cursor, 1);
        break;
    default: break;
    }
    return step_key(reader, cursor, opcode);
}

static enum rdb_token reader_step(struct snapshot_reader *reader, struct rdb_cursor *cursor)
{
    switch (reader->state) {
    case READER_HEADER: return step_header(reader, cursor);
    case READER_OPCODE: return step_opcode(reader, cursor);
    case READER_VALUE: reader->part = SNAPSHOT_VALUE; return step_value(reader, cursor);
    case READER_SKIP: reader->part = SNAPSHOT_VALUE; return step_skip(reader, cursor);
    case READER_MODULE: return step_module(reader, cursor);
    case READER_TEMPLATE: return step_template(reader, cursor);
    case READER_CHECKSUM: reader->part = SNAPSHOT_CHECKSUM; return step_checksum(reader, cursor);
    default: ensure_unreachable();
    }
}

/* ---- feeding ---- */

static enum err reader_fail(struct snapshot_reader *reader, enum err err, uint64_t offset,
                            const char *why)
{
    char reason[SNAPSHOT_REASON_SIZE];
    (void)snprintf(reason, sizeof(reason), "offset %" PRIu64 ": %.200s", offset, why);
    /* What refuses a snapshot after all of it was read has no place in it. */
    if (reader->result.has_ended && err == ERR_INVALID)
        (void)snprintf(reason, sizeof(reason), "%s", why);
    memcpy(reader->error.reason, reason, sizeof(reason));
    rdb_decoder_drop(&reader->decoder);
    buffer_fini(&reader->waiting);
    reader->state = READER_FAILED;
    reader->err = err;
    return err;
}

static void end_search_if_found(struct snapshot_reader *reader)
{
    static const char note[] = ". The checksum is right, so the file is not damaged";
    if (!reader->search.is_found) return;
    reader->is_searching = false;
    size_t size = MIN(strlen(reader->error.reason), sizeof(reader->error.reason) - sizeof(note));
    memcpy(reader->error.reason + size, note, sizeof(note));
}

/* Fails at the unit that begins at `reader->offset`; `unread` holds what has come from there on. A
 * snapshot that cannot be parsed may be as its writer left it, and a repair would then only lose
 * keys. So the rest is searched for a right checksum, unless the options are at fault. */
static enum err fail_parsing(struct snapshot_reader *reader, enum err err, const char *why,
                             struct bytes unread)
{
    reader->is_searching = reader->has_magic && !reader->result.has_ended && err != ERR_INVALID;
    if (reader->is_searching) {
        checksum_search_init(&reader->search, reader->offset, reader->crc);
        checksum_search_feed(&reader->search, unread);
    }
    reader_fail(reader, err, reader->offset, why);
    end_search_if_found(reader);
    return err;
}

/* Goes on after a failure, and returns its error. */
static enum err search_rest(struct snapshot_reader *reader, struct bytes rest)
{
    while (reader->is_searching) {
        struct bytes piece;
        if (unpacker_next(reader->unpacker, &rest, &piece)) reader->is_searching = false;
        if (!reader->is_searching || piece.size == 0) break;
        checksum_search_feed(&reader->search, piece);
        end_search_if_found(reader);
    }
    return reader->err;
}

/* Adds to the checksum what was used since; called before it is compared and at the end. */
static void reader_sum(struct snapshot_reader *reader, struct bytes input, size_t *summed,
                       size_t used)
{
    ensure(*summed <= used);
    reader->crc = crc64(reader->crc, bytes_of(input.data + *summed, used - *summed));
    *summed = used;
}

/* Uses up whole units; *used says how many bytes they had. */
static enum err reader_run(struct snapshot_reader *reader, struct bytes input, size_t *used)
{
    struct rdb_cursor cursor = { .input = input };
    size_t summed = 0;
    size_t scouted = 0;
    *used = 0;
    while (reader->state != READER_COMPLETE) {
        enum reader_state before = reader->state;
        if (before == READER_OPCODE && *used >= scouted)
            scouted = *used + snapshot_prefetch(reader->options.keyspace, reader->db,
                                                bytes_from(input, *used));
        cursor.at = *used;
        enum rdb_token token = reader_step(reader, &cursor);
        if (token != RDB_OK) reader->stopped_at = reader->offset + cursor.at;
        if (token == RDB_BAD) {
            reader_sum(reader, input, &summed, *used);
            reader->offset += *used;
            return fail_parsing(reader, cursor.err, cursor.why, bytes_from(input, *used));
        }
        if (token == RDB_MORE) {
            ensure(cursor.needed > input.size);
            reader->needed = cursor.needed - *used;
            break;
        }
        *used = cursor.at;
        if (before != READER_CHECKSUM && reader->state == READER_CHECKSUM)
            reader_sum(reader, input, &summed, *used);
    }
    reader_sum(reader, input, &summed, *used);
    reader->offset += *used;
    return ERR_NONE;
}

static enum err feed_plain(struct snapshot_reader *reader, struct bytes bytes, size_t *consumed)
{
    size_t used;
    *consumed = 0;
    if (reader->state == READER_COMPLETE) return ERR_NONE;

    size_t kept = reader->waiting.size;
    struct bytes input = bytes;
    if (kept > 0) {
        buffer_append(&reader->waiting, bytes);
        input = buffer_bytes(&reader->waiting);
    }
    *consumed = bytes.size;
    if (kept > 0 && input.size < reader->needed) return ERR_NONE;

    enum err err = reader_run(reader, input, &used);
    if (err) return err;
    if (reader->state == READER_COMPLETE) {
        ensure(used >= kept);
        *consumed = used - kept;
        buffer_fini(&reader->waiting);
    } else if (kept > 0) {
        buffer_consume(&reader->waiting, used);
        if (reader->waiting.size == 0) buffer_trim(&reader->waiting, BUFFER_KEEP_MAX);
    } else {
        buffer_append(&reader->waiting, bytes_from(bytes, used));
    }
    return ERR_NONE;
}

enum err snapshot_reader_feed(struct snapshot_reader *reader, struct bytes bytes, size_t *consumed)
{
    *consumed = 0;
    if (reader->state == READER_FAILED) return search_rest(reader, bytes);
    struct bytes rest = bytes;
    size_t unused = 0;
    while (!snapshot_reader_is_complete(reader)) {
        struct bytes piece;
        size_t used;
        enum err err = unpacker_next(reader->unpacker, &rest, &piece);
        if (err) return reader_fail(reader, err, reader->offset, unpacker_fault(reader->unpacker));
        if (piece.size == 0) break;
        if (feed_plain(reader, piece, &used)) return search_rest(reader, rest);
        unused = piece.size - used;
        if (unused > 0 && unpacker_state(reader->unpacker) != UNPACKER_PLAIN)
            return reader_fail(reader, ERR_MALFORMED, reader->offset,
                               "extra data follow the compressed snapshot");
    }
    *consumed = bytes.size - rest.size - unused;
    reader->result.bytes += *consumed;
    bool has_ended = unpacker_state(reader->unpacker) == UNPACKER_ENDED;
    return has_ended ? snapshot_reader_end(reader) : ERR_NONE;
}

enum err snapshot_reader_end(struct snapshot_reader *reader)
{
    if (snapshot_reader_is_complete(reader)) return ERR_NONE;
    if (reader->state == READER_FAILED) return reader->err;
    uint64_t end = reader->offset + reader->waiting.size;
    char why[64];
    (void)snprintf(why, sizeof(why), "unexpected end of file after %" PRIu64 " bytes", end);
    return fail_parsing(reader, ERR_TRUNCATED, why, buffer_bytes(&reader->waiting));
}

void snapshot_reader_read_rest(struct snapshot_reader *reader, struct file *file, uint64_t offset)
{
    char *slice = memory_alloc(FILE_SLICE_SIZE);
    for (size_t got; reader->is_searching; offset += got) {
        if (file_read(file, offset, slice, FILE_SLICE_SIZE, &got) || got == 0) break;
        search_rest(reader, bytes_of(slice, got));
    }
    memory_free(slice);
}

enum err snapshot_load(struct disk *disk, const char *name, struct snapshot_reader *reader)
{
    struct file *file;
    enum err err = disk_open(disk, name, DISK_READ, &file);
    if (err) return err;
    char *slice = memory_alloc(FILE_SLICE_SIZE);
    uint64_t offset = 0;
    while (!err && !snapshot_reader_is_complete(reader)) {
        size_t got;
        size_t consumed;
        err = file_read(file, offset, slice, FILE_SLICE_SIZE, &got);
        if (err) {
            err = reader_fail(reader, err, offset, err_text(err));
            break;
        }
        if (got == 0) break;
        err = snapshot_reader_feed(reader, bytes_of(slice, got), &consumed);
        offset += got;
    }
    if (!err) err = snapshot_reader_end(reader);
    snapshot_reader_read_rest(reader, file, offset);
    memory_free(slice);
    file_close(file);
    return err;
}
