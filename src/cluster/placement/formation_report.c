/* The formation report: why a node neither forms nor joins a cluster, as one line for the log, the
 * error and /ready.
 *
 * Each kind of obstacle is named once, with its first example and the number of others, so the line
 * stays short in a cluster of any size. What an operator must repair comes first. */
#include "base/error_text.h"
#include "cluster/placement/rules.h"

/* The delay before the state of a forming cluster is logged. Nodes that start together pass through
 * many states within a second, which are not worth logging. */
#define LOG_AFTER_MS 1000
/* A node that has connected with the wrong secret is reported for this long. While it runs, it
 * connects again several times a second. */
#define UNPROVED_MS 5000

struct report_text {
    struct buffer text;
    bool needs_operator; /* the cluster will not form just by starting more nodes */
};

static void print_address(struct report_text *report, const char *host, unsigned port)
{
    ensure(host != NULL);
    buffer_printf(&report->text, strchr(host, ':') != NULL ? "[%s]:%u" : "%s:%u", host, port);
}

static void print_peer(struct report_text *report, const struct peer *peer)
{
    buffer_append_text(&report->text, "; node ");
    print_address(report, peer->address.ip, address_port(&peer->address, false));
}

static void print_others(struct report_text *report, unsigned count)
{
    ensure(count > 0);
    if (count > 1) buffer_printf(&report->text, " (and %u more)", count - 1);
}

/* --- known nodes --- */

enum peer_obstacle {
    PEER_FITS,
    PEER_MEMBER,
    PEER_MEMBER_UNNAMED,
    PEER_VALKEY,
    PEER_SHAPE,
    PEER_DATA,
    PEER_NOT_FORMING,
    PEER_NAME,
    PEER_OBSTACLE_COUNT
};

static enum peer_obstacle obstacle_of(const struct cluster *cluster, const struct peer *peer)
{
    const struct introduction *said = &peer->formation.introduction;
    const struct plan_shape *shape = &cluster->formation.agreement.shape;
    if (peer == cluster->me || (peer->flags & NODE_HANDSHAKE)) return PEER_FITS;
    if (said->has_other_name) return peer_is_connected(peer) ? PEER_NAME : PEER_FITS;
    if (peer->formation.may_be_member && !peer->is_eir) return PEER_VALKEY;
    if (peer->formation.may_be_member)
        return said->flags & INTRODUCTION_FORMED ? PEER_MEMBER : PEER_MEMBER_UNNAMED;
    if (!said->is_known || !peer_is_connected(peer)) return PEER_FITS;
    if ((said->flags & INTRODUCTION_WITNESS) || formation_only_waits(cluster)) return PEER_FITS;
    if (said->shards != shape->shards || said->replicas_per_shard != shape->replicas_per_shard)
        return PEER_SHAPE;
    if (said->flags & (INTRODUCTION_FORMING | INTRODUCTION_FORMED)) return PEER_FITS;
    return said->flags & INTRODUCTION_HAS_DATA ? PEER_DATA : PEER_NOT_FORMING;
}

static void print_shape(struct report_text *report, const struct introduction *said,
                        const struct plan_shape *mine)
{
    if (said->shards != mine->shards)
        buffer_printf(&report->text, forming_peer_shards, said->shards, mine->shards);
    else
        buffer_printf(&report->text, forming_peer_replicas, said->replicas_per_shard,
                      mine->replicas_per_shard);
}

static void print_peers(const struct cluster *cluster, struct report_text *report)
{
    static const struct {
        const char *text;
        bool needs_operator;
    } rows[PEER_OBSTACLE_COUNT] = {
        [PEER_MEMBER] = { forming_peer_member },
        [PEER_MEMBER_UNNAMED] = { forming_peer_unconfirmed, true },
        [PEER_VALKEY] = { forming_peer_valkey, true },
        [PEER_SHAPE] = { "", true },
        [PEER_DATA] = { forming_peer_files, true },
        [PEER_NOT_FORMING] = { forming_peer_past, true },
        [PEER_NAME] = { forming_peer_name },
    };
    const struct peer *first[PEER_OBSTACLE_COUNT] = { 0 };
    unsigned counts[PEER_OBSTACLE_COUNT] = { 0 };
    PEERS_EACH(cluster, peer)
    {
        enum peer_obstacle obstacle = obstacle_of(cluster, peer);
        if (counts[obstacle]++ == 0) first[obstacle] = peer;
    }
    for (unsigned kind = PEER_FITS + 1; kind < PEER_OBSTACLE_COUNT; kind++) {
        if (first[kind] == NULL) continue;
        print_peer(report, first[kind]);
        buffer_append_text(&report->text, rows[kind].text);
        if (kind == PEER_SHAPE)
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
    /* Do not report a failed connection to a guessed bus port of a seed. The report already has an
     * entry for that seed. */
    if (probe->is_guess && state < SEED_SILENT) return false;
    if (state != SEED_REFUSES && state != SEED_UNREACHABLE) return true;
    return !seeds_is_other_family(cluster, probe);
}

static void print_seeds_in(const struct cluster *cluster, struct report_text *report,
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
            buffer_printf(&report->text, seed_other_secret, probe->unproved);
        buffer_printf(&report->text, " %s", text);
        if (state == SEED_NO_BUS && seed->bus_port == 0 && seed->port > BUS_PORT_OFFSET)
            buffer_printf(&report->text, seed_is_bus_port, seed->port,
                          (unsigned)(seed->port - BUS_PORT_OFFSET));
    }
    if (count == 0) return;
    print_others(report, count);
    if (state == SEED_OTHER_SECRET || state == SEED_NO_BUS) report->needs_operator = true;
    /* The report on silent seeds mentions cluster-secret: a node that does not support it ignores
     * the authentication challenge, and so looks like a hung Eir node. */
    if (state == SEED_SILENT && cluster->options.requires_secret)
        buffer_append_text(&report->text, seed_silent_without_secret);
}

