/* What the files of an outage share. Its times count from its beginning. */
#ifndef EIR_TESTS_SIM_OUTAGE_INTERNAL_H
#define EIR_TESTS_SIM_OUTAGE_INTERNAL_H

#include "base/ensure.h"
#include "cluster/group_view.h"
#include "cluster/view.h"
#include "sim/outage/oracle.h"

#define OUTAGE_POLL_MS  20
#define VALIDITY_FACTOR 10

#define NODES_EACH(outage, node)                                                                   \
    for (struct outage_node *node = (outage)->nodes;                                               \
         node < (outage)->nodes + (outage)->settings->node_count; node++)
#define SHARDS_EACH(outage, shard)                                                                 \
    for (struct outage_shard *shard = (outage)->shards;                                            \
         shard < (outage)->shards + (outage)->shard_count; shard++)

struct outage_copy {
    bool exists;
    struct data_epoch epoch;
    uint64_t offset, writes;
};

/* What a node has seen of the process of a shard's last tenure. */
enum sight { SIGHT_NONE, SIGHT_RUNS, SIGHT_RAN_UNTIL_CRASH, SIGHT_FAILED };

/* A node that is down stays as it was last seen. */
struct outage_node {
    unsigned who;
    struct node_id id;
    const struct cluster *core; /* borrowed; NULL: down */
    struct outage_shard *shard; /* borrowed; NULL: it is in none that has slots */
    struct outage_copy copy;
    bool is_placed; /* by its own view too; a successor is so only after its admission */
    bool hangs, is_powered_off, is_heard, serves, was_struck;
    time_ms heard_ms; /* since when */
    /* After a power loss, others may take it for a copy of its last process until then. */
    time_ms doubted_until_ms;
    uint64_t in_sync_incarnation;
    /* Since it last served, or had a stream from a primary that did. */
    bool has_lost_power, has_lost_files, has_crashed;
    /* The last processes that a fault has struck and that were stopped; and when the first was. */
    uint64_t struck_incarnation, stopped_incarnation;
    time_ms struck_ms;
    /* A process has crashed in its load, and none has finished one since. */
    bool has_crashed_load, has_marked_load; /* the second: nodes.conf says so for certain */
    time_ms highest_age_ms;                 /* no voter has counted more for its copy */
    time_ms counted_ms[OUTAGE_NODES_MAX];   /* as a voter it has counted at least this for each */
    struct {
        time_ms started_ms, unstreamed_ms;
        bool has_loaded, has_streamed, is_stopping;
        bool was_replica;     /* since it last served */
        time_ms streamed_ms;  /* last, from a primary that served */
        time_ms hung_link_ms; /* its link_active_ms when it last hung */
        unsigned tenure;      /* of that primary; 0: there was none */
        time_ms allowed_ms;   /* since when the table may let it serve; 0: it does not */
        enum outage_row allowed_row;
        uint32_t unheard; /* a bit for each node of the shard that was so at some time since */
    } process;
};

struct outage_shard {
    unsigned slot;          /* one of its own */
    struct node_id primary; /* the owner with the highest epoch that any node has seen */
    uint64_t epoch;
    struct {
        uint64_t version, incarnation;
        time_ms began_ms, ran_ms; /* the second: when its process last ran */
        enum sight sights[OUTAGE_NODES_MAX];
    } last; /* tenure, in the metadata */
    bool has_in_sync_set;
    bool has_wiped_member; /* in that set, and no successor is admitted yet */
    bool is_served;
    struct outage_node *server; /* borrowed; the last one. NULL: its process has ended */
    struct node_id server_id;
    unsigned tenure;               /* counts the servers */
    struct outage_copy served;     /* what the last one had in the end */
    struct outage_copy earlier[2]; /* and some seconds before; the second is the older */
    time_ms earlier_ms;
    time_ms began_ms; /* when the last one began to serve */
    struct oracle_answer due;
    time_ms due_since_ms, overhead_ms;
    time_ms waited_ms; /* the most that a bound can have run */
    time_ms quorum_ms; /* when it last waited with a quorum */
    time_ms unserved_ms;
    time_ms unelected_ms; /* the part of that in which no voters could elect a better replica */
};

struct outage {
    const struct outage_world *world;       /* borrowed */
    const struct outage_settings *settings; /* borrowed */
    struct outage_node nodes[OUTAGE_NODES_MAX];
    struct outage_shard shards[OUTAGE_NODES_MAX];
    unsigned shard_count;
    time_ms now_ms;
    time_ms changed_ms; /* when a node last came or went */
    uint64_t group_number, version;
    struct voter_config voters; /* of that version, the newest that was committed */
    unsigned actions;           /* a bit for each kind that was done */
    bool shuffles;              /* nodes return at each other's addresses */
    bool is_operated, has_failed;
    struct outage_result result;
};

static inline bool outage_node_runs(const struct outage_node *node)
{
    return node->core != NULL && !node->hangs;
}

/* truth.c */
void truth_find_shards(struct outage *outage);
void truth_refresh(struct outage *outage);
void truth_note_service(struct outage *outage, struct outage_node *server);
struct outage_node *truth_find_node(struct outage *outage, const struct node_id *id); /* or NULL */
bool truth_has_quorum(struct outage *outage);
bool truth_allows_rescue(struct outage *outage);
/* In classic mode: an absent replica has got votes against the primary, and may have won. */
bool truth_awaits_candidate(struct outage *outage, const struct outage_shard *shard);
bool truth_has_more(const struct outage_copy *a, const struct outage_copy *b);
/* A replica can sync, and get the winner's first writes, between two polls. */
bool truth_has_synced_from(const struct outage_node *node, const struct outage_node *winner);
/* Some facts depend on which packet or save came first. So a shard must serve when it would at
 * worst, and must not before it would at best. */
struct oracle_shard truth_of_shard(struct outage *outage, const struct outage_shard *shard,
                                   bool at_best);

/* knowledge.c */
void knowledge_refresh(struct outage *outage);
void knowledge_note_action(struct outage *outage, struct outage_node *node,
                           enum outage_action action);
bool knowledge_has_failed(struct outage *outage, const struct outage_shard *shard, bool at_best);
bool knowledge_is_recent(struct outage *outage, const struct outage_node *node, bool at_best);
/* It loads, and counts as absent. */
bool knowledge_has_crashed_load(const struct outage *outage, const struct outage_node *node,
                                bool at_best);

/* check.c */
void outage_step(struct outage *outage); /* runs the world for a poll, and checks it */
void outage_act(struct outage *outage, struct outage_node *node, enum outage_action action);
bool outage_is_over(struct outage *outage); /* all shards are served */
void outage_fail(struct outage *outage, const char *invariant, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* recover.c */
bool outage_can_recover(struct outage *outage); /* each shard has a member that is heard */
void outage_recover(struct outage *outage);

#endif
