/* The health verdict: from what this node sees and the others report, to a state and its problems.
 *
 * Judging makes no text, because it runs several times a second, also among a thousand nodes. */
#include "cluster/health.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "base/release.h"
#include <stdlib.h>

#define RECOVER "run eir-cli --cluster recover " HEALTH_ANY_ADDRESS

static const char start_node[] = "Start that node. If it is gone for good, " RECOVER;
static const char start_voters[] =
    "Start the missing nodes, or repair the network. If they are gone for good, " RECOVER;
static const char ends_by_itself[] = "Wait: this ends by itself";
static const char acknowledge[] =
    "Restore the data if you need them, then run CLUSTER ACKNOWLEDGE-LOSS";
static const char may_end[] = "If this lasts, " RECOVER;

/* Ranks health reports by how much they explain: a cause above a symptom above a warning. Of one
 * shard's reports, the one with the highest rank is shown. */
enum weight { WEIGHT_WARNING, WEIGHT_SYMPTOM, WEIGHT_CAUSE };

static const struct {
    const char *name;
    enum weight weight;
    /* In a problem's reason, %n stands for the node, %a for the awaited node, %t for the report's
     * text, and %s for the lost slots. */
    const char *reason;
    const char *remedy;
    /* The advice to the operator if the problem will end at a known time; NULL: use `remedy`. */
    const char *bounded_remedy;
    /* The problem's text if the node that reports it is also the node being waited for; NULL: use
     * `reason`. */
    const char *own_reason;
} rows[PROBLEM_KIND_COUNT] = {
    /* clang-format off */
    [PROBLEM_NOT_SERVING] = { "not-serving", WEIGHT_SYMPTOM, "Node %n says: %t", may_end },
    [PROBLEM_LOADING] = { "loading", WEIGHT_CAUSE, "Node %n is loading its data", ends_by_itself },
    [PROBLEM_CUT_OFF] = { "cut-off", WEIGHT_SYMPTOM,
        "Node %n does not reach a majority of the voters", start_voters },
    [PROBLEM_NO_LEASE] = { "no-lease", WEIGHT_SYMPTOM,
        "Primary %n has no lease: too few voters have renewed it", start_voters },
    [PROBLEM_SEES_DOWN] = { "sees-cluster-down", WEIGHT_SYMPTOM,
        "Node %n has just started or rejoined, or takes another primary for failed", may_end },
    [PROBLEM_AWAITS_LOADING] = { "awaits-loading", WEIGHT_CAUSE,
        "The shard of %n waits until node %a has loaded its data", ends_by_itself,
        .own_reason = "Node %n is loading its data" },
    [PROBLEM_AWAITS_NODE] = { "awaits-node", WEIGHT_CAUSE,
        "The shard of %n waits for node %a, which may have newer data", start_node,
        "Start that node, or wait: the shard will go on without its data",
        "A shard waits for its primary %n, which may have newer data" },
    [PROBLEM_DATA_LOST] = { "data-lost", WEIGHT_CAUSE,
        "No node in the shard of %n is known to have its data",
        "Restart its nodes with their files. To go on without those, " RECOVER, ends_by_itself },
    [PROBLEM_NO_FAILOVER] = { "no-failover", WEIGHT_CAUSE,
        "Node %a has the best data in the shard of %n, and may not take over",
        "To go on, " RECOVER, ends_by_itself },
    [PROBLEM_PROMOTES] = { "promotes", WEIGHT_CAUSE, "Node %a is taking over from %n", may_end,
        ends_by_itself, "Node %n is taking over" },
    [PROBLEM_NOT_REPLACED] = { "not-replaced", WEIGHT_SYMPTOM,
        "Primary %n is down, and is not replaced: %t", start_node, ends_by_itself },
    [PROBLEM_REFUSES_WRITES] = { "refuses-writes", WEIGHT_WARNING, "Node %n refuses writes: %t",
        NULL /* see refusal_remedy */ },
    [PROBLEM_CANNOT_SAVE] = { "cannot-save", WEIGHT_WARNING, "Node %n cannot write its files",
        "Check that node's disk and directory; its log has the error. If a snapshot has failed, "
        "run BGSAVE afterwards" },
    [PROBLEM_AOF_BEHIND] = { "aof-behind", WEIGHT_WARNING, "The AOF of node %n is %t behind",
        "Check that node's disk. Until it catches up, a power cut would lose those writes there" },
    [PROBLEM_STANDBY_STOPPED] = { "standby-stopped", WEIGHT_WARNING,
        "The standby has stopped copying the shard of %n, to keep writes that the active cluster "
        "has lost",
        "Promote the standby, or let it follow: run eir-cli --cluster standby status "
        HEALTH_ANY_ADDRESS },
    [PROBLEM_LACKS_MEMORY] = { "lacks-memory", WEIGHT_WARNING,
        "Replica %n has more data than its maxmemory allows",
        "Raise its maxmemory to that of its primary. After a failover it would evict keys or "
        "refuse writes" },
    [PROBLEM_NEARLY_FULL] = { "nearly-full", WEIGHT_WARNING,
        "Primary %n is nearly full of data that it cannot evict",
        "Delete keys, add memory or add a shard. " HEALTH_SEE_USAGE },
    [PROBLEM_NO_CLUSTER] = { "no-cluster", WEIGHT_CAUSE, "%t",
        "Form a cluster, or let this node join one" },
    [PROBLEM_REMOVED] = { "removed", WEIGHT_CAUSE, "Node %n was removed from the cluster",
        "Stop it for good, or start it with an empty directory to let it join again" },
    [PROBLEM_NOT_ADMITTED] = { "not-admitted", WEIGHT_CAUSE,
        "The other nodes do not admit node %n",
        "Give it their password or cluster-secret. If it was removed, start it with an empty "
        "directory" },
    [PROBLEM_DUPLICATE] = { "duplicate", WEIGHT_CAUSE,
        "The other nodes refuse node %n: another process has its id",
        "Stop it for good, or start it with an empty directory to let it join as a new node" },
    [PROBLEM_NO_QUORUM] = { "no-quorum", WEIGHT_CAUSE,
        "No quorum: a majority of the voters is not reachable", start_voters },
    [PROBLEM_UNASSIGNED] = { "unassigned", WEIGHT_CAUSE, "Some slots have no owner",
        "Unless that is intended, " RECOVER },
    [PROBLEM_PRIMARY_DOWN] = { "primary-down", WEIGHT_SYMPTOM,
        "Primary %n is down, and no replica has taken over", start_node },
    [PROBLEM_PRIMARY_UNHEARD] = { "primary-unheard", WEIGHT_SYMPTOM,
        "Primary %n has not answered yet", start_node },
    [PROBLEM_OUTDATED] = { "outdated", WEIGHT_WARNING,
        "Node %n is refused: it runs a release of Eir before " RELEASE_OLDEST_NAME,
        "Either upgrade to " RELEASE_OLDEST_NAME " first, or stop all nodes and start all with "
        "this release" },
    [PROBLEM_NODE_DOWN] = { "node-down", WEIGHT_WARNING, "Node %n is down",
        "Start that node, or replace it" },
    [PROBLEM_NODE_SUSPECTED] = { "node-suspected", WEIGHT_WARNING, "Node %n does not answer",
        "Check that node and the network" },
    [PROBLEM_NOT_REPLICATING] = { "not-replicating", WEIGHT_WARNING,
        "Replica %n does not replicate from its primary",
        "See eir_sync_error in its INFO, and check that it reaches its primary's client port" },
    [PROBLEM_SYNCING] = { "syncing", WEIGHT_WARNING, "Replica %n is still loading or syncing",
        "Wait. If full syncs repeat, its log says why" },
    [PROBLEM_NO_REPLICA] = { "no-replica", WEIGHT_WARNING, "Primary %n has no replica",
        "Add a node, or ask for no replicas with CLUSTER SCALE" },
    [PROBLEM_ANALYZERS_DIFFER] = { "analyzers-differ", WEIGHT_WARNING,
        "Nodes %n and %a cut or stem words differently, so a search may miss documents",
        "Give all nodes the same release and libraries. INFO search shows their versions" },
    [PROBLEM_LOSS] = { "loss", WEIGHT_WARNING, "The shard of slots %s has lost data", acknowledge },
    [PROBLEM_GIVEN_UP] = { "given-up", WEIGHT_WARNING,
        "The shard of slots %s has given up any data that only node %a had", acknowledge },
    /* clang-format on */
};