static void print_seeds(const struct cluster *cluster, struct report_text *report)
{
    static const struct {
        enum seed_state state;
        const char *text;
    } rows[] = {
        /* clang-format off */
        { SEED_OTHER_SECRET, seed_one_secret },
        { SEED_NO_BUS, seed_no_bus },
        { SEED_SILENT, seed_silent },
        { SEED_LOOKUP_FAILED, seed_lookup_failed },
        { SEED_OTHER_NAME, seed_other_name },
        { SEED_REMOVED, seed_reset },
        { SEED_NOT_EIR, seed_not_eir },
        { SEED_REFUSES, seed_refuses },
        { SEED_UNREACHABLE, seed_unreachable },
        { SEED_UNRESOLVED, seed_unresolved },
        { SEED_CONNECTING, seed_connecting },
        { SEED_RESOLVING, seed_resolving },
        /* clang-format on */
    };
    const struct seeds *seeds = &cluster->formation.seeds;
    if (seeds->unproved_ms != 0 && cluster->now_ms - seeds->unproved_ms < UNPROVED_MS)
        buffer_printf(&report->text, forming_caller_unproved, seeds->unproved_ip, seeds->unproved);
    for (size_t i = 0; i < COUNT_OF(rows); i++)
        print_seeds_in(cluster, report, rows[i].state, rows[i].text);
    if (cluster->options.seed_count == 0 && cluster->peer_count == 1)
        buffer_append_text(&report->text, forming_no_seeds);
}

/* --- the agreement --- */

static void print_awaited(const struct cluster *cluster, struct report_text *report)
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
        buffer_append_text(&report->text, forming_peer_awaited);
    }
    if (count == 0) return;
    print_others(report, count);
    if (agreement->phase == FORMATION_LOCKED) buffer_append_text(&report->text, forming_peer_gone);
}

static void print_rival_data(const struct cluster *cluster, struct report_text *report)
{
    const struct agreement *agreement = &cluster->formation.agreement;
    if (agreement_count_with_data(agreement) <= 1) return;
    if (agreement->brings_data) buffer_append_text(&report->text, forming_own_data);
    for (uint32_t i = 0, count = agreement->brings_data; i < agreement->voice_count; i++) {
        const struct peer *peer = peers_find(cluster, &agreement->voices[i].id);
        if (!agreement->voices[i].brings_data || peer == NULL || count++ >= 2) continue;
        print_peer(report, peer);
        buffer_append_text(&report->text, forming_peer_data);
    }
    buffer_append_text(&report->text, forming_rival_data);
    report->needs_operator = true;
}

static void print_open(const struct cluster *cluster, struct report_text *report)
{
    const struct formation *formation = &cluster->formation;
    const struct agreement *agreement = &formation->agreement;
    ensure(formation->has_agreement);
    unsigned found = 1;
    for (uint32_t i = 0; i < agreement->voice_count; i++)
        found += agreement->voices[i].phase < FORMATION_FORMED;
    unsigned wanted = plan_size(&agreement->shape);
    if (formation_only_waits(cluster))
        buffer_append_text(&report->text, why_witness_waits);
    else
        buffer_printf(&report->text, why_forming, MIN(found, wanted), wanted);
    if (formation->is_blocked) {
        buffer_printf(&report->text, forming_options_changed, agreement->shape.shards,
                      agreement->shape.replicas_per_shard);
        report->needs_operator = true;
        return;
    }
    if (cluster->facts.is_loading) buffer_append_text(&report->text, forming_loading);
    print_rival_data(cluster, report);
    print_awaited(cluster, report);
    if (agreement->phase < FORMATION_LOCKED) print_peers(cluster, report);
    if (cluster->now_ms < formation->owner_awaited_until_ms)
        buffer_append_text(&report->text, forming_member_called);
    print_seeds(cluster, report);
    if (found >= wanted && agreement->phase < FORMATION_LOCKED && seeds_hold_named_node(cluster))
        buffer_append_text(&report->text, forming_all_seeds);
}

static void print_reason(const struct cluster *cluster, struct report_text *report)
{
    const struct formation *formation = &cluster->formation;
    const char *text = "";
    if (formation_is_open(cluster))
        print_open(cluster, report);
    else if (formation->membership == MEMBERSHIP_REMOVED)
        text = why_reset;
    else if (formation->exclusion == EXCLUSION_DATA && cluster->facts.brings_data)
        text = why_formed_without;
    else if (formation->exclusion == EXCLUSION_DATA)
        text = why_has_data;
    else if (formation->exclusion == EXCLUSION_PAST)
        text = why_has_epochs;
    buffer_append_text(&report->text, text);
    if (formation->exclusion != EXCLUSION_NONE) report->needs_operator = true;
}

void formation_report_update(struct cluster *cluster)
{
    struct formation_report *kept = &cluster->formation.report;
    struct report_text report = { 0 };
    print_reason(cluster, &report);
    char text[sizeof(kept->text)] = "";
    for (size_t i = 0; i < MIN(report.text.size, sizeof(text) - 1); i++) {
        /* Control characters are replaced: the user's names of seeds end up in replies. */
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
