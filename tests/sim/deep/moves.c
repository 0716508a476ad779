/* Faults during slot migration: one of the nodes involved suffers a failure, such as a kill or a
 * network cut, at one step of the move.
 *
 * A *point* is a number that encodes the step (trap.h), the node and the kind of failure. A sweep
 * tries all points. */
#include "faults.h"

#include "client.h"
#include "cluster/view.h"
#include "commits.h"
#include "copies.h"
#include "keyspace/keyspace.h"
#include "ledger.h"
#include "look.h"
#include "node/core/state.h"
#include "node/core/switches.h"
#include "operator.h"
#include "query_model.h"
#include "restoring.h"
#include "trace.h"
#include "trap.h"

#define SLOTS_MOVED_MAX 1500
#define MOVE_MS         30000
/* A fault strikes at a random step below this number, which is about the length of a slot move. If
 * the move ends earlier, there is no fault. */
#define STEPS_DRAWN 36

enum victim { SOURCE, TARGET, SOURCE_REPLICA, TARGET_REPLICA, LEADER, VICTIM_COUNT };

struct move {
    unsigned group, slot;
    unsigned nodes[VICTIM_COUNT];
    bool is_by_keys;
    bool takes_all; /* the move takes every slot of the source */
    enum victim victim;
    struct trap trap;
};

static void set_trap(struct deep *deep, struct move *move, unsigned point)
{
    bool has_consensus = deep->wants_consensus;
    unsigned victims = has_consensus ? VICTIM_COUNT : LEADER;
    unsigned steps = STEPS_DRAWN + (has_consensus ? deep->node_count : 0);
    if (point == POINT_ANY)
        point = (unsigned)prng_below(&deep->prng, (uint64_t)steps * victims * HARM_COUNT);
    move->nodes[LEADER] = TRAP_LEADER;
    move->victim = (enum victim)(point / HARM_COUNT % victims);
    struct trap *trap = &move->trap;
    *trap = (struct trap){ .slot = move->slot,
                           .steps_left = point / HARM_COUNT / victims,
                           .harm = (enum harm)(point % HARM_COUNT),
                           .victim = move->nodes[move->victim] };
    /* A write acknowledged by the source or the target of a slot move may by now exist only on the
     * other of the two, so a fault on either may lose it. Such writes are safe only if a consensus
     * commit decides the move. */
    if (!has_consensus || move->is_by_keys)
        trap->partners = NODE_BIT(move->nodes[SOURCE]) | NODE_BIT(move->nodes[TARGET]);
    trace_note(deep, "slot %u moves from n%u to n%u; %s of n%d at step %u", move->slot,
               move->nodes[SOURCE], move->nodes[TARGET], harm_name(trap->harm), (int)trap->victim,
               trap->steps_left);
    trap_set(deep, trap);
}

/* ---- CLUSTER MIGRATESLOTS ---- */

static bool order_migration(struct deep *deep, const struct move *move)
{
    unsigned source = move->nodes[SOURCE];
    struct node *node = deep->nodes[source].node;
    struct buffer ranges = { 0 };
    for (unsigned slot = move->takes_all ? 0 : move->slot; slot < SLOT_COUNT;) {
        unsigned end = cluster_slot_run_end(node->cluster, slot);
        unsigned most = MAX(cluster_peer_slot_count(node->cluster, 0) / 4, 1);
        if (!move->takes_all) end = MIN(end, slot + MIN(most, SLOTS_MOVED_MAX));
        if (cluster_slot_owners(node->cluster)[slot] == 0)
            buffer_printf(&ranges, " %u %u", slot, end - 1);
        slot = move->takes_all ? end : SLOT_COUNT;
    }
    node->debug->slot_iterators_miss = deep->options.snapshot_iterators_miss;
    /* Slow the snapshot down. Simulated work takes no time, so otherwise no write would ever arrive
     * while a snapshot is being taken. */
    operator_ask(deep, source, "CONFIG SET rdb-key-save-delay 3000 repl-compression %s",
                 prng_chance(&deep->prng, 1, 2) ? "yes" : "no");
    const char *reply =
        operator_ask(deep, source, "CLUSTER MIGRATESLOTS SLOTSRANGE%.*s NODE %.40s",
                     (int)ranges.size, ranges.data, ID_OF(deep, move->nodes[TARGET]));
    buffer_fini(&ranges);
    return reply[0] == '+';
}