const char *health_state_name(enum health_state state)
{
    static const char *const names[] = { [HEALTH_SERVING] = "serving",
                                         [HEALTH_AT_RISK] = "at-risk",
                                         [HEALTH_PARTLY_DOWN] = "partly-down",
                                         [HEALTH_DOWN] = "down" };
    return names[state];
}

const char *problem_kind_name(enum problem_kind kind)
{
    return rows[kind].name;
}

bool problem_kind_refuses(enum problem_kind kind)
{
    return rows[kind].weight > WEIGHT_WARNING;
}

/* ---- problems ---- */

static void add(struct health *health, struct health_problem problem)
{
    size_t size = (health->problem_count + 1) * sizeof(problem);
    health->problems = memory_realloc(health->problems, size);
    health->problems[health->problem_count++] = problem;
}

static struct health_problem problem_of(enum problem_kind kind, ptrdiff_t slots, time_ms since_ms)
{
    return (struct health_problem){ .kind = kind,
                                    .refuses = problem_kind_refuses(kind),
                                    .slots = slots,
                                    .text = "",
                                    .since_ms = since_ms,
                                    .until_ms = TIME_NEVER };
}

static struct health_problem problem_seen(const struct health_facts *facts, size_t index,
                                          enum problem_kind kind)
{
    const struct health_node *node = &facts->nodes[index];
    struct health_problem problem =
        problem_of(kind, node->slot_count > 0 ? (ptrdiff_t)index : SLOTS_NONE, node->contact_ms);
    problem.node = node->name;
    return problem;
}

