/* Decides which bus links may take part in the cluster: gathers the facts for admission_decide, and
 * starts the authentication that it requires. A node without any credential and outside protected
 * mode keeps no state here. */
#include "node/auth/admission.h"

#include "base/memory.h"
#include "cluster/codec/eir_messages.h"
#include "cluster/placement/introduction.h"
#include "cluster/view.h"
#include "node/auth/admission_rule.h"
#include "node/auth/key_round.h"
#include "node/auth/secret.h"
#include "node/core/events.h"
#include "node/core/options.h"
#include "node/core/state.h"

/* An unadmitted bus link that has no more credentials to try stays open for this long: gossip may
 * be about to name its node. The delay also keeps a stranger from connecting ten times a second. */
#define HOLD_MS        1000
#define WARN_PERIOD_MS 10000

struct admission {
    struct key_prover prover;
    enum protection protection;
    time_ms warned_ms;
};

struct link_admission {
    struct key_round round;
    /* The peer's node id, from its last bus header. Before any header, the id of the dialed
     * node. */
    struct node_id sender;
    struct address address; /* the address that the peer announced in its last bus header */
    bool has_header;
    bool shows_cluster;
    bool has_begun; /* authentication has begun */
    time_ms created_ms;
    /* When this link, which is not admitted yet, ran out of ways to authenticate; 0: it has not. */
    time_ms held_ms;
};

static struct admission *admission_of(const struct node *node)
{
    return service_state(node, &admission_service);
}

static struct link_admission *state_of(const struct node *node, struct link *link)
{
    if (link->admission != NULL) return link->admission;
    link->admission = memory_alloc_zero(sizeof(*link->admission));
    link->admission->round.proof =
        (struct auth){ .kind = AUTH_BY_KEY, .is_caller = node_link_is_outbound(link) };
    link->admission->created_ms = node->clock.now_ms;
    return link->admission;
}

void admission_forget(struct link *link)
{
    memory_free(link->admission);
    link->admission = NULL;
}

/* Whether the bus link is authenticated elsewhere: TLS always demands a certificate on the bus, and
 * link_auth.c enforces a required cluster secret. */
static bool is_secured(const struct node *node, const struct link *link)
{
    return link->names.is_tls || node->config->cluster_secret_required;
}

bool admission_holds(const struct node *node, const struct link *link)
{
    return !link->is_admitted || secret_blocks(node, link);
}

/* ---- rounds ---- */

static void begin_key_round(struct node *node, struct link *link)
{
    struct buffer out = { 0 };
    key_round_begin(node, &admission_of(node)->prover, &state_of(node, link)->round, &out);
    secret_send(node, link, &out);
}

/* Stores the member key from the link's authentication, once the peer is a known node. A peer may
 * authenticate before this node knows it. */
static void record_key(struct node *node, struct link *link)
{
    const struct link_admission *state = link->admission;
    const struct auth *proof = &state->round.proof;
    if (!link->has_unrecorded_key || cluster_peer_find(node->cluster, &proof->peer) <= 0) return;
    link->has_unrecorded_key = false;
    member_key_put(node, &proof->peer, state->round.key);
}

static void shorten_hold(const struct node *node, struct link_admission *state)
{
    state->held_ms = node->clock.now_ms;
}

static bool is_overdue(const struct node *node, const struct link_admission *state)
{
    if (state->held_ms != 0 && node_waited_ms(node, state->held_ms) >= HOLD_MS) return true;
    return node_waited_ms(node, state->created_ms) >= SECRET_ROUND_MS;
}

void admission_receive(struct node *node, struct link *link, struct bytes message)
{
    struct link_admission *state = state_of(node, link);
    struct buffer out = { 0 };
    state->has_begun = true;
    if (key_round_receive(node, &admission_of(node)->prover, &state->round, message, &out))
        link->has_unrecorded_key = state->round.is_current;
    if (state->round.has_failed) shorten_hold(node, state);
    secret_send(node, link, &out);
    record_key(node, link);
}

static void begin_proof(struct node *node, struct link *link)
{
    struct link_admission *state = link->admission;
    /* Do not start to authenticate an inbound bus link that is already admitted: it may be in the
     * middle of being handed to the thread that answers heartbeats. */
    if (state->has_begun || (!node_link_is_outbound(link) && link->is_admitted)) return;
    state->has_begun = true;
    if (admission_of(node)->protection == PROTECTION_BY_CREDENTIAL && link->is_eir)
        begin_key_round(node, link);
    else
        shorten_hold(node, state);
}

/* ---- the verdict ---- */

