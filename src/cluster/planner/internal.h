/* What the planner's rules share. From the top:
 *
 *   planner.c    the order of the rules, and the state that results
 *   primaries.c  spreading the primaries over the hosts
 *   balance.c    evening out memory;  traffic.c: CPU time;  spread.c: zones, hosts and names
 *   shards.c     adding and removing shards
 *   slots.c      the steps that move slots;  placement.c: where the slots should be
 *   move_order.c which of those moves come first
 *   replicas.c   adding and removing replicas; draining
 *   standby.c    which shard of a standby copies which shard of the active cluster
 *   steps.c      writing the plan
 *   census.c     what the input says of each shard and member */
#ifndef EIR_CLUSTER_PLANNER_INTERNAL_H
#define EIR_CLUSTER_PLANNER_INTERNAL_H

#include "base/memory.h"
#include "cluster/planner/planner.h"

/* The node id, to print with "%.40s". */
#define ID_OF(member) ((member)->entry->identity.node.hex)

struct census_shard;

struct census_member {
    const struct metadata_member *entry;
    const struct planner_member *facts;
    struct census_shard *shard; /* the member's shard; NULL for a witness, which only votes */
    struct census_member *next; /* the next member of the same shard */
    bool is_kept; /* the planner can keep this member: it is neither lost nor being drained */
    /* The member should be a spare node: the members whose names sort before its name are enough
     * for the wanted numbers of shards and replicas. */
    bool is_unwanted;
    unsigned zone_spares; /* for a spare: the number of spares in its zone */
};

struct census_shard {
    const struct metadata_shard *entry;
    struct census_member *members; /* the head of a linked list of the shard's members */
    struct census_member *primary; /* the shard's primary; NULL unless it is up and serves */
    unsigned slots, pinned;
    uint64_t bytes, largest_bytes; /* of all its slots, and of one */
    unsigned kept, up;
    unsigned copies; /* how many of the shard's members are up and have its data */
    uint64_t cpu_us_per_s;
    uint64_t bytes_max; /* after a placement: with more, it is too full to be at rest */
    bool is_leaving;    /* it is marked so, or this plan considers that */
    bool is_busy;
    bool has_keys;
    bool has_loads; /* the memory use of all running members is known */
    /* A member of this shard that is down, or has not synced with its primary. Until it has
     * recovered, the planner takes no slot and no node with data away from the shard. */
    const struct census_member *awaited;
    /* A step of this plan touches the shard, or the shard is reserved for a step that will soon be
     * possible. */
    bool is_taken;
    bool is_matched; /* at a standby: the shard has a counterpart in the active cluster */
};

struct census {
    const struct planner_input *input;
    const struct metadata_shape *shape;
    struct plan *plan;
    struct census_member *members; /* owned; the planner's record of each cluster member */
    struct census_shard *shards;   /* owned; the planner's summary of each shard */
    size_t member_count, shard_count;
    struct census_member **spares; /* owned; an array of the spare nodes that are up and empty */
    size_t spare_count;
    /* A primary with slots, whose cluster-pinned-databases a new shard must have; or NULL. */
    const struct census_member *reference;
    /* Both owned, and NULL except at a standby: the active cluster's slot map, and for each of its
     * shards the one here that is to have the same slots, or NULL. */
    struct pair_slots *active;
    struct census_shard **matches;
    unsigned size;  /* the wanted number of nodes in each shard */
    unsigned least; /* the fewest nodes per shard that allow a failover and synchronous writes */
    bool has_marks, has_leaving;
    bool is_any_busy;
    bool is_changing; /* a change of the cluster is under way, and will end by itself */
    long work_left;   /* how much more work the planner may spend on its superlinear searches */
};

#define SHARDS_EACH(census, shard)                                                                 \
    for (struct census_shard *shard = (census)->shards;                                            \
         shard != (census)->shards + (census)->shard_count; shard++)
#define MEMBERS_EACH(shard, member)                                                                \
    for (struct census_member *member = (shard)->members; member != NULL; member = member->next)

/* Whether the shard has slots, or is to get some. */
static inline bool shard_is_used(const struct census_shard *shard)
{
    return shard->slots > 0 || shard->entry->mark == MARK_FILLING;
}

/* Whether the shard counts towards the wanted number of shards. */
static inline bool shard_stays(const struct census_shard *shard)
{
    return shard_is_used(shard) && !shard->is_leaving;
}

static inline bool shard_is_free(const struct census_shard *shard)
{
    return shard->primary != NULL && !shard->is_busy && !shard->is_taken;
}

static inline bool shard_is_settled(const struct census_shard *shard)
{
    return shard_is_free(shard) && shard->awaited == NULL;
}

static inline bool member_is_up(const struct census_member *member)
{
    return member->facts->health == HEALTH_UP;
}

static inline bool member_is_primary(const struct census_member *member)
{
    return node_id_equal(&member->entry->identity.node, &member->shard->entry->primary.node);
}

/* Whether two members have different pinned databases, in which case no keys may move between them.
 * Returns false if `other` is NULL. */
static inline bool pinned_databases_differ(const struct census_member *member,
                                           const struct census_member *other)
{
    return other != NULL && member->facts->pinned != other->facts->pinned;
}