static struct health_problem problem_reported(const struct health_facts *facts, size_t index,
                                              const struct health_report *report)
{
    struct health_problem problem = problem_seen(facts, index, report->kind);
    problem.text = report->text;
    problem.since_ms = report->since_ms;
    problem.until_ms = report->until_ms;
    if (node_id_is_none(&report->awaited)) return problem;
    problem.awaited.id = report->awaited.hex;
    for (size_t i = 0; i < facts->node_count; i++)
        if (memcmp(facts->nodes[i].name.id, report->awaited.hex, NODE_ID_SIZE) == 0)
            problem.awaited = facts->nodes[i].name;
    return problem;
}

static struct health_problem problem_of_disk(const struct health_facts *facts, size_t index)
{
    struct health_problem problem = problem_seen(facts, index, PROBLEM_CANNOT_SAVE);
    problem.since_ms = facts->nodes[index].report->since_ms;
    return problem;
}

static enum problem_kind kind_reported(const struct health_node *node)
{
    return node->report != NULL ? node->report->kind : PROBLEM_NONE;
}

/* ---- one shard ---- */

bool problem_kind_is_of_shard(enum problem_kind kind)
{
    return kind >= PROBLEM_AWAITS_LOADING && kind <= PROBLEM_NOT_REPLACED;
}

/* Ties between two nodes' reports are broken by node id, since each node lists the others in
 * another order. */
static bool explains_more(const struct health_node *node, const struct health_node *other)
{
    const struct health_report *ours = node->report, *theirs = other->report;
    if (rows[ours->kind].weight != rows[theirs->kind].weight)
        return rows[ours->kind].weight > rows[theirs->kind].weight;
    if (other->slot_count > 0) return false;
    if ((ours->until_ms == TIME_NEVER) != (theirs->until_ms == TIME_NEVER))
        return ours->until_ms != TIME_NEVER;
    return memcmp(node->name.id, other->name.id, NODE_ID_SIZE) < 0;
}

/* Returns the problem of this primary's shard, or PROBLEM_NONE if the primary serves. While the
 * primary is reachable, its own health report overrides those of its replicas: a replica that
 * cannot reach it may itself be cut off. */
