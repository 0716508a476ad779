/* Applying requests to the metadata: one function for each type, behind one check of revisions. */
#include "cluster/consensus/requests.h"

#include "base/memory.h"
#include "cluster/consensus/shared_files.h"

/* A request, with the shards and the member that it names; each is NULL where there is none. */
struct metadata_change {
    struct metadata *metadata;
    const struct metadata_request *request;
    const struct request_context *context;
    struct metadata_shard *shard, *target;
    struct metadata_member *member;
};

static uint16_t index_of(const struct metadata_change *change, const struct metadata_shard *shard)
{
    return shard != NULL ? (uint16_t)(shard - change->metadata->shards) : NO_SHARD;
}

/* Whether the request names an existing member, and the shard that this member is in. */
static bool names_member(const struct metadata_change *change)
{
    return change->member != NULL && change->member->shard == index_of(change, change->shard);
}

static bool is_primary(const struct metadata_change *change)
{
    return change->shard != NULL &&
           node_id_equal(&change->shard->primary.node, &change->request->node);
}

bool position_reaches(struct shard_position position, struct shard_position minimum)
{
    return position.epoch >= minimum.epoch && position.offset >= minimum.offset;
}

/* Gives the shard a new config epoch. It also exceeds all epochs seen on the bus, because Valkey's
 * clients and tools compare config epochs. */
void metadata_raise_epoch(struct metadata *metadata, struct metadata_shard *shard,
                          const struct request_context *context)
{
    uint64_t epoch = MAX(metadata->highest_epoch, context->current_epoch) + 1;
    shard->config_epoch = metadata->highest_epoch = MIN(epoch, STAMP_NUMBER_MAX - 1);
    shard->revision = context->version;
}

void metadata_complete_fence(struct metadata *metadata, struct metadata_shard *shard,
                             const struct request_context *context)
{
    ensure(shard->state == SHARD_FENCING);
    shard->revision = context->version;
    if (node_id_is_none(&shard->successor.node)) {
        shard->state = SHARD_VACANT;
        return;
    }
    shard->state = SHARD_SERVING;
    struct node_id former = shard->primary.node;
    shard->primary = shard->successor;
    shard->successor = (struct tenure){ 0 };
    in_sync_set_on_promotion(metadata, shard, &former);
    metadata_raise_epoch(metadata, shard, context);
}

static void leave_shard(const struct metadata_change *change)
{
    if (change->shard == NULL) return;
    change->member->in_sync_incarnation = 0;
    if (node_id_equal(&change->shard->successor.node, &change->request->node))
        change->shard->successor = (struct tenure){ 0 };
}

/* --- one function for each type: if the request is impossible, it changes nothing and fails --- */

static bool apply_cancel(const struct metadata_change *change)
{
    return change->shard != NULL;
}

static bool may_lead(const struct metadata_change *change)
{
    const struct metadata_request *request = change->request;
    if (change->shard->has_in_sync_set && request->incarnation == 0) return false;
    if (!in_sync_set_binds(change->metadata, change->shard)) return true;
    if (request->promotion == PROMOTION_TAKEOVER || request->promotion == PROMOTION_RECOVERY)
        return true;
    return in_sync_set_has(change->metadata,
                           &(struct process){ request->node, request->incarnation });
}

static bool apply_promote(const struct metadata_change *change)
{
    const struct metadata_request *request = change->request;
    struct metadata_shard *shard = change->shard;
    if (shard == NULL || !names_member(change) || !may_lead(change)) return false;
    bool is_planned = request->promotion == PROMOTION_PLANNED;
    if (is_planned && shard->state != SHARD_SERVING) return false;
    if (request->promotion == PROMOTION_RESTART && !is_primary(change)) return false;
    if (request->promotion == PROMOTION_FAILURE) {
        if (!position_reaches(request->position, shard->minimum)) return false;
    } else if (!is_planned) {
        /* No node has better data than the promoted one, so clear the minimum replication position
         * that the shard requires of a new primary. */
        shard->minimum = (struct shard_position){ 0 };
    }
    bool needs_fence = shard->state != SHARD_VACANT && !is_planned;
    shard->state = SHARD_FENCING;
    shard->successor =
        (struct tenure){ request->node, request->incarnation, change->context->version };
    if (!needs_fence) metadata_complete_fence(change->metadata, shard, change->context);
    return true;
}

