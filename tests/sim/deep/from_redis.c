/* Moving in from Redis (docs/redis.md), without a cluster.
 *
 *      REDIS --+-- FIRST -- CHAINED        OLDER follows any of them
 *              '-- SECOND
 *
 * All five are Eir; their bytes are edited on the wire. REDIS sends snapshots in a version of
 * Redis, and deletes keys by DELEX. OLDER does not announce that it knows the writes of Redis, and
 * skips DELEX in silence. After restarts and broken links, one of the three others is promoted. The
 * invariants:
 *
 *   differs     a node that follows Eir and is in sync has exactly what was written
 *   full sync   the three continue under the promoted node by partial syncs
 *   AOF         in the end their AOFs hold no DELEX */
#include "from_redis.h"

#include "look.h"
#include "node/core/state.h"
#include "operator.h"
#include "repl/primary.h"
#include "repl/replica.h"
#include "trace.h"
#include <stdio.h>

enum { REDIS, FIRST, SECOND, CHAINED, OLDER, NODE_COUNT };

#define LOG_COUNT 8
#define STOP_MS   2000
/* The time allowed for replicas to get in sync. It exceeds the longest pause that a Valkey
 * replica makes between full syncs. */
#define SETTLE_MS 400000

struct move {
    struct deep *deep;
    struct prng prng;
    unsigned writer;
    /* The node that each node replicates; DEEP_NOBODY for the node that takes the writes. */
    unsigned primary_of[NODE_COUNT];
    struct buffer expected[LOG_COUNT];
    uint64_t write_count;
    unsigned fault_count;
};

static unsigned draw(struct move *move, unsigned bound)
{
    return (unsigned)prng_below(&move->prng, bound);
}

static void replace_all(struct buffer *bytes, const char *from, const char *to)
{
    size_t size = strlen(from);
    ensure(strlen(to) == size);
    for (char *at; (at = memmem(bytes->data, bytes->size, from, size)) != NULL;)
        memcpy(at, to, size);
}

static void edit_bytes(unsigned from, unsigned to, struct buffer *bytes)
{
    if (bytes->size == 0) return;
    if (from == REDIS) replace_all(bytes, "VALKEY080", "REDIS0012");
    if (from == OLDER) replace_all(bytes, "eir-re", "any-re"); /* the words that show Eir */
    if (to == OLDER) replace_all(bytes, "DELEX", "TOUCH");
}

static void follow(struct move *move, unsigned who, unsigned primary)
{
    struct deep *deep = move->deep;
    char target[64] = "no one";
    if (primary != DEEP_NOBODY)
        snprintf(target, sizeof(target), "%s 7000", deep->nodes[primary].ip);
    snprintf(deep->nodes[who].config, sizeof(deep->nodes[who].config),
             "cluster-enabled no\nrepl-backlog-size 1mb\naof-use-rdb-preamble %s\nreplicaof %s\n",
             draw(move, 2) == 0 ? "yes" : "no", target);
    move->primary_of[who] = primary;
    (void)operator_call(deep, who, "REPLICAOF %s", target);
}

/* Deletes the key on the Eir node that plays Redis, and replicates that as DELEX. The DELEX is
 * appended to the backlog directly, since no client command makes Eir replicate one. */
static void delete_as_redis(struct move *move, const char *key)
{
    (void)operator_call(move->deep, REDIS,
                        "EVAL \"redis.set_repl(redis.REPL_NONE) redis.call('DEL', KEYS[1])\" 1 %s",
                        key);
    struct bytes words[] = { BYTES("DELEX"), bytes_text(key) };
    backlog_append_command(move->deep->nodes[REDIS].node->backlog, 0, COUNT_OF(words), words);
    /* Make the node run a turn, in which it sends the DELEX in its backlog to its replicas. */
    (void)operator_call(move->deep, REDIS, "PING");
}

static void write_some(struct move *move)
{
    bool deletes = move->writer == REDIS && draw(move, 2) == 0;
    for (unsigned count = draw(move, 6); count > 0; count--) {
        unsigned index = draw(move, LOG_COUNT);
        char key[8], token[32];
        snprintf(key, sizeof(key), "k%u", index);
        snprintf(token, sizeof(token), "t%llu,", (unsigned long long)move->write_count++);
        if (deletes && draw(move, 2) == 0) {
            delete_as_redis(move, key);
            buffer_clear(&move->expected[index]);
        } else if (operator_call(move->deep, move->writer, "APPEND %s %s", key, token)) {
            buffer_append_text(&move->expected[index], token);
        }
        deep_run(move->deep, draw(move, 200));
    }
}

