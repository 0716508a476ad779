/* Loads the snapshots (parts) of a backup, or in a dry run only measures the memory that they
 * need. */
#include "node/restore/part.h"

#include "base/ensure.h"
#include "base/error_text.h"
#include "base/memory.h"
#include "base/number.h"
#include "cluster/view.h"
#include "commands/dump.h"
#include "keyspace/evict.h"
#include "node/core/data.h"
#include "node/core/reading.h"
#include "node/core/state.h"
#include "node/repl/module_types.h"
#include "persist/dump.h"
#include "persist/snapshot.h"

#define PAYLOAD_KEEP_MAX (256 * KIB)
/* The estimated memory of a slot's hash table (base/table.h): a minimum that covers the header and
 * the first keys, and then a fixed amount for each further key. The estimate must err low, or a
 * full node would refuse its own backup. */
#define TABLE_BYTES_MIN     96
#define TABLE_FIRST_KEYS    8
#define TABLE_BYTES_PER_KEY 10

struct restore_parts {
    struct node *node; /* borrowed; the node that the backup is restored to */
    bool is_dry_run;
    /* A scratch keyspace; owned. In a dry run it holds the key that is being measured. Otherwise,
     * for each slot that was moving during the backup, it holds the names of the keys that the
     * slot's owner had. */
    struct keyspace *scratch;
    struct footprint footprint;
    struct footprint *slot_footprints; /* owned; one for each slot in a dry run, otherwise NULL */
    uint8_t first_keys[SLOT_COUNT];    /* each slot's number of keys, capped at TABLE_FIRST_KEYS */
    size_t count;                      /* the number of backup files that are being read */
    struct restore_part *items[RESTORE_PARTS_MAX]; /* owned; the state of each backup file read */
};

struct restore_part {
    struct restore_parts *parts; /* borrowed; all parts of the restore, including this one */
    size_t index;
    struct snapshot_reader *reader; /* owned; parses this snapshot of the backup */
    struct slot_set slots, open;
    bool is_whole;
    struct call *call; /* borrowed; the command whose snapshot bytes are being loaded, or NULL */
    struct buffer payload;
    bool has_finished_value; /* the current piece of the snapshot has completed a key's value */
    enum module_type refused_type; /* of a key that a replica could not hold, or MODULE_NONE */
    size_t unfinished_bytes;
};

/* ---- one key ---- */

static bool wants_key(void *context, struct bytes key)
{
    struct restore_part *part = context;
    const struct node *node = part->parts->node;
    /* The snapshot reader has reached a new key, so it has finished the previous key's value. */
    part->has_finished_value = true;
    if (part->is_whole && keyspace_is_clustered(node->keyspace)) {
        uint32_t db = snapshot_reader_database(part->reader);
        uint32_t slot_here = keyspace_slot_of(node->keyspace, db, key);
        if (!slot_set_has(cluster_peer_slots(node->cluster, 0), slot_here)) return false;
    }
    unsigned slot = snapshot_reader_slot(part->reader, key);
    return slot_set_has(&part->slots, slot) || slot_set_has(&part->open, slot);
}

/* A key of a slot that was moving can be in the backup twice. The copy of the slot's owner wins,
 * because clients were served that copy. */
static enum snapshot_duplicate on_duplicate(void *context, struct bytes key)
{
    const struct restore_part *part = context;
    unsigned slot = snapshot_reader_slot(part->reader, key);
    if (!slot_set_has(&part->open, slot)) return DUPLICATE_IS_ERROR;
    return slot_set_has(&part->slots, slot) ? DUPLICATE_REPLACES : DUPLICATE_IS_SKIPPED;
}

