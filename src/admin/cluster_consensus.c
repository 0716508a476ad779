/* Consensus mode as users see it: the reply of CLUSTER CONSENSUS, and fields of CLUSTER INFO. */
#include "admin/cluster_replies.h"
#include "admin/info.h"
#include "cluster/in_sync_view.h"
#include "cluster/view.h"
#include "node/bus/in_sync.h"
#include "node/bus/voters.h"
#include "node/core/commit.h"
#include "node/core/permit.h"
#include "node/core/state.h"
#include <stdio.h>

static const struct {
    const char *mode;  /* the name of this cluster mode in the reply to CLUSTER CONSENSUS */
    const char *state; /* the name of this cluster mode in the reply to CLUSTER INFO */
} mode_names[] = {
    [MODE_CLASSIC] = { "classic", "off" },
    [MODE_PREPARING] = { "preparing", "preparing" },
    [MODE_CONSENSUS] = { "consensus", "on" },
};

/* Adds a description of one voter to the reply. `index` is its position among the known nodes, or
 * -1 if its address is not known. */
static void reply_voter(struct call *call, const struct node_id *id, ptrdiff_t index,
                        bool is_reachable)
{
    const struct node *node = node_of(call);
    const char *host = "";
    uint16_t port = 0;
    struct cluster_peer_view peer;
    if (index >= 0) {
        uint8_t kind = call->session->endpoint_kind;
        cluster_peer_view(node->cluster, (size_t)index, &peer);
        host = permit_endpoint_host(node, &peer, kind == ENDPOINT_TCP6 || kind == ENDPOINT_TLS6);
        port = permit_endpoint_port(&peer, call->session->flags & SESSION_TLS);
    }
    reply_map(call, 4);
    reply_text(call, "id");
    reply_bytes(call, bytes_of(id->hex, NODE_ID_SIZE));
    reply_text(call, "endpoint");
    reply_text(call, host);
    reply_text(call, "port");
    reply_integer(call, port);
    reply_text(call, "reachable");
    reply_integer(call, is_reachable);
}

static void reply_voters(struct call *call, const struct group_view *group, unsigned count)
{
    const struct node *node = node_of(call);
    reply_array(call, count);
    if (group->mode == MODE_CONSENSUS) {
        ensure(count == group->voter_count);
        for (unsigned i = 0; i < count; i++) {
            const struct node_id *id = &group->voters[i].id;
            reply_voter(call, id, cluster_peer_find(node->cluster, id),
                        group->voters[i].is_reachable);
        }
        return;
    }
    for (size_t i = 0; i < cluster_peer_count(node->cluster); i++) {
        enum voter_state state = voters_state_of(node, group, i);
        if (state == VOTER_NOT) continue;
        reply_voter(call, cluster_peer_id(node->cluster, i), (ptrdiff_t)i,
                    state == VOTER_REACHABLE);
    }
}

void cluster_reply_consensus(struct call *call)
{
    const struct node *node = node_of(call);
    struct group_view group;
    cluster_group_view(node->cluster, &group);
    struct survival survival;
    voters_judge_survival(node, &survival);
    char sentence[sizeof(survival.clause) + 16];
    (void)snprintf(sentence, sizeof(sentence), "This cluster %s.", survival.clause);

    reply_map(call, 9);
    reply_text(call, "mode");
    reply_text(call, mode_names[group.mode].mode);
    reply_text(call, "reason");
    reply_text(call, group.reason);
    reply_text(call, "leader");
    if (node_id_is_none(&group.leader))
        reply_null(call);
    else
        reply_bytes(call, bytes_of(group.leader.hex, NODE_ID_SIZE));
    reply_text(call, "term");
    reply_integer(call, (int64_t)group.term);
    reply_text(call, "version");
    reply_integer(call, (int64_t)group.version);
    reply_text(call, "voters");
    reply_voters(call, &group, survival.voters);
    reply_text(call, "voters-reachable");
    reply_integer(call, survival.voters_reachable);
    reply_text(call, "losses-survived");
    reply_integer(call, survival.losses);
    reply_text(call, "survives");
    reply_text(call, sentence);
}

