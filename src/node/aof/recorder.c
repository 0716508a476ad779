/* The AOF recorder: copies the replication stream into batches for the AOF writer.
 *
 * Once a turn it reads the new bytes of the backlog. A restart must know the replication offset
 * after any AOF record. So wherever the AOF's bytes differ from the stream's, an annotation
 * (persist/aof/annotations.h) states the offset. */
#include "node/aof/recorder.h"

#include "node/aof/aof.h"
#include "node/core/state.h"
#include "node/core/stream.h"
#include "persist/entry_commands.h"

void aof_recorder_start(struct node *node)
{
    struct aof_recorder *recorder = &node->aof->recorder;
    ensure(recorder->batch == NULL);
    backlog_set_logged(node->backlog, true);
    const struct lineage *lineage = backlog_lineage(node->backlog);
    *recorder = (struct aof_recorder){ .batch = aof_batch_create(lineage->offset, lineage->db) };
    commit_on_aof_local_record(node, -1);
    backlog_cursor_set(node->backlog, &recorder->cursor, lineage->offset);
}

void aof_recorder_stop(struct node *node)
{
    struct aof_recorder *recorder = &node->aof->recorder;
    aof_batch_destroy(recorder->batch);
    recorder->batch = NULL;
    backlog_cursor_clear(node->backlog, &recorder->cursor);
    backlog_set_logged(node->backlog, false);
}

static void before_records(struct node *node)
{
    struct aof_recorder *recorder = &node->aof->recorder;
    char line[AOF_ANNOTATION_MAX];
    if (recorder->batch->size == 0) recorder->batch->since_ms = node->clock.now_ms;
    if (recorder->ends_inside_multi) return;
    if (recorder->is_out_of_step)
        aof_batch_copy(recorder->batch, aof_annotation_offset(line, recorder->cursor.offset));
    recorder->is_out_of_step = false;
    if (!node->config->aof_timestamp_enabled) return;
    int64_t wall_s = node->clock.wall_ms / 1000;
    if (wall_s != recorder->stamped_s)
        aof_batch_copy(recorder->batch, aof_annotation_time(line, wall_s));
    recorder->stamped_s = wall_s;
}

static void take_until(struct node *node, int64_t offset)
{
    struct aof_recorder *recorder = &node->aof->recorder;
    if (recorder->cursor.offset < offset) before_records(node);
    while (recorder->cursor.offset < offset) {
        struct shared *shared;
        struct bytes bytes = backlog_cursor_next(node->backlog, &recorder->cursor, offset, &shared);
        aof_batch_refer(recorder->batch, shared, bytes);
    }
}

static void skip_until(struct node *node, int64_t offset)
{
    struct aof_recorder *recorder = &node->aof->recorder;
    struct shared *shared;
    while (recorder->cursor.offset < offset)
        (void)backlog_cursor_next(node->backlog, &recorder->cursor, offset, &shared);
    recorder->is_out_of_step = true;
}

void aof_recorder_collect(struct node *node)
{
    struct aof_recorder *recorder = &node->aof->recorder;
    struct backlog_gap gap;
    while (backlog_take_gap(node->backlog, &gap)) {
        take_until(node, gap.from);
        skip_until(node, gap.to);
    }
    take_until(node, backlog_lineage(node->backlog)->offset);
    recorder->ends_inside_multi = recorder->has_open_multi;
}

/* Adds a command to the AOF that replicas do not get, preceded by a SELECT. That SELECT also tells
 * the AOF loader that the replication offset is unknown until the next annotation. */
static void add_local_record(struct node *node, const struct propagation *element)
{
    struct aof_recorder *recorder = &node->aof->recorder;
    const struct lineage *lineage = backlog_lineage(node->backlog);
    aof_recorder_collect(node);
    before_records(node);
    uint32_t stream_db = (uint32_t)MAX(lineage->db, 0);
    struct buffer record = { 0 };
    if (element->db >= 0) entry_commands_write_select((uint32_t)element->db, &record);
    buffer_append(&record, element->command);
    if (element->db >= 0 && (uint32_t)element->db != stream_db)
        entry_commands_write_select(stream_db, &record);
    aof_batch_copy(recorder->batch, buffer_bytes(&record));
    buffer_fini(&record);
    recorder->is_out_of_step = true;
    commit_on_aof_local_record(node, lineage->offset);
}

void aof_recorder_propagate(struct node *node, const struct propagation *element)
{
    struct aof_recorder *recorder = &node->aof->recorder;
    bool is_logged = !(element->spared & SPARES_LOG);
    bool is_streamed = !(element->spared & SPARES_REPLICAS);
    if (is_streamed)
        propagate_element(node, element);
    else if (is_logged)
        add_local_record(node, element);
    if (is_streamed && !is_logged) backlog_leave_out(node->backlog, element->command.size);

    /* MULTI and EXEC are the only records with one argument and no database. */
    bool is_bracket = element->argc == 1 && element->db == BACKLOG_DB_ANY;
    if (is_bracket) recorder->has_open_multi = !recorder->has_open_multi;
    if (element->spared != 0 || (is_bracket && recorder->ends_inside_multi))
        aof_recorder_collect(node);
}

bool aof_recorder_has_news(const struct node *node)
{
    const struct aof_recorder *recorder = &node->aof->recorder;
    const struct lineage *lineage = backlog_lineage(node->backlog);
    return recorder->batch->size > 0 || lineage->offset != recorder->batch->offset_before ||
           memcmp(recorder->id, lineage->id, REPL_ID_SIZE) != 0 ||
           !data_epoch_equal(&recorder->epoch, &lineage->epoch) ||
           recorder->is_of_redis != lineage->is_of_redis ||
           !pair_heartbeat_is_alike(&recorder->heartbeat, &lineage->heartbeat);
}

/* The time is left as it was, or an idle standby would write to its disk twice a second. */
static void record_heartbeat(struct aof_recorder *recorder, const struct pair_heartbeat *heartbeat)
{
    static_assert(PAIR_HEARTBEAT_TEXT_MAX <= AOF_HEARTBEAT_MAX, "an annotation holds the text");
    if (!pair_heartbeat_is_alike(&recorder->heartbeat, heartbeat)) {
        recorder->heartbeat = *heartbeat;
        pair_heartbeat_print(heartbeat, recorder->heartbeat_text);
    }
    memcpy(recorder->batch->heartbeat, recorder->heartbeat_text, AOF_HEARTBEAT_MAX);
}

/* If the replication id changed while a batch of AOF records was collected, the whole batch gets
 * the new id. That is correct because a new id inherits the history of the old one. */
struct aof_batch *aof_recorder_take(struct node *node)
{
    struct aof_recorder *recorder = &node->aof->recorder;
    const struct lineage *lineage = backlog_lineage(node->backlog);
    aof_recorder_collect(node);
    ensure(!recorder->has_open_multi);
    struct aof_batch *batch = recorder->batch;
    memcpy(batch->id, lineage->id, REPL_ID_SIZE);
    memcpy(recorder->id, lineage->id, REPL_ID_SIZE);
    batch->epoch = recorder->epoch = lineage->epoch;
    batch->is_of_redis = recorder->is_of_redis = lineage->is_of_redis;
    record_heartbeat(recorder, &lineage->heartbeat);
    batch->offset = lineage->offset;
    batch->writes = node->aof->recorded_writes;
    recorder->batch = aof_batch_create(lineage->offset, lineage->db);
    /* The next batch needs no annotation of the replication offset at its start, because the AOF
     * writer ends each batch with that offset. */
    recorder->is_out_of_step = false;
    return batch;
}
