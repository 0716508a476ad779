/* A pair of clusters at two sites, of which one is active and the other its standby
 * (docs/internals/standby.md): the record of a cluster's role, and the rule that changes it. */
#ifndef EIR_CLUSTER_CONSENSUS_PAIR_H
#define EIR_CLUSTER_CONSENSUS_PAIR_H

#include "base/units.h"
#include "cluster/consensus/shared_items.h"

/* Both items are kept like options that are always shared, but no configuration file has them. */
#define SHARED_PAIR "cluster-pair"
/* At a standby, the active cluster's slot map, which the planner reproduces. */
#define SHARED_PAIR_SLOTS "cluster-pair-slots"

/* A standby cancels a switch that has not finished after this long. */
#define PAIR_SWITCH_MS 5000

enum pair_role { PAIR_NONE, PAIR_ACTIVE, PAIR_YIELDING, PAIR_STANDBY, PAIR_ROLE_COUNT };

/* All zero: the cluster was never in a pair. A pair that has ended leaves its record with the role
 * PAIR_NONE, from which the other cluster learns of the end. */
struct pair_record {
    enum pair_role role;
    uint64_t revision; /* counts the changes of this cluster's record */
    /* Only a client that has logged in learns the id, so it also identifies the other cluster. */
    struct node_id id;
    uint64_t generation;
    /* A random number that a cluster chooses when it becomes active. Data with another mark may
     * hold writes that the active cluster never had. */
    uint64_t mark;
    uint16_t port; /* with `host`, the address of the other cluster */
    char host[256];
};

static inline bool pair_refuses_writes(const struct pair_record *pair)
{
    return pair->role == PAIR_YIELDING || pair->role == PAIR_STANDBY;
}

/* Whether the cluster's data are the ones that the other cluster copies. */
static inline bool pair_is_copied(const struct pair_record *pair)
{
    return pair->role == PAIR_ACTIVE || pair->role == PAIR_YIELDING;
}

const char *pair_role_text(enum pair_role role);
/* The text is ROLE:REVISION:ID:GENERATION:MARK:PORT:HOST, and empty for a record of all zero. */
void pair_print(const struct pair_record *pair, struct buffer *into);
/* These two return false, and leave `pair` unchanged, if the text is not valid. */
bool pair_parse(struct bytes text, struct pair_record *pair);
bool pair_parse_address(struct bytes host, struct bytes port, struct pair_record *pair);
struct pair_record shared_pair(const struct shared_items *items);
bool shared_is_standby(const struct shared_items *items);

/* ---- the role ---- */

/* What a cluster's leader knows. */
struct pair_facts {
    /* The other cluster's record, which may be old; all zero: not fetched. */
    struct pair_record other;
    bool has_all_writes;  /* all shards have all that the other cluster wrote before it yielded */
    time_ms yielding_ms;  /* how long ago the leader first saw that the other cluster yields */
    uint64_t unused_mark; /* the mark to take if this cluster becomes active */
};

enum pair_verdict {
    PAIR_STAYS,
    PAIR_ENDS,       /* the other cluster has ended the pair */
    PAIR_FOLLOWS,    /* the other cluster is active at a later generation, or with a new mark */
    PAIR_TAKES_OVER, /* a switch is complete */
    PAIR_CANCELS,    /* a switch has taken too long */
    PAIR_RESUMES,    /* the standby has cancelled a switch */
};

/* Decides which record the leader commits in place of `own`. */
enum pair_verdict pair_decide(const struct pair_record *own, const struct pair_facts *facts,
                              struct pair_record *next);
/* Whether the other cluster's record alone makes a cluster follow it, resume, or cancel a switch.
 * The new record is then in `next`. */
bool pair_is_outdated(const struct pair_record *own, const struct pair_record *other,
                      time_ms yielding_ms, struct pair_record *next);

/* ---- the slot map ---- */

/* Which slots share a shard. Shards are numbered in the order of their first slots, so two clusters
 * that divide the slots alike have equal maps. */
struct pair_slots {
    uint16_t shard_count;
    uint16_t shards[SLOT_COUNT];
};

/* Prints a map as runs of "SLOT-COUNT:SHARD,". `owners` has a number below SLOT_COUNT for each
 * assigned slot. Nothing is printed if a slot is unassigned. */
void pair_slots_print(const uint16_t owners[SLOT_COUNT], struct buffer *into);
bool pair_slots_parse(struct bytes text, struct pair_slots *map);
/* Returns the map that a standby reproduces, which the caller frees; or NULL. */
struct pair_slots *shared_pair_slots_create(const struct shared_items *items);
/* Whether a shard of the map has exactly these slots. */
bool pair_slots_have_shard(const struct pair_slots *map, const struct slot_set *slots);

#endif
