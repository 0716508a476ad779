/* Authentication of bus links: when a link proves the cluster secret, and which messages wait for
 * it.
 *
 * Authentication rounds (cluster/codec/auth.h) run on open links, between their other messages, so
 * setting or changing the secret closes no link. Unless cluster-secret-required is set, a failed
 * round is only counted and logged. No round is ever started with a Valkey node. */
#include "base/log.h"
#include "base/memory.h"
#include "cluster/view.h"
#include "node/auth/secret.h"
#include "node/core/state.h"

#define WARN_PERIOD_MS 10000

static bool is_proved(const struct link *link)
{
    return link->secret != NULL && link->secret->proof.is_proved;
}

bool secret_blocks(const struct node *node, const struct link *link)
{
    return node->config->cluster_secret_required && !is_proved(link);
}

bool secret_is_other_sender(const struct link *link, const struct node_id *sender)
{
    return is_proved(link) && memcmp(link->secret->proof.peer.hex, sender->hex, NODE_ID_SIZE) != 0;
}

static struct link_secret *secret_of(struct node *node, struct link *link)
{
    node->secret->authenticator.id = *cluster_peer_id(node->cluster, 0);
    if (link->secret != NULL) return link->secret;
    link->secret = memory_alloc_zero(sizeof(*link->secret));
    link->secret->proof.is_caller = node_link_is_outbound(link);
    bool is_caller = link->secret->proof.is_caller;
    link->secret->password.proof =
        (struct auth){ .kind = AUTH_BY_PASSWORD, .is_caller = is_caller };
    link->secret->primaryauth.proof =
        (struct auth){ .kind = AUTH_BY_PRIMARYAUTH, .is_caller = is_caller };
    return link->secret;
}

void secret_forget(struct link *link)
{
    if (link->secret == NULL) return;
    buffer_fini(&link->secret->early);
    buffer_fini(&link->secret->late);
    memory_free(link->secret);
    link->secret = NULL;
}

void secret_send(struct node *node, struct link *link, struct buffer *out)
{
    if (out->size == 0) return;
    output_append(&link->output, buffer_bytes(out));
    node_link_wants_send(node, link);
    buffer_fini(out);
}

/* Logs a failed authentication. Returns whether the link stays open: it does unless the secret is
 * required. */
static bool handle_failed_round(struct node *node, const struct link *link, const char *why)
{
    bool stays = !node->config->cluster_secret_required;
    if (node->secret->authenticator.count == 0 || node->clock.now_ms < node->secret->warned_ms)
        return stays;
    node->secret->warned_ms = node->clock.now_ms + WARN_PERIOD_MS;
    log_warning("Cluster bus peer %s:%u failed to authenticate: %s%s. Give all nodes the same "
                "cluster-secret",
                link->names.remote_ip, link->names.remote_port, why, stays ? "" : "; link closed");
    return stays;
}

bool secret_check_link(struct node *node, struct link *link)
{
    if (node->secret->version == 0 || !node_link_is_open_bus(link)) return true;
    struct link_secret *secret = secret_of(node, link);
    bool is_blocked = secret_blocks(node, link);
    /* Nothing is sent on an accepted link before its first message: the peer may yet start TLS. */
    bool may_begin = link->speaks_eir || (is_blocked && secret->proof.is_caller);
    if (may_begin && secret->version != node->secret->version) {
        struct buffer out = { 0 };
        auth_begin(&secret->proof, &node->secret->authenticator, &out);
        secret_send(node, link, &out);
        secret->version = node->secret->version;
        secret->awaited_ms = node->clock.now_ms;
    }
    if (is_blocked && secret->awaited_ms == 0) secret->awaited_ms = node->clock.now_ms;
    /* An unanswered challenge counts as failed after a timeout. Otherwise a peer that knows only a
     * withdrawn cluster secret could stay authenticated by never answering. */
    if (secret->awaited_ms == 0 || node_waited_ms(node, secret->awaited_ms) < SECRET_ROUND_MS)
        return true;
    secret->awaited_ms = 0;
    secret->proof.is_proved = false;
    return handle_failed_round(node, link, "it does not answer the challenge");
}

static struct password_round *round_of(struct link_secret *secret, enum auth_kind kind)
{
    ensure(kind != AUTH_BY_SECRET);
    return kind == AUTH_BY_PASSWORD ? &secret->password : &secret->primaryauth;
}

/* Authentication with an earlier password does not count for the current one. */
static struct authenticator *password_for(struct node *node, struct password_round *round)
{
    struct authenticator *authenticator = secret_password(node, round->proof.kind);
    if (!digest_equal(round->used, authenticator->secrets[0], SHA256_SIZE))
        round->proof.is_proved = false;
    memcpy(round->used, authenticator->secrets[0], SHA256_SIZE);
    return authenticator;
}

