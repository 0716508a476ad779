/* How one cluster node logs in to another: with primaryauth if it is set, or else with a ticket
 * obtained from an authenticated bus link.
 *
 * Every bus link proves knowledge of cluster-secret by challenge and response. When a ticket is
 * needed, a further such exchange proves knowledge of requirepass. The key that two members share
 * (member_keys.h) cannot replace that proof: a key may be derived
 * from a former password. Each end remembers which password was proved, so CONFIG SET requirepass
 * need not be announced to the other end. */
#include "node/auth/login.h"

#include "cluster/shared_view.h"
#include "cluster/view.h"
#include "engine/acl/acl.h"
#include "node/auth/admission.h"
#include "node/auth/secret.h"
#include "node/core/options.h"
#include "node/core/state.h"

/* How long a login at another member waits for the bus link, which it needs to make a login ticket.
 * After a start, both connections come up at about the same time. A link that takes longer counts
 * as down, and the login is tried without a ticket. */
#define LINK_TIMEOUT_MS 2000
/* The least time between two attempts to authenticate a bus link by password. Attempts keep failing
 * while the peer has another password. */
#define ROUND_PERIOD_MS 250

static bool make_ticket(struct login *login, struct auth *proof, const struct node_id *peer)
{
    if (proof == NULL || !node_id_equal(&proof->peer, peer)) return false;
    auth_make_ticket(proof, login->ticket);
    login->has_ticket = true;
    return true;
}

/* Tries to make a login ticket from the authentication of this bus link. Returns false while an
 * authentication round is running. */
static bool try_link(struct node *node, struct login *login, struct link *link,
                     const struct node_id *peer, enum login_purpose purpose)
{
    if (!link->is_admitted || secret_is_proving(node, link)) return false;
    if (make_ticket(login, secret_proved(node, link, AUTH_BY_SECRET), peer)) return true;
    if (node->config->requirepass.size == 0 || !link->is_eir) return true;
    if (make_ticket(login, secret_proved(node, link, AUTH_BY_PASSWORD), peer)) return true;
    if (login->has_asked) {
        /* The peer's password differs from this node's. If the two shared a password earlier, a
         * replica can still log in with the member key that was derived from it. */
        if (purpose == LOGIN_REPLICATES) (void)make_ticket(login, admission_proof(link), peer);
        return true;
    }
    login->has_asked = true;
    secret_prove_password(node, link, AUTH_BY_PASSWORD);
    return false;
}

bool login_prepare(struct node *node, struct login *login, const struct node_id *peer,
                   enum login_purpose purpose)
{
    ensure(!login->has_ticket);
    /* With primaryauth this node logs in to another member by password, and needs no ticket. The
     * exception is a cluster that shares its users: a password may then change at any time, and
     * primaryauth would be wrong. */
    if (node->config->primaryauth.size > 0 && !cluster_shares(node->cluster, SHARED_USERS))
        return true;
    if (node->secret->authenticator.count == 0 && node->config->requirepass.size == 0) return true;
    if (login->since_ms == 0) login->since_ms = node->clock.now_ms;
    time_ms waited_ms = node_waited_ms(node, login->since_ms);
    struct link *link = node_link_to_peer(node, peer);
    if (link == NULL) return waited_ms >= LINK_TIMEOUT_MS;
    return try_link(node, login, link, peer, purpose) || waited_ms >= SECRET_ROUND_MS;
}

bool login_may_send_keys(struct node *node, const struct login *login, const struct node_id *peer)
{
    if (login->is_accepted || !options_has_password(node)) return true;
    struct link *link = node_link_to_peer(node, peer);
    return link != NULL && admission_is_authenticated(node, link);
}

struct credentials login_credentials(const struct node *node, const struct login *login)
{
    const struct config *config = node->config;
    if (login->has_ticket)
        return (struct credentials){ ENGINE_MEMBER, bytes_of(login->ticket, AUTH_TICKET_SIZE) };
    return (struct credentials){ config->primaryuser, config_secret_bytes(&config->primaryauth) };
}

static bool has_issued(struct node *node, enum auth_kind kind, struct bytes ticket)
{
    for (uint32_t place = 0; place < node->links.count; place++) {
        struct link *link = node->links.items[place];
        struct auth *proof = node_link_is_open_bus(link) ? secret_proved(node, link, kind) : NULL;
        if (proof != NULL && auth_take_ticket(proof, ticket)) return true;
    }
    return false;
}

