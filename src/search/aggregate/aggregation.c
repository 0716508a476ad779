/* Passing rows through the steps.
 *
 * The steps are cut into stages, each of which ends with one that collects. A stage runs to its end
 * before the next begins, so at most two collectors have memory at a time. */
#include "search/aggregate/aggregation.h"

#include "base/ensure.h"
#include "base/error_text.h"
#include "base/memory.h"
#include "search/aggregate/collector.h"
#include "search/aggregate/functions.h"
#include "search/aggregate/fusion.h"

struct aggregation {
    struct workspace space;
    size_t uncounted_bytes; /* as told to memory_waits */
    struct aggregate_pipeline pipeline;
    struct prng prng;
    struct datum *values; /* in the pipeline's arena; the slots of one row */

    /* The stage. Its rows come from `source`, or in the first one from outside. Both are owned. */
    const struct pipeline_step *first_step, *last_step;
    struct collector *source, *target;
    size_t source_at;
    uint64_t total;
    uint64_t skipped_group_count; /* of the first step */
    struct fusion fusion;         /* in the second stage of FT.HYBRID */

    bool is_part;
    const uint8_t *loose_slots; /* borrowed */
    bool is_row_loose;
    struct buffer part, loose_values;
    /* At the coordinator: the keys of the loose rows so far. */
    struct row_arena loose_arena;
    struct record_list loose_list;
    struct record_set loose_keys;
};

/* ---- Stages ---- */

static void begin_stage(struct aggregation *aggregation, const struct pipeline_step *first)
{
    const struct pipeline_step *last = first;
    while (last->kind < PIPE_GROUP) last++;
    aggregation->first_step = first;
    aggregation->last_step = last;
    aggregation->source = aggregation->target;
    aggregation->source_at = 0;
    aggregation->target =
        collector_create(last, &aggregation->space, prng_next(&aggregation->prng));
}

static void forget_loose_keys(struct aggregation *aggregation)
{
    record_set_fini(&aggregation->loose_keys, &aggregation->space);
    row_arena_fini(&aggregation->loose_arena);
    aggregation->loose_list = (struct record_list){ 0 };
}

static void forget_rows(struct aggregation *aggregation)
{
    collector_destroy(aggregation->source);
    collector_destroy(aggregation->target);
    aggregation->source = aggregation->target = NULL;
    aggregation->skipped_group_count = 0;
    forget_loose_keys(aggregation);
    fusion_fini(&aggregation->fusion);
    workspace_release(&aggregation->space, &aggregation->part);
    workspace_release(&aggregation->space, &aggregation->loose_values);
}

static void tell_memory(struct aggregation *aggregation)
{
    memory_waits_now(MEMORY_INDEXES, &aggregation->uncounted_bytes, aggregation->space.bytes);
}

void aggregation_rewind(struct aggregation *aggregation)
{
    forget_rows(aggregation);
    begin_stage(aggregation, aggregation->pipeline.steps);
    tell_memory(aggregation);
}

struct aggregation *aggregation_create(const struct search_definition *definition,
                                       const struct bytes *argv, size_t argc,
                                       const struct aggregation_options *options,
                                       struct search_request **request, struct search_error *error)
{
    struct aggregation *aggregation = memory_alloc_zero(sizeof(*aggregation));
    struct workspace *space = &aggregation->space;
    struct aggregate_pipeline *pipeline = &aggregation->pipeline;
    *space = (struct workspace){ .quota = options->quota, .hash_key = options->hash_key };
    space->has_older_member = options->has_older_member;
    aggregation->loose_arena.space = aggregation->fusion.arena.space = space;
    prng_init(&aggregation->prng, options->seed);
    *request = options->is_hybrid ? hybrid_pipeline_init(pipeline, space, definition, argv, argc)
                                  : aggregate_pipeline_init(pipeline, space, definition, argv, argc,
                                                            options->default_dialect);
    aggregation->values =
        row_arena_alloc(&pipeline->arena, pipeline->slot_count_max * sizeof(struct datum));
    if (!space->has_failed) aggregation_rewind(aggregation);
    if (!space->has_failed) return aggregation;
    *error = space->error;
    search_request_destroy(*request);
    *request = NULL;
    aggregation_destroy(aggregation);
    return NULL;
}

void aggregation_destroy(struct aggregation *aggregation)
{
    if (aggregation == NULL) return;
    forget_rows(aggregation);
    aggregate_pipeline_fini(&aggregation->pipeline);
    workspace_fini(&aggregation->space);
    tell_memory(aggregation);
    memory_free(aggregation);
}