/* --- census.c --- */
void census_init(struct census *census, const struct planner_input *input, struct plan *plan);
void census_fini(struct census *census);
static inline uint64_t census_slot_bytes(const struct census *census, unsigned slot)
{
    const struct slot_load *loads = census->input->slot_loads;
    return loads != NULL ? (uint64_t)loads[slot].size * SLOT_SIZE_UNIT : 0;
}
static inline uint32_t census_slot_cpu(const struct census *census, unsigned slot)
{
    return census->input->slot_loads != NULL ? census->input->slot_loads[slot].cpu_us_per_s : 0;
}
bool slot_is_pinned(const struct census *census, unsigned slot);
/* These need the shard's primary and its loads. They return the bytes of slots that would fill its
 * smallest member; the bytes that it may have after a move; and how many more than now that is. */
uint64_t shard_capacity(const struct census_shard *shard);
uint64_t shard_bytes_allowed(const struct census_shard *shard);
uint64_t shard_room(const struct census_shard *shard);
/* A member of the shard that is up, and differs from `other` in its pinned databases; or NULL. */
const struct census_member *shard_find_differing(const struct census_shard *shard,
                                                 const struct census_member *other);
/* Orders members by name, with numbers in their order ("a-9" before "a-10"); then by id. */
int member_compare(const struct census_member *a, const struct census_member *b);
/* Returns the planner's penalty for placing `member` in `shard`. Members fill the shards in name
 * order, so the largest penalty is for one that is left over and should be a spare. Each shard
 * member in the same zone adds a smaller penalty, and each on the same host a still smaller one.
 * Lost and draining members do not count, nor does `without` (may be NULL). */
int64_t member_cost(struct census *census, const struct census_member *member,
                    const struct census_shard *shard, const struct census_member *without);

/* --- steps.c --- */
/* Adds a step to the plan, and reserves the shards of `node` and `target` for it. Returns NULL if
 * the plan is full. `target` is NULL for a step that only sets or clears a shard's mark, such as
 * "leaving". */
struct plan_step *step_add(struct census *census, enum step_action action, enum step_reason reason,
                           const struct census_member *node, const struct census_member *target);
static inline bool steps_are_full(const struct census *census)
{
    return census->plan->step_count == PLAN_STEPS_MAX;
}
/* Records in the plan what the cluster still lacks to reach its wanted number of shards and
 * replicas. */
void plan_wait(struct census *census, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void plan_note(struct census *census, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void plan_await_loads(struct census *census);
/* Records that the plan waits for an operator to give `member` and `other` the same
 * cluster-pinned-databases. */
void plan_await_pinned_databases(struct census *census, const struct census_member *member,
                                 const struct census_member *other);

/* --- standby.c --- */
void standby_match_shards(struct census *census);
void standby_share_nodes(struct census *census);

/* --- replicas.c --- */
/* Whether the member has the memory and pinned databases for the shard's data; false if unknown. */
bool replica_fits(struct census *census, const struct census_member *member,
                  const struct census_shard *shard);
/* Whether a planned failover to this replica is allowed. Does not check that the replica has enough
 * memory. */
bool replica_may_take_over(const struct census_member *replica);
bool spare_can_join(const struct census_member *spare);
/* Breaks a tie between two spares or replicas of equal cost: true if the planner should use
 * `member` before `other`. */
bool member_is_preferred(const struct census_member *member, const struct census_member *other);
void replica_add(struct census *census, const struct census_member *member,
                 struct census_shard *shard, enum step_reason reason);
void replicas_add(struct census *census);
void replicas_remove(struct census *census);

/* --- slots.c --- */
struct placement;
/* Returns the placement for scaling, which the caller frees. NULL: it needs something that the plan
 * now names or awaits. */
struct placement *slots_place(struct census *census);
/* Whether all slots of the leaving shards have a place. If not, the plan says what is missing. */
bool slots_fit(struct census *census, const struct placement *placement);
/* Plans the moves towards a placement for balance that raise no shard above the greatest load. */
void slots_balance(struct census *census, const struct placement *placement);
/* SLOTS_ARE_UNKNOWN: commits or reports will soon tell. */
enum slots_progress { SLOTS_MOVE, SLOTS_ARE_UNKNOWN, SLOTS_ARE_BLOCKED, SLOTS_ARE_DONE };
enum slots_progress slots_move(struct census *census);
enum slots_progress slots_follow_active(struct census *census);

/* The size limit for a move of several slots. Small moves repeat little work after a failure, and
 * let a pause of the planner take effect soon. */
#define MOVE_BYTES_MAX ((uint64_t)256 << 20)

/* --- shards.c, spread.c, balance.c, traffic.c, primaries.c --- */
void shards_mark(struct census *census);
void shards_finish(struct census *census, enum slots_progress progress);
void spread_shards(struct census *census);
void balance_find_hot_slots(struct census *census);
/* Why cluster-rebalance does nothing now, as a clause; NULL if nothing is in the way. */
const char *balance_find_obstacle(const struct census *census);
void balance_shards(struct census *census);
/* The traffic of a shard with less than a fifth of a core is nobody's problem. */
#define BUSY_US_PER_S 200000
/* After a placement for balance, which has no step. */
void traffic_balance(struct census *census);
void primaries_spread(struct census *census);

#endif
