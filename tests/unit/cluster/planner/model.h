/* A cluster for the planner's tests: metadata and facts from one line of text, and steps that take
 * effect at once, through the requests that real nodes would make.
 *
 *   "8192 a1 b2, 8192 a3 b4*, 0 c5"
 *
 * Shards are separated by commas: the number of slots, the primary, the replicas. A node is its
 * zone (a letter) and its number, then any of: ! lost, ? down, ~ syncing, * draining, # busy,
 * ^ with another value of cluster-pinned-databases. */
#ifndef EIR_TESTS_UNIT_CLUSTER_PLANNER_MODEL_H
#define EIR_TESTS_UNIT_CLUSTER_PLANNER_MODEL_H

#include "base/memory.h"
#include "cluster/consensus/requests.h"
#include "cluster/planner/planner.h"
#include "lib/suite.h"

#include <stdio.h>
#include <stdlib.h>

#define NODES_MAX 1100
#define MB        ((uint64_t)1 << 20)

static struct model {
    struct metadata *metadata;
    struct planner_member facts[NODES_MAX]; /* what the planner knows of each node, by its number */
    struct slot_load loads[SLOT_COUNT];
    uint64_t version;
    unsigned next_slot, rotation;
    bool versions_differ, is_calm, has_traffic_lasted;
    unsigned steps, slots_moved;
    uint64_t bytes_moved;
    uint8_t moves[SLOT_COUNT]; /* how often each slot has moved */
} model;

static inline struct node_id id_of(uint64_t number)
{
    char text[NODE_ID_SIZE + 1];
    (void)snprintf(text, sizeof(text), "%040llu", (unsigned long long)number);
    struct node_id id;
    memcpy(id.hex, text, NODE_ID_SIZE);
    return id;
}

static inline unsigned number_of(const struct node_id *id)
{
    unsigned number = 0;
    for (size_t i = NODE_ID_SIZE - 4; i < NODE_ID_SIZE; i++)
        number = number * 10 + (unsigned)(id->hex[i] - '0');
    return number;
}

static inline struct metadata_member *member_of(unsigned number)
{
    struct node_id id = id_of(number);
    return metadata_find_member(model.metadata, &id);
}

static inline void model_end(void)
{
    if (model.metadata != NULL) metadata_destroy(model.metadata);
    model.metadata = NULL;
}

static inline void model_begin(void)
{
    model_end();
    memset(&model, 0, sizeof(model));
    model.version = 1;
    model.metadata = metadata_create(&(struct metadata_group){ 1, id_of(1), GROUP_ON });
}

/* Adds a node as a replica of the last shard, or as the primary of a new shard with the next
 * `slots` slots. */
static inline void model_add(unsigned number, unsigned zone, bool is_primary, unsigned slots)
{
    struct metadata *metadata = model.metadata;
    struct voter_identity identity = { id_of(number), 1 };
    struct metadata_member *member = metadata_add_member(metadata, &identity);
    model.facts[number] = (struct planner_member){
        .zone = zone, .host = number, .is_synced = true, .load.limit_bytes = 100000 * MB
    };
    member->shard = (uint16_t)(metadata->shard_count - 1);
    if (!is_primary) return;
    metadata_add_shard(metadata, &identity.node, member, &(struct tenure){ identity.node, 1, 1 });
    while (slots-- > 0) metadata->owners[model.next_slot++] = member->shard;
}

static inline void model_parse(const char *text)
{
    model_begin();
    for (char *at = (char *)text; *at != 0; at += *at == ',') {
        unsigned slots = (unsigned)strtoul(at, &at, 10);
        for (bool is_primary = true; *at == ' '; is_primary = false) {
            unsigned zone = (unsigned)at[1], number = (unsigned)strtoul(at + 2, &at, 10);
            model_add(number, zone, is_primary, slots);
            struct planner_member *facts = &model.facts[number];
            for (; *at != 0 && *at != ' ' && *at != ','; at++) {
                if (*at == '!') facts->health = HEALTH_LOST;
                if (*at == '?') facts->health = HEALTH_DOWN;
                facts->is_synced &= *at != '~';
                facts->is_busy |= *at == '#';
                facts->pinned |= *at == '^';
                member_of(number)->is_draining |= *at == '*';
            }
        }
    }
}

static inline void model_want(unsigned shards, unsigned replicas)
{
    model.metadata->shape.wanted = (struct shape_size){ (uint16_t)shards, (uint16_t)replicas };
}

static inline void model_name_all(void)
{
    for (size_t i = 0; i < model.metadata->member_count; i++) {
        struct metadata_member *member = &model.metadata->members[i];
        (void)snprintf(member->name, sizeof(member->name), "pod-%u",
                       number_of(&member->identity.node));
    }
}

static inline void model_fill(unsigned first, unsigned end, uint64_t bytes_each)
{
    while (first < end) model.loads[first++].size = (uint32_t)(bytes_each / SLOT_SIZE_UNIT);
}

