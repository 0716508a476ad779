/* Simulated restores of a backup (restoring.h). The restoring tool's connections bypass the
 * simulated network, as the simulated operator's do.
 *
 * Each restore has a number, which is the value of every key in its backup. The backup has two
 * files, each responsible for half of the slots. Both files hold all keys, but with a different
 * value outside their own slots. */
#include "restoring.h"

#include "cluster/view.h"
#include "ledger.h"
#include "look.h"
#include "node/core/state.h"
#include "node/restore/restore.h"
#include "operator.h"
#include "persist/snapshot.h"
#include "resp/reply.h"
#include "trace.h"
#include <stdio.h>

#define PARTS       2
#define PIECES      3 /* each part of the backup is sent in this many pieces */
#define RUNS_MAX    4096
#define PATIENCE_MS 8000
#define FINISH_MS   120000

/* The steps of a restore. Each is taken at every primary before the next begins. */
enum step {
    STEP_CLOSE,
    STEP_FLUSH,
    STEP_PART,
    STEP_DATA = STEP_PART + PARTS,
    STEP_END = STEP_DATA + PARTS * PIECES,
    STEP_SEAL = STEP_END + PARTS,
    STEP_AWAIT_LOADED,
    STEP_OPEN,
    STEP_AWAIT_OPEN,
    STEP_IDLE,
};

struct target {
    unsigned who;
    uint32_t incarnation;
    connection_number connection;
    struct slot_set slots;
};

struct restoring {
    unsigned wanted; /* how many more restores must succeed */
    unsigned run_count;
    /* The restore's run number, its current step, and the index of the target node whose turn it
     * is. */
    unsigned run, step, at;
    bool is_waiting; /* the restore waits for the current target's reply */
    time_ms deadline_ms;
    struct target targets[DEEP_NODES_MAX];
    unsigned target_count;
    struct buffer parts[PARTS];
    /* For each run of the restore: whether it has begun to open the shards to clients. */
    bool is_committed[RUNS_MAX];
    uint64_t finished, failed;
};

void restoring_create(struct deep *deep)
{
    deep->restoring = memory_alloc_zero(sizeof(*deep->restoring));
    deep->restoring->step = STEP_IDLE;
    deep_schedule(deep, 1, DEEP_RESTORING_TURN);
}

void restoring_destroy(struct deep *deep)
{
    for (unsigned i = 0; deep->restoring != NULL && i < PARTS; i++)
        buffer_fini(&deep->restoring->parts[i]);
    memory_free(deep->restoring);
}

void restoring_begin(struct deep *deep)
{
    deep->restoring->wanted = (unsigned)prng_between(&deep->prng, 1, 2);
}

bool restoring_is_due(const struct deep *deep)
{
    return deep->restoring != NULL && deep->restoring->wanted > 0;
}

uint64_t restoring_finished(const struct deep *deep)
{
    return deep->restoring->finished;
}

uint64_t restoring_failed(const struct deep *deep)
{
    return deep->restoring->failed;
}

static const struct restore_mark *mark_at(const struct deep *deep, unsigned who)
{
    return &engine_permit(deep->nodes[who].node->engine)->restore_mark;
}

/* --- the backup --- */

static const char *key_name(const struct deep *deep, unsigned group, unsigned index)
{
    return deep->ledger->keys[group * KEYS_A_GROUP + index];
}

struct buffer_sink {
    struct sink sink;
    struct buffer *buffer;
};

static enum err write_to_buffer(struct sink *sink, struct bytes bytes)
{
    buffer_append(CONTAINER_OF(sink, struct buffer_sink, sink)->buffer, bytes);
    return ERR_NONE;
}