static bool apply_end_tenure(const struct metadata_change *change)
{
    if (change->shard == NULL || change->shard->state != SHARD_SERVING) return false;
    change->shard->state = SHARD_FENCING;
    return true;
}

static bool apply_raise_epoch(const struct metadata_change *change)
{
    if (change->shard == NULL) return false;
    metadata_raise_epoch(change->metadata, change->shard, change->context);
    if (change->request->position.epoch > 0) change->shard->minimum = change->request->position;
    return true;
}

/* Updates the cluster's declared shape for a slot move; call it before the move. If no shard is
 * being added or removed, the move comes from an operator or from rebalancing, and the slots are
 * exempt from rebalancing for a while. If such a move adds or empties a shard, the wanted number of
 * shards changes to match, so that the planner does not undo the move. */
static void keep_shape(const struct metadata_change *change)
{
    struct metadata *metadata = change->metadata;
    struct metadata_shape *shape = &metadata->shape;
    const struct slot_set *slots = &change->request->slots;
    if (shape->wanted.shards == 0) return;
    bool keeps_slots = false, has_marks = false;
    for (unsigned slot = 0; slot < SLOT_COUNT && !keeps_slots; slot++)
        keeps_slots =
            metadata->owners[slot] == index_of(change, change->shard) && !slot_set_has(slots, slot);
    if (change->target != NULL && change->target->mark == MARK_NONE &&
        !metadata_shard_has_slots(metadata, change->target))
        shape->wanted.shards = (uint16_t)MIN(shape->wanted.shards + 1, SHAPE_SHARDS_MAX);
    if (change->shard != NULL && change->shard->mark == MARK_NONE && !keeps_slots)
        shape->wanted.shards = (uint16_t)MAX(shape->wanted.shards - 1, 1);
    for (size_t i = 0; i < metadata->shard_count; i++)
        has_marks |= metadata->shards[i].mark != MARK_NONE;
    if (has_marks || change->shard == NULL || change->target == NULL) return;
    for (size_t i = 0; i < sizeof(slots->bits); i++) shape->resting.bits[i] |= slots->bits[i];
    shape->resting_version = change->context->version;
}

/* Moves slots to another shard in the metadata. The source must be unable to write to them: either
 * its primary has blocked them at the revision that the request names, or it has no primary.
 * Neither is certain while the source is being fenced, so the move is then refused. */
static bool apply_move_slots(const struct metadata_change *change)
{
    const struct metadata_request *request = change->request;
    uint16_t *owners = change->metadata->owners;
    if (change->shard != NULL && change->shard->state == SHARD_FENCING) return false;
    if (change->target != NULL && change->target->state != SHARD_SERVING) return false;
    if (change->shard == change->target || slot_set_is_empty(&request->slots)) return false;
    if (!in_sync_set_allows_move(change->metadata, change->shard, change->target)) return false;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (slot_set_has(&request->slots, slot) && owners[slot] != index_of(change, change->shard))
            return false;
    keep_shape(change);
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (slot_set_has(&request->slots, slot)) owners[slot] = index_of(change, change->target);
    if (change->target == NULL) return true;
    metadata_raise_epoch(change->metadata, change->target, change->context);
    if (request->position.offset > 0) change->target->minimum = request->position;
    return true;
}

static bool apply_join_shard(const struct metadata_change *change)
{
    struct metadata *metadata = change->metadata;
    if (!names_member(change) || change->shard == NULL || change->target == NULL) return false;
    uint16_t from = index_of(change, change->shard), to = index_of(change, change->target);
    if (!is_primary(change)) {
        if (!in_sync_set_can_spare(metadata, &change->request->node)) return false;
        leave_shard(change);
        change->member->shard = to;
        return true;
    }
    if (metadata_shard_has_slots(metadata, change->shard)) return false;
    for (size_t i = 0; i < metadata->member_count; i++) {
        if (metadata->members[i].shard != from) continue;
        metadata->members[i].shard = to;
        metadata->members[i].in_sync_incarnation = 0;
    }
    return true;
}