static bool is_in_sync(const struct move *move, unsigned who)
{
    const struct node *node = move->deep->nodes[who].node;
    const struct node *writer = move->deep->nodes[move->writer].node;
    if (node == NULL || !node->has_begun || node->is_stopping || writer == NULL) return false;
    if (who == move->writer) return true;
    struct replica_view view;
    replica_look(node->replica, &view);
    return view.state == REPLICA_CONNECTED &&
           backlog_lineage(node->backlog)->offset == backlog_lineage(writer->backlog)->offset;
}

static void compare(struct move *move, unsigned who)
{
    for (unsigned index = 0; index < LOG_COUNT; index++) {
        char key[8];
        snprintf(key, sizeof(key), "k%u", index);
        if (!bytes_equal(look_value(move->deep, who, key), buffer_bytes(&move->expected[index])))
            deep_violate(move->deep, "differs: %s at n%u", key, who);
    }
}

static void settle_and_compare(struct move *move)
{
    struct deep *deep = move->deep;
    deep_heal(deep);
    for (time_ms until_ms = deep->now_ms + SETTLE_MS; deep_violation(deep) == NULL;) {
        unsigned count = 0;
        for (unsigned who = FIRST; who < NODE_COUNT; who++) {
            deep_start(deep, who);
            count += is_in_sync(move, who);
        }
        if (count == NODE_COUNT - FIRST) break;
        if (deep->now_ms >= until_ms) deep_violate(deep, "unhealthy: a replica does not sync");
        deep_run(deep, 100);
    }
    for (unsigned who = FIRST; who < NODE_COUNT && deep_violation(deep) == NULL; who++)
        if (move->primary_of[who] != REDIS || who != OLDER) compare(move, who);
}

static void harm(struct move *move)
{
    struct deep *deep = move->deep;
    unsigned who = FIRST + draw(move, NODE_COUNT - FIRST), kind = draw(move, 7);
    if (who == move->writer) return;
    trace_note(deep, "FAULT %u at n%u", kind, who);
    move->fault_count++;
    if (kind == 0) deep_kill(deep, who);
    if (kind == 1) deep_power_off(deep, who);
    if (kind == 2) deep_terminate(deep, who);
    if (kind == 3) (void)operator_ask(deep, who, "CLIENT KILL TYPE primary");
    if (kind == 4) (void)operator_ask(deep, who, "BGREWRITEAOF");
    if (kind == 5) deep_cut(deep, ALL_NODES, NODE_BIT(who), CUT_DATA);
    if (kind == 6) deep_stop(deep, who, 1 + draw(move, STOP_MS - 1));
}

static void write_through_faults(struct move *move)
{
    for (unsigned round = 1 + draw(move, 5); round > 0; round--) {
        write_some(move);
        harm(move);
        write_some(move);
        if (deep_violation(move->deep) != NULL) return;
        if (draw(move, 2) == 0) settle_and_compare(move);
    }
    settle_and_compare(move);
}

/* Restarts the node that takes over from Redis. It then knows only from its files that Redis has
 * written its data. */
static void restart(struct move *move, unsigned who)
{
    struct deep *deep = move->deep;
    if (deep->options.has_aof && draw(move, 2) == 0) (void)operator_call(deep, who, "BGREWRITEAOF");
    deep_run(deep, 3000);
    if (!deep->options.has_aof) (void)operator_call(deep, who, "SAVE");
    deep_kill(deep, who);
    deep_start(deep, who);
    deep_run(deep, 500);
}

static uint64_t count_full_syncs(const struct move *move)
{
    uint64_t count = 0;
    for (unsigned who = FIRST; who < OLDER; who++)
        count += primary_counts(move->deep->nodes[who].node->primary)->sync_full;
    return count;
}