static struct health_problem judge_shard(const struct health_facts *facts, size_t index,
                                         bool is_all_down)
{
    const struct health_node *primary = &facts->nodes[index];
    enum problem_kind told = kind_reported(primary);
    /* Ignore a problem that the primary reports if it is only a symptom of a cluster-wide outage.
     * In an outage every primary reports that the cluster is down, or that it lacks voters or a
     * lease, and these reports would hide the root cause. */
    bool is_consequence =
        told == PROBLEM_SEES_DOWN
            ? is_all_down
            : facts->lacks_quorum && (told == PROBLEM_CUT_OFF || told == PROBLEM_NO_LEASE);
    const struct health_node *best = problem_kind_refuses(told) && !is_consequence ? primary : NULL;
    /* A primary whose health report has not arrived yet looks healthy, although it may be refusing
     * requests. So wait for its report before the cluster's state changes to "ok". */
    bool is_awaited = (primary->contact == CONTACT_UNHEARD && !facts->has_been_ok) ||
                      (primary->is_report_due && !facts->was_ok);
    if (best == NULL && primary->contact == CONTACT_HEARD && !is_awaited)
        return problem_seen(facts, index, PROBLEM_NONE);
    bool is_down = primary->contact >= CONTACT_CRASHED;
    time_ms since_ms = best != NULL ? best->report->since_ms : primary->contact_ms;
    for (size_t i = 0; i < facts->node_count; i++) {
        const struct health_node *node = &facts->nodes[i];
        if (node->primary != (ptrdiff_t)index || !problem_kind_is_of_shard(kind_reported(node)))
            continue;
        if (node->report->kind == PROBLEM_NOT_REPLACED && !is_down) continue;
        if (best == NULL || explains_more(node, best)) best = node;
    }
    if (best != NULL) {
        struct health_problem problem = problem_reported(facts, index, best->report);
        problem.since_ms = MIN(problem.since_ms, since_ms);
        return problem;
    }
    if (is_down) return problem_seen(facts, index, PROBLEM_PRIMARY_DOWN);
    return problem_seen(facts, index, is_awaited ? PROBLEM_PRIMARY_UNHEARD : PROBLEM_NONE);
}

const struct unacked_replica *health_find_unacked(const struct health_facts *facts, size_t index)
{
    const struct health_node *node = &facts->nodes[index];
    if (node->primary < 0) return NULL;
    const struct health_node *primary = &facts->nodes[node->primary];
    if (primary->report == NULL || primary->slot_count == 0) return NULL;
    return unacked_replicas_find(&primary->report->unacked, node->name.id);
}

enum problem_kind health_judge_replica(const struct health_facts *facts, size_t index)
{
    const struct health_node *node = &facts->nodes[index];
    const struct unacked_replica *unacked = health_find_unacked(facts, index);
    if (unacked == NULL || node->contact >= CONTACT_SILENT) return PROBLEM_NONE;
    return unacked->is_syncing || kind_reported(node) == PROBLEM_LOADING ? PROBLEM_SYNCING
                                                                         : PROBLEM_NOT_REPLICATING;
}

bool health_lacks_replica(const struct health_facts *facts, size_t index)
{
    const struct health_node *node = &facts->nodes[index];
    return facts->wants_replicas && node->slot_count > 0 && !node->has_replica;
}

static void judge_copies(const struct health_facts *facts, size_t index, struct health *health)
{
    const struct health_node *node = &facts->nodes[index];
    bool is_alone = health_lacks_replica(facts, index);
    enum problem_kind kind = is_alone ? PROBLEM_NO_REPLICA : health_judge_replica(facts, index);
    if (kind == PROBLEM_NONE) return;
    struct health_problem problem =
        is_alone ? problem_of(kind, (ptrdiff_t)index, node->lacking_ms)
                 : problem_of(kind, node->primary, health_find_unacked(facts, index)->since_ms);
    problem.node = node->name;
    add(health, problem);
}

/* ---- the whole ---- */

static bool has_lasted(const struct health_facts *facts, time_ms since_ms)
{
    return facts->now_ms - since_ms > facts->timeout_ms;
}

static void judge_shards(const struct health_facts *facts, bool is_all_down, struct health *health)
{
    bool has_lost_quorum = facts->lacks_quorum && has_lasted(facts, facts->quorum_ms);
    for (size_t i = 0; i < facts->node_count; i++) {
        const struct health_node *node = &facts->nodes[i];
        if (node->slot_count == 0) continue;
        struct health_problem problem = judge_shard(facts, i, is_all_down);
        if (problem.refuses) {
            add(health, problem);
            health->slots_refused += node->slot_count;
        }
        bool has_failed = node->contact == CONTACT_FAILED ||
                          (problem.refuses && has_lasted(facts, problem.since_ms));
        if (!has_failed && node->contact == CONTACT_SUSPECTED)
            health->slots_pfail += node->slot_count;
        else if (has_failed || has_lost_quorum)
            health->slots_fail += node->slot_count;
    }
}

/* Returns since when the whole cluster, including its healthy shards, refuses requests, or
 * TIME_NEVER. If full slot coverage is required, one primary's crash has that effect, but only once
 * it is marked FAIL, which can be a node timeout later. */