static void info_own_shard(const struct node *node, struct info_sink *sink)
{
    const size_t myself = 0;
    unsigned slots = cluster_peer_slot_count(node->cluster, myself);
    /* clang-format off */
    const struct info_row rows[] = {
        { "eir_slots_owned", INT(slots),
          GAUGE("eir_slots_owned", "Slots of this node; 0 on a replica, a spare or a witness") },
        { "eir_successors", INT(voters_count_successors(node, myself)),
          GAUGE("eir_successors",
                "Only on a primary with slots: its replicas that are up and could take over") },
    };
    /* clang-format on */
    /* eir_successors counts the replicas that could take over, and operators may alert when it is
     * 0. Omit it on a node without slots, which needs no such replica. */
    info_add(sink, rows, slots > 0 ? 2 : 1);
}

void info_consensus(const struct node *node, struct info_sink *sink)
{
    struct group_view group;
    cluster_group_view(node->cluster, &group);
    struct survival survival;
    voters_judge_survival(node, &survival);
    struct in_sync_view in_sync;
    cluster_in_sync_view(node->cluster, &in_sync);
    char leader[NODE_ID_SIZE + 1] = "";
    if (!node_id_is_none(&group.leader)) memcpy(leader, group.leader.hex, NODE_ID_SIZE);
    /* clang-format off */
    const struct info_row rows[] = {
        { "eir_consensus", TEXT(mode_names[group.mode].state), INT(group.mode == MODE_CONSENSUS),
          GAUGE("eir_consensus", "Consensus mode is on (1), off or preparing (0)") },
        { "eir_consensus_reason", TEXT(group.reason), INT(1), .label = { "reason", group.reason },
          GAUGE("eir_consensus_reason", "Why this node is in its mode") },
        { "eir_consensus_leader", TEXT(leader), INT(strcmp(leader, node->node_id) == 0),
          GAUGE("eir_consensus_leader",
                "The id of the voters' leader, empty if none is known; as a metric, 1 on the "
                "leader") },
        { "eir_consensus_term", INT(group.term),
          GAUGE("eir_consensus_term", "Term of the newest committed metadata that this node has") },
        { "eir_metadata_version", INT(group.version),
          GAUGE("eir_metadata_version",
                "Version of the newest committed metadata that this node has") },
        { "eir_voters", INT(survival.voters), GAUGE("eir_voters", "Nodes that decide failovers") },
        { "eir_voters_reachable", INT(survival.voters_reachable),
          GAUGE("eir_voters_reachable", "Voters that this node reaches") },
        { "eir_losses_survived", INT(survival.losses),
          GAUGE("eir_losses_survived",
                "How many nodes, whichever they are, may now fail at once and be replaced by "
                "failovers") },
        { "eir_sync_copies", INT(in_sync.copies),
          GAUGE("eir_sync_copies",
                "cluster-sync-copies as it is in force; 0 without consensus mode") },
        { "eir_in_sync_copies", INT(in_sync_present_copies(node)),
          GAUGE("eir_in_sync_copies",
                "On a primary, the in-sync copies that are connected and answer, itself included; "
                "on a replica, the size of the in-sync set") },
        { "eir_sync_replies_waiting", INT(commit_unconfirmed_count(node)),
          GAUGE("eir_sync_replies_waiting",
                "Replies to synchronous commands that are not confirmed yet") },
        { "eir_sync_replies_unconfirmed", INT(node->traffic.replies_unconfirmed),
          COUNTER("eir_sync_replies_unconfirmed_total", "Replies replaced by UNCONFIRMED") },
        { "eir_recoveries", INT(group.recoveries),
          COUNTER("eir_recoveries_total",
                  "Promotions of this node by recovery, because no replica qualified for a "
                  "failover") },
    };
    /* clang-format on */
    info_add(sink, rows, COUNT_OF(rows));
    info_own_shard(node, sink);
}
