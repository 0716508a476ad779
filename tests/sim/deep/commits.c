/* Watches the metadata commits of all simulated nodes, and checks their invariants (commits.h). */
#include "commits.h"

#include "cluster/consensus/in_sync_set.h"
#include "cluster/group_view.h"
#include "cluster/view.h"
#include "copies.h"
#include "ledger.h"
#include "node/core/state.h"
#include "situations.h"
#include "trace.h"

struct commit {
    struct metadata_group group;
    struct consensus_value *value; /* owned; the committed metadata and voters */
};

/* The shard and the primary that own a group of keys. */
struct holding {
    uint64_t first_epoch; /* the config epoch with which the primary got the keys; 0: unknown */
    struct node_id shard;
    node_set members;
    unsigned primary;
};

struct commits {
    struct buffer all; /* all commits seen so far, as an array of struct commit */
    struct sighting {
        uint32_t incarnation;
        uint64_t group_number, version;
        struct consensus_value *accepted; /* owned; the proposal that the node has accepted */
    } seen[DEEP_NODES_MAX];               /* each node's consensus state after its last turn */

    /* These fields describe the newest committed version of the cluster's metadata. */
    struct commit newest; /* a shallow copy of the newest commit, whose data `all` owns */
    uint64_t highest_epoch;
    unsigned leader;
    struct holding holdings[GROUP_COUNT];

    /* An array of struct voter_identity: the voters that have lost their metadata files. */
    struct buffer lost;
};

void commits_create(struct deep *deep)
{
    deep->commits = memory_alloc_zero(sizeof(*deep->commits));
}

void commits_destroy(struct deep *deep)
{
    struct commits *commits = deep->commits;
    struct commit *all = (void *)commits->all.data;
    for (size_t i = 0; i < commits->all.size / sizeof(*all); i++)
        consensus_value_destroy(all[i].value);
    for (unsigned who = 0; who < DEEP_NODES_MAX; who++)
        consensus_value_destroy(commits->seen[who].accepted);
    buffer_fini(&commits->all);
    buffer_fini(&commits->lost);
    memory_free(commits);
}

static unsigned node_by_id(const struct deep *deep, const struct node_id *id)
{
    for (unsigned who = 0; who < deep->node_count; who++)
        if (node_id_equal(id, &deep->nodes[who].id)) return who;
    return DEEP_NOBODY;
}

static node_set set_of(const struct deep *deep, const struct node_id *id)
{
    unsigned who = node_by_id(deep, id);
    return who == DEEP_NOBODY ? 0 : NODE_BIT(who);
}

/* ---- lost stores ---- */

static bool is_lost(const struct commits *commits, const struct voter_identity *voter)
{
    const struct voter_identity *lost = (const void *)commits->lost.data;
    for (size_t i = 0; i < commits->lost.size / sizeof(*lost); i++)
        if (voter_identity_equal(&lost[i], voter)) return true;
    return false;
}

static node_set voters_with_store(const struct deep *deep, const struct consensus_value *value)
{
    const struct voter_config *config = &value->config;
    node_set voters = 0;
    for (unsigned i = 0; i < config->count; i++)
        if (!is_lost(deep->commits, &config->voters[i]))
            voters |= set_of(deep, &config->voters[i].node);
    return voters;
}

static bool has_majority(const struct deep *deep, const struct consensus_value *value,
                         node_set away)
{
    return (unsigned)__builtin_popcount(voters_with_store(deep, value) & ~away) >=
           voter_config_majority(&value->config);
}

/* Whether so many voters have lost their saved consensus state that the rest are no majority. The
 * voters listed in accepted but uncommitted proposals are checked too: a proposal cannot be
 * withdrawn, so its list may still take effect. */
bool commits_have_lost_majority(const struct deep *deep)
{
    const struct commits *commits = deep->commits;
    const struct consensus_value *newest = commits->newest.value;
    for (unsigned who = 0; who < deep->node_count; who++) {
        const struct consensus_value *accepted = commits->seen[who].accepted;
        if (accepted != NULL && !has_majority(deep, accepted, 0)) return true;
    }
    return !has_majority(deep, newest, 0);
}

void commits_note_lost_store(struct deep *deep, unsigned who)
{
    const struct voter_identity *voter = &deep->nodes[who].voter;
    buffer_append(&deep->commits->lost, bytes_of(voter, sizeof(*voter)));
    if (commits_are_on(deep) && commits_have_lost_majority(deep))
        deep->ledger->has_lost_voters = true;
}

