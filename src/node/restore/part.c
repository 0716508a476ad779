/* Loading one part of a backup. */
#include "node/restore/part.h"

#include "base/memory.h"
#include "base/number.h"
#include "node/core/reading.h"
#include "node/core/state.h"
#include "persist/dump.h"
#include "persist/snapshot.h"

#define PAYLOAD_KEEP_MAX (256 * KIB)

struct restore_part {
    struct snapshot_reader *reader; /* owned */
    struct slot_set slots, open;
    struct call *call; /* borrowed while bytes are fed */
    struct buffer payload;
};

static bool wants_key(void *context, struct bytes key)
{
    const struct restore_part *part = context;
    unsigned slot = key_slot(key);
    return slot_set_has(&part->slots, slot) || slot_set_has(&part->open, slot);
}

/* While a slot's owner has a key, clients are served that copy. */
static enum snapshot_duplicate on_duplicate(void *context, struct bytes key)
{
    const struct restore_part *part = context;
    unsigned slot = key_slot(key);
    if (!slot_set_has(&part->open, slot)) return DUPLICATE_IS_ERROR;
    return slot_set_has(&part->slots, slot) ? DUPLICATE_REPLACES : DUPLICATE_IS_SKIPPED;
}

static void propagate_key(void *context, uint32_t db, const struct entry *entry)
{
    struct restore_part *part = context;
    char number[NUMBER_TEXT_MAX];
    bool expires = entry_expiry_ms(entry) != EXPIRY_NONE;
    /* To RESTORE, 0 is no expiry. The reader has dropped keys that ended as early as that. */
    struct bytes expiry =
        bytes_of(number, number_print(expires ? entry_expiry_ms(entry) : 0, number));
    if (entry_type(entry) == VALUE_STRING) {
        struct scratch scratch;
        struct bytes argv[] = { BYTES("SET"), entry_key(entry), entry_string(entry, &scratch),
                                BYTES("PXAT"), expiry };
        call_propagate_in(part->call, (int32_t)db, expires ? 5 : 3, argv);
        return;
    }
    enum err err = dump_write(entry, false, &part->payload);
    ensure(err == ERR_NONE); /* it was just read from this format */
    struct bytes argv[] = { BYTES("RESTORE"), entry_key(entry),
                            expiry,           buffer_bytes(&part->payload),
                            BYTES("ABSTTL"),  BYTES("REPLACE") };
    call_propagate_in(part->call, (int32_t)db, COUNT_OF(argv), argv);
    buffer_clear(&part->payload);
    buffer_trim(&part->payload, PAYLOAD_KEEP_MAX);
}

struct restore_part *restore_part_create(struct node *node, const struct slot_set *slots,
                                         const struct slot_set *open)
{
    struct restore_part *part = memory_alloc_zero(sizeof(*part));
    part->slots = *slots;
    part->open = *open;
    struct snapshot_reader_options options = reading_options(node, node->keyspace);
    options.ignores_checksum = false;
    options.wants_key = wants_key;
    options.on_duplicate = on_duplicate;
    options.has_put = propagate_key;
    options.visit_context = part;
    part->reader = snapshot_reader_create(&options);
    return part;
}

void restore_part_destroy(struct restore_part *part)
{
    if (part == NULL) return;
    snapshot_reader_destroy(part->reader);
    buffer_fini(&part->payload);
    memory_free(part);
}

static bool refuse(struct restore_part *part, struct call *call)
{
    reading_log_refused(node_of(call), part->reader);
    reply_error_format(call, "ERR Bad snapshot: %s", snapshot_reader_error(part->reader)->reason);
    return false;
}

bool restore_part_feed(struct restore_part *part, struct call *call, struct bytes bytes)
{
    size_t consumed;
    part->call = call;
    enum err err = snapshot_reader_feed(part->reader, bytes, &consumed);
    part->call = NULL;
    if (err) return refuse(part, call);
    reply_ok(call);
    return true;
}

bool restore_part_end(struct restore_part *part, struct call *call)
{
    if (snapshot_reader_end(part->reader)) return refuse(part, call);
    const struct snapshot_result *result = snapshot_reader_result(part->reader);
    reading_log_skipped(node_of(call), result);
    reply_array(call, 2);
    reply_integer(call, (int64_t)result->keys_loaded);
    reply_integer(call, (int64_t)result->keys_expired);
    return true;
}
