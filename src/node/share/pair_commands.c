/* The changes of the cluster's role in a pair (cluster/consensus/pair.h): those of CLUSTER STANDBY,
 * and those that a node proposes by itself. Each is computed from the newest record, and committed
 * only if the shared items have not changed meanwhile. */
#include "base/memory.h"
#include "base/number.h"
#include "cluster/group/pair_record.h"
#include "cluster/view.h"
#include "node/bus/nodes_conf.h"
#include "node/core/permit.h"
#include "node/repl/follow.h"
#include "node/repl/source.h"
#include "node/share/internal.h"

#define NO_PAIR "ERR The cluster is not in that pair"

const char *share_why_no_pair(const struct node *node)
{
    if (cluster_shared_metadata(node->cluster) == NULL)
        return "is not in consensus mode (see cluster-consensus), or a node has not joined it yet";
    if (node->follow->source.port != 0) return "replicates a source: see CLUSTER CUTOVER";
    for (size_t i = 1; i < cluster_peer_count(node->cluster); i++) {
        struct cluster_peer_view peer;
        cluster_peer_view(node->cluster, i, &peer);
        if (peer.has_answered && !peer.is_eir) return "has a member that runs Valkey";
    }
    return NULL;
}

bool share_decides_pair_alone(const struct node *node)
{
    return cluster_shared_metadata(node->cluster) == NULL &&
           !cluster_awaits_metadata(node->cluster) &&
           cluster_peer_slot_count(node->cluster, 0) == SLOT_COUNT;
}

static bool save_alone(struct node *node, const struct pair_record *pair)
{
    struct pair_record old = *cluster_pair(node->cluster);
    cluster_set_pair(node->cluster, pair);
    bool is_saved = nodes_conf_save(node);
    if (!is_saved) cluster_set_pair(node->cluster, &old);
    source_review(node);
    permit_refresh(node);
    return is_saved;
}

static void put_pair(struct proposal *proposal, const struct pair_record *pair)
{
    struct buffer text = { 0 };
    pair_print(pair, &text);
    shared_items_put(&proposal->change, SHARED_OPTION, BYTES(SHARED_PAIR), buffer_bytes(&text));
    buffer_fini(&text);
    /* A standby gets its functions with its data. Once it is active, it begins to share those. */
    if (pair->role == PAIR_STANDBY)
        shared_change_clear(&proposal->change, proposal->base, SHARED_LIBRARY);
    else
        shared_change_remove(&proposal->change, SHARED_OPTION, BYTES(SHARED_PAIR_SLOTS));
}

/* ---- CLUSTER STANDBY: each function edits the record, or returns an error ---- */

static bool is_named(const struct pair_record *pair, struct bytes id)
{
    return bytes_equal(id, bytes_of(pair->id.hex, NODE_ID_SIZE));
}

static const char *edit_pair(struct node *node, const struct bytes *words, struct pair_record *pair)
{
    struct pair_record old = *pair;
    bool is_active = bytes_is_word(words[1], "active");
    if (!is_active && !bytes_is_word(words[1], "standby")) return "ERR syntax error";
    if (!node_id_parse(words[0], &pair->id)) return "ERR The id must have 40 hex digits";
    if (!pair_parse_address(words[2], words[3], pair)) return "ERR Invalid host or port";
    /* Within a pair only the address changes. The generations decide the roles. */
    if (is_named(&old, words[0])) return old.role == PAIR_NONE ? "ERR That pair has ended" : NULL;
    bool replaces_standby = is_active && old.role == PAIR_ACTIVE && old.port == pair->port &&
                            strcmp(old.host, pair->host) == 0;
    if (old.role != PAIR_NONE && !replaces_standby)
        return "ERR The cluster is in another pair. End that first";
    pair->role = is_active ? PAIR_ACTIVE : PAIR_STANDBY;
    pair->generation = 1;
    pair->mark = crc64(0, words[0]) | 1;
    return NULL;
}

static const char *edit_yield(struct node *node, const struct bytes *words,
                              struct pair_record *pair)
{
    uint64_t generation;
    if (!is_named(pair, words[0])) return NO_PAIR;
    if (!pair_is_copied(pair) || !number_parse_unsigned(words[1], &generation) ||
        generation != pair->generation)
        return "ERR The cluster is not active at that generation";
    pair->role = PAIR_YIELDING;
    return NULL;
}

/* A frozen node may read the order long after its sender has given up, and nobody would then
 * redirect the clients. */
static const char *edit_yield_until(struct node *node, const struct bytes *words,
                                    struct pair_record *pair)
{
    int64_t until_wall_ms;
    if (!number_parse(words[2], &until_wall_ms)) return "ERR Invalid deadline";
    if (node->clock.wall_ms > until_wall_ms) return "ERR The order has arrived after its deadline";
    return edit_yield(node, words, pair);
}

/* The other cluster may have reached the next generation by a switch. Of two promotions the later
 * one wins, as far as the clocks tell. */