static void propagate_key(struct restore_part *part, uint32_t db, const struct entry *entry)
{
    char number[NUMBER_TEXT_MAX];
    bool expires = entry_expiry_ms(entry) != EXPIRY_NONE;
    /* RESTORE reads an expiry of 0 as "no expiry". No key here really expires at time 0, because
     * the snapshot reader has dropped such keys. */
    struct bytes expiry =
        bytes_of(number, number_print(expires ? entry_expiry_ms(entry) : 0, number));
    if (entry_type(entry) == VALUE_STRING) {
        struct scratch scratch;
        struct bytes argv[] = { BYTES("SET"), entry_key(entry), entry_string(entry, &scratch),
                                BYTES("PXAT"), expiry };
        call_propagate_in(part->call, (int32_t)db, expires ? 5 : 3, argv);
        return;
    }
    if (dump_has_two_forms(entry)) {
        dump_propagate_stream(part->call, (int32_t)db, entry);
        return;
    }
    enum err err = dump_write_portable(entry, &part->payload);
    /* Writing the DUMP payload cannot fail, because the value was just read from that format. */
    ensure(err == ERR_NONE);
    struct bytes argv[] = { BYTES("RESTORE"), entry_key(entry),
                            expiry,           buffer_bytes(&part->payload),
                            BYTES("ABSTTL"),  BYTES("REPLACE") };
    call_propagate_in(part->call, (int32_t)db, COUNT_OF(argv), argv);
    buffer_clear(&part->payload);
    buffer_trim(&part->payload, PAYLOAD_KEEP_MAX);
}

static void measure_key(struct restore_parts *parts, uint32_t db, const struct entry *entry)
{
    uint64_t bytes = entry_memory(entry, 0);
    unsigned slot = keyspace_is_clustered(parts->scratch)
                        ? keyspace_slot_of(parts->scratch, db, entry_key(entry))
                        : 0;
    if (parts->first_keys[slot] == TABLE_FIRST_KEYS)
        bytes += TABLE_BYTES_PER_KEY;
    else if (parts->first_keys[slot]++ == 0)
        bytes += TABLE_BYTES_MIN;
    enum footprint_key kind = keyspace_is_protected(parts->node->keyspace, db) ? FOOTPRINT_PROTECTED
                              : entry_expiry_ms(entry) != EXPIRY_NONE          ? FOOTPRINT_VOLATILE
                                                                               : FOOTPRINT_LASTING;
    footprint_add(&parts->footprint, bytes, kind);
    if (parts->is_dry_run) footprint_add(&parts->slot_footprints[slot], bytes, kind);
}

static void drop_key(struct keyspace *keyspace, uint32_t db, const struct entry *entry,
                     enum change_kind kind)
{
    struct key key = keyspace_key(keyspace, db, entry_key(entry));
    bool existed =
        keyspace_delete_as(keyspace, &(struct access){ .ignores_expiry = true }, &key, kind);
    ensure(existed);
}

/* Whether to skip a key that the backup has twice, because its slot was migrating. The slot owner's
 * version wins over the importing node's older one, even if it has been evicted since it was
 * restored. */
static bool is_outdated(struct restore_part *part, uint32_t db, struct bytes name)
{
    unsigned slot = snapshot_reader_slot(part->reader, name);
    if (!slot_set_has(&part->open, slot)) return false;
    struct keyspace *names = part->parts->scratch;
    struct key key = keyspace_key(names, db, name);
    struct access access = { 0 };
    if (!slot_set_has(&part->slots, slot)) return keyspace_peek(names, &access, &key) != NULL;
    keyspace_put_integer(names, &access, &key, 0);
    return false;
}

static void take_key(void *context, uint32_t db, const struct entry *entry)
{
    struct restore_part *part = context;
    struct restore_parts *parts = part->parts;
    part->has_finished_value = true;
    measure_key(parts, db, entry);
    if (module_types_has_unfit_replica(parts->node, entry_module_type(entry)))
        part->refused_type = entry_module_type(entry);
    if (parts->is_dry_run)
        drop_key(parts->scratch, db, entry, CHANGE_DELETED);
    else if (part->refused_type != MODULE_NONE || is_outdated(part, db, entry_key(entry)))
        drop_key(parts->node->keyspace, db, entry, CHANGE_EVICTED);
    else
        propagate_key(part, db, entry);
}

/* ---- one part ---- */

void restore_part_begin(struct restore_parts *parts, size_t index, const struct slot_set *slots,
                        const struct slot_set *open, bool is_whole)
{
    ensure(restore_parts_find(parts, index) == NULL);
    struct restore_part *part = memory_alloc(sizeof(*part));
    *part = (struct restore_part){
        .parts = parts, .index = index, .slots = *slots, .open = *open, .is_whole = is_whole
    };
    struct snapshot_reader_options options =
        reading_options(parts->node, parts->is_dry_run ? parts->scratch : parts->node->keyspace);
    options.ignores_checksum = false;
    options.keeps_slots = !is_whole && keyspace_is_clustered(parts->scratch) &&
                          cluster_peer_slot_count(parts->node->cluster, 0) < SLOT_COUNT;
    options.wants_key = wants_key;
    options.on_duplicate = on_duplicate;
    options.has_put = take_key;
    options.visit_context = part;
    part->reader = snapshot_reader_create(&options);
    parts->items[index] = part;
    parts->count++;
}