/* A failed proof of a password leaves the bus link open: requirepass controls logins, not access to
 * the bus. */
static bool receive_for_password(struct node *node, struct link *link, struct bytes message)
{
    struct password_round *round = round_of(link->secret, auth_kind_of(message));
    /* Ignore the message unless this node has started the password authentication. It starts that
     * when it needs a ticket to log in at the peer, never because a peer asks. */
    if (round->proof.is_caller && round->proof.phase == AUTH_IDLE) return true;
    if (secret_blocks(node, link)) return false;
    struct buffer out = { 0 };
    (void)auth_receive(&round->proof, password_for(node, round), message, &out);
    secret_send(node, link, &out);
    return true;
}

bool secret_receive(struct node *node, struct link *link, struct bytes message)
{
    struct link_secret *secret = secret_of(node, link);
    ensure(auth_kind_of(message) != AUTH_BY_KEY);
    if (auth_kind_of(message) != AUTH_BY_SECRET) return receive_for_password(node, link, message);
    link->speaks_eir = secret->was_asked = true;
    /* Record which version of the cluster secret this link authenticates with. That is still unset
     * if the peer, and not this node, began the authentication. */
    if (secret->version == 0) secret->version = node->secret->version;
    struct buffer out = { 0 };
    enum auth_result result =
        auth_receive(&secret->proof, &node->secret->authenticator, message, &out);
    secret_send(node, link, &out);
    if (result != AUTH_CONTINUES) secret->awaited_ms = 0;
    if (result == AUTH_WRONG)
        return handle_failed_round(node, link, "its response to the challenge is wrong");
    if (result == AUTH_REFUSED)
        return handle_failed_round(node, link, "it has no secret or a different one");
    return true;
}

bool secret_has_room(const struct link *link, size_t size)
{
    size_t early_size = link->secret != NULL ? link->secret->early.size : 0;
    return early_size + size + link->output.size <= SECRET_EARLY_MAX;
}

bool secret_defer(struct node *node, struct link *link, struct bytes message)
{
    if (secret_blocks(node, link) && !link->speaks_eir)
        return handle_failed_round(node, link, "it is not an Eir node");
    buffer_append(&secret_of(node, link)->early, message);
    return secret_check_link(node, link);
}

bool secret_has_waiting(const struct link *link)
{
    return link->secret != NULL && link->secret->early.size + link->secret->late.size > 0;
}

void secret_queue(struct node *node, struct link *link, struct bytes message)
{
    buffer_append(&secret_of(node, link)->late, message);
}

struct buffer secret_unblock(struct node *node, struct link *link)
{
    ensure(link->secret != NULL && !secret_blocks(node, link));
    secret_send(node, link, &link->secret->late);
    struct buffer early = link->secret->early;
    buffer_init(&link->secret->early);
    return early;
}

size_t secret_count_unproved(const struct node *node)
{
    size_t count = 0;
    for (uint32_t place = 0; place < node->links.count; place++) {
        const struct link *link = node->links.items[place];
        if (!node_link_is_open_bus(link) || link->is_for_heartbeats) continue;
        /* Count a link as unauthenticated also while it authenticates again with a changed secret.
         * An operator who rotates the secret waits for a count of 0 before the next step. */
        count += !is_proved(link) || link->secret->awaited_ms != 0 ||
                 link->secret->version != node->secret->version;
    }
    return count;
}

struct auth *secret_proved(struct node *node, struct link *link, enum auth_kind kind)
{
    struct link_secret *secret = link->secret;
    if (kind == AUTH_BY_SECRET)
        return node->secret->authenticator.count > 0 && is_proved(link) ? &secret->proof : NULL;
    if (secret == NULL || !round_of(secret, kind)->proof.is_proved) return NULL;
    struct password_round *round = round_of(secret, kind);
    const struct authenticator *authenticator = secret_password(node, kind);
    bool is_current = digest_equal(round->used, authenticator->secrets[0], SHA256_SIZE);
    return is_current ? &round->proof : NULL;
}

bool secret_is_proving(const struct node *node, const struct link *link)
{
    const struct link_secret *secret = link->secret;
    if (secret != NULL && secret->password.proof.phase != AUTH_IDLE) return true;
    if (node->secret->authenticator.count == 0 || !link->is_eir) return false;
    return secret == NULL || secret->version != node->secret->version || secret->awaited_ms != 0;
}

void secret_prove_password(struct node *node, struct link *link, enum auth_kind kind)
{
    ensure(link->is_eir);
    struct password_round *round = round_of(secret_of(node, link), kind);
    ensure(round->proof.is_caller);
    struct buffer out = { 0 };
    auth_begin(&round->proof, password_for(node, round), &out);
    secret_send(node, link, &out);
}