static bool is_struck_or_over(struct deep *deep)
{
    return trap_is_gone(deep) || look_is_healthy(deep);
}

static void migrate_slots(struct deep *deep, struct move *move)
{
    /* A refused MIGRATESLOTS is a violation, except in runs that restore backups: a node must
     * refuse the command during a restore. */
    if (!order_migration(deep, move) && !deep->options.restores)
        deep_violate(deep, "no move: MIGRATESLOTS is refused");
    deep_run_until(deep, is_struck_or_over, MOVE_MS);
}

/* ---- key by key ---- */

/* Returns the name of a slot's key number `i`, or NULL if the source lacks that key. The hashes of
 * --queries follow the ledger's keys. */
static const char *find_key(struct deep *deep, unsigned source, unsigned group, unsigned i,
                            struct hash_name *name)
{
    if (i < KEYS_A_GROUP) {
        const char *key = deep->ledger->keys[group * KEYS_A_GROUP + i];
        return look_value(deep, source, key).size > 0 ? key : NULL;
    }
    unsigned hash = group * HASHES_A_GROUP + i - KEYS_A_GROUP;
    *name = model_name(deep, hash);
    return model_version_at(deep, source, hash) != VERSION_ABSENT ? name->text : NULL;
}

/* Migrates a slot key by key, and stops at any error, as `--cluster reshard` does. With
 * `is_repair`, MIGRATE gets REPLACE, as in `--cluster fix`. */
static bool migrate_keys(struct deep *deep, const struct move *move, unsigned source,
                         unsigned target, bool is_repair)
{
    unsigned slot = move->slot;
    deep->ledger->moves_by_keys = deep->ledger->was_split[move->group] = true;
    if (!operator_call(deep, target, "CLUSTER SETSLOT %u IMPORTING %.40s", slot,
                       ID_OF(deep, source)) ||
        !operator_call(deep, source, "CLUSTER SETSLOT %u MIGRATING %.40s", slot,
                       ID_OF(deep, target)))
        return false;
    for (unsigned i = 0; i < KEYS_A_GROUP + (deep->options.has_queries ? HASHES_A_GROUP : 0); i++) {
        deep_run(deep, prng_between(&deep->prng, 0, 10));
        if (!deep_is_up(deep, source)) return false;
        struct hash_name name;
        const char *key = find_key(deep, source, move->group, i, &name);
        if (key == NULL) continue;
        if (!operator_call(deep, source, "MIGRATE %s 7000 \"\" 0 5000 %s KEYS %s",
                           deep->nodes[target].ip, is_repair ? "REPLACE" : "", key))
            return false;
    }
    const char *id = ID_OF(deep, target);
    if (!operator_call(deep, source, "CLUSTER COUNTKEYSINSLOT %u", slot) ||
        strcmp(deep->answer.data, ":0\r\n") != 0 ||
        !operator_call(deep, target, "CLUSTER SETSLOT %u NODE %.40s", slot, id))
        return false;
    /* An error from this SETSLOT is ignored: a source that has lost its last slot may be a replica
     * by now, and replicas refuse the command. */
    operator_call(deep, source, "CLUSTER SETSLOT %u NODE %.40s", slot, id);
    return true;
}

static unsigned primary_now(struct deep *deep, unsigned who)
{
    return look_is_primary(deep, who) ? who : look_primary_of(deep, who);
}

static bool is_open_at(struct deep *deep, unsigned who, unsigned slot)
{
    struct slot_view view;
    cluster_slot_view(deep->nodes[who].node->cluster, slot, &view);
    return view.state != SLOT_STABLE;
}