static void write_part(struct deep *deep, unsigned part)
{
    struct restoring *restoring = deep->restoring;
    struct keyspace *keyspace = keyspace_create(
        &(struct keyspace_options){ .database_count = 1, .values = value_rules_preset });
    for (unsigned i = 0; i < GROUP_COUNT * KEYS_A_GROUP; i++) {
        char value[16];
        unsigned group = i / KEYS_A_GROUP;
        const char *name = key_name(deep, group, i % KEYS_A_GROUP);
        snprintf(value, sizeof(value), "r%u",
                 deep->ledger->slots[group] % PARTS == part ? restoring->run : 0);
        struct key key = keyspace_key(keyspace, 0, bytes_text(name));
        keyspace_put_string(keyspace, &(struct access){ 0 }, &key, bytes_text(value), PUT_PLAIN);
    }
    struct buffer_sink sink = { { .write = write_to_buffer }, &restoring->parts[part] };
    struct snapshot_options options = {
        .version = SNAPSHOT_VERSION, .has_checksum = true, .has_keys = true, .server_version = "9"
    };
    struct snapshot_error error;
    buffer_clear(sink.buffer);
    enum err err = snapshot_write(&sink.sink, keyspace, &options, &error);
    ensure(err == ERR_NONE);
    keyspace_destroy(keyspace);
}

/* Counts how many keys of `group`, a set of test keys in one slot, node `who` has. Sets `*run` to
 * the number of the restore that wrote the last of them. */
static unsigned count_keys(struct deep *deep, unsigned who, unsigned group, uint64_t *run)
{
    unsigned count = 0;
    for (unsigned i = 0; i < KEYS_A_GROUP; i++) {
        struct bytes value = look_value(deep, who, key_name(deep, group, i));
        count += value.size > 0 && number_parse_unsigned(bytes_from(value, 1), run);
    }
    return count;
}

/* --- the checks --- */

static connection_number connect_to(struct deep *deep, unsigned who)
{
    struct deep_node *shell = &deep->nodes[who];
    struct endpoint_names names = { .remote_ip = "127.0.0.1", .local_ip = "127.0.0.1" };
    return node_accept(shell->node, CONNECTION_CLIENT, &names, node_shell_clock(deep, shell));
}

static void feed(struct deep *deep, unsigned who, struct node_input input)
{
    if (node_shell_runs(&deep->nodes[who])) node_shell_turn(deep, &deep->nodes[who], &input, 1);
}

/* A node that a restore has closed to clients must refuse reads. The check uses DBSIZE, which is
 * never redirected. */
static void check_refusal(struct deep *deep, unsigned who)
{
    struct deep_node *shell = &deep->nodes[who];
    struct node_input input = { .type = NODE_RECEIVED,
                                .connection = connect_to(deep, who),
                                .bytes = BYTES("DBSIZE\r\n") };
    feed(deep, who, input);
    if (!node_shell_runs(shell)) return;
    struct buffer reply = { 0 };
    const struct output *output = node_output(shell->node, input.connection);
    if (output != NULL) output_copy(output, &reply);
    if (reply.size > 0 && reply.data[0] != '-' && restore_mark_is_closed(mark_at(deep, who)))
        deep_violate(deep, "partial restore: n%u is closed, and answers a read", who);
    buffer_fini(&reply);
    feed(deep, who, (struct node_input){ .type = NODE_CLOSED, .connection = input.connection });
}

static void check_open_node(struct deep *deep, unsigned who)
{
    for (unsigned group = 0; group < GROUP_COUNT; group++) {
        uint64_t run = 0;
        unsigned count = count_keys(deep, who, group, &run);
        if (count == 0) continue;
        if (!deep->restoring->is_committed[run])
            deep_violate(deep, "partial restore: n%u is open with keys of unfinished run %llu", who,
                         (unsigned long long)run);
        else if (count < KEYS_A_GROUP &&
                 !exempt_if(EXEMPT_MOVE_BY_KEYS, deep->ledger->moves_by_keys))
            deep_violate(deep, "partial restore: n%u is open with %u keys of slot %u", who, count,
                         deep->ledger->slots[group]);
    }
}

static void check_nodes(struct deep *deep)
{
    for (unsigned who = 0; who < deep->node_count; who++) {
        const struct deep_node *shell = &deep->nodes[who];
        if (!node_shell_runs(shell) || !shell->node->has_begun) continue;
        if (!restore_mark_is_closed(mark_at(deep, who)))
            check_open_node(deep, who);
        else if (prng_chance(&deep->prng, 1, 20))
            check_refusal(deep, who);
    }
}