static enum admission_verdict judge(struct node *node, struct link *link)
{
    const struct link_admission *state = link->admission;
    const struct auth *proof = &state->round.proof;
    const char *ip = link->names.remote_ip;
    struct admission_facts facts = {
        .protection = admission_of(node)->protection,
        .is_eir = link->is_eir,
        .peer = cluster_acquaintance(node->cluster, link->bus_link, &state->sender),
        .has_key = member_key_find(node, &state->sender) != NULL,
        .is_proved =
            link->is_eir && proof->is_proved && node_id_equal(&proof->peer, &state->sender),
        .is_proving = link->is_eir && node_link_is_outbound(link) && proof->phase != AUTH_IDLE,
        .joins_its_cluster = state->shows_cluster && cluster_is_new(node->cluster),
    };
    /* Checking whether the peer is on a member's host, and whether the cluster is open as Valkey's
     * is, takes a walk over all nodes. So each is checked only if admitting the link depends on
     * it. */
    if (facts.protection == PROTECTION_BY_HOST)
        facts.is_from_member_host = ip_is_loopback(ip) || cluster_has_host(node->cluster, ip);
    if (!facts.peer.is_known) facts.is_open_as_valkey = cluster_is_open_as_valkey(node->cluster);
    return admission_decide(&facts);
}

static void warn(struct node *node, const struct link *link)
{
    struct admission *admission = admission_of(node);
    const struct link_admission *state = link->admission;
    if (!state->has_header || node->clock.now_ms < admission->warned_ms) return;
    admission->warned_ms = node->clock.now_ms + WARN_PERIOD_MS;
    struct event_node stranger = { .id = state->sender.hex,
                                   .host = link->names.remote_ip,
                                   .port = address_port(&state->address, false) };
    if (admission->protection == PROTECTION_BY_HOST)
        node_emit(node, EVENT_JOIN_PROTECTED, .node = stranger);
    else if (!link->is_eir)
        node_emit(node, EVENT_JOIN_REFUSED, .node = stranger,
                  .cause = "run CLUSTER MEET for it on a member, which means classic mode");
    else
        node_emit(node, EVENT_JOIN_UNPROVED, .node = stranger);
}

static void try_to_admit(struct node *node, struct link *link)
{
    const struct link_admission *state = link->admission;
    if (link->is_admitted) return;
    link->is_admitted = is_secured(node, link) || admission_of(node)->protection == PROTECTION_NONE;
    if (link->is_admitted || !(state->has_header || link->is_for_heartbeats)) return;
    link->is_admitted = judge(node, link) < ADMIT_END;
    /* A member that now runs Valkey could never authenticate its own links with its key, so
     * forget that. */
    if (link->is_admitted && node_link_is_outbound(link) && !link->is_eir)
        member_key_remove(node, &state->sender);
}

bool admission_review(struct node *node, struct link *link)
{
    /* Return early for a link that is already admitted to the bus, without reading
     * `link->admission`. The cron calls this function for every link, so those reads would be a
     * noticeable cost in a large cluster. */
    if (link->is_admitted && !link->has_unrecorded_key) return true;
    struct link_admission *state = link->admission;
    if (state == NULL || !node_link_is_open_bus(link)) return true;
    record_key(node, link);
    try_to_admit(node, link);
    if (link->is_admitted || !is_overdue(node, state)) return true;
    warn(node, link);
    return false;
}

/* ---- links ---- */

static void restart_clock(const struct node *node, struct link_admission *state)
{
    state->created_ms = node->clock.now_ms;
    state->held_ms = 0;
}

static void suspend(const struct node *node, struct link *link)
{
    link->is_admitted = false;
    restart_clock(node, link->admission);
}

void admission_on_created(struct node *node, struct link *link, const struct node_id *dialed)
{
    /* First update what the bus requires of peers from the current configuration, so that a new
     * password already applies to this link. */
    admission_watch(node);
    enum protection protection = admission_of(node)->protection;
    link->is_admitted = protection == PROTECTION_NONE;
    if (link->is_admitted) return;
    struct link_admission *state = state_of(node, link);
    if (dialed == NULL) return;
    state->sender = *dialed;
    /* Members authenticate their bus links with a key that each pair of them shares. If this node
     * has no key for a known member, it cannot ask that member to authenticate, so it admits its
     * own link to that member at once. */
    bool is_known = cluster_acquaintance(node->cluster, link->bus_link, dialed).is_known;
    link->is_admitted =
        protection == PROTECTION_BY_HOST || (is_known && member_key_find(node, dialed) == NULL);
}

void admission_on_connected(struct node *node, struct link *link)
{
    struct link_admission *state = link->admission;
    if (state == NULL) return;
    restart_clock(node, state);
    link->is_admitted |= is_secured(node, link);
    /* Authenticate a heartbeat link by the key that the two members share. Such a link has no bus
     * header that could show the peer to be Eir. Assuming that is safe:
     * only a peer that shares a key with this node has to authenticate here. */
    if (link->is_for_heartbeats && !link->is_admitted) {
        link->is_eir = true;
        begin_proof(node, link);
    }
}