static time_ms find_all_down_ms(const struct health_facts *facts, unsigned unassigned)
{
    time_ms since_ms = facts->lacks_quorum ? facts->quorum_ms : TIME_NEVER;
    if (!facts->requires_full_coverage) return since_ms;
    if (unassigned > 0) since_ms = MIN(since_ms, facts->assigned_ms);
    for (size_t i = 0; i < facts->node_count; i++) {
        const struct health_node *node = &facts->nodes[i];
        if (node->slot_count > 0 && node->contact == CONTACT_FAILED)
            since_ms = MIN(since_ms, node->failed_ms);
    }
    return since_ms;
}

/* Returns when the latest health problem began, not counting a missing quorum. This is taken as the
 * time when the number of slots that refuse requests last changed. */
static time_ms find_last_refusal_ms(const struct health *health)
{
    time_ms since_ms = INT64_MIN;
    for (size_t i = 0; i < health->problem_count; i++)
        if (health->problems[i].kind != PROBLEM_NO_QUORUM)
            since_ms = MAX(since_ms, health->problems[i].since_ms);
    return since_ms;
}

static void judge_slots(const struct health_facts *facts, struct health *health)
{
    unsigned unassigned = health->slots_refused = SLOT_COUNT - health->slots_assigned;
    if (facts->lacks_quorum)
        add(health, problem_of(PROBLEM_NO_QUORUM, SLOTS_ALL, facts->quorum_ms));
    /* A node that knows no assigned slots normally reports "no cluster". But if it lacks a quorum,
     * it has found a cluster, and that report could lead someone to form a second one. */
    if (unassigned == SLOT_COUNT && !facts->lacks_quorum) {
        const struct health_node *me = facts->nodes;
        struct health_problem problem =
            problem_of(PROBLEM_NO_CLUSTER, SLOTS_ALL, facts->assigned_ms);
        problem.text =
            kind_reported(me) == PROBLEM_NOT_SERVING ? me->report->text : "No node has slots yet";
        add(health, problem);
    } else if (unassigned > 0 && unassigned < SLOT_COUNT) {
        add(health, problem_of(PROBLEM_UNASSIGNED, SLOTS_UNASSIGNED, facts->assigned_ms));
    }
    time_ms all_down_ms = find_all_down_ms(facts, unassigned);
    judge_shards(facts, all_down_ms != TIME_NEVER, health);
    health->since_ms = find_last_refusal_ms(health);
    if (all_down_ms == TIME_NEVER) return;
    bool adds_up = health->slots_refused == SLOT_COUNT && unassigned < SLOT_COUNT;
    health->since_ms = adds_up ? MIN(health->since_ms, all_down_ms) : all_down_ms;
    health->slots_refused = SLOT_COUNT;
}

/* Of the nodes with a known analyzer other than `unlike`, returns the one with the lowest id, which
 * is the same on every node; or NULL. */
static const struct health_node *find_analyzer(const struct health_facts *facts, uint32_t unlike)
{
    const struct health_node *lowest = NULL;
    for (size_t i = 0; i < facts->node_count; i++) {
        const struct health_node *node = &facts->nodes[i];
        if (node->analyzer == 0 || node->analyzer == unlike) continue;
        if (lowest == NULL || memcmp(node->name.id, lowest->name.id, NODE_ID_SIZE) < 0)
            lowest = node;
    }
    return lowest;
}

static void judge_analyzers(const struct health_facts *facts, struct health *health)
{
    const struct health_node *one = find_analyzer(facts, 0);
    const struct health_node *other = one != NULL ? find_analyzer(facts, one->analyzer) : NULL;
    if (other == NULL) return;
    struct health_problem problem =
        problem_of(PROBLEM_ANALYZERS_DIFFER, SLOTS_NONE, MAX(one->analyzer_ms, other->analyzer_ms));
    problem.node = one->name;
    problem.awaited = other->name;
    add(health, problem);
}

