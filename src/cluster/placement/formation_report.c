/* The formation report: why a node neither forms nor joins a cluster, as one line for the log, the
 * error and /ready.
 *
 * Each kind of obstacle is named once, with its first example and the number of others, so the line
 * stays short in a cluster of any size. What an operator must repair comes first. */
#include "cluster/placement/rules.h"

/* Nodes that start together pass through many states within a second: those are not logged. */
#define LOG_AFTER_MS 1000
/* A caller with another secret calls again several times a second. */
#define UNPROVED_MS 5000

struct report {
    struct buffer text;
    bool needs_operator; /* starting more nodes is not the remedy */
};

static void print_address(struct report *report, const char *host, unsigned port)
{
    ensure(host != NULL);
    buffer_printf(&report->text, strchr(host, ':') != NULL ? "[%s]:%u" : "%s:%u", host, port);
}

static void print_peer(struct report *report, const struct peer *peer)
{
    buffer_append_text(&report->text, "; node ");
    print_address(report, peer->address.ip, address_port(&peer->address, false));
}

static void print_others(struct report *report, unsigned count)
{
    ensure(count > 0);
    if (count > 1) buffer_printf(&report->text, " (and %u more)", count - 1);
}

/* --- known nodes --- */

enum obstacle {
    OBSTACLE_NONE,
    OBSTACLE_MEMBER,
    OBSTACLE_MEMBER_UNNAMED,
    OBSTACLE_VALKEY,
    OBSTACLE_SHAPE,
    OBSTACLE_DATA,
    OBSTACLE_NOT_FORMING,
    OBSTACLE_NAME,
    OBSTACLE_COUNT
};

static enum obstacle obstacle_of(const struct cluster *cluster, const struct peer *peer)
{
    const struct introduction *said = &peer->formation.introduction;
    const struct plan_shape *shape = &cluster->formation.agreement.shape;
    if (peer == cluster->me || (peer->flags & NODE_HANDSHAKE)) return OBSTACLE_NONE;
    if (said->has_other_name) return peer_is_connected(peer) ? OBSTACLE_NAME : OBSTACLE_NONE;
    if (peer->formation.may_be_member && !peer->is_eir) return OBSTACLE_VALKEY;
    if (peer->formation.may_be_member)
        return said->flags & INTRODUCTION_FORMED ? OBSTACLE_MEMBER : OBSTACLE_MEMBER_UNNAMED;
    if (!said->is_known || !peer_is_connected(peer)) return OBSTACLE_NONE;
    if ((said->flags & INTRODUCTION_WITNESS) || formation_only_waits(cluster)) return OBSTACLE_NONE;
    if (said->shards != shape->shards || said->replicas_per_shard != shape->replicas_per_shard)
        return OBSTACLE_SHAPE;
    if (said->flags & (INTRODUCTION_FORMING | INTRODUCTION_FORMED)) return OBSTACLE_NONE;
    return said->flags & INTRODUCTION_HAS_DATA ? OBSTACLE_DATA : OBSTACLE_NOT_FORMING;
}

static void print_shape(struct report *report, const struct introduction *said,
                        const struct plan_shape *mine)
{
    if (said->shards != mine->shards)
        buffer_printf(&report->text, " has cluster-shards %u, this node %u", said->shards,
                      mine->shards);
    else
        buffer_printf(&report->text, " has cluster-replicas-per-shard %u, this node %u",
                      said->replicas_per_shard, mine->replicas_per_shard);
}

static void print_peers(const struct cluster *cluster, struct report *report)
{
    static const struct {
        const char *text;
        bool needs_operator;
    } rows[OBSTACLE_COUNT] = {
        [OBSTACLE_MEMBER] = { " is a member of a cluster and has not admitted this node yet" },
        [OBSTACLE_MEMBER_UNNAMED] = { " is a member of a cluster that has not confirmed this "
                                      "node's cluster-name, cluster-shards and "
                                      "cluster-replicas-per-shard",
                                      true },
        [OBSTACLE_VALKEY] = { " is a Valkey or Redis node whose cluster may own slots", true },
        [OBSTACLE_SHAPE] = { "", true },
        [OBSTACLE_DATA] = { " has keys or data files", true },
        [OBSTACLE_NOT_FORMING] = { " was configured manually or was in a cluster before", true },
        [OBSTACLE_NAME] = { " has another cluster-name" },
    };
    const struct peer *first[OBSTACLE_COUNT] = { 0 };
    unsigned counts[OBSTACLE_COUNT] = { 0 };
    PEERS_EACH(cluster, peer)
    {
        enum obstacle obstacle = obstacle_of(cluster, peer);
        if (counts[obstacle]++ == 0) first[obstacle] = peer;
    }
    for (unsigned kind = OBSTACLE_NONE + 1; kind < OBSTACLE_COUNT; kind++) {
        if (first[kind] == NULL) continue;
        print_peer(report, first[kind]);
        buffer_append_text(&report->text, rows[kind].text);
        if (kind == OBSTACLE_SHAPE)
            print_shape(report, &first[kind]->formation.introduction,
                        &cluster->formation.agreement.shape);
        print_others(report, counts[kind]);
        report->needs_operator |= rows[kind].needs_operator;
    }
}

