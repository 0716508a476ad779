/* Delivers requests for metadata changes to the consensus leader.
 *
 * A node sends its request to every voter, and repeats that until a commit settles it. A voter that
 * is not the leader forwards the request, so a node that cannot reach the leader is still heard.
 * Each voter keeps the request for a second, so a leader that is elected meanwhile has it for its
 * first proposal. */
#include "cluster/group/internal.h"
#include "cluster/liveness/rules.h"

#define PAUSE_MAX_MS 400
#define KEPT_MS      1000

struct shard_revision request_name(const struct metadata_shard *shard)
{
    if (shard == NULL) return (struct shard_revision){ 0 };
    return (struct shard_revision){ shard->id, shard->revision };
}

/* Frees a stored request's own copy of `change`, the encoded data about shared settings. */
static void request_fini(const struct metadata_request *request)
{
    memory_free((char *)request->change.data);
}

static void request_assign(struct metadata_request *to, const struct metadata_request *from)
{
    struct bytes change = { from->change.size > 0 ? bytes_copy_text(from->change) : NULL,
                            from->change.size };
    request_fini(to);
    *to = *from;
    to->change = change;
}

/* --- a voter's part --- */

void request_drop_kept(struct cluster *cluster, size_t index)
{
    struct group *group = cluster->group;
    ensure(index < group->kept_count);
    request_fini(&group->kept[index].request);
    memmove(&group->kept[index], &group->kept[index + 1],
            (--group->kept_count - index) * sizeof(*group->kept));
}

/* A voter keeps one request of each type for each member, which bounds the list. */
static void keep(struct cluster *cluster, const struct metadata_request *request,
                 const struct node_id *origin, bool is_passed_on)
{
    struct group *group = cluster->group;
    if (group->accepted.value == NULL || group->standing != STANDING_IN) return;
    if (metadata_find_member(group->accepted.metadata, origin) == NULL) return;
    size_t at = 0;
    while (at < group->kept_count && (group->kept[at].request.type != request->type ||
                                      !node_id_equal(&group->kept[at].origin, origin)))
        at++;
    bool is_emitted = at < group->kept_count && group->kept[at].is_refusal_emitted;
    if (at == group->kept_count)
        group->kept = memory_realloc(group->kept, ++group->kept_count * sizeof(*group->kept));
    else
        request_fini(&group->kept[at].request);
    group->kept[at] = (struct kept_request){ .origin = *origin,
                                             .until_ms = cluster->now_ms + KEPT_MS,
                                             .is_passed_on = is_passed_on,
                                             .is_refusal_emitted = is_emitted };
    request_assign(&group->kept[at].request, request);
    if (request->type == REQUEST_REMOVE_MEMBER) {
        struct peer *peer = peers_find(cluster, &request->node);
        if (peer != NULL) peer->group.is_being_forgotten = true;
        group->is_survey_due = true;
    }
    group_review_soon(cluster);
}

void requests_on_message(struct cluster *cluster, struct peer *sender,
                         const struct group_message *message)
{
    bool is_direct = node_id_is_none(&message->node);
    keep(cluster, &message->request, is_direct ? &sender->id : &message->node, !is_direct);
}

static void review_kept(struct cluster *cluster)
{
    struct group *group = cluster->group;
    struct consensus_view view = consensus_view(group->core);
    struct peer *leader = view.leader != NULL ? peers_find(cluster, &view.leader->node) : NULL;
    for (size_t i = group->kept_count; i-- > 0;) {
        struct kept_request *kept = &group->kept[i];
        if (cluster->now_ms >= kept->until_ms) {
            request_drop_kept(cluster, i);
        } else if (!kept->is_passed_on && !group_peer_is_silent(cluster, leader)) {
            kept->is_passed_on = true;
            if (kept->request.type == REQUEST_PROMOTE)
                failure_pass_on(cluster, leader, peers_find(cluster, &kept->origin));
            group_send(cluster, leader,
                       &(struct group_message){
                           .type = GROUP_REQUEST, .request = kept->request, .node = kept->origin });
        }
    }
}

/* --- the sender's part --- */

bool request_is_open(const struct cluster *cluster, enum request_purpose purpose)
{
    return cluster->group->own[purpose].request != NULL;
}