static void take_over(struct move *move)
{
    struct deep *deep = move->deep;
    unsigned heir = FIRST + draw(move, OLDER - FIRST);
    deep_kill(deep, REDIS);
    deep_run(deep, STOP_MS); /* let paused nodes resume, so that they get the next commands */
    /* Point the node that acts as Valkey (OLDER) at the dead Redis. It then causes no
     * full sync, which would spoil the count of full syncs after the takeover. */
    follow(move, OLDER, REDIS);
    deep_run(deep, 100);
    if (draw(move, 2) == 0) restart(move, heir);
    if (deep_violation(deep) != NULL) return;
    uint64_t full_syncs = count_full_syncs(move);
    follow(move, heir, DEEP_NOBODY);
    move->writer = heir;
    for (unsigned who = FIRST; who < OLDER; who++)
        if (who != heir && move->primary_of[who] == REDIS) follow(move, who, heir);
    write_some(move);
    deep_run(deep, 5000);
    if (deep_violation(deep) == NULL && count_full_syncs(move) != full_syncs)
        deep_violate(deep, "full sync: a current node was not continued");
    follow(move, OLDER, FIRST + draw(move, OLDER - FIRST));
}

struct aof_search {
    struct deep *deep;
    unsigned who;
};

static void check_aof_file(void *context, const char *name)
{
    const struct aof_search *search = context;
    char path[256];
    snprintf(path, sizeof(path), "appendonlydir/%s", name);
    struct bytes content = memory_disk_content(deep_disk(search->deep, search->who), path);
    if (content.size > 0 && memmem(content.data, content.size, "DELEX", 5) != NULL)
        deep_violate(search->deep, "AOF: DELEX is in %s of n%u", name, search->who);
}

static void check_aofs(struct deep *deep)
{
    deep_run(deep, 5000);
    for (unsigned who = FIRST; who < OLDER && deep->options.has_aof; who++) {
        struct aof_search search = { deep, who };
        struct disk *disk = memory_disk_disk(deep_disk(deep, who));
        enum err err = disk_list(disk, "appendonlydir", check_aof_file, &search);
        ensure(!err);
    }
}

static void add_nodes(struct move *move)
{
    struct deep *deep = move->deep;
    deep_add_node(deep, "cluster-enabled no\nrdbchecksum no\n");
    while (deep->node_count < NODE_COUNT)
        deep_add_node(deep, "cluster-enabled no\nrepl-backlog-size 1mb\n");
    deep_run(deep, 1000);
    move->primary_of[REDIS] = DEEP_NOBODY;
    /* Attach OLDER, the replica that acts as Valkey, before the others. It may then
     * receive Redis-only writes as commands, and skip them, while the other replicas get their
     * results in a snapshot. */
    follow(move, OLDER, draw(move, 2) == 0 ? REDIS : FIRST + draw(move, OLDER - FIRST));
    if (move->primary_of[OLDER] == REDIS) deep_run(deep, 2000);
    for (unsigned count = draw(move, 5); count > 0; count--) write_some(move);
    follow(move, FIRST, REDIS);
    follow(move, SECOND, REDIS);
    follow(move, CHAINED, FIRST);
}

void from_redis_run(const struct history_plan *plan, struct history_result *result)
{
    struct move move = { .writer = REDIS };
    prng_init(&move.prng, ~plan->seed);
    struct deep_options options = { .seed = plan->seed,
                                    .node_timeout_ms = 5000,
                                    .silence_timeout_ms = 2000,
                                    .trace = plan->trace };
    options.has_aof = draw(&move, 2) == 0;
    options.saves = draw(&move, 2) == 0;
    struct deep *deep = move.deep = deep_create(&options);
    deep->edit_bytes = edit_bytes;
    add_nodes(&move);
    settle_and_compare(&move);
    if (deep_violation(deep) == NULL && draw(&move, 4) > 0) write_through_faults(&move);
    if (deep_violation(deep) == NULL) take_over(&move);
    if (deep_violation(deep) == NULL) write_through_faults(&move);
    if (deep_violation(deep) == NULL) check_aofs(deep);

    *result = (struct history_result){ .digest = deep->digest, .episodes = move.fault_count };
    result->counts.acknowledged = move.write_count;
    if (deep_violation(deep) != NULL)
        snprintf(result->why, sizeof(result->why), "[%lld ms] %s",
                 (long long)(deep->now_ms - DEEP_START_MS), deep_violation(deep));
    for (unsigned index = 0; index < LOG_COUNT; index++) buffer_fini(&move.expected[index]);
    deep_destroy(deep);
}
