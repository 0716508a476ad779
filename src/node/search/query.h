/* What the files of the commands that read an index share.
 *
 *   query          the commands, and where they are answered
 *   query_steps    finding the index, reading the request, and running a slice
 *   coordinate     asking the shards for their parts, and replying with the merge
 *   paging         keeping a client's later pages on the same copies
 *   part           FT._PART, by which a shard gives its part
 *   cursors        the memory and the cursors of aggregations
 *   reply_*        the replies */
#ifndef EIR_NODE_SEARCH_QUERY_H
#define EIR_NODE_SEARCH_QUERY_H

#include "cluster/codec/types.h"
#include "node/search/commands.h"
#include "search/aggregate/aggregation.h"
#include "search/parts.h"

/* How a request is read and answered. The node that the client has reached decides it for all
 * shards, whose options may differ. */
struct query_style {
    unsigned default_dialect;
    time_ms timeout_ms; /* 0: none */
    bool is_flat;
    bool is_profiled;
    /* Only for 0.6: all members run this release. Otherwise a part must mean to each shard, and to
     * the node that merges, what it means to 0.6. That release never sets the flag in FT._PART. */
    bool all_upgraded;
};

/* ---- query_steps.c. A function that returns NULL has replied ---- */

/* FT.PROFILE is none of these: it carries one. */
enum query_command {
    READS_ROWS,
    READS_AGGREGATION,
    READS_TAGS,
    READS_INFO,
    READS_EXPLANATION,
    READS_NOTHING
};
enum query_command query_command_of(const struct call *call);
/* Whether the command needs only the definition and the figures of its index, and no documents. */
bool query_is_info(const struct call *call);
/* FT.HYBRID is an aggregation, with other arguments and another reply. */
static inline bool query_is_hybrid(const struct call *call)
{
    return strcmp(call->command->name, "ft.hybrid") == 0;
}
/* The kind of the parts with which shards answer the command. */
enum part_kind query_part_kind(const struct call *call);
/* Finds the call's index, if its client may read it. */
struct catalog_entry *query_find_index(struct call *call);
struct search_request *query_request_create(struct call *call,
                                            const struct search_definition *definition,
                                            const struct query_style *style);
/* A long query takes many slices' time to parse, so a transaction whose time is up begins no more
 * of them. False: the call is answered. */
bool query_may_parse(struct call *call);
/* Reads the call's request, and takes its TIMEOUT into `style`. With `page`, the run is for a part,
 * and that is set to the client's page. The run borrows `slots` (search/run.h). */
struct search_run *query_run_create(struct call *call, struct catalog_entry *entry,
                                    struct query_style *style, const uint8_t *slots,
                                    struct part_page *page);
/* Runs one slice, or in a transaction or script all of them. RUN_FAILED: the call is answered. */
enum run_state query_advance(struct call *call, struct search_run *run, time_ms timeout_ms);
/* Whether a call whose run is in this state should have a pause before its next slice. */
bool query_is_idle(const struct call *call, enum run_state state);
time_ms query_deadline_ms(const struct call *call, time_ms timeout_ms);

/* ---- coordinate.c ---- */

struct coordination;

struct coordination *coordination_create(const struct query_style *style, bool may_omit);
void coordination_destroy(struct coordination *coordination); /* NULL is allowed */
enum coordination_state {
    COORDINATION_ANSWERED,
    COORDINATION_SLEEPS,
    COORDINATION_PAUSES,
    COORDINATION_WORKS
};
enum coordination_state coordination_step(struct coordination *coordination, struct call *call);

struct shard_profile {
    struct node_id member;
    struct query_profile profile;
};
struct shard_profiles {
    const struct shard_profile *items; /* borrowed */
    size_t count;
};
/* The profiles of the parts that a profiled query was answered from. NULL has none. */
struct shard_profiles coordination_profiles(const struct coordination *coordination);

/* ---- paging.c. The copies are those of struct gather_request ---- */