const struct aggregate_pipeline *aggregation_pipeline(const struct aggregation *aggregation)
{
    return &aggregation->pipeline;
}

struct workspace *aggregation_workspace(struct aggregation *aggregation)
{
    return &aggregation->space;
}

void aggregation_make_part(struct aggregation *aggregation, const uint8_t *loose_slots)
{
    aggregation->is_part = true;
    /* A key of FT.HYBRID has a row for each search, and its fusion drops repeated ones. */
    aggregation->loose_slots = aggregation->pipeline.is_hybrid ? NULL : loose_slots;
}

enum scan_state aggregation_end_slice(struct aggregation *aggregation, bool is_done,
                                      struct search_error *error)
{
    tell_memory(aggregation);
    if (!aggregation->space.has_failed) return is_done ? SCAN_DONE : SCAN_MORE;
    *error = aggregation->space.error;
    return SCAN_FAILED;
}

/* ---- Rows ---- */

struct datum *aggregation_begin_row(struct aggregation *aggregation)
{
    size_t count = aggregation->last_step->slot_count;
    aggregation->space.row_work += 2 + (int64_t)count;
    return memset(aggregation->values, 0, count * sizeof(struct datum));
}

/* Runs the stage's APPLY and FILTER steps. False: the row is dropped. */
static bool evaluate(struct aggregation *aggregation)
{
    struct workspace *space = &aggregation->space;
    for (const struct pipeline_step *step = aggregation->first_step; step < aggregation->last_step;
         step++) {
        struct datum result = expression_evaluate(step->expression, aggregation->values, space);
        if (space->has_failed) return false;
        if (step->kind == PIPE_APPLY)
            aggregation->values[step->slot] = result;
        else if (!datum_is_true(result))
            return false;
    }
    return true;
}

static void collect(struct aggregation *aggregation, struct bytes order)
{
    if (collector_add(aggregation->target, aggregation->values, order))
        collector_keep(aggregation->target, aggregation->values);
}

bool aggregation_add_row(struct aggregation *aggregation, struct bytes key, uint32_t slot)
{
    const uint8_t *loose = aggregation->loose_slots;
    if (!evaluate(aggregation)) return false;
    aggregation->is_row_loose = loose != NULL && (loose[slot / 8] >> slot % 8 & 1);
    return aggregation->is_row_loose ||
           collector_add(aggregation->target, aggregation->values, key);
}

void aggregation_keep_row(struct aggregation *aggregation, struct bytes key)
{
    if (!aggregation->is_row_loose) {
        collector_keep(aggregation->target, aggregation->values);
        return;
    }
    struct buffer *values = &aggregation->loose_values;
    values->size = 0;
    values_write(&aggregation->space, aggregation->values, aggregation->last_step->slot_count,
                 values);
    item_write(&aggregation->space, ITEM_LOOSE, buffer_bytes(values), key, &aggregation->part);
}

bool aggregation_only_counts(const struct aggregation *aggregation)
{
    const struct pipeline_step *step = aggregation->last_step;
    if (step->kind != PIPE_GROUP || aggregation->loose_slots != NULL) return false;
    for (size_t i = 0; i < step->reducer_count; i++)
        if (step->reducers[i].kind != REDUCE_COUNT) return false;
    return true;
}

void aggregation_add_equal_rows(struct aggregation *aggregation, uint64_t count)
{
    if (evaluate(aggregation)) collector_add_count(aggregation->target, aggregation->values, count);
}

uint64_t aggregation_wanted_group_count(const struct aggregation *aggregation)
{
    ensure(aggregation_only_counts(aggregation));
    const struct pipeline_step *group = aggregation->pipeline.steps, *sort = group + 1;
    /* Only for 0.6: it puts values that differ in case into one group. */
    if (aggregation->space.has_older_member) return UINT64_MAX;
    /* A low count of one shard may be part of a high sum. */
    if (aggregation->is_part || group->kind != PIPE_GROUP || group->key_count != 1)
        return UINT64_MAX;
    bool goes_by_count = sort->kind == PIPE_SORT && sort->key_count > 0 &&
                         sort->keys[0].slot >= group->key_count && sort->keys[0].is_descending;
    return goes_by_count ? sort->end : UINT64_MAX;
}

void aggregation_skip_groups(struct aggregation *aggregation, uint64_t count)
{
    ensure(aggregation_wanted_group_count(aggregation) != UINT64_MAX);
    aggregation->skipped_group_count += count;
}

/* ---- Parts ---- */