/* Finishes an interrupted slot move. If the source still owns the slot and no restore is due, its
 * keys are migrated to the target. Otherwise CLUSTER SETSLOT STABLE ends the move at both nodes. */
static void repair_open_slot(struct deep *deep, const struct move *move)
{
    for (int tries = 0; tries < 5 && operator_heal(deep); tries++) {
        unsigned owner = look_owner(deep, move->slot);
        unsigned source = primary_now(deep, move->nodes[SOURCE]);
        unsigned target = primary_now(deep, move->nodes[TARGET]);
        /* Move no keys if the restore of a backup is due. The restore waits until the slot is no
         * longer migrating, and will replace the slot's keys. */
        if (owner == source && source != target && !restoring_is_due(deep)) {
            /* Wait before a retry: the migration's target may still mark a node that has just
             * returned as FAIL. */
            if (tries > 0) deep_run(deep, 100);
            migrate_keys(deep, move, source, target, true);
            continue;
        }
        if (!is_open_at(deep, source, move->slot) && !is_open_at(deep, target, move->slot)) return;
        operator_call(deep, source, "CLUSTER SETSLOT %u STABLE", move->slot);
        operator_call(deep, target, "CLUSTER SETSLOT %u STABLE", move->slot);
    }
    deep_violate(deep, "no move: slot %u stays open", move->slot);
}

/* ---- the kinds ---- */

static bool has_primary(struct deep *deep, unsigned shard)
{
    for (unsigned who = 0; who < deep->node_count; who++)
        if (shard & NODE_BIT(who) && look_is_primary(deep, who)) return true;
    return false;
}

/* If the target of a slot migration was killed and its replica has keys of the slot, checks that
 * the target's shard gets a new primary, even if that shard owns no slot yet. */
static void expect_successor(struct deep *deep, const struct move *move)
{
    unsigned replica = move->nodes[TARGET_REPLICA];
    if (move->victim != TARGET || move->trap.harm != HARM_KILL || replica == DEEP_NOBODY) return;
    if (deep->wants_consensus && !commits_survive(deep, NODE_BIT(move->nodes[TARGET]))) return;
    if (keyspace_slot_count(deep->nodes[replica].node->keyspace, 0, move->slot) == 0) return;
    if (!deep_await(deep, has_primary, look_shard(deep, replica), MOVE_MS))
        deep_violate(deep, "no service: nobody replaces the importing n%u", move->nodes[TARGET]);
}

static void play_move(struct deep *deep, struct episode *episode, struct move move, unsigned target)
{
    move.group = episode->group;
    move.slot = episode->slot;
    move.is_by_keys &= ledger_database(deep->ledger->keys[move.group * KEYS_A_GROUP]) == 0;
    move.nodes[SOURCE] = episode->primary;
    move.nodes[TARGET] = target;
    move.nodes[SOURCE_REPLICA] = harm_draw_node(deep, look_replicas(deep, episode->primary));
    move.nodes[TARGET_REPLICA] = harm_draw_node(deep, look_replicas(deep, target));
    clients_hurry(deep, 250);
    deep_run(deep, 80);
    /* Skip the move if the target was a spare, and has become a replica meanwhile. */
    if (!look_is_primary(deep, target)) return;
    set_trap(deep, &move, episode->point);
    if (move.is_by_keys) {
        migrate_keys(deep, &move, episode->primary, target, false);
        deep_run_until(deep, is_struck_or_over, MOVE_MS);
    } else {
        migrate_slots(deep, &move);
    }
    trap_remove(deep);
    episode->is_past_last_step = !move.trap.has_struck;
    if (!move.trap.has_struck && look_owner(deep, move.slot) != target && !deep->options.restores)
        deep_violate(deep, "no move: slot %u does not reach n%u, without a fault", move.slot,
                     target);
    if (move.trap.has_struck) deep_run(deep, harm_draw_duration(deep));
    if (move.trap.has_struck && move.is_by_keys) expect_successor(deep, &move);
    if (move.is_by_keys) repair_open_slot(deep, &move);
}