static inline uint64_t bytes_of_shard(size_t shard)
{
    uint64_t bytes = 0;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (model.metadata->owners[slot] == shard) bytes += model.loads[slot].size;
    return bytes * SLOT_SIZE_UNIT;
}

static inline unsigned slots_of_shard(size_t shard)
{
    unsigned count = 0;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        count += model.metadata->owners[slot] == shard;
    return count;
}

/* Returns the planner's input for the model. It is valid until the next call. */
static inline struct planner_input model_input(void)
{
    static struct planner_member members[NODES_MAX];
    static uint64_t bytes[NODES_MAX];
    const struct metadata *metadata = model.metadata;
    memset(bytes, 0, sizeof(bytes));
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (metadata->owners[slot] != NO_SHARD)
            bytes[metadata->owners[slot]] += model.loads[slot].size;
    for (size_t i = 0; i < metadata->member_count; i++) {
        members[i] = model.facts[number_of(&metadata->members[i].identity.node)];
        members[i].has_load = members[i].health == HEALTH_UP;
        members[i].load.used_bytes = bytes[metadata->members[i].shard] * SLOT_SIZE_UNIT;
    }
    return (struct planner_input){ metadata,
                                   members,
                                   model.loads,
                                   model.versions_differ,
                                   metadata->shape.pause_s,
                                   model.rotation++,
                                   model.is_calm,
                                   model.has_traffic_lasted };
}

static inline struct plan *model_plan(void)
{
    struct planner_input input = model_input();
    return planner_plan(&input);
}

static inline struct shard_revision revision_of(const struct node_id *node)
{
    const struct metadata_shard *shard = metadata_shard_of(model.metadata, node);
    return (struct shard_revision){ shard->id, shard->revision };
}

static inline void model_apply(const struct plan_step *step)
{
    struct request_context context = { .version = ++model.version };
    model.steps++;
    if (step_is_mark(step->action)) {
        static const enum shard_mark marks[] = { MARK_FILLING, MARK_LEAVING, MARK_NONE };
        metadata_shard_of(model.metadata, &step->node)->mark = marks[step->action];
        return;
    }
    static const enum metadata_request_type types[STEP_ACTION_COUNT] = {
        [STEP_ADD_REPLICA] = REQUEST_JOIN_SHARD,
        [STEP_REMOVE_REPLICA] = REQUEST_NEW_SHARD,
        [STEP_FAILOVER] = REQUEST_PROMOTE,
        [STEP_MOVE_SLOTS] = REQUEST_MOVE_SLOTS,
    };
    struct metadata_request request = { .type = types[step->action],
                                        .group_number = 1,
                                        .shard = revision_of(&step->node),
                                        .node = step->node,
                                        .promotion = PROMOTION_PLANNED,
                                        .new_shard = id_of(NODES_MAX + model.version),
                                        .slots = step->slots };
    if (step->action == STEP_ADD_REPLICA || step->action == STEP_MOVE_SLOTS)
        request.target = revision_of(&step->target);
    ck_assert_int_eq(request_apply(model.metadata, &request, &context), REQUEST_APPLIED);
    if (step->action != STEP_MOVE_SLOTS) return;
    model.bytes_moved += step->bytes;
    model.slots_moved += slot_set_count(&step->slots);
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        model.moves[slot] += slot_set_has(&step->slots, slot);
}

/* Returns the cluster as text in the format of model_parse, without flags, and with the shards
 * ordered by their primaries' numbers. The text is valid until the next call. */
static inline const char *model_text(void)
{
    static char text[1000];
    const struct metadata *metadata = model.metadata;
    int size = 0;
    for (size_t i = 0; i < metadata->member_count; i++) {
        uint16_t shard = metadata->members[i].shard;
        unsigned primary = number_of(&metadata->shards[shard].primary.node);
        if (primary != number_of(&metadata->members[i].identity.node)) continue;
        size +=
            snprintf(text + size, sizeof(text) - (size_t)size, "%s%u %c%u", size > 0 ? ", " : "",
                     slots_of_shard(shard), model.facts[primary].zone, primary);
        for (size_t j = 0; j < metadata->member_count; j++) {
            unsigned number = number_of(&metadata->members[j].identity.node);
            if (j == i || metadata->members[j].shard != shard) continue;
            size += snprintf(text + size, sizeof(text) - (size_t)size, " %c%u",
                             model.facts[number].zone, number);
        }
    }
    return text;
}

/* Runs the planner and performs its steps until a plan has no step. Returns that last plan. */
static inline struct plan *model_settle(void)
{
    for (unsigned round = 0; round < 5000; round++) {
        struct plan *plan = model_plan();
        if (plan->step_count == 0 || plan->steps[0].is_hypothetical) return plan;
        for (size_t i = 0; i < plan->step_count; i++) model_apply(&plan->steps[i]);
        plan_destroy(plan);
    }
    ck_abort_msg("the planner does not come to rest");
    return NULL;
}

#endif