bool admission_on_header(struct node *node, struct link *link,
                         const struct cluster_message *message)
{
    ensure(!message->is_light);
    if (link->is_admitted && admission_of(node)->protection == PROTECTION_NONE) return true;
    struct link_admission *state = state_of(node, link);
    /* Admission to the bus holds for one sender id per link. So reject a change of the id while the
     * link awaits admission, and check an admitted link again if its id changes. */
    if (!state->has_header || !node_id_equal(&state->sender, &message->sender)) {
        if (state->has_header && !link->is_admitted) return false;
        if (link->is_admitted) suspend(node, link);
    }
    /* A stranger's link may have been admitted while the cluster was still open. */
    if (link->is_admitted && message->type == MESSAGE_MEET && !node_link_is_outbound(link) &&
        cluster_peer_find(node->cluster, &message->sender) < 0)
        suspend(node, link);
    if (!link->is_admitted) {
        state->has_header = true;
        state->sender = message->sender;
        state->address = message->address;
        state->shows_cluster = introduction_shows_past(message);
    }
    if (secret_blocks(node, link)) return true;
    if (node_link_is_outbound(link)) begin_proof(node, link);
    try_to_admit(node, link);
    begin_proof(node, link);
    return true;
}

/* Some messages may be sent on an outbound link before its peer is admitted. They reveal only
 * addresses, roles and votes, as any PING of Valkey does. The first message makes the peer answer,
 * and so show which server program it runs. */
bool admission_lets_out(const struct node *node, const struct link *link,
                        const struct cluster_message *message)
{
    if (!admission_holds(node, link)) return true;
    if (secret_blocks(node, link)) return false;
    if (!node_link_is_outbound(link) || link->is_for_heartbeats || message->is_light) return false;
    return message->type != MESSAGE_PUBLISH && message->type != MESSAGE_PUBLISHSHARD;
}

const char *admission_unproved(const struct link *link)
{
    const struct link_admission *state = link->admission;
    if (state == NULL) return NULL;
    bool has_failed = state->round.has_failed || (state->has_header && !link->is_admitted);
    return has_failed ? "password or cluster-secret" : NULL;
}

/* ---- credentials ---- */

static enum protection protection_of(const struct node *node)
{
    if (admission_of(node)->prover.credentials.count > 0) return PROTECTION_BY_CREDENTIAL;
    /* Protected mode does not restrict the cluster bus of a new node. Such a node must be able to
     * form a cluster, and has nothing to lose. */
    bool is_protected = node->config->protected_mode && !cluster_is_new(node->cluster);
    return is_protected ? PROTECTION_BY_HOST : PROTECTION_NONE;
}

/* Authenticates a bus link again after the credentials have changed. A member's link stays admitted
 * meanwhile. A link from an unknown node loses the admission that it got with the old
 * credentials. */
static void prove_again(struct node *node, struct link *link)
{
    struct link_admission *state = state_of(node, link);
    struct node_id id;
    state->round.is_current = link->has_unrecorded_key = false;
    if (!node_link_is_outbound(link) && !cluster_link_peer(node->cluster, link->bus_link, &id)) {
        state->round.proof.is_proved = false;
        suspend(node, link);
    }
    if (link->is_eir && !link->is_for_heartbeats && !secret_blocks(node, link))
        begin_key_round(node, link);
}

void admission_watch(struct node *node)
{
    struct admission *admission = admission_of(node);
    struct member_credentials credentials;
    credentials_collect(node, &credentials);
    bool has_changed = memcmp(&credentials, &admission->prover.credentials, sizeof(credentials));
    admission->prover.credentials = credentials;
    admission->protection = protection_of(node);
    for (uint32_t place = 0; has_changed && place < node->links.count; place++)
        if (node_link_is_open_bus(node->links.items[place]))
            prove_again(node, node->links.items[place]);
}

bool admission_is_authenticated(struct node *node, struct link *link)
{
    const struct link_admission *state = link->admission;
    if (link->names.is_tls || secret_proved(node, link, AUTH_BY_SECRET) != NULL) return true;
    return state != NULL && state->round.is_current;
}

size_t admission_count_unauthenticated(const struct node *node)
{
    size_t count = 0;
    for (uint32_t place = 0; place < node->links.count; place++) {
        struct link *link = node->links.items[place];
        if (node_link_is_open_bus(link) && link->is_admitted && !link->is_for_heartbeats)
            count += !admission_is_authenticated((struct node *)node, link);
    }
    return count;
}

struct auth *admission_proof(struct link *link)
{
    struct link_admission *state = link->admission;
    return state != NULL && state->round.proof.is_proved ? &state->round.proof : NULL;
}

bool admission_is_by_password(const struct node *node, const struct link *link,
                              struct bytes password)
{
    const struct key_round *round = &link->admission->round;
    ensure(round->proof.is_proved);
    uint8_t digest[SHA256_SIZE], key[SHA256_SIZE];
    credentials_digest_password(password, digest);
    member_key_derive(node, digest, &round->proof.peer, key);
    return digest_equal(key, round->key, SHA256_SIZE);
}

static void admission_configure(struct node *node, enum config_stage stage, uint32_t areas)
{
    if (stage == CONFIG_STAGE_FINAL && node->cluster != NULL) admission_watch(node);
}

const struct service admission_service = {
    .name = "admission",
    .size = sizeof(struct admission),
    .configure = admission_configure,
};