/* Picks a primary with slots, other than `source`, as the target of a slot move. Returns
 * DEEP_NOBODY if the move could leave too few voters for an election. */
static unsigned draw_target(struct deep *deep, unsigned source, bool takes_all)
{
    node_set others = look_owners(deep) & ~NODE_BIT(source);
    for (unsigned who = 0; who < deep->node_count && deep->options.sync_copies > 0; who++)
        if (!copies_are_enough(deep, who)) others &= ~NODE_BIT(who);
    bool is_last = takes_all || cluster_peer_slot_count(deep->nodes[source].node->cluster, 0) == 1;
    bool needs_owners = is_last && !deep->options.has_consensus;
    return needs_owners && __builtin_popcount(others) < 3 ? DEEP_NOBODY
                                                          : harm_draw_node(deep, others);
}

static void move_to_owner(struct deep *deep, struct episode *episode, struct move move)
{
    unsigned target = draw_target(deep, episode->primary, move.takes_all);
    if (target != DEEP_NOBODY) play_move(deep, episode, move, target);
}

void fault_move_slots(struct deep *deep, struct episode *episode)
{
    move_to_owner(deep, episode, (struct move){ .is_by_keys = false });
}

void fault_move_keys(struct deep *deep, struct episode *episode)
{
    move_to_owner(deep, episode, (struct move){ .is_by_keys = true });
}

void fault_scale_in(struct deep *deep, struct episode *episode)
{
    move_to_owner(deep, episode, (struct move){ .takes_all = true });
}

unsigned fault_draw_target(struct deep *deep, const struct episode *episode)
{
    return draw_target(deep, look_owner(deep, episode->slot), false);
}

void fault_begin_move(struct deep *deep, const struct episode *episode, unsigned target)
{
    struct move move = { .slot = episode->slot, .nodes[TARGET] = target };
    move.nodes[SOURCE] = look_owner(deep, episode->slot);
    clients_hurry(deep, 250);
    if (target != DEEP_NOBODY) order_migration(deep, &move);
}

/* Other migrations run at the same time, maybe between the same nodes or in a circle. */
void fault_crossing_moves(struct deep *deep, struct episode *episode)
{
    node_set sources = NODE_BIT(episode->primary);
    struct move moves[3] = { { .slot = episode->slot, .nodes[SOURCE] = episode->primary } };
    clients_hurry(deep, 250);
    deep_run(deep, 80);
    for (size_t i = 0; i < COUNT_OF(moves); i++) {
        struct move *move = &moves[i];
        if (i > 0) move->slot = deep->ledger->slots[prng_below(&deep->prng, GROUP_COUNT)];
        unsigned source = move->nodes[SOURCE] = look_owner(deep, move->slot);
        move->nodes[TARGET] = draw_target(deep, source, false);
        if (move->nodes[TARGET] != DEEP_NOBODY) order_migration(deep, move);
        sources |= NODE_BIT(source);
    }
    deep_run(deep, prng_between(&deep->prng, 0, 80));
    enum harm harm = harm_draw(deep);
    harm_apply(deep, harm, harm_draw_node(deep, look_owners(deep)));
    if (deep->ledger->failed != 0 && !deep->wants_consensus) ledger_excuse(deep, sources);
    deep_run(deep, harm_draw_duration(deep));
}

