/* Records of losses: bytes to plain structs and back.
 *
 *   | n 4 | n x record |
 *   record: | shard 40 | Unix time in ms 8 | slot ranges | n 4 | n x node 40 |
 *           | has a history 1 | its replication id 40, if so | offset 8 |
 *           | acknowledged 1 | returned 2 |
 */
#include "cluster/codec/loss_record.h"

#include "base/memory.h"
#include "cluster/codec/cursor.h"

#define RECORD_SIZE_MIN (NODE_ID_SIZE + 8 + 4 + 4 + 1 + 8 + 1 + 2)
/* The highest valid time in a loss record, so that sums and differences of times do not
 * overflow. */
#define WALL_MS_MAX ((uint64_t)1 << 62)

bool loss_record_is_rollback(const struct loss_record *record)
{
    return record->offset > 0 && node_id_is_none(&record->history_id);
}

void loss_records_write(const struct loss_records *records, struct buffer *into)
{
    ensure(records->count <= LOSS_RECORDS_MAX);
    put_number(into, records->count, 4);
    for (uint32_t i = 0; i < records->count; i++) {
        const struct loss_record *record = &records->items[i];
        put_id(into, &record->shard_id);
        put_number(into, (uint64_t)record->wall_ms, 8);
        put_slots(into, &record->slots);
        put_number(into, record->given_up_count, 4);
        for (uint32_t k = 0; k < record->given_up_count; k++) put_id(into, &record->given_up[k]);
        put_optional_id(into, &record->history_id);
        put_number(into, record->offset, 8);
        put_number(into, record->is_acknowledged, 1);
        put_number(into, record->returned, 2);
    }
}

static void take_record(struct cursor *cursor, struct loss_record *record)
{
    take_id(cursor, &record->shard_id);
    uint64_t wall_ms = take_number(cursor, 8);
    if (wall_ms > WALL_MS_MAX) cursor->failed = true;
    record->wall_ms = (time_ms)wall_ms;
    take_slots(cursor, &record->slots);
    record->given_up_count = take_count(cursor, LOSS_NODES_MAX, NODE_ID_SIZE);
    for (uint32_t i = 0; i < record->given_up_count; i++) take_id(cursor, &record->given_up[i]);
    take_optional_id(cursor, &record->history_id);
    record->offset = take_number(cursor, 8);
    record->is_acknowledged = take_bool(cursor);
    record->returned = (uint16_t)take_number(cursor, 2);
}

enum err loss_records_read(struct bytes bytes, struct loss_records *records)
{
    struct cursor cursor = { .left = bytes };
    uint32_t count = take_count(&cursor, LOSS_RECORDS_MAX, RECORD_SIZE_MIN);
    struct loss_record *items = count > 0 ? memory_alloc_zero(count * sizeof(*items)) : NULL;
    for (uint32_t i = 0; i < count; i++) take_record(&cursor, &items[i]);
    enum err err = cursor_end(&cursor);
    if (err)
        memory_free(items);
    else
        *records = (struct loss_records){ items, count };
    return err;
}