static bool apply_new_shard(const struct metadata_change *change)
{
    const struct metadata_request *request = change->request;
    if (!names_member(change) || change->shard == NULL || is_primary(change)) return false;
    if (node_id_is_none(&request->new_shard)) return false;
    if (metadata_find_shard(change->metadata, &request->new_shard) != NULL) return false;
    if (!in_sync_set_can_spare(change->metadata, &request->node)) return false;
    leave_shard(change);
    struct tenure tenure = { request->node, request->incarnation, change->context->version };
    metadata_add_shard(change->metadata, &request->new_shard, change->member, &tenure);
    return true;
}

/* Removes a member from the metadata. A primary with slots must have been fenced first, because
 * other shards may take the slots of a shard that is left without members. */
static bool apply_remove_member(const struct metadata_change *change)
{
    if (!names_member(change)) return false;
    if (is_primary(change)) {
        struct metadata_shard *shard = change->shard;
        if (shard->state != SHARD_VACANT && metadata_shard_has_slots(change->metadata, shard))
            return false;
        shard->state = SHARD_VACANT;
        shard->successor = (struct tenure){ 0 };
    }
    leave_shard(change);
    metadata_remove_member(change->metadata, change->member);
    return true;
}

static bool apply_reshape(const struct metadata_change *change)
{
    struct metadata_shape *shape = &change->metadata->shape;
    const struct reshape *reshape = &change->request->reshape;
    const uint8_t *bits = change->request->slots.bits;
    switch (reshape->kind) {
    case RESHAPE_SCALE:
        if (reshape->size.shards == 0) return false;
        shape->wanted = reshape->size;
        return true;
    case RESHAPE_DRAIN:
    case RESHAPE_UNDRAIN:
        if (change->member == NULL) return false;
        change->member->is_draining = reshape->kind == RESHAPE_DRAIN;
        if (change->member->is_draining && shape->wanted.shards == 0) shape->wanted = reshape->size;
        return true;
    case RESHAPE_PAUSE:
        shape->pause_s = reshape->pause_s;
        shape->pause_version = change->context->version;
        return true;
    case RESHAPE_PIN:
    case RESHAPE_UNPIN:
        for (size_t i = 0; i < sizeof(shape->pinned.bits); i++) {
            shape->pinned.bits[i] &= (uint8_t)~bits[i];
            if (reshape->kind == RESHAPE_PIN) shape->pinned.bits[i] |= bits[i];
        }
        return true;
    case RESHAPE_KIND_COUNT: break;
    }
    ensure_unreachable();
}

bool reshape_holds(const struct metadata *metadata, const struct metadata_request *request,
                   uint64_t old_version)
{
    const struct metadata_shape *shape = &metadata->shape;
    enum reshape_kind kind = request->reshape.kind;
    ensure(request->type == REQUEST_RESHAPE);
    if (kind == RESHAPE_SCALE) return shape_size_equal(shape->wanted, request->reshape.size);
    if (kind == RESHAPE_PAUSE)
        return shape->pause_version > old_version && shape->pause_s == request->reshape.pause_s;
    if (kind == RESHAPE_DRAIN || kind == RESHAPE_UNDRAIN) {
        const struct metadata_member *member = metadata_find_member(metadata, &request->node);
        return member != NULL && member->is_draining == (kind == RESHAPE_DRAIN);
    }
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        bool is_pinned = slot_set_has(&shape->pinned, slot);
        if (slot_set_has(&request->slots, slot) && is_pinned != (kind == RESHAPE_PIN)) return false;
    }
    return true;
}

/* Applies a change of the shared settings. If cluster-sync-copies changes, every shard gets a new
 * revision. That invalidates pending requests, which were based on the option's old value.
 * A standby's new generation likewise invalidates what its members have reported of a switch. */