static void check_complete(struct deep *deep, unsigned who, const struct slot_set *slots)
{
    for (unsigned group = 0; group < GROUP_COUNT; group++) {
        uint64_t run = 0;
        unsigned slot = deep->ledger->slots[group];
        if (!slot_set_has(slots, slot)) continue;
        if (count_keys(deep, who, group, &run) < KEYS_A_GROUP || run != deep->restoring->run)
            deep_violate(deep, "incomplete restore: n%u lacks slot %u of run %u", who, slot,
                         deep->restoring->run);
    }
}

/* Call this when a primary reports that its restore is complete. Checks that the primary and its
 * replicas have all of the restored keys. A replica that the primary has marked FAIL is exempt. */
static void check_copies(struct deep *deep, const struct target *target)
{
    const struct cluster *cluster = deep->nodes[target->who].node->cluster;
    check_complete(deep, target->who, &target->slots);
    for (unsigned who = 0; who < deep->node_count; who++) {
        if (!(look_replicas(deep, target->who) & NODE_BIT(who)) || !look_is_attached(deep, who))
            continue;
        ptrdiff_t index = cluster_peer_find(cluster, &deep->nodes[who].id);
        if (index <= 0 || cluster_peer_primary(cluster, (size_t)index) != 0) continue;
        struct cluster_peer_view view;
        cluster_peer_view(cluster, (size_t)index, &view);
        if (!exempt_if(EXEMPT_FAILED_REPLICA_IN_RESTORE, view.flags & NODE_FAIL))
            check_complete(deep, who, &target->slots);
    }
}

/* --- the tool --- */

static bool is_alive(const struct deep *deep, const struct target *target)
{
    const struct deep_node *shell = &deep->nodes[target->who];
    return shell->node != NULL && shell->incarnation == target->incarnation;
}

static void end_run(struct deep *deep, const char *failure)
{
    struct restoring *restoring = deep->restoring;
    trace_note(deep, "restore %u, step %u: %s", restoring->run, restoring->step,
               failure != NULL ? failure : "finished");
    for (unsigned i = 0; i < restoring->target_count; i++) {
        const struct target *target = &restoring->targets[i];
        if (is_alive(deep, target))
            feed(deep, target->who,
                 (struct node_input){ .type = NODE_CLOSED, .connection = target->connection });
    }
    restoring->step = STEP_IDLE;
    restoring->is_waiting = false;
    restoring->wanted -= failure == NULL;
    ++*(failure == NULL ? &restoring->finished : &restoring->failed);
}

static bool find_targets(struct deep *deep, struct restore_mark *marks)
{
    struct restoring *restoring = deep->restoring;
    struct slot_set covered = { { 0 } };
    unsigned sum = 0;
    restoring->target_count = 0;
    for (unsigned who = 0; who < deep->node_count; who++) {
        const struct deep_node *shell = &deep->nodes[who];
        if (!node_shell_runs(shell) || shell->membership != MEMBER || !look_is_primary(deep, who))
            continue;
        const struct slot_set *slots = cluster_peer_slots(shell->node->cluster, 0);
        if (slot_set_is_empty(slots) && !restore_mark_is_closed(mark_at(deep, who))) continue;
        sum += slot_set_count(slots);
        for (size_t i = 0; i < sizeof(covered.bits); i++) covered.bits[i] |= slots->bits[i];
        marks[restoring->target_count] = *mark_at(deep, who);
        restoring->targets[restoring->target_count++] =
            (struct target){ .who = who, .incarnation = shell->incarnation, .slots = *slots };
    }
    return sum == SLOT_COUNT && slot_set_count(&covered) == SLOT_COUNT;
}

static void begin_run(struct deep *deep)
{
    struct restoring *restoring = deep->restoring;
    struct restore_mark marks[DEEP_NODES_MAX];
    if (restoring->run_count + 1 == RUNS_MAX || !find_targets(deep, marks)) return;
    bool must_open = restore_marks_judge(marks, restoring->target_count) == RESTORE_MUST_OPEN;
    restoring->run = must_open ? (unsigned)marks[0].run : ++restoring->run_count;
    restoring->step = must_open ? STEP_OPEN : STEP_CLOSE;
    restoring->at = 0;
    restoring->deadline_ms = deep->now_ms + PATIENCE_MS;
    if (must_open && !restoring->is_committed[restoring->run])
        deep_violate(deep, "partial restore: run %u is finished unready", restoring->run);
    for (unsigned part = 0; part < PARTS; part++) write_part(deep, part);
    for (unsigned i = 0; i < restoring->target_count; i++)
        restoring->targets[i].connection = connect_to(deep, restoring->targets[i].who);
}