void commits_note_abandonment(struct deep *deep)
{
    deep->commits->newest.group.phase = GROUP_OFF;
}

/* ---- a new commit ---- */

static struct holding holding_of(const struct deep *deep, const struct metadata *metadata,
                                 unsigned slot)
{
    uint16_t index = metadata->owners[slot];
    if (index == NO_SHARD) return (struct holding){ .primary = DEEP_NOBODY };
    const struct metadata_shard *shard = &metadata->shards[index];
    struct holding holding = { .shard = shard->id,
                               .primary = node_by_id(deep, &shard->primary.node) };
    for (size_t i = 0; i < metadata->member_count; i++)
        if (metadata->members[i].shard == index)
            holding.members |= set_of(deep, &metadata->members[i].identity.node);
    return holding;
}

static void trace_commit(struct deep *deep, const struct metadata *metadata)
{
    if (deep->options.trace == TRACE_NOTHING) return;
    const struct consensus_value *value = deep->commits->newest.value;
    struct buffer text = { 0 };
    for (unsigned i = 0; i < value->config.count; i++)
        buffer_printf(&text, " %.8s", value->config.voters[i].node.hex);
    for (size_t i = 0; i < metadata->shard_count; i++) {
        const struct metadata_shard *shard = &metadata->shards[i];
        buffer_printf(&text, "; %.8s epoch %llu revision %llu state %d", shard->primary.node.hex,
                      (unsigned long long)shard->config_epoch, (unsigned long long)shard->revision,
                      (int)shard->state);
        struct processes set;
        in_sync_set_read(metadata, shard, &set);
        for (unsigned j = 0; j < set.count; j++)
            buffer_printf(&text, "%s %.8s", j == 0 ? " set" : "", set.items[j].node.hex);
    }
    trace_note(deep, "COMMIT %llu.%llu, phase %d, term %llu, voters%.*s",
               (unsigned long long)metadata->group.number, (unsigned long long)value->stamp.version,
               (int)metadata->group.phase, (unsigned long long)value->stamp.term, (int)text.size,
               text.data);
    buffer_fini(&text);
}

static void advance(struct deep *deep, struct commit commit, const struct metadata *metadata)
{
    struct commits *commits = deep->commits;
    bool is_same_group = commit.group.number == commits->newest.group.number;
    bool was_on = commits_are_on(deep) && is_same_group;
    commits->newest = commit;
    commits->highest_epoch = metadata->highest_epoch;
    commits->leader = node_by_id(deep, &metadata->leader);
    trace_commit(deep, metadata);
    for (unsigned group = 0; group < GROUP_COUNT; group++) {
        struct holding before = commits->holdings[group];
        struct holding now = holding_of(deep, metadata, deep->ledger->slots[group]);
        uint16_t owner = metadata->owners[deep->ledger->slots[group]];
        if (was_on && owner != NO_SHARD)
            now.first_epoch = now.primary == before.primary ? before.first_epoch
                                                            : metadata->shards[owner].config_epoch;
        commits->holdings[group] = now;
        if (was_on && !node_id_equal(&before.shard, &now.shard))
            ledger_group_moved(
                deep, group,
                (struct author){ .who = before.primary, .config_epoch = before.first_epoch },
                now.primary, now.members);
    }
    copies_take_commit(deep, metadata);
}

static bool is_newest(const struct commits *commits, const struct commit *commit)
{
    const struct commit *newest = &commits->newest;
    if (commit->group.phase == GROUP_PREPARING || commit->group.phase == GROUP_CANCELLED)
        return false;
    if (newest->value == NULL || commit->group.number > newest->group.number) return true;
    return commit->group.number == newest->group.number &&
           commit->value->stamp.version > newest->value->stamp.version;
}

static void take_commit(struct deep *deep, unsigned who, struct consensus_value *value,
                        const struct metadata *metadata)
{
    struct commits *commits = deep->commits;
    struct commit commit = { metadata->group, value };
    const struct commit *all = (const void *)commits->all.data;
    for (size_t i = commits->all.size / sizeof(*all); i-- > 0;) {
        if (all[i].group.number != commit.group.number ||
            !node_id_equal(&all[i].group.founder, &commit.group.founder) ||
            all[i].value->stamp.version != commit.value->stamp.version)
            continue;
        if (!consensus_value_equal(all[i].value, commit.value))
            deep_violate(deep, "two histories: n%u has other metadata of version %llu", who,
                         (unsigned long long)value->stamp.version);
        return;
    }
    commit.value = consensus_value_share(commit.value);
    buffer_append(&commits->all, bytes_of(&commit, sizeof(commit)));
    if (!is_newest(commits, &commit)) return;
    advance(deep, commit, metadata);
    situations_note_commit(deep);
}