static void judge_risks(const struct health_facts *facts, struct health *health)
{
    for (size_t i = 0; i < facts->loss_count; i++) {
        const struct health_loss *loss = &facts->losses[i];
        enum problem_kind kind = loss->given_up.id != NULL ? PROBLEM_GIVEN_UP : PROBLEM_LOSS;
        struct health_problem problem = problem_of(kind, SLOTS_NONE, loss->since_ms);
        problem.lost = loss->slots;
        problem.awaited = loss->given_up;
        add(health, problem);
        health->loss_count++;
    }
    for (size_t i = 0; i < facts->node_count; i++) {
        const struct health_node *node = &facts->nodes[i];
        enum problem_kind told = kind_reported(node);
        if (node->is_outdated) {
            struct health_problem problem = problem_seen(facts, i, PROBLEM_OUTDATED);
            problem.refuses = health->slots_refused > 0;
            add(health, problem);
            continue;
        }
        if (node->contact >= CONTACT_CRASHED && node->slot_count == 0)
            add(health, problem_seen(facts, i, PROBLEM_NODE_DOWN));
        else if (node->contact == CONTACT_SILENT || node->contact == CONTACT_SUSPECTED)
            add(health, problem_seen(facts, i, PROBLEM_NODE_SUSPECTED));
        else if (told != PROBLEM_NONE && !problem_kind_refuses(told))
            add(health, problem_reported(facts, i, node->report));
        else if (told != PROBLEM_NONE && node->report->cannot_save)
            add(health, problem_of_disk(facts, i));
        judge_copies(facts, i, health);
    }
}

/* Whether cluster_state is "ok". An "ok" state survives a brief time in which some slots are not
 * served; otherwise every planned failover would turn it to "fail". But it does not turn to "ok"
 * during such a time, because a client that waits for "ok" is about to write. */
static bool is_ok(const struct health_facts *facts, const struct health *health)
{
    if (facts->is_refusing) return false;
    if (facts->lacks_quorum && (!facts->was_ok || has_lasted(facts, facts->quorum_ms)))
        return false;
    unsigned missing = facts->was_ok ? health->slots_fail : health->slots_refused;
    return facts->requires_full_coverage ? missing == 0 : missing < SLOT_COUNT;
}

static int compare_problems(const void *one, const void *other)
{
    const struct health_problem *a = one, *b = other;
    if (a->refuses != b->refuses) return b->refuses - a->refuses;
    /* A refused node looks like a partition, whose remedies would not help. */
    if ((a->kind == PROBLEM_OUTDATED) != (b->kind == PROBLEM_OUTDATED))
        return a->kind == PROBLEM_OUTDATED ? -1 : 1;
    /* Problems that concern no single node sort next. */
    if ((a->node.id == NULL) != (b->node.id == NULL)) return a->node.id == NULL ? -1 : 1;
    if (rows[a->kind].weight != rows[b->kind].weight)
        return (int)rows[b->kind].weight - (int)rows[a->kind].weight;
    if (a->kind != b->kind) return (int)a->kind - (int)b->kind;
    if (a->node.id == NULL) return (a->since_ms < b->since_ms) - (a->since_ms > b->since_ms);
    return memcmp(a->node.id, b->node.id, NODE_ID_SIZE);
}

/* Reports as the only problem that the members shut this node out. They tell such a node nothing,
 * so its other findings would be wrong: it would see no quorum, and advise recovering a healthy
 * cluster. */
static void judge_exclusion(const struct health_facts *facts, struct health *health)
{
    ensure(facts->nodes->report != NULL);
    struct health_problem problem =
        problem_of(facts->exclusion, SLOTS_NONE, facts->nodes->report->since_ms);
    problem.node = facts->nodes->name;
    add(health, problem);
    health->state = HEALTH_DOWN;
    health->since_ms = problem.since_ms;
    health->is_excluded = true;
}

void health_judge(const struct health_facts *facts, struct health *health)
{
    ensure(facts->node_count > 0);
    *health = (struct health){ 0 };
    for (size_t i = 0; i < facts->node_count; i++)
        health->slots_assigned += facts->nodes[i].slot_count;
    ensure(health->slots_assigned <= SLOT_COUNT);
    if (facts->exclusion != PROBLEM_NONE) {
        judge_exclusion(facts, health);
        return;
    }
    judge_slots(facts, health);
    /* A node without slots may refuse requests although the cluster serves. It then reports the
     * cluster as down, because that is what its clients see. */
    bool refuses_alone = facts->is_refusing && health->slots_refused == 0 &&
                         problem_kind_refuses(kind_reported(facts->nodes));
    if (refuses_alone) add(health, problem_reported(facts, 0, facts->nodes->report));
    judge_risks(facts, health);
    judge_analyzers(facts, health);
    if (health->problem_count > 1)
        qsort(health->problems, health->problem_count, sizeof(*health->problems), compare_problems);
    if (health->slots_refused == 0)
        health->since_ms = health->problem_count > 0 ? health->problems->since_ms : facts->now_ms;
    health->is_ok = is_ok(facts, health);
    health->state = refuses_alone || health->slots_refused == SLOT_COUNT ? HEALTH_DOWN
                    : health->slots_refused > 0                          ? HEALTH_PARTLY_DOWN
                    : health->problem_count > 0                          ? HEALTH_AT_RISK
                                                                         : HEALTH_SERVING;
    ensure(health->state == HEALTH_SERVING || health->problem_count > 0);
}