static bool apply_share(const struct metadata_change *change)
{
    const struct metadata_request *request = change->request;
    struct metadata *metadata = change->metadata;
    unsigned copies = metadata_sync_copies(metadata);
    uint64_t pair_revision = shared_pair(&metadata->shared.items).revision;
    if (!shared_apply(&metadata->shared, request->change, request->change_id)) return false;
    struct pair_record pair = shared_pair(&metadata->shared.items);
    bool is_new_standby = pair.role == PAIR_STANDBY && pair.revision != pair_revision;
    if (metadata_sync_copies(metadata) == copies && !is_new_standby) return true;
    if (metadata_sync_copies(metadata) == 0) in_sync_sets_clear(metadata);
    for (size_t i = 0; i < metadata->shard_count; i++)
        metadata->shards[i].revision = change->context->version;
    return true;
}

static bool apply_note_files(const struct metadata_change *change)
{
    const struct metadata_request *request = change->request;
    return shared_digest(request->change) != request->shared_base &&
           shared_apply_note(change->metadata, &request->node, request->change);
}

static bool apply_set_in_sync(const struct metadata_change *change)
{
    const struct processes *wanted = &change->request->in_sync;
    if (change->shard == NULL) return false;
    if (in_sync_set_obstacle(change->metadata, change->shard, wanted) != NULL) return false;
    in_sync_set_write(change->metadata, change->shard, wanted);
    return true;
}

static bool apply_leave_in_sync(const struct metadata_change *change)
{
    if (change->shard == NULL || !names_member(change) || is_primary(change)) return false;
    if (change->shard->state != SHARD_SERVING) return false;
    if (!in_sync_set_can_spare(change->metadata, &change->request->node)) return false;
    change->member->in_sync_incarnation = 0;
    return true;
}

static const struct {
    bool (*apply)(const struct metadata_change *change);
    bool touches_members;
} rows[REQUEST_TYPE_END] = {
    [REQUEST_CANCEL] = { apply_cancel, false },
    [REQUEST_PROMOTE] = { apply_promote, false },
    [REQUEST_END_TENURE] = { apply_end_tenure, false },
    [REQUEST_RAISE_EPOCH] = { apply_raise_epoch, false },
    [REQUEST_MOVE_SLOTS] = { apply_move_slots, false },
    [REQUEST_JOIN_SHARD] = { apply_join_shard, false },
    [REQUEST_NEW_SHARD] = { apply_new_shard, false },
    [REQUEST_REMOVE_MEMBER] = { apply_remove_member, true },
    [REQUEST_RESHAPE] = { apply_reshape, true },
    [REQUEST_SHARE] = { apply_share, false },
    [REQUEST_NOTE_FILES] = { apply_note_files, false },
    [REQUEST_SET_IN_SYNC] = { apply_set_in_sync, false },
    [REQUEST_LEAVE_IN_SYNC] = { apply_leave_in_sync, false },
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
    if (group_has_ended(&committed->group)) return true;
    if (request->type == REQUEST_SHARE) return committed->shared.revision != request->shared_base;
    if (request->type == REQUEST_NOTE_FILES)
        return metadata_find_member(committed, &request->node) == NULL ||
               shared_digest(shared_note_of(committed, &request->node)) != request->shared_base;
    if (has_changed(committed, &request->shard) || has_changed(committed, &request->target))
        return true;
    return rows[request->type].touches_members &&
           committed->members_revision != request->members_revision;
}

/* Whether the request names a revision at or above `version`, the metadata version that is being
 * proposed. Such a revision is not committed yet, so no valid request can name it. */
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
    struct metadata_change change = { .metadata = metadata,
                                      .request = request,
                                      .context = context,
                                      .shard = find_named(metadata, &request->shard),
                                      .target = find_named(metadata, &request->target),
                                      .member = metadata_find_member(metadata, &request->node) };
    bool is_possible = metadata->group.phase == GROUP_ON &&
                       !names_future(request, context->version) &&
                       (change.shard == NULL || change.shard != change.target);
    uint16_t shard = index_of(&change, change.shard), target = index_of(&change, change.target);
    if (!is_possible || !rows[request->type].apply(&change)) return REQUEST_IMPOSSIBLE;

    if (rows[request->type].touches_members) metadata->members_revision = context->version;
    if (target != NO_SHARD) metadata->shards[target].revision = context->version;
    if (shard != NO_SHARD) {
        metadata->shards[shard].revision = context->version;
        metadata_remove_shard_if_empty(metadata, shard);
    }
    ensure(request_is_settled(metadata, request));
    return REQUEST_APPLIED;
}