/* Scale-out: a new primary with a replica gets its first slots. */
static void move_to_new_shard(struct deep *deep, struct episode *episode, struct move move)
{
    if (!deep->wants_consensus && draw_target(deep, episode->primary, false) == DEEP_NOBODY) return;
    unsigned primary = operator_start_node(deep);
    operator_introduce(deep, primary);
    unsigned replica = operator_start_node(deep);
    operator_introduce(deep, replica);
    for (unsigned count = 2; count < deep->options.sync_copies; count++) {
        unsigned further = operator_start_node(deep);
        operator_introduce(deep, further);
        if (operator_heal(deep)) operator_replicate(deep, further, primary);
    }
    /* Attach the new replica to the new primary, and give up if they do not end in those roles.
     * With cluster-seeds, either node may have joined another shard that lacked a replica. */
    if (!operator_heal(deep) || !operator_replicate(deep, replica, primary)) return;
    if (!operator_heal(deep) || !look_is_primary(deep, primary)) return;
    if (!copies_are_enough(deep, primary)) return;
    episode->primary = look_owner(deep, episode->slot);
    /* There is nothing to move if the planner has already given the slot to the new shard. */
    if (episode->primary == primary) return;
    play_move(deep, episode, move, primary);
}

void fault_first_slot(struct deep *deep, struct episode *episode)
{
    move_to_new_shard(deep, episode, (struct move){ .is_by_keys = false });
}

void fault_first_keys(struct deep *deep, struct episode *episode)
{
    move_to_new_shard(deep, episode, (struct move){ .is_by_keys = true });
}

/* ---- scripts with queries ---- */

static void cut_source_at_commit(struct deep *deep, void *context)
{
    const struct episode *episode = context;
    if (commits_primary(deep, episode->group) == episode->primary) return;
    deep_cut(deep, ALL_NODES, NODE_BIT(episode->primary), CUT_BUS);
    deep->watch = NULL;
}

static bool is_unwatched(struct deep *deep)
{
    return deep->watch == NULL;
}

/* The source of a migration hears of the commit after all other nodes, which meanwhile ask it for
 * its remaining slots. It must not count the moved ones. */
void fault_undecided_source(struct deep *deep, struct episode *episode)
{
    /* The leader would be the first to know. */
    while (episode->primary == commits_leader(deep)) {
        episode->group = (episode->group + 1) % GROUP_COUNT;
        episode->slot = deep->ledger->slots[episode->group];
        episode->primary = look_owner(deep, episode->slot);
    }
    fault_begin_move(deep, episode, fault_draw_target(deep, episode));
    deep->watch = cut_source_at_commit;
    deep->watch_context = episode;
    deep_run_until(deep, is_unwatched, MOVE_MS);
    deep->watch = NULL;
    clients_hurry(deep, 600);
    deep_run(deep, 600);
}

static void write_first_hash(struct deep *deep, const struct move *move, uint32_t version)
{
    struct buffer write = { 0 };
    model_print_write(deep, move->group * HASHES_A_GROUP, version, &write);
    operator_call(deep, move->nodes[SOURCE], "%.*s", (int)write.size, write.data);
    buffer_fini(&write);
}

/* A key stays on both nodes, as when the reply to MIGRATE is lost, and then changes at the
 * source. */
void fault_key_on_both_nodes(struct deep *deep, struct episode *episode)
{
    unsigned source = episode->primary, target = fault_draw_target(deep, episode);
    struct move move = { episode->group, episode->slot, { [SOURCE] = source, [TARGET] = target } };
    struct hash_name name = model_name(deep, move.group * HASHES_A_GROUP);
    clients_pause(deep, true);
    deep_run(deep, 200);
    write_first_hash(deep, &move, 1);
    deep->ledger->moves_by_keys = deep->ledger->was_split[move.group] = true;
    operator_call(deep, target, "CLUSTER SETSLOT %u IMPORTING %.40s", move.slot,
                  ID_OF(deep, source));
    operator_call(deep, source, "CLUSTER SETSLOT %u MIGRATING %.40s", move.slot,
                  ID_OF(deep, target));
    ledger_excuse(deep, NODE_BIT(source));
    operator_call(deep, source, "MIGRATE %s 7000 %s 0 5000 COPY", deep->nodes[target].ip,
                  name.text);
    write_first_hash(deep, &move, 2);
    clients_focus(deep, (move.group + 1) % GROUP_COUNT); /* or they might delete the key at once */
    clients_pause(deep, false);
    clients_hurry(deep, 500);
    deep_run(deep, 500);
    repair_open_slot(deep, &move);
}
