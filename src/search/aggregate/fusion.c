/* Reciprocal rank fusion, and the linear combination of scores. */
#include "search/aggregate/fusion.h"

#include "base/ensure.h"

struct fused_key {
    double scores[HYBRID_SCORE_COUNT];
    bool has_score[HYBRID_SCORE_COUNT];
    bool is_passed_on;
};

void fusion_fini(struct fusion *fusion)
{
    record_set_fini(&fusion->keys, fusion->arena.space);
    row_arena_fini(&fusion->arena);
    *fusion = (struct fusion){ .arena.space = fusion->arena.space };
}

/* NULL: the workspace has failed, or another node has garbled the row. */
static struct fused_key *find_key(struct fusion *fusion, const struct datum *values)
{
    if (values[HYBRID_SLOT_KEY].kind != DATUM_TEXT) return NULL;
    struct row_record *record =
        record_set_add(&fusion->keys, &fusion->list, &fusion->arena, sizeof(struct fused_key),
                       values[HYBRID_SLOT_KEY].bytes);
    return record != NULL ? (struct fused_key *)(void *)record->data : NULL;
}

/* An equal vector has 1. The scale ends at 0, unless IP is used with vectors longer than 1. */
static double similarity_of(enum vector_metric metric, double distance)
{
    return metric == METRIC_L2 ? 1 / (1 + distance) : 1 - distance / 2;
}

void fusion_rank(struct fusion *fusion, const struct hybrid_rule *rule, const struct datum *values)
{
    fusion->ranked_count++;
    enum hybrid_score side =
        datum_exists(values[HYBRID_SLOT_DISTANCE]) ? HYBRID_VECTOR : HYBRID_TEXT;
    struct datum value = values[side == HYBRID_TEXT ? HYBRID_SLOT_SCORE : HYBRID_SLOT_DISTANCE];
    if (fusion->ranks[side] == rule->windows[side] || value.kind != DATUM_NUMBER) return;
    /* Two shards may find a key that is moving between them. */
    struct fused_key *key = find_key(fusion, values);
    if (key == NULL || key->has_score[side]) return;
    uint64_t rank = ++fusion->ranks[side];
    double score = side == HYBRID_TEXT ? value.number : similarity_of(rule->metric, value.number);
    double weight = side == HYBRID_TEXT ? rule->alpha : rule->beta;
    key->scores[side] = score;
    key->scores[HYBRID_COMBINED] +=
        rule->is_linear ? weight * score : 1 / (rule->constant + (double)rank);
    key->has_score[side] = key->has_score[HYBRID_COMBINED] = true;
}

bool fusion_combine(struct fusion *fusion, const struct aggregate_pipeline *pipeline,
                    struct datum *values)
{
    ensure(pipeline->is_hybrid);
    struct fused_key *key = find_key(fusion, values);
    if (key == NULL || !key->has_score[HYBRID_COMBINED] || key->is_passed_on) return false;
    key->is_passed_on = true;
    for (size_t i = 0; i < pipeline->load_count; i++) {
        const struct pipeline_load *load = &pipeline->loads[i];
        if (load->kind == LOAD_FUSED && key->has_score[load->index])
            values[load->slot] = datum_number(key->scores[load->index]);
    }
    return true;
}