/* --- encoding ---
 *
 *   | type 1 | group 8 | shard | target | members' revision 8 | node | incarnation 8 |
 *   | promotion 1 | position 16 | new shard | slots |
 *   | only in a REQUEST_RESHAPE: kind 1 | shards 2 | replicas 2 | pause 4 |
 *   | only in a REQUEST_SET_IN_SYNC: n 4 | n x (node, incarnation 8) |
 *
 * A shard is an optional id and a revision. Requests about shared settings go on:
 *
 *   | base 8 | change id 8 | size 4 | change |
 */

static bool has_change(uint64_t type)
{
    return type == REQUEST_SHARE || type == REQUEST_NOTE_FILES;
}

static void put_change(struct buffer *into, const struct metadata_request *request)
{
    put_number(into, request->shared_base, 8);
    put_number(into, request->change_id, 8);
    put_number(into, request->change.size, 4);
    buffer_append(into, request->change);
}

static void take_change(struct cursor *cursor, struct metadata_request *request)
{
    request->shared_base = take_stamp_number(cursor);
    request->change_id = take_number(cursor, 8);
    size_t size = take_count(cursor, SHARED_CHANGE_MAX, 1);
    request->change = bytes_of(take(cursor, size), size);
}

void put_request(struct buffer *into, const struct metadata_request *request)
{
    put_number(into, request->type, 1);
    put_number(into, request->group_number, 8);
    put_optional_id(into, &request->shard.id);
    put_number(into, request->shard.revision, 8);
    put_optional_id(into, &request->target.id);
    put_number(into, request->target.revision, 8);
    put_number(into, request->members_revision, 8);
    put_optional_id(into, &request->node);
    put_number(into, request->incarnation, 8);
    put_number(into, request->promotion, 1);
    put_number(into, request->position.epoch, 8);
    put_number(into, request->position.offset, 8);
    put_optional_id(into, &request->new_shard);
    put_slots(into, &request->slots);
    if (has_change(request->type)) put_change(into, request);
    if (request->type == REQUEST_SET_IN_SYNC) put_processes(into, &request->in_sync);
    if (request->type != REQUEST_RESHAPE) return;
    put_number(into, request->reshape.kind, 1);
    put_shape_size(into, request->reshape.size);
    put_number(into, request->reshape.pause_s, 4);
}

static void take_reshape(struct cursor *cursor, struct reshape *reshape)
{
    uint64_t kind = take_number(cursor, 1);
    if (kind >= RESHAPE_KIND_COUNT) cursor->failed = true;
    if (!cursor->failed) reshape->kind = (enum reshape_kind)kind;
    reshape->size = take_shape_size(cursor);
    reshape->pause_s = (uint32_t)take_number(cursor, 4);
}

void take_request(struct cursor *cursor, struct metadata_request *request)
{
    *request = (struct metadata_request){ 0 };
    uint64_t type = take_number(cursor, 1);
    request->group_number = take_stamp_number(cursor);
    take_optional_id(cursor, &request->shard.id);
    request->shard.revision = take_stamp_number(cursor);
    take_optional_id(cursor, &request->target.id);
    request->target.revision = take_stamp_number(cursor);
    request->members_revision = take_stamp_number(cursor);
    take_optional_id(cursor, &request->node);
    request->incarnation = take_number(cursor, 8);
    uint64_t promotion = take_number(cursor, 1);
    request->position.epoch = take_number(cursor, 8);
    request->position.offset = take_number(cursor, 8);
    take_optional_id(cursor, &request->new_shard);
    take_slots(cursor, &request->slots);
    if (type == REQUEST_RESHAPE) take_reshape(cursor, &request->reshape);
    if (has_change(type)) take_change(cursor, request);
    if (type == REQUEST_SET_IN_SYNC) take_processes(cursor, &request->in_sync);
    if (type < REQUEST_CANCEL || type >= REQUEST_TYPE_END || promotion >= PROMOTION_KIND_COUNT)
        cursor->failed = true;
    if (cursor->failed) return;
    request->type = (enum metadata_request_type)type;
    request->promotion = (enum promotion_kind)promotion;
}
