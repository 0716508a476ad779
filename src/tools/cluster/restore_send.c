/* Sending snapshots to primaries by LOADBACKUP PART, DATA and END, as their bytes are read. */
#include "tools/cluster/restore_send.h"

#include "base/number.h"

/* After sending this many bytes to a primary, the tool waits for that primary's replicas. Otherwise
 * the output buffer for a slow replica would overflow. */
#define UNCONFIRMED_MAX (16 * MIB)

struct sending {
    struct restore_targets *targets; /* borrowed; the primaries that receive the backup */
    struct backup_source *source;    /* borrowed; the backup that is being restored */
    bool is_dry_run;
};

/* Returns byte `at` of the bitmap of the backup's slots whose keys may belong to the primary
 * `target`. */
static uint8_t wanted_by(const struct sending *sending, const struct restore_target *target,
                         size_t at)
{
    return sending->targets->changes_slots ? UINT8_MAX : target->slots.bits[at];
}

static bool has_share(const struct sending *sending, size_t part_index,
                      const struct restore_target *target)
{
    const struct backup_part *part = &sending->source->manifest->parts[part_index];
    if (sending->is_dry_run && !target_needs_dry_run(target)) return false;
    uint8_t any = 0;
    for (size_t i = 0; i < SLOT_COUNT / 8; i++)
        any |= (part->slots.bits[i] | part->importing.bits[i]) & wanted_by(sending, target, i);
    return any != 0;
}

/* Starts sending one snapshot of the backup to a primary, unless that primary needs no keys from
 * it. `moving` has the slots that any shard was importing when the backup was taken. */
static bool begin_part(struct sending *sending, size_t part_index, struct restore_target *target,
                       const uint8_t moving[SLOT_COUNT / 8])
{
    const struct backup_part *part = &sending->source->manifest->parts[part_index];
    if (!has_share(sending, part_index, target)) return true;
    char index[NUMBER_TEXT_MAX];
    uint8_t slots[SLOT_COUNT / 8], open[SLOT_COUNT / 8];
    for (size_t i = 0; i < SLOT_COUNT / 8; i++) {
        slots[i] = part->slots.bits[i] & wanted_by(sending, target, i);
        open[i] =
            (slots[i] & moving[i]) | (part->importing.bits[i] & wanted_by(sending, target, i));
    }
    struct bytes argv[] = { BYTES("LOADBACKUP"),
                            BYTES("PART"),
                            bytes_of(index, number_print((int64_t)part_index, index)),
                            bytes_of(slots, sizeof(slots)),
                            bytes_of(open, sizeof(open)),
                            BYTES("WHOLE") };
    size_t argc = COUNT_OF(argv) - !sending->targets->changes_slots;
    return target_send(sending->targets, target, argc, argv);
}

static bool begin_parts(struct sending *sending)
{
    const struct backup_manifest *manifest = sending->source->manifest;
    uint8_t moving[SLOT_COUNT / 8] = { 0 };
    for (size_t i = 0; i < manifest->part_count; i++)
        for (size_t j = 0; j < sizeof(moving); j++)
            moving[j] |= manifest->parts[i].importing.bits[j];
    for (size_t i = 0; i < manifest->part_count; i++) {
        TARGETS_EACH(sending->targets, target)
        {
            if (!begin_part(sending, i, target, moving)) return false;
        }
    }
    return true;
}

static bool pace(struct sending *sending, struct restore_target *target, size_t size)
{
    if (sending->is_dry_run) return true;
    target->unconfirmed += size;
    if (target->unconfirmed < UNCONFIRMED_MAX || target->state.replica_count == 0) return true;
    target->unconfirmed = 0;
    char count[NUMBER_TEXT_MAX];
    struct bytes argv[] = {
        BYTES("WAIT"), bytes_of(count, number_print((int64_t)target->state.replica_count, count)),
        BYTES("1000")
    };
    return target_send(sending->targets, target, COUNT_OF(argv), argv);
}

static bool forward(void *context, size_t part_index, struct bytes bytes)
{
    struct sending *sending = context;
    char index[NUMBER_TEXT_MAX];
    struct bytes argv[] = { BYTES("LOADBACKUP"), BYTES("DATA"),
                            bytes_of(index, number_print((int64_t)part_index, index)), bytes };
    TARGETS_EACH(sending->targets, target)
    {
        if (!has_share(sending, part_index, target)) continue;
        if (!target_send(sending->targets, target, COUNT_OF(argv), argv) ||
            !pace(sending, target, bytes.size))
            return false;
    }
    return true;
}

static bool end_parts(struct sending *sending, struct sent_keys *keys)
{
    const struct backup_manifest *manifest = sending->source->manifest;
    for (size_t i = 0; i < manifest->part_count; i++) {
        TARGETS_EACH(sending->targets, target)
        {
            char index[NUMBER_TEXT_MAX];
            struct bytes argv[] = { BYTES("LOADBACKUP"), BYTES("END"),
                                    bytes_of(index, number_print((int64_t)i, index)) };
            if (!has_share(sending, i, target)) continue;
            struct resp_value *reply = target_ask(sending->targets, target, COUNT_OF(argv), argv);
            if (reply == NULL) return false;
            if (reply->type == RESP_ARRAY && reply->count >= 2) {
                keys->loaded_count += (uint64_t)reply->items[0].integer;
                keys->expired_count += (uint64_t)reply->items[1].integer;
            }
            resp_value_destroy(reply);
        }
    }
    return true;
}

bool restore_send(struct restore_targets *targets, struct backup_source *source, bool is_dry_run,
                  struct sent_keys *keys)
{
    struct sending sending = { .targets = targets, .source = source, .is_dry_run = is_dry_run };
    *keys = (struct sent_keys){ 0 };
    return begin_parts(&sending) && source_read(source, forward, &sending) &&
           end_parts(&sending, keys);
}