void request_withdraw(struct cluster *cluster, enum request_purpose purpose)
{
    struct own_request *own = &cluster->group->own[purpose];
    if (own->request != NULL) request_fini(own->request);
    memory_free(own->request);
    own->request = NULL;
}

static bool is_same(const struct metadata_request *a, const struct metadata_request *b)
{
    return a->type == b->type && a->promotion == b->promotion && a->shared_base == b->shared_base &&
           a->change_id == b->change_id && a->shard.revision == b->shard.revision &&
           a->target.revision == b->target.revision && node_id_equal(&a->shard.id, &b->shard.id) &&
           node_id_equal(&a->target.id, &b->target.id) && node_id_equal(&a->node, &b->node) &&
           memcmp(&a->slots, &b->slots, sizeof(a->slots)) == 0;
}

void request_submit(struct cluster *cluster, enum request_purpose purpose,
                    const struct metadata_request *request)
{
    struct own_request *own = &cluster->group->own[purpose];
    if (own->request == NULL || !is_same(own->request, request)) {
        if (own->request == NULL) own->request = memory_alloc_zero(sizeof(*request));
        own->due_ms = cluster->now_ms;
        own->pause_ms = REPEAT_MS;
        group_review_soon(cluster);
    }
    request_assign(own->request, request);
    own->request->group_number = cluster->group->number;
    ensure(!request_is_settled(group_metadata(cluster), own->request));
}

enum order_progress request_for_order(struct cluster *cluster, struct group_order *pending,
                                      const struct metadata_request *request)
{
    pending->has_acted = true;
    request_submit(cluster, PURPOSE_ORDER, request);
    return ORDER_WAITS;
}

void request_join(struct cluster *cluster, const struct metadata_shard *target)
{
    request_submit(cluster, PURPOSE_PLACE,
                   &(struct metadata_request){ .type = REQUEST_JOIN_SHARD,
                                               .shard = request_name(group_my_shard(cluster)),
                                               .target = request_name(target),
                                               .node = cluster->me->id });
}

void request_cancel(struct cluster *cluster, const struct metadata_shard *shard)
{
    request_submit(
        cluster, PURPOSE_CANCEL,
        &(struct metadata_request){ .type = REQUEST_CANCEL, .shard = request_name(shard) });
}

void requests_on_commit(struct cluster *cluster)
{
    struct group *group = cluster->group;
    for (unsigned purpose = 0; purpose < PURPOSE_COUNT; purpose++) {
        const struct metadata_request *request = group->own[purpose].request;
        if (request != NULL && request_is_settled(group->committed.metadata, request))
            request_withdraw(cluster, purpose);
    }
}

static void repeat(struct cluster *cluster, struct own_request *own)
{
    const struct voter_config *config = group_config(cluster);
    struct group_message message = { .type = GROUP_REQUEST, .request = *own->request };
    for (unsigned i = 0; i < config->count; i++)
        group_send(cluster, peers_find(cluster, &config->voters[i].node), &message);
    keep(cluster, own->request, &cluster->me->id, true);
    /* Ask the voters for their metadata versions, which show whether this node has missed the
     * request's outcome. */
    if (own->pause_ms > REPEAT_MS) status_ask_voters(cluster, own->pause_ms / 2);
    own->due_ms = cluster->now_ms + own->pause_ms;
    own->pause_ms = MIN(2 * own->pause_ms, PAUSE_MAX_MS);
}

void requests_review(struct cluster *cluster)
{
    for (unsigned purpose = 0; purpose < PURPOSE_COUNT; purpose++) {
        struct own_request *own = &cluster->group->own[purpose];
        if (own->request == NULL) continue;
        if (cluster->now_ms >= own->due_ms) repeat(cluster, own);
        group_review_at(cluster, own->due_ms);
    }
    review_kept(cluster);
}

void requests_clear(struct cluster *cluster)
{
    struct group *group = cluster->group;
    for (unsigned purpose = 0; purpose < PURPOSE_COUNT; purpose++)
        request_withdraw(cluster, purpose);
    while (group->kept_count > 0) request_drop_kept(cluster, group->kept_count - 1);
    memory_free(group->kept);
    memory_free(group->confirmations);
    group->kept = NULL;
    group->confirmations = NULL;
    group->confirmation_count = 0;
}