void health_fini(struct health *health)
{
    memory_free(health->problems);
}

/* ---- sentences ---- */

static void print_node(const struct event_node *node, struct buffer *into)
{
    if (node->host == NULL || node->host[0] == 0)
        buffer_printf(into, "%.40s", node->id != NULL ? node->id : "(unknown)");
    else
        buffer_printf(into, strchr(node->host, ':') != NULL ? "[%s]:%u" : "%s:%u", node->host,
                      node->port);
}

void health_print_slots(const struct slot_set *slots, unsigned range_count_max, struct buffer *into)
{
    unsigned slot = 0, first, last;
    for (unsigned count = 0; slot_set_next_range(slots, &slot, &first, &last); count++) {
        if (count == range_count_max) {
            buffer_append_text(into, ",...");
            return;
        }
        buffer_printf(into, "%s%u", count > 0 ? "," : "", first);
        if (last > first) buffer_printf(into, "-%u", last);
    }
}

static const char *reason_of(const struct health_problem *problem)
{
    const char *own = rows[problem->kind].own_reason;
    bool is_own = problem->node.id != NULL && problem->awaited.id != NULL &&
                  memcmp(problem->node.id, problem->awaited.id, NODE_ID_SIZE) == 0;
    return is_own && own != NULL ? own : rows[problem->kind].reason;
}

void problem_print_reason(const struct health_problem *problem, struct buffer *into)
{
    for (const char *at = reason_of(problem); *at != 0; at++) {
        if (*at != '%')
            buffer_append_byte(into, *at);
        else if (*++at == 't')
            buffer_append_text(into, problem->text);
        else if (*at == 's')
            health_print_slots(problem->lost, EVENT_RANGES_MAX, into);
        else
            print_node(*at == 'n' ? &problem->node : &problem->awaited, into);
    }
    /* The problem's description must not end with a full stop. Remove one that came from a quoted
     * error message. */
    if (into->size > 0 && into->data[into->size - 1] == '.') into->size--;
}

const char *refusal_remedy(const char *error)
{
    /* The first row applies whose `text` occurs in the error. */
    static const struct {
        const char *text, *remedy;
    } refusals[] = {
        { "OOM", HEALTH_MAKE_ROOM },
        { "MISCONF", HEALTH_CHECK_DISK },
        { "NOREPLICAS", "Start that node's replicas, or ask for fewer" },
        { "maxclients", "Raise maxclients, or close connections" },
        { "CLIENT PAUSE", "Wait for the pause to end, or send CLIENT UNPAUSE to that node" },
        { "BUSY", "Wait for the script, or send SCRIPT KILL or FUNCTION KILL to that node" },
    };
    for (size_t i = 0; i < COUNT_OF(refusals); i++)
        if (strstr(error, refusals[i].text) != NULL) return refusals[i].remedy;
    return "If that lasts, read that node's log";
}

const char *problem_remedy(const struct health_problem *problem)
{
    if (problem->kind == PROBLEM_REFUSES_WRITES) return refusal_remedy(problem->text);
    const char *bounded = rows[problem->kind].bounded_remedy;
    return problem->until_ms != TIME_NEVER && bounded != NULL ? bounded
                                                              : rows[problem->kind].remedy;
}

void health_print_summary(const struct health *health, struct buffer *into)
{
    if (health->problem_count == 0) {
        buffer_append_text(into, "All slots are served");
        return;
    }
    if (health->state == HEALTH_PARTLY_DOWN)
        buffer_printf(into, "%u %s not served. ", health->slots_refused,
                      health->slots_refused == 1 ? "slot is" : "slots are");
    else if (health->slots_refused > 0 && health->slots_assigned > 0)
        buffer_append_text(into, "The cluster is down. ");
    problem_print_reason(health->problems, into);
    size_t like_count = 0;
    for (size_t i = 1; i < health->problem_count; i++)
        like_count += health->problems[i].kind == health->problems->kind;
    if (like_count > 0) buffer_printf(into, " (and %zu more)", like_count);
}