/* --- seeds --- */

static bool is_worth_naming(const struct cluster *cluster, const struct seed_probe *probe,
                            enum seed_state state)
{
    if (seeds_state(cluster, probe) != state) return false;
    if (probe->is_guess && state < SEED_SILENT) return false; /* its seed is named already */
    if (state != SEED_REFUSES && state != SEED_UNREACHABLE) return true;
    return !seeds_is_other_family(cluster, probe);
}

static void print_seeds_in(const struct cluster *cluster, struct report *report,
                           enum seed_state state, const char *text)
{
    const struct seeds *seeds = &cluster->formation.seeds;
    unsigned count = 0;
    for (size_t i = 0; i < seeds->probe_count; i++) {
        const struct seed_probe *probe = &seeds->probes[i];
        if (!is_worth_naming(cluster, probe, state) || count++ > 0) continue;
        ensure(probe->seed_index < cluster->options.seed_count);
        const struct cluster_seed *seed = &cluster->options.seeds[probe->seed_index];
        buffer_append_text(&report->text, "; seed ");
        print_address(report, seed->host, seed->port);
        if (probe->address.ip[0] != 0 && strcmp(probe->address.ip, seed->host) != 0)
            buffer_printf(&report->text, " (%s)", probe->address.ip);
        if (state == SEED_OTHER_SECRET)
            buffer_printf(&report->text, " has another %s,", probe->unproved);
        buffer_printf(&report->text, " %s", text);
        if (state == SEED_NO_BUS && seed->bus_port == 0 && seed->port > BUS_PORT_OFFSET)
            buffer_printf(&report->text, ". If %u is its bus port, name its client port, %u",
                          seed->port, (unsigned)(seed->port - BUS_PORT_OFFSET));
    }
    if (count == 0) return;
    print_others(report, count);
    if (state == SEED_OTHER_SECRET || state == SEED_NO_BUS) report->needs_operator = true;
    /* Nodes without cluster-secret support ignore the challenge, so they look like a hung Eir
     * node. */
    if (state == SEED_SILENT && cluster->options.requires_secret)
        buffer_append_text(&report->text, ": if it is Valkey or Redis, it cannot authenticate "
                                          "with the cluster-secret that this node requires");
}

static void print_seeds(const struct cluster *cluster, struct report *report)
{
    static const struct {
        enum seed_state state;
        const char *text;
    } rows[] = {
        { SEED_OTHER_SECRET, "or only one side has one" },
        { SEED_NO_BUS, "accepts clients but no connection to its cluster bus port, and may be a "
                       "member: if it has a cluster-port, write the seed as host:port@busport" },
        { SEED_SILENT, "accepts connections but does not answer, and may be a member" },
        { SEED_OTHER_NAME, "has another cluster-name" },
        { SEED_REMOVED, "was reset and waits for CLUSTER MEET" },
        { SEED_NOT_EIR, "is a Valkey or Redis node and takes no part" },
        { SEED_REFUSES, "refuses connections to its cluster bus port" },
        { SEED_UNREACHABLE, "is unreachable" },
        { SEED_UNRESOLVED, "cannot be resolved" },
        { SEED_CONNECTING, "has not accepted a connection yet" },
        { SEED_RESOLVING, "is being resolved" },
    };
    const struct seeds *seeds = &cluster->formation.seeds;
    if (seeds->unproved_ms != 0 && cluster->now_ms - seeds->unproved_ms < UNPROVED_MS)
        buffer_printf(&report->text, "; a node at %s connects with another %s", seeds->unproved_ip,
                      seeds->unproved);
    for (size_t i = 0; i < COUNT_OF(rows); i++)
        print_seeds_in(cluster, report, rows[i].state, rows[i].text);
    if (cluster->options.seed_count == 0 && cluster->peer_count == 1)
        buffer_append_text(&report->text, "; cluster-seeds is not set");
}

/* --- the agreement --- */

static void print_awaited(const struct cluster *cluster, struct report *report)
{
    const struct agreement *agreement = &cluster->formation.agreement;
    const struct agreement_set *set = agreement_find(agreement, agreement->set);
    unsigned count = 0;
    for (uint32_t i = 0; set != NULL && i < set->count; i++) {
        if (!agreement_awaits(agreement, &set->members[i]) || count++ > 0) continue;
        const struct peer *peer = peers_find(cluster, &set->members[i].id);
        if (peer != NULL && peer_is_placed(peer))
            print_peer(report, peer);
        else
            buffer_printf(&report->text, "; node " ID_FORMAT, ID_TEXT(set->members[i].id));
        buffer_append_text(&report->text, " has not agreed on the members yet");
    }
    if (count == 0) return;
    print_others(report, count);
    if (agreement->phase == FORMATION_LOCKED)
        buffer_append_text(&report->text, ": if it is gone for good, run CLUSTER RESET here");
}

