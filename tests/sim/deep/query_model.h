/* The naive model of search: it reads the keys in the nodes' memory, and filters them one by one.
 *
 * Keys change while a query runs, and its shards read them at different moments. So the model
 * collects every version that a key has had at a node which might serve it, from the request to the
 * reply. A reply is fresh if it fits some choice among those. Whether a failover may lose a write
 * is the ledger's question (ledger.h), and does not matter here.
 *
 * A shard must also show all its keys as they were at one moment. So the model records a node's
 * keys whenever a query begins there, and looks for one such moment for each shard with which the
 * reply is exact. A slot that moves key by key has two shards, and need only be fresh.
 *
 * A graph may leave out a near key for a farther one. That alone is counted instead of reported. */
#ifndef EIR_TESTS_DEEP_QUERY_MODEL_H
#define EIR_TESTS_DEEP_QUERY_MODEL_H

#include "ledger.h"
#include "resp/read.h"

/* Each group of the ledger's keys has some hashes in its slot. A hash's version is the number of
 * the write that made it, and all its fields derive from that. */
#define HASHES_A_GROUP 2
#define HASH_COUNT     (GROUP_COUNT * HASHES_A_GROUP)
#define VERSION_ABSENT 0
#define TAG_COUNT      3

#define MODEL_CREATE                                                                               \
    "FT.CREATE i PREFIX 1 doc SCHEMA n NUMERIC t TAG w TEXT "                                      \
    "v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2 "                                       \
    "g VECTOR HNSW 12 TYPE FLOAT32 DIM 4 DISTANCE_METRIC L2 M 3 EF_CONSTRUCTION 12 EF_RUNTIME 4"

struct hash_name {
    char text[24];
};
struct hash_name model_name(const struct deep *deep, unsigned hash);
/* Returns VERSION_ABSENT if node `who` lacks the key, or if it has expired by that node's clock. */
uint32_t model_version_at(struct deep *deep, unsigned who, unsigned hash);
/* Appends the inline command, without its line end, that gives the key this version. */
void model_print_write(const struct deep *deep, unsigned hash, uint32_t version,
                       struct buffer *text);

/* A hash's text is its tag. So all matches of FILTER_WORD have the same score and come by key,
 * unless the shards score them by different statistics. */
enum query_filter {
    FILTER_ALL,
    FILTER_TAG,
    FILTER_NOT_TAG,
    FILTER_FROM,
    FILTER_WORD,
    FILTER_COUNT
};
/* The last two are aggregations, which count the documents of each group. GROUPED_BY_TAG also sums
 * a field that the index lacks, so that the shards must read it from the keys. */
enum query_order {
    BY_KEY,
    BY_NEWEST,
    BY_NEAREST,
    BY_GRAPH,
    GROUPED_BY_KEY,
    GROUPED_BY_TAG,
    ORDER_COUNT
};

struct model_query {
    enum query_filter filter;
    enum query_order order;
    uint32_t operand; /* a version: the filter's tag or lower bound, and the vector for KNN */
    unsigned limit;
    bool may_omit; /* SOMESHARDS; the result must be whole all the same */
};
static inline bool model_is_knn(const struct model_query *query)
{
    return query->order == BY_NEAREST || query->order == BY_GRAPH;
}
/* Appends the inline FT.SEARCH or FT.AGGREGATE, without its line end. */
void model_print_query(const struct model_query *query, struct buffer *text);

/* A bit for each group of keys. */
typedef uint32_t group_set;
static_assert(GROUP_COUNT == 32);

/* The keys of one node when a query began there. */
struct model_moment {
    group_set owned;
    uint32_t versions[HASH_COUNT];
};

/* What the keys have been since a query was sent. */
struct model_window {
    struct buffer versions[HASH_COUNT]; /* uint32_t */
    /* The last primary that had acknowledged a write to the slot when the query was sent. The
     * versions of its predecessors do not count. */
    struct author writers[GROUP_COUNT];
    bool was_split[GROUP_COUNT]; /* the slot was moving key by key */
    struct buffer moments;       /* struct model_moment */
    /* The groups that no node has owned without this one, nor this one without them. One shard has
     * answered for all of those, whichever slots have moved and whoever has taken over. */
    group_set together[GROUP_COUNT];
    /* Borrowed from `moments` during model_check. It stands in for the group's `versions`. */
    const struct model_moment *chosen[GROUP_COUNT];
};
void model_open(struct deep *deep, struct model_window *window);
void model_close(struct model_window *window);
/* Adds the present versions of the keys that node `who` has a part in. */
void model_observe(struct deep *deep, struct model_window *window, unsigned who);
/* Call this when any query takes its moment at node `who`, and judges expiry by `wall_ms`. */
void model_observe_moment(struct deep *deep, struct model_window *window, unsigned who,
                          time_ms wall_ms);
void model_allow(struct model_window *window, unsigned hash, uint32_t version);
void model_forget(struct model_window *window, unsigned hash);
/* Reports a violation unless the reply, which is no error, fits the window. */
void model_check(struct deep *deep, struct model_window *window, const struct model_query *query,
                 const struct resp_value *reply);
/* Reports a violation if the graphs have missed too many near keys in the history so far. */
void model_check_recall(struct deep *deep);

#endif