static const char *edit_promote(struct node *node, const struct bytes *words,
                                struct pair_record *pair)
{
    if (pair->role == PAIR_NONE) return "ERR The cluster is in no pair";
    pair->role = PAIR_ACTIVE;
    pair->generation = MAX(pair->generation + 2, (uint64_t)node->clock.wall_ms);
    pair->mark = prng_next(&node->prng) | 1;
    return NULL;
}

static const char *edit_end(struct node *node, const struct bytes *words, struct pair_record *pair)
{
    if (pair->revision == 0 || !is_named(pair, words[0])) return NO_PAIR;
    pair->role = PAIR_NONE;
    return NULL;
}

static const struct edit {
    const char *name;
    size_t word_count;
    const char *(*run)(struct node *node, const struct bytes *words, struct pair_record *pair);
    bool allows_writes;
} edits[] = {
    { "pair", 5, edit_pair, false },
    { "yield", 3, edit_yield, false },
    { "yield", 4, edit_yield_until, false },
    { "promote", 1, edit_promote, true },
    { "end", 2, edit_end, true },
};

static const struct edit *find_edit(const struct share_command *command)
{
    for (size_t i = 0; i < COUNT_OF(edits); i++)
        if (command->word_count == edits[i].word_count &&
            bytes_is_word(command->words[0], edits[i].name))
            return &edits[i];
    return NULL;
}

/* The node applies a commit a moment after it has learnt of it. */
static struct pair_record newest_pair(const struct node *node, const struct proposal *proposal)
{
    struct pair_record committed = shared_pair(proposal->base);
    const struct pair_record *kept = cluster_pair(node->cluster);
    return kept->revision > committed.revision ? *kept : committed;
}

static void compute_edit(struct node *node, const struct share_command *command,
                         struct proposal *proposal)
{
    struct pair_record pair = newest_pair(node, proposal);
    const struct edit *edit = find_edit(command);
    ensure(edit != NULL);
    /* A Valkey member would accept writes in any role. */
    const char *unfit = edit->allows_writes ? NULL : share_why_no_pair(node);
    const char *error = edit->run(node, command->words + 1, &pair);
    pair.revision++;
    if (error != NULL)
        buffer_printf(&proposal->reply, "-%s", error);
    else if (unfit != NULL)
        buffer_printf(&proposal->reply, "-ERR The cluster %s", unfit);
    else
        put_pair(proposal, &pair);
}

static void edit_alone(struct call *call, const struct edit *edit)
{
    struct node *node = node_of(call);
    struct pair_record pair = *cluster_pair(node->cluster);
    const char *error = edit->run(node, call->argv + 3, &pair);
    pair.revision++;
    if (error == NULL && !save_alone(node, &pair)) error = "ERR nodes.conf cannot be saved";
    if (error != NULL)
        reply_error(call, error);
    else
        reply_ok(call);
}

void share_run_pair(struct call *call)
{
    struct share_command model = { .compute = compute_edit,
                                   .setting = SHARED_PAIR,
                                   .words = call->argv + 2,
                                   .word_count = call->argc - 2 };
    const struct edit *edit = find_edit(&model);
    if (edit == NULL)
        reply_syntax_error(call);
    else if (share_decides_pair_alone(node_of(call)) && edit->allows_writes)
        edit_alone(call, edit);
    else if (!share_is_shared(node_of(call), SHARED_PAIR) || !share_take(call, &model))
        reply_error(call, "ERR A pair of clusters needs consensus mode");
}

/* ---- a node's own proposals ---- */

static bool is_slot_map(struct bytes text)
{
    struct pair_slots *map = memory_alloc(sizeof(*map));
    bool is_valid = pair_slots_parse(text, map);
    memory_free(map);
    return is_valid;
}

static void compute_own(struct node *node, const struct share_command *command,
                        struct proposal *proposal)
{
    struct pair_record pair = { .revision = 0 };
    (void)pair_parse(command->words[0], &pair);
    uint64_t committed = shared_pair(proposal->base).revision;
    struct bytes slot_map = command->words[1];
    if (pair.revision > committed)
        put_pair(proposal, &pair);
    else if (pair.revision == committed && is_slot_map(slot_map))
        shared_items_put(&proposal->change, SHARED_OPTION, BYTES(SHARED_PAIR_SLOTS), slot_map);
    else
        buffer_append_text(&proposal->reply, "-ERR Another change came first");
}

void share_propose_pair(struct node *node, const struct pair_record *pair, struct bytes slot_map)
{
    if (share_decides_pair_alone(node)) {
        (void)save_alone(node, pair);
        return;
    }
    LIST_EACH(&share_of(node)->commands, struct share_command, command, link)
    if (command->compute == compute_own) return;
    struct buffer text = { 0 };
    pair_print(pair, &text);
    struct bytes words[] = { buffer_bytes(&text), slot_map };
    share_queue(node, &(struct share_command){ .compute = compute_own,
                                               .setting = SHARED_PAIR,
                                               .words = words,
                                               .word_count = COUNT_OF(words),
                                               .size = text.size + slot_map.size });
    buffer_fini(&text);
}