static void print_rival_data(const struct cluster *cluster, struct report *report)
{
    const struct agreement *agreement = &cluster->formation.agreement;
    if (agreement_count_with_data(agreement) <= 1) return;
    if (agreement->brings_data) buffer_append_text(&report->text, "; this node has data");
    for (uint32_t i = 0, count = agreement->brings_data; i < agreement->voice_count; i++) {
        const struct peer *peer = peers_find(cluster, &agreement->voices[i].id);
        if (!agreement->voices[i].brings_data || peer == NULL || count++ >= 2) continue;
        print_peer(report, peer);
        buffer_append_text(&report->text, " has data");
    }
    buffer_append_text(&report->text, ": only one node may, so start the others empty");
    report->needs_operator = true;
}

static void print_open(const struct cluster *cluster, struct report *report)
{
    const struct formation *formation = &cluster->formation;
    const struct agreement *agreement = &formation->agreement;
    ensure(formation->has_agreement);
    unsigned found = 1;
    for (uint32_t i = 0; i < agreement->voice_count; i++)
        found += agreement->voices[i].phase < FORMATION_FORMED;
    unsigned wanted = plan_size(&agreement->shape);
    if (formation_only_waits(cluster))
        buffer_append_text(&report->text, "This witness waits for its cluster to form");
    else
        buffer_printf(&report->text, "The cluster is forming: %u of %u empty nodes found",
                      MIN(found, wanted), wanted);
    if (formation->is_blocked) {
        buffer_printf(&report->text,
                      "; this node agreed to form a cluster with cluster-shards %u and "
                      "cluster-replicas-per-shard %u, and these options or cluster-name have "
                      "changed since: restore them, or run CLUSTER RESET",
                      agreement->shape.shards, agreement->shape.replicas_per_shard);
        report->needs_operator = true;
        return;
    }
    if (cluster->facts.is_loading) buffer_append_text(&report->text, "; this node is loading");
    print_rival_data(cluster, report);
    print_awaited(cluster, report);
    if (agreement->phase < FORMATION_LOCKED) print_peers(cluster, report);
    if (cluster->now_ms < formation->owner_awaited_until_ms)
        buffer_append_text(&report->text, "; a member of a cluster has connected to this "
                                          "address");
    print_seeds(cluster, report);
    if (found >= wanted && agreement->phase < FORMATION_LOCKED && seeds_hold_named_node(cluster))
        buffer_append_text(&report->text, "; with cluster-member-name, every seed must answer");
}

static void print_reason(const struct cluster *cluster, struct report *report)
{
    const struct formation *formation = &cluster->formation;
    const char *text = "";
    if (formation_is_open(cluster))
        print_open(cluster, report);
    else if (formation->membership == MEMBERSHIP_REMOVED)
        text = "This node was reset and stays out of the cluster until CLUSTER MEET";
    else if (formation->exclusion == EXCLUSION_DATA && cluster->facts.brings_data)
        text = "This node has data, and the cluster has formed without it. Start this node with an "
               "empty directory, or form the cluster again with all other nodes empty";
    else if (formation->exclusion == EXCLUSION_DATA)
        text = "This node has keys or data files, so it takes no part in forming a cluster and "
               "becomes no replica: start it with an empty directory. To bring a backup back, run "
               "'eir-cli --cluster restore' once the empty cluster has formed";
    else if (formation->exclusion == EXCLUSION_PAST)
        text = "This node has epochs but knows no owner of slots, so it takes no part in forming "
               "a cluster: start it without nodes.conf";
    buffer_append_text(&report->text, text);
    if (formation->exclusion != EXCLUSION_NONE) report->needs_operator = true;
}

void formation_report_update(struct cluster *cluster)
{
    struct formation_report *kept = &cluster->formation.report;
    struct report report = { 0 };
    print_reason(cluster, &report);
    char text[sizeof(kept->text)] = "";
    for (size_t i = 0; i < MIN(report.text.size, sizeof(text) - 1); i++) {
        /* The names of seeds are the user's, and the line is part of replies. */
        text[i] = report.text.data[i];
        if ((unsigned char)text[i] < ' ') text[i] = '?';
    }
    buffer_fini(&report.text);
    kept->needs_operator = report.needs_operator;
    if (strcmp(text, kept->text) == 0) return;
    memcpy(kept->text, text, sizeof(text));
    kept->log_due_ms = text[0] != 0 ? cluster->now_ms + LOG_AFTER_MS : 0;
}

void formation_report_log(struct cluster *cluster)
{
    struct formation_report *kept = &cluster->formation.report;
    if (kept->log_due_ms == 0 || cluster->now_ms < kept->log_due_ms) return;
    ensure(kept->text[0] != 0);
    kept->log_due_ms = 0;
    cluster_emit(cluster,
                 kept->needs_operator ? EVENT_FORMATION_NEEDS_OPERATOR : EVENT_FORMATION_WAITS,
                 .cause = kept->text);
}