/* Its shard has run the steps before the collector. False: the item is malformed. */
static bool merge_loose_row(struct aggregation *aggregation, struct bytes *rest)
{
    struct bytes values, key;
    if (!item_read(rest, &values, &key) || !workspace_spend(&aggregation->space, values.size) ||
        !values_read(values, aggregation_begin_row(aggregation),
                     aggregation->last_step->slot_count))
        return false;
    size_t count = aggregation->loose_list.count;
    record_set_add(&aggregation->loose_keys, &aggregation->loose_list, &aggregation->loose_arena, 0,
                   key);
    if (aggregation->loose_list.count > count) collect(aggregation, key);
    return true;
}

enum scan_state aggregation_merge(struct aggregation *aggregation, struct bytes *rest,
                                  int64_t *work, struct search_error *error)
{
    struct workspace *space = &aggregation->space;
    ensure(aggregation->first_step == aggregation->pipeline.steps);
    while (rest->size > 0 && *work > 0 && !space->has_failed) {
        bool is_read = rest->data[0] == ITEM_LOOSE ? merge_loose_row(aggregation, rest)
                                                   : collector_merge(aggregation->target, rest);
        if (!is_read) workspace_fail(space, "%s", error_part_unreadable);
        workspace_end_row(space, work);
    }
    return aggregation_end_slice(aggregation, rest->size == 0, error);
}

/* ---- The later stages ---- */

/* Returns the row's order. Its slots are `values`. */
static struct bytes read_row(struct aggregation *aggregation, size_t index)
{
    struct datum *values = aggregation_begin_row(aggregation);
    struct bytes order = collector_row_at(aggregation->source, index, values);
    for (size_t i = 0; i < aggregation->last_step->slot_count; i++)
        workspace_spend(&aggregation->space, values[i].bytes.size);
    return order;
}

/* True when the source is used up. */
static bool pass_rows(struct aggregation *aggregation, int64_t *work)
{
    struct collector *source = aggregation->source;
    const struct aggregate_pipeline *pipeline = &aggregation->pipeline;
    struct fusion *fusion = &aggregation->fusion;
    bool fuses = pipeline->is_hybrid && aggregation->first_step == pipeline->steps + 1;
    while (source != NULL && aggregation->source_at < collector_row_count(source)) {
        if (*work <= 0 || aggregation->space.has_failed) return false;
        bool ranks = fuses && fusion->ranked_count < collector_row_count(source);
        struct bytes order =
            read_row(aggregation, ranks ? fusion->ranked_count : aggregation->source_at++);
        if (ranks)
            fusion_rank(fusion, &pipeline->rule, aggregation->values);
        else if (fuses ? fusion_combine(fusion, pipeline, aggregation->values)
                       : evaluate(aggregation))
            collect(aggregation, order);
        workspace_end_row(&aggregation->space, work);
    }
    if (fuses) fusion_fini(fusion);
    collector_destroy(source);
    aggregation->source = NULL;
    return !aggregation->space.has_failed;
}

static bool run_stages(struct aggregation *aggregation, int64_t *work)
{
    const struct aggregate_pipeline *pipeline = &aggregation->pipeline;
    forget_loose_keys(aggregation);
    while (pass_rows(aggregation, work) && collector_finish(aggregation->target, work)) {
        if (aggregation->last_step->gives_total)
            aggregation->total = collector_added_count(aggregation->target);
        if (aggregation->last_step->gives_total && aggregation->last_step == pipeline->steps + 1)
            aggregation->total += aggregation->skipped_group_count;
        if (aggregation->last_step == &pipeline->steps[pipeline->step_count - 1]) return true;
        begin_stage(aggregation, aggregation->last_step + 1);
    }
    return false;
}

enum scan_state aggregation_finish(struct aggregation *aggregation, int64_t *work,
                                   struct search_error *error)
{
    bool is_done = aggregation->is_part
                       ? collector_write(aggregation->target, &aggregation->part, work)
                       : run_stages(aggregation, work);
    return aggregation_end_slice(aggregation, is_done, error);
}

/* ---- The outcome ---- */

struct bytes aggregation_part(const struct aggregation *aggregation)
{
    ensure(aggregation->is_part);
    return buffer_bytes(&aggregation->part);
}

uint64_t aggregation_total(const struct aggregation *aggregation)
{
    return aggregation->total;
}

size_t aggregation_row_count(const struct aggregation *aggregation)
{
    return collector_row_count(aggregation->target);
}

const struct datum *aggregation_row_at(struct aggregation *aggregation, size_t index)
{
    ensure(aggregation->last_step->kind == PIPE_SORT);
    collector_row_at(aggregation->target, index, aggregation->values);
    return aggregation->values;
}