static void write_request(const struct restoring *restoring, const struct target *target,
                          struct buffer *into)
{
    unsigned step = restoring->step, number = restoring->run;
    struct slot_set slots = target->slots;
    char text[NUMBER_TEXT_MAX];
    struct bytes argv[5] = { BYTES("LOADBACKUP"), step == STEP_SEAL ? BYTES("SEAL") : BYTES("OPEN"),
                             BYTES_EMPTY, bytes_of(&slots, sizeof(slots)), BYTES("FORCE") };
    size_t argc = 3;
    if (step == STEP_CLOSE) {
        argv[1] = BYTES("CLOSE");
        argc = 5;
    } else if (step == STEP_FLUSH && restoring->run % 2 == 0) {
        argv[0] = BYTES("FLUSHALL"); /* eir-cli 0.3 empties a node for a restore with FLUSHALL */
        argc = 1;
    } else if (step == STEP_FLUSH) {
        argv[1] = BYTES("FLUSH");
        argc = 2;
    } else if (step < STEP_DATA) {
        argv[1] = BYTES("PART");
        argc = 4;
        number = step - STEP_PART;
        for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
            if (slot % PARTS != number) slot_set_remove(&slots, slot);
    } else if (step < STEP_END) {
        argv[1] = BYTES("DATA");
        argc = 4;
        number = (step - STEP_DATA) % PARTS;
        struct bytes part = buffer_bytes(&restoring->parts[number]);
        size_t piece = (step - STEP_DATA) / PARTS, from = part.size * piece / PIECES;
        argv[3] = bytes_of(part.data + from, part.size * (piece + 1) / PIECES - from);
    } else if (step < STEP_SEAL) {
        argv[1] = BYTES("END");
        number = step - STEP_END;
    }
    argv[2] = bytes_of(text, number_print(number, text));
    resp_write_command(into, argc, argv);
}

static void advance(struct deep *deep)
{
    struct restoring *restoring = deep->restoring;
    restoring->is_waiting = false;
    restoring->deadline_ms = deep->now_ms + PATIENCE_MS;
    if (++restoring->at < restoring->target_count) return;
    restoring->at = 0;
    if (++restoring->step == STEP_OPEN) restoring->is_committed[restoring->run] = true;
    if (restoring->step == STEP_IDLE) end_run(deep, NULL);
}

static void await_copies(struct deep *deep, const struct target *target)
{
    struct restoring *restoring = deep->restoring;
    const struct node *node = deep->nodes[target->who].node;
    bool is_loaded = restoring->step == STEP_AWAIT_LOADED;
    struct restore_mark mark = { is_loaded ? RESTORE_LOADED : RESTORE_OPEN, restoring->run,
                                 restoring->run };
    if (node_is_replica(node) || !restore_mark_equal(&mark, mark_at(deep, target->who))) {
        end_run(deep, "a failover");
    } else if (is_loaded && memcmp(&target->slots, cluster_peer_slots(node->cluster, 0),
                                   sizeof(target->slots)) != 0) {
        end_run(deep, "other slots");
    } else if (strcmp(restore_waits_for(node), "none") == 0) {
        if (is_loaded) check_copies(deep, target);
        advance(deep);
    }
}

static void take_reply(struct deep *deep, const struct target *target)
{
    struct node *node = deep->nodes[target->who].node;
    const struct output *output = node_output(node, target->connection);
    if (output == NULL || output->size == 0 ||
        node_sendable(node, target->connection) < output->size)
        return;
    struct buffer reply = { 0 };
    output_copy(output, &reply);
    node_sent(node, target->connection, reply.size);
    reply.data[reply.size - 2] = '\0';
    if (reply.data[0] == '-')
        end_run(deep, reply.data);
    else
        advance(deep);
    buffer_fini(&reply);
}