static void destroy_part(struct restore_part *part)
{
    if (part == NULL) return;
    part->parts->items[part->index] = NULL;
    part->parts->count--;
    snapshot_reader_destroy(part->reader);
    buffer_fini(&part->payload);
    memory_waits_now(MEMORY_QUERIES, &part->unfinished_bytes, 0);
    memory_free(part);
}

static bool refuse(struct restore_part *part, struct call *call)
{
    reading_log_refused(node_of(call), part->reader);
    reply_error_format(call, "ERR Bad snapshot: %s", snapshot_reader_error(part->reader)->reason);
    return false;
}

/* Counts a partly restored value as query buffer memory, like a partly received request, so that it
 * causes no eviction and no refused write. Its size is the growth of used memory since the last
 * complete value. */
static void note_unfinished(struct restore_part *part, int64_t growth)
{
    size_t bytes = part->has_finished_value
                       ? snapshot_reader_buffer_bytes(part->reader) + part->payload.capacity
                       : (size_t)MAX((int64_t)part->unfinished_bytes + growth, 0);
    memory_waits_now(MEMORY_QUERIES, &part->unfinished_bytes, bytes);
    part->has_finished_value = false;
}

bool restore_part_feed(struct restore_part *part, struct call *call, struct bytes bytes)
{
    size_t consumed;
    int64_t before = (int64_t)memory_lasting();
    part->call = call;
    enum err err = snapshot_reader_feed(part->reader, bytes, &consumed);
    part->call = NULL;
    garbage_destroy(keyspace_garbage_take(part->parts->scratch));
    note_unfinished(part, (int64_t)memory_lasting() - before);
    if (err) return refuse(part, call);
    if (part->refused_type != MODULE_NONE)
        reply_unfit_replica(call, part->refused_type);
    else
        reply_ok(call);
    return part->refused_type == MODULE_NONE;
}

bool restore_part_end(struct restore_part *part, struct call *call)
{
    if (snapshot_reader_end(part->reader)) return refuse(part, call);
    const struct snapshot_result *result = snapshot_reader_result(part->reader);
    if (!part->parts->is_dry_run) reading_log_skipped(node_of(call), result);
    reply_array(call, 2);
    reply_integer(call, (int64_t)result->keys_loaded);
    reply_integer(call, (int64_t)result->keys_expired);
    destroy_part(part);
    return true;
}

size_t restore_part_unfinished_bytes(const struct restore_part *part)
{
    return part->unfinished_bytes;
}

/* ---- all parts ---- */

struct restore_parts *restore_parts_create(struct node *node, bool is_dry_run)
{
    struct restore_parts *parts = memory_alloc_zero(sizeof(*parts));
    parts->node = node;
    parts->is_dry_run = is_dry_run;
    parts->scratch = data_create_keyspace(node);
    if (is_dry_run)
        parts->slot_footprints = memory_alloc_zero(SLOT_COUNT * sizeof(struct footprint));
    return parts;
}

size_t restore_parts_database_bytes(const struct restore_parts *parts)
{
    ensure(parts->is_dry_run);
    return keyspace_table_memory(parts->scratch);
}

void restore_parts_destroy(struct restore_parts *parts)
{
    if (parts == NULL) return;
    for (size_t i = 0; parts->count > 0; i++) destroy_part(parts->items[i]);
    keyspace_destroy(parts->scratch);
    memory_free(parts->slot_footprints);
    memory_free(parts);
}

struct restore_part *restore_parts_find(const struct restore_parts *parts, size_t index)
{
    ensure(index < RESTORE_PARTS_MAX);
    return parts->items[index];
}

bool restore_parts_have_ended(const struct restore_parts *parts)
{
    return parts->count == 0;
}

const struct footprint *restore_parts_footprint(const struct restore_parts *parts)
{
    return &parts->footprint;
}

const struct footprint *restore_parts_slot_footprint(const struct restore_parts *parts,
                                                     unsigned slot)
{
    ensure(parts->is_dry_run && slot < SLOT_COUNT);
    return &parts->slot_footprints[slot];
}