/* For a later page, adds the copies of the earlier one. Returns the hash for paging_remember. */
uint64_t paging_recall(const struct call *call, struct buffer *copies);
void paging_remember(const struct call *call, uint64_t hash, struct bytes copies);

/* ---- part.c ----
 *
 *     FT._PART scope default-dialect timeout-ms flags statistics [windows] command index ...
 *
 * The scope is one of two words, or a struct slot_set of slots that the shard imports. */

#define PART_SCOPE_OWNED "owned" /* the slots that the shard has */
#define PART_SCOPE_WHOLE "whole" /* the same, if the index has one owner */
#define PART_ARGUMENTS   6       /* before the client's command, without the windows */
enum part_flag {
    PART_IS_FLAT = 1,
    PART_IS_PROFILED = 2,
    /* A shard whose result depends on statistics answers with only its own. It is then asked again,
     * with their sums. */
    PART_MAY_COUNT = 4,
    PART_ALL_UPGRADED = 8, /* Only for 0.6: it ignores this flag */
    /* Only for 0.6: the coordinator can read the time of a failure, whatever other members run. */
    PART_TAKES_FAILURE_TIME = 16,
    PART_HAS_WINDOWS = 32, /* a list of struct member_window follows the statistics */
};

/* The rows that a member is to send with their content. A number has its lowest byte first. */
struct member_window {
    struct node_id member;
    uint8_t is_imported; /* it is for the member's part of the slots that it imports */
    uint8_t from[4], to[4];
};

/* A part's `moves` are a list of these. */
struct part_move {
    uint8_t slot[2]; /* the lower byte first */
    struct node_id target;
};

/* ---- Replies ---- */

/* The reply with the rows of a run, while it takes several slices. */
struct rows_reply;
void rows_reply_destroy(struct rows_reply *reply); /* NULL is allowed */

/* What a shard sends of its rows. */
struct rows_part {
    struct query_part *head;
    struct part_window window; /* the rows that get their content */
    size_t size_max;           /* once those have so many bytes, no further one does */
};

/* The run must be done. With `part`, the reply is that part. False: the call has not been answered,
 * and must step the run and come again in its next slice. `*reply` is NULL at first. */
bool reply_search_rows(struct call *call, const struct search_run *run,
                       const struct query_style *style, const struct rows_part *part,
                       struct rows_reply **reply);
void reply_merged_rows(struct call *call, const struct merged_page *page, size_t width,
                       bool is_flat);
size_t reply_size_max(const struct call *call);
/* The same two for FT.TAGVALS. */
void reply_tags(struct call *call, const struct search_run *run, bool is_flat,
                struct query_part *part);
void reply_merged_tags(struct call *call, const struct merged_page *page, bool is_flat);
/* Replies with `count` rows of a finished aggregation. False: they are too large. */
bool reply_aggregated_rows(struct call *call, struct aggregation *aggregation, size_t first,
                           size_t count, bool is_flat);
/* With FT.HYBRID, this must follow those rows. */
void reply_execution_time(struct call *call, uint64_t elapsed_ns);
void reply_aggregated_part(struct call *call, const struct aggregation *aggregation,
                           const struct query_part *part);
/* What stands before and after `count` rows, each of which has `width` values in a flat reply. */
void reply_page_head(struct call *call, bool is_flat, uint64_t total, size_t count, size_t width);
void reply_page_tail(struct call *call, bool is_flat, uint64_t total);
void reply_explanation(struct call *call, const struct search_definition *definition,
                       const struct query_style *style);
/* Wraps the query's reply, which begins at `start`. */
void reply_profile(struct call *call, struct output_mark start, const struct query_profile *own,
                   struct shard_profiles shards, bool is_flat);

struct index_facts {
    const struct search_definition *definition;
    const struct bytes *aliases;
    size_t alias_count;
    struct catalog_stats stats;
};
void reply_index_info(struct call *call, const struct index_facts *facts);

#endif