static bool has_issued_by_key(struct node *node, struct bytes ticket)
{
    struct bytes password = config_secret_bytes(&node->config->requirepass);
    for (uint32_t place = 0; place < node->links.count; place++) {
        struct link *link = node->links.items[place];
        struct auth *proof = node_link_is_open_bus(link) ? admission_proof(link) : NULL;
        if (proof != NULL && auth_take_ticket(proof, ticket))
            return admission_is_by_password(node, link, password);
    }
    return false;
}

/* Returns whether the default user accepts requirepass; an ACL rule may have removed that
 * password. */
static bool admits_requirepass(const struct node *node)
{
    struct bytes password = config_secret_bytes(&node->config->requirepass);
    return acl_user_admits(engine_acl(node->engine)->default_user, password);
}

enum member_proof login_take_ticket(void *host, struct bytes ticket)
{
    struct node *node = host;
    if (has_issued(node, AUTH_BY_SECRET, ticket)) return MEMBER_BY_SECRET;
    /* A member's login ticket grants no access that AUTH with the password itself would not
     * grant. */
    if (!admits_requirepass(node)) return MEMBER_NOT;
    bool is_valid = has_issued(node, AUTH_BY_PASSWORD, ticket) || has_issued_by_key(node, ticket);
    return is_valid ? MEMBER_BY_PASSWORD : MEMBER_NOT;
}

/* ---- the relay ----------------------------------------------------------------------------- */

static bool has_requirepass(const struct node *node)
{
    return node->config->requirepass.size > 0 && admits_requirepass(node);
}

const struct auth *login_find_key(struct node *node, const struct node_id *peer, time_ms *asked_ms)
{
    struct link *link = node_link_to_peer(node, peer);
    if (link == NULL || !link->is_eir) return NULL;
    enum auth_kind kind = has_requirepass(node) ? AUTH_BY_PASSWORD : AUTH_BY_PRIMARYAUTH;
    const struct auth *proof = secret_proved(node, link, AUTH_BY_SECRET);
    if (proof == NULL) proof = secret_proved(node, link, kind);
    if (proof != NULL) return node_id_equal(&proof->peer, peer) ? proof : NULL;
    if (secret_is_proving(node, link) || secret_blocks(node, link)) return NULL;
    if (*asked_ms != 0 && node->clock.now_ms - *asked_ms < ROUND_PERIOD_MS) return NULL;
    *asked_ms = node->clock.now_ms;
    secret_prove_password(node, link, kind);
    return NULL;
}

static bool is_of_member(const struct node *node, const struct link *link, const struct auth *proof)
{
    struct node_id id;
    if (proof->is_caller || !cluster_link_peer(node->cluster, link->bus_link, &id)) return false;
    size_t index = (size_t)cluster_peer_find(node->cluster, &id);
    return node_id_equal(&id, &proof->peer) &&
           !(cluster_peer_flags(node->cluster, index) & NODE_HANDSHAKE);
}

static enum login_proof judge_link(struct node *node, const struct link *link, enum auth_kind kind)
{
    if (kind == AUTH_BY_SECRET) return LOGIN_PROVED;
    if (kind == AUTH_BY_PASSWORD) return has_requirepass(node) ? LOGIN_PROVED : LOGIN_UNPROVED;
    if (node->config->primaryauth.size > 0) return LOGIN_PROVED;
    /* If requirepass or a cluster secret is set, a TLS certificate alone does not prove that the
     * peer is a member: clients may have a certificate of the same CA. */
    if (has_requirepass(node) || node->secret->authenticator.count > 0) return LOGIN_UNPROVED;
    return link->names.is_tls ? LOGIN_PROVED : LOGIN_ON_OPEN_BUS;
}

enum login_proof login_check_signature(struct node *node, enum auth_kind kind, struct bytes text,
                                       const uint8_t signature[SHA256_SIZE], struct node_id *signer,
                                       struct login_origin *origin)
{
    for (uint32_t place = 0; place < node->links.count; place++) {
        struct link *link = node->links.items[place];
        const struct auth *proof =
            node_link_is_open_bus(link) ? secret_proved(node, link, kind) : NULL;
        if (proof == NULL || !is_of_member(node, link, proof)) continue;
        uint8_t right[SHA256_SIZE];
        auth_sign(proof, text, right);
        *signer = proof->peer;
        *origin = (struct login_origin){ link->number, kind };
        if (digest_equal(right, signature, sizeof(right))) return judge_link(node, link, kind);
    }
    return LOGIN_UNPROVED;
}

bool login_is_current(struct node *node, struct login_origin origin)
{
    struct link *link = node_link_find(node, origin.link);
    return link != NULL && node_link_is_open_bus(link) &&
           secret_proved(node, link, origin.kind) != NULL &&
           judge_link(node, link, origin.kind) != LOGIN_UNPROVED;
}
