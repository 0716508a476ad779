/* Applying requests to the metadata: one function for each type, behind one check of revisions. */
#include "cluster/consensus/requests.h"

#include "base/memory.h"

/* A request, with the shards and the member that it names; each is NULL where there is none. */
struct change {
    struct metadata *metadata;
    const struct metadata_request *request;
    const struct request_context *context;
    struct metadata_shard *shard, *target;
    struct metadata_member *member;
};

static uint16_t index_of(const struct change *change, const struct metadata_shard *shard)
{
    return shard != NULL ? (uint16_t)(shard - change->metadata->shards) : NO_SHARD;
}

/* The request names the member, and the shard that it is in. */
static bool names_member(const struct change *change)
{
    return change->member != NULL && change->member->shard == index_of(change, change->shard);
}

static bool is_primary(const struct change *change)
{
    return change->shard != NULL &&
           node_id_equal(&change->shard->primary.node, &change->request->node);
}

/* Valkey's clients and tools compare config epochs, so a new one also exceeds those on the bus. */
static uint64_t next_epoch(const struct change *change)
{
    return MAX(change->metadata->highest_epoch, change->context->current_epoch) + 1;
}

static void raise_epoch(const struct change *change, struct metadata_shard *shard)
{
    shard->config_epoch = change->metadata->highest_epoch = next_epoch(change);
}

static bool can_end_tenure(const struct metadata_shard *shard)
{
    return node_id_is_none(&shard->primary.node) || shard->former_count < FORMER_PRIMARIES_MAX;
}

static void end_tenure(struct metadata_shard *shard)
{
    ensure(can_end_tenure(shard));
    if (node_id_is_none(&shard->primary.node)) return;
    shard->former =
        memory_realloc(shard->former, (shard->former_count + 1) * sizeof(struct tenure));
    shard->former[shard->former_count++] = shard->primary;
    shard->primary = (struct tenure){ 0 };
}

/* --- the types: each returns false, and has changed nothing, if it is impossible --- */

static bool apply_cancel(const struct change *change)
{
    return change->shard != NULL;
}

static bool apply_promote(const struct change *change)
{
    const struct metadata_request *request = change->request;
    if (change->shard == NULL || !names_member(change)) return false;
    if (!can_end_tenure(change->shard) || next_epoch(change) >= STAMP_NUMBER_MAX) return false;
    end_tenure(change->shard);
    change->shard->primary =
        (struct tenure){ request->node, request->incarnation, change->context->version };
    raise_epoch(change, change->shard);
    return true;
}

static bool apply_fenced(const struct change *change)
{
    if (change->shard == NULL) return false;
    change->shard->former_count = 0;
    return true;
}

/* Only a primary that serves can give or take slots; a former one might still write to them. */
static bool has_started_primary(const struct metadata_shard *shard)
{
    return shard != NULL && !node_id_is_none(&shard->primary.node) && shard->former_count == 0;
}

static bool apply_move_slots(const struct change *change)
{
    const struct slot_set *slots = &change->request->slots;
    uint16_t *owners = change->metadata->owners;
    if (!has_started_primary(change->shard) || !has_started_primary(change->target)) return false;
    if (slot_set_is_empty(slots) || next_epoch(change) >= STAMP_NUMBER_MAX) return false;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (slot_set_has(slots, slot) && owners[slot] != index_of(change, change->shard))
            return false;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (slot_set_has(slots, slot)) owners[slot] = index_of(change, change->target);
    raise_epoch(change, change->target);
    return true;
}

static bool apply_add_member(const struct change *change)
{
    const struct metadata_request *request = change->request;
    if (change->member != NULL || node_id_is_none(&request->node) || request->store_id == 0)
        return false;
    if (change->metadata->member_count == METADATA_MEMBERS_MAX) return false;
    struct voter_identity identity = { request->node, request->store_id };
    metadata_add_member(change->metadata, &identity)->is_witness = request->is_witness;
    return true;
}

static bool apply_remove_member(const struct change *change)
{
    if (!names_member(change)) return false;
    if (is_primary(change) && !can_end_tenure(change->shard)) return false;
    if (is_primary(change)) end_tenure(change->shard);
    metadata_remove_member(change->metadata, change->member);
    return true;
}

static bool apply_join_shard(const struct change *change)
{
    if (!names_member(change) || change->target == NULL) return false;
    if (change->member->is_witness || is_primary(change)) return false;
    change->member->shard = index_of(change, change->target);
    return true;
}

static const struct {
    bool (*apply)(const struct change *change);
    bool touches_members;
} rows[REQUEST_TYPE_END] = {
    [REQUEST_CANCEL] = { apply_cancel, false },
    [REQUEST_PROMOTE] = { apply_promote, false },
    [REQUEST_FENCED] = { apply_fenced, false },
    [REQUEST_MOVE_SLOTS] = { apply_move_slots, false },
    [REQUEST_ADD_MEMBER] = { apply_add_member, true },
    [REQUEST_REMOVE_MEMBER] = { apply_remove_member, true },
    [REQUEST_JOIN_SHARD] = { apply_join_shard, true },
};

/* --- revisions --- */

static struct metadata_shard *find_named(const struct metadata *metadata,
                                         const struct shard_revision *named)
{
    return node_id_is_none(&named->id) ? NULL : metadata_find_shard(metadata, &named->id);
}

static bool has_changed(const struct metadata *metadata, const struct shard_revision *named)
{
    if (node_id_is_none(&named->id)) return false;
    const struct metadata_shard *shard = find_named(metadata, named);
    return shard == NULL || shard->revision != named->revision;
}

bool request_is_settled(const struct metadata *committed, const struct metadata_request *request)
{
    ensure(request->type >= REQUEST_CANCEL && request->type < REQUEST_TYPE_END);
    if (committed->group.number != request->group_number) return true;
    if (committed->group.phase == GROUP_OFF) return true;
    if (has_changed(committed, &request->shard) || has_changed(committed, &request->target))
        return true;
    return rows[request->type].touches_members &&
           committed->members_revision != request->members_revision;
}

/* A revision that this proposal has set is not committed, so no valid request can name it. */
static bool names_future(const struct metadata_request *request, uint64_t version)
{
    return request->shard.revision >= version || request->target.revision >= version ||
           request->members_revision >= version;
}

enum request_verdict request_apply(struct metadata *metadata,
                                   const struct metadata_request *request,
                                   const struct request_context *context)
{
    if (request_is_settled(metadata, request)) return REQUEST_OUTDATED;
    struct change change = { .metadata = metadata,
                             .request = request,
                             .context = context,
                             .shard = find_named(metadata, &request->shard),
                             .target = find_named(metadata, &request->target),
                             .member = metadata_find_member(metadata, &request->node) };
    bool is_possible = metadata->group.phase == GROUP_ON &&
                       !names_future(request, context->version) &&
                       (change.shard == NULL || change.shard != change.target);
    if (!is_possible || !rows[request->type].apply(&change)) return REQUEST_IMPOSSIBLE;

    if (rows[request->type].touches_members) metadata->members_revision = context->version;
    if (change.target != NULL) change.target->revision = context->version;
    if (change.shard != NULL) {
        change.shard->revision = context->version;
        metadata_remove_shard_if_empty(metadata, index_of(&change, change.shard));
    }
    ensure(request_is_settled(metadata, request));
    return REQUEST_APPLIED;
}