static void work(struct deep *deep)
{
    struct restoring *restoring = deep->restoring;
    const struct target *target = &restoring->targets[restoring->at];
    if (!is_alive(deep, target) || deep->now_ms > restoring->deadline_ms) {
        end_run(deep, "no answer");
    } else if (prng_chance(&deep->prng, 1, restoring->step >= STEP_OPEN ? 30 : 400)) {
        end_run(deep, "interrupted");
    } else if (!node_shell_runs(&deep->nodes[target->who])) {
        return;
    } else if (restoring->step == STEP_AWAIT_LOADED || restoring->step == STEP_AWAIT_OPEN) {
        await_copies(deep, target);
    } else if (restoring->is_waiting) {
        take_reply(deep, target);
    } else {
        struct buffer request = { 0 };
        write_request(restoring, target, &request);
        restoring->is_waiting = true;
        feed(deep, target->who,
             (struct node_input){ .type = NODE_RECEIVED,
                                  .connection = target->connection,
                                  .bytes = buffer_bytes(&request) });
        buffer_fini(&request);
    }
}

/* Whether a restore keeps some primary closed to clients. This may also be because a shard has
 * restarted from a snapshot that it saved during the restore. */
static bool has_closed_owner(struct deep *deep)
{
    node_set owners = look_owners(deep);
    for (unsigned who = 0; who < deep->node_count; who++)
        if (owners & NODE_BIT(who) && restore_mark_is_closed(mark_at(deep, who))) return true;
    return false;
}

void restoring_turn(struct deep *deep)
{
    struct restoring *restoring = deep->restoring;
    if (restoring->wanted == 0 && has_closed_owner(deep)) restoring->wanted = 1;
    if (restoring->step != STEP_IDLE)
        work(deep);
    else if (restoring->wanted > 0 && prng_chance(&deep->prng, 1, 10))
        begin_run(deep);
    check_nodes(deep);
    deep_schedule(deep, prng_between(&deep->prng, 1, 25), DEEP_RESTORING_TURN);
}

/* --- the audit --- */

static bool is_done(struct deep *deep)
{
    return deep->restoring->wanted == 0;
}

static bool has_whole_run(struct deep *deep, unsigned who)
{
    return mark_at(deep, who)->stage == RESTORE_OPEN &&
           mark_at(deep, who)->run == deep->restoring->run;
}

static void await_rest(struct deep *deep)
{
    if (!deep_run_until(deep, is_done, FINISH_MS) && deep_violation(deep) == NULL)
        deep_violate(deep, "no restore: it fails in a healed cluster");
    if (deep_violation(deep) != NULL || !operator_heal(deep)) return;
    if (!deep_run_until(deep, look_is_at_rest, FINISH_MS) && deep_violation(deep) == NULL)
        deep_violate(deep, "no recovery: replicas do not catch up after a restore");
}

/* Checks the data of the shards that have a record of the restore (the restore mark), and returns
 * whether all shards have one. A shard lacks it if all its nodes have lost their data, or if it got
 * its slots after the restore. */
static bool check_marked_shards(struct deep *deep)
{
    bool are_all_marked = true;
    for (unsigned who = 0; who < deep->node_count && deep_violation(deep) == NULL; who++) {
        if (deep->nodes[who].membership != MEMBER) continue;
        unsigned primary = look_is_primary(deep, who) ? who : look_primary_of(deep, who);
        const struct slot_set *slots = cluster_peer_slots(deep->nodes[primary].node->cluster, 0);
        if (slot_set_is_empty(slots)) continue;
        if (!restore_mark_equal(mark_at(deep, who), mark_at(deep, primary)))
            deep_violate(deep, "diverged: n%u and its primary differ in the restore mark", who);
        if (has_whole_run(deep, primary))
            check_complete(deep, who, slots);
        else
            are_all_marked = false;
    }
    return are_all_marked;
}

void restoring_audit(struct deep *deep)
{
    await_rest(deep);
    /* Do not check the restored data if an operator has reassigned a slot by force, because that
     * loses the slot's keys. */
    bool was_forced =
        exempt_if(EXEMPT_SLOT_TAKEN_BY_FORCE, deep->ledger->forced_group != GROUP_COUNT);
    deep->ledger->forced_group = GROUP_COUNT;
    if (deep_violation(deep) != NULL || (!was_forced && check_marked_shards(deep))) return;
    deep->restoring->wanted = 1;
    await_rest(deep);
    if (deep_violation(deep) == NULL && !check_marked_shards(deep))
        deep_violate(deep, "incomplete restore: a shard lacks the mark without a fault");
}
