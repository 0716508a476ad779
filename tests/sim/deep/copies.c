/* Checks that the members of each in-sync set hold the data that synchronous clients have seen
 * (copies.h). */
#include "copies.h"

#include "cluster/consensus/in_sync_set.h"
#include "cluster/in_sync_view.h"
#include "linear.h"
#include "look.h"
#include "node/core/state.h"

/* After each reply, this many bytes at the end of the value that clients saw are compared with the
 * nodes' copies. After a commit, the whole value is compared. */
#define COMPARED_BYTES (8 * TOKEN_SIZE)

/* Maps a process, as the cluster's metadata identify it, to a simulated node and one run of that
 * node. */
struct run {
    struct process process;
    unsigned who;
    uint32_t incarnation;
};

struct copies {
    struct buffer runs; /* an array of `struct run`, one for each node process seen so far */
    uint32_t observed[DEEP_NODES_MAX];
    /* For each node, the number of its last process whose data files are lost. The files of all its
     * earlier processes are lost too. */
    uint32_t lost_until[DEEP_NODES_MAX];
    struct {
        unsigned count;
        struct run members[IN_SYNC_MAX];
    } sets[GROUP_COUNT];
};

void copies_init(struct deep *deep)
{
    deep->copies = memory_alloc_zero(sizeof(*deep->copies));
}

void copies_fini(struct deep *deep)
{
    if (deep->copies == NULL) return;
    buffer_fini(&deep->copies->runs);
    memory_free(deep->copies);
}

static struct run run_of(const struct copies *copies, const struct process *process)
{
    const struct run *runs = (const void *)copies->runs.data;
    for (size_t i = 0; i < copies->runs.size / sizeof(*runs); i++)
        if (runs[i].process.incarnation == process->incarnation &&
            node_id_equal(&runs[i].process.node, &process->node))
            return runs[i];
    ensure_unreachable();
}

node_set copies_living(const struct deep *deep, unsigned group)
{
    node_set living = 0;
    for (unsigned i = 0; i < deep->copies->sets[group].count; i++) {
        const struct run *run = &deep->copies->sets[group].members[i];
        if (deep->nodes[run->who].offload.is_empty) continue;
        if (deep_is_up(deep, run->who) && deep->nodes[run->who].incarnation == run->incarnation)
            living |= NODE_BIT(run->who);
    }
    return living;
}

bool copies_are_enough(struct deep *deep, unsigned primary)
{
    return (unsigned)__builtin_popcount(look_shard(deep, primary)) >= deep->options.sync_copies;
}

/* Returns the members of the in-sync set that have synced every write to disk and have not lost
 * those files since. */
static node_set with_disk(const struct deep *deep, unsigned group)
{
    node_set nodes = 0;
    for (unsigned i = 0; deep->options.syncs_always && i < deep->copies->sets[group].count; i++) {
        const struct run *run = &deep->copies->sets[group].members[i];
        if (run->incarnation > deep->copies->lost_until[run->who]) nodes |= NODE_BIT(run->who);
    }
    return nodes;
}

/* ---- what members hold ---- */

/* Checks that the in-sync nodes hold all data of this group of keys that clients have seen in
 * replies. No synchronous command is confirmed while a dead process is in the in-sync set. So a
 * node that has restarted with its disk must hold those data too, until the set drops or replaces
 * its old process. */
static void check_group(struct deep *deep, unsigned group, node_set among, size_t compared_max)
{
    node_set members = copies_living(deep, group) | with_disk(deep, group);
    for (node_set left = members & among; left != 0; left &= left - 1) {
        unsigned who = (unsigned)__builtin_ctz(left);
        /* offloads.c checks that an offloaded node gets the same data back. */
        if (!deep->nodes[who].has_loaded || node_is_offloaded(deep->nodes[who].node)) continue;
        for (unsigned key = group * KEYS_A_GROUP; key < (group + 1) * KEYS_A_GROUP; key++) {
            struct bytes value = look_value(deep, who, deep->ledger->keys[key]);
            if (linear_is_held(deep, key, value, compared_max)) continue;
            deep_violate(deep,
                         "not in sync: n%u is in the set; its %zu bytes of %s lack some of "
                         "the %zu that were shown",
                         who, value.size, deep->ledger->keys[key], linear_shown(deep, key).size);
        }
    }
}

void copies_check(struct deep *deep, unsigned group)
{
    check_group(deep, group, ALL_NODES, COMPARED_BYTES);
}

void copies_observe(struct deep *deep, unsigned who)
{
    const struct deep_node *shell = &deep->nodes[who];
    if (deep->copies == NULL) return;
    for (unsigned group = 0; group < GROUP_COUNT; group++)
        if (with_disk(deep, group) & NODE_BIT(who) && !(copies_living(deep, group) & NODE_BIT(who)))
            check_group(deep, group, NODE_BIT(who), COMPARED_BYTES);
    if (deep->copies->observed[who] == shell->incarnation) return;
    deep->copies->observed[who] = shell->incarnation;
    struct run run = { cluster_process(shell->node->cluster), who, shell->incarnation };
    buffer_append(&deep->copies->runs, bytes_of(&run, sizeof(run)));
}

/* Records which nodes a shard's recovery did not have to wait for: those outside its in-sync set.
 * The checker allows the loss of writes that only those nodes hold. */
static void note_recovery(struct deep *deep, unsigned group, struct run winner)
{
    node_set members = 0;
    for (unsigned i = 0; i < deep->copies->sets[group].count; i++) {
        const struct run *run = &deep->copies->sets[group].members[i];
        if (run->who == winner.who && run->incarnation == winner.incarnation) return;
        members |= NODE_BIT(run->who);
    }
    if (members != 0) deep->ledger->unawaited[group] |= ~(members | NODE_BIT(winner.who));
}

void copies_take_commit(struct deep *deep, const struct metadata *metadata)
{
    struct copies *copies = deep->copies;
    for (unsigned group = 0; copies != NULL && group < GROUP_COUNT; group++) {
        uint16_t owner = metadata->owners[deep->ledger->slots[group]];
        if (owner == NO_SHARD) continue;
        struct processes set;
        in_sync_set_read(metadata, &metadata->shards[owner], &set);
        ensure(set.count <= IN_SYNC_MAX);
        if (set.count == 1) note_recovery(deep, group, run_of(copies, &set.items[0]));
        copies->sets[group].count = set.count;
        for (unsigned i = 0; i < set.count; i++)
            copies->sets[group].members[i] = run_of(copies, &set.items[i]);
        check_group(deep, group, ALL_NODES, SIZE_MAX);
    }
    copies_note_end(deep);
}

/* ---- the end of the promise ---- */

void copies_note_end(struct deep *deep)
{
    for (unsigned group = 0; deep->copies != NULL && group < GROUP_COUNT; group++)
        if (deep->copies->sets[group].count > 0 && copies_living(deep, group) == 0 &&
            with_disk(deep, group) == 0)
            linear_excuse(deep, group, EXEMPT_NO_SET_MEMBER_KEPT_DATA);
}

void copies_note_lost_disk(struct deep *deep, unsigned who)
{
    if (deep->copies == NULL) return;
    deep->copies->lost_until[who] = deep->nodes[who].incarnation;
    copies_note_end(deep);
}