/* Records a proposal that a node has accepted as committed, if it switches consensus mode off. The
 * checker cannot see that commit directly, because a node leaves consensus mode in the turn in
 * which it learns of the commit. But the first node to leave has accepted the proposal earlier. */
static void take_end(struct deep *deep, unsigned who, struct consensus_value *accepted)
{
    struct metadata *metadata;
    enum err err = metadata_read(consensus_value_bytes(accepted), &metadata);
    ensure(!err);
    if (metadata->group.phase == GROUP_OFF) take_commit(deep, who, accepted, metadata);
    metadata_destroy(metadata);
}

/* Handles a node that leaves consensus mode without a commit. That is allowed only if too many
 * voters have lost their metadata files. */
static void take_abandonment(struct deep *deep, unsigned who, uint64_t group_number)
{
    struct commits *commits = deep->commits;
    if (!commits_are_on(deep) || commits->newest.group.number != group_number) return;
    if (!commits_have_lost_majority(deep))
        deep_violate(deep, "classic decision: n%u leaves a group that has not ended", who);
    commits->newest.group.phase = GROUP_OFF;
}

/* Checks that no election or slot migration has followed the classic rules while consensus mode is
 * on. Either would leave the node with a config epoch that no commit of the metadata has
 * assigned. */
static void check_epoch(struct deep *deep, unsigned who)
{
    struct commits *commits = deep->commits;
    if (!commits_are_on(deep)) return;
    const struct cluster *cluster = deep->nodes[who].node->cluster;
    if (cluster_peer_slot_count(cluster, 0) == 0) return;
    struct cluster_peer_view myself;
    cluster_peer_view(cluster, 0, &myself);
    if (myself.config_epoch > commits->highest_epoch)
        deep_violate(deep, "classic decision: n%u has slots at epoch %llu, which no commit gave",
                     who, (unsigned long long)myself.config_epoch);
}

void commits_observe(struct deep *deep, unsigned who)
{
    struct deep_node *shell = &deep->nodes[who];
    if (shell->membership == FOREIGNER || shell->node->cluster == NULL) return;
    struct group_view view;
    cluster_group_view(shell->node->cluster, &view);
    if (view.store != NULL) shell->voter = view.store->me;
    struct sighting *seen = &deep->commits->seen[who];
    if (seen->incarnation != shell->incarnation) seen->group_number = 0;
    seen->incarnation = shell->incarnation;
    bool is_seen = seen->group_number == view.group_number && seen->version == view.version;
    if (view.store != NULL && view.metadata != NULL && !is_seen)
        take_commit(deep, who, view.store->committed, view.metadata);
    if (view.mode == MODE_CLASSIC && seen->group_number != 0 && seen->accepted != NULL &&
        commits_are_on(deep))
        take_end(deep, who, seen->accepted);
    if (view.mode == MODE_CLASSIC && seen->group_number != 0)
        take_abandonment(deep, who, seen->group_number);
    seen->group_number = view.group_number;
    seen->version = view.version;
    consensus_value_assign(&seen->accepted, view.store != NULL ? view.store->accepted : NULL);
    check_epoch(deep, who);
}

/* ---- queries ---- */

bool commits_are_on(const struct deep *deep)
{
    return deep->commits->newest.value != NULL && deep->commits->newest.group.phase == GROUP_ON;
}

uint64_t commits_version(const struct deep *deep)
{
    return commits_are_on(deep) ? deep->commits->newest.value->stamp.version : 0;
}

uint64_t commits_highest_epoch(const struct deep *deep)
{
    return commits_are_on(deep) ? deep->commits->highest_epoch : 0;
}

unsigned commits_leader(const struct deep *deep)
{
    return commits_are_on(deep) ? deep->commits->leader : DEEP_NOBODY;
}

node_set commits_voters(const struct deep *deep)
{
    return commits_are_on(deep) ? voters_with_store(deep, deep->commits->newest.value) : 0;
}

node_set commits_shard(const struct deep *deep, unsigned group)
{
    return commits_are_on(deep) ? deep->commits->holdings[group].members : 0;
}

unsigned commits_primary(const struct deep *deep, unsigned group)
{
    return commits_are_on(deep) ? deep->commits->holdings[group].primary : DEEP_NOBODY;
}

bool commits_survive(const struct deep *deep, node_set away)
{
    return commits_are_on(deep) && has_majority(deep, deep->commits->newest.value, away);
}
