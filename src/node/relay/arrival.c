/* The primary's side of a relayed connection: authenticates the relaying node, and adopts the
 * client's details, such as its address, from that node.
 *
 * Such a connection is served here or refused, and never relayed further, so there are no loops. */
#include "node/relay/internal.h"

#include "base/log.h"
#include "cluster/group/pair_record.h"
#include "engine/acl/acl.h"
#include "node/auth/login.h"

static void refuse(struct node *node, struct relayed *relayed, const char *code, const char *why)
{
    node->traffic.relay_refusals++;
    char address[LINK_ADDRESS_SIZE];
    node_link_print_remote(relayed->client, address);
    if (relay_may_warn(node)) log_warning("Refused a client relayed by %s: %s", address, why);
    relayed_refuse(node, relayed, code, bytes_text(why));
}

/* Makes a standby's link wait for its primary. Returns false if the connection is no such link. */
static bool take_standby(struct node *node, struct relayed *relayed)
{
    enum relay_read result = standby_hello_read(buffer_bytes(&relayed->early), &relayed->slot);
    if (result != RELAY_READ_DONE) return result == RELAY_READ_MORE;
    if (cluster_pair(node->cluster)->role == PAIR_NONE) {
        relayed_refuse(node, relayed, "ERR ", BYTES("This cluster has no standby"));
        return true;
    }
    /* The link's input holds the names in its certificate. */
    relayed->user_field = node->config->tls_auth_clients_user;
    buffer_append(&relayed->users, buffer_bytes(&relayed->client->input));
    buffer_fini(&relayed->client->input);
    relayed_move(node, relayed, RELAYED_WAITING);
    return true;
}

/* Answers a relay's greeting with a challenge, which the relay signs together with its client's
 * details. The challenge is the connection's number, which is unique in this process, and the
 * signing key of the bus link does not outlive the process. So an overheard signature cannot be
 * replayed on another connection. */
static void take_hello(struct node *node, struct relayed *relayed)
{
    struct link *link = relayed->client;
    struct bytes input = buffer_bytes(&relayed->early);
    if (take_standby(node, relayed)) return;
    buffer_fini(&link->input);
    /* In cluster client mode, only the links of a standby are relayed. */
    bool is_of_standby =
        cluster_pair(node->cluster)->role != PAIR_NONE && bytes_starts_with(RELAY_HELLO, input);
    relayed->is_of_proxy = !config_hides_cluster(node->config) && !is_of_standby;
    struct bytes hello = relayed->is_of_proxy ? PROXY_HELLO : RELAY_HELLO;
    if (!bytes_starts_with(hello, input)) {
        refuse(node, relayed, "ERR ", "Protocol error: invalid greeting of a relay");
        return;
    }
    if (input.size < hello.size) return;
    char challenge[RELAY_CHALLENGE_SIZE + 1];
    relay_challenge_print(link->number, challenge);
    output_append(&link->output, BYTES("+"));
    output_append(&link->output, bytes_text(challenge));
    output_append(&link->output, BYTES("\r\n"));
    node_link_wants_send(node, link);
    buffer_clear(&relayed->early);
    relayed_move(node, relayed, RELAYED_CHALLENGED);
}

const struct auth *relay_find_key(struct node *node, const struct node_id *peer, time_ms *asked_ms)
{
    struct auth *key = &node->relay->own_key;
    if (!node_id_equal(peer, cluster_peer_id(node->cluster, 0)))
        return login_find_key(node, peer, asked_ms);
    for (size_t at = 0; !key->is_proved && at < sizeof(key->key); at += sizeof(uint64_t)) {
        uint64_t bits =
            node->options.entropy != NULL ? node->options.entropy() : node->options.seed;
        memcpy(key->key + at, &bits, sizeof(bits));
    }
    key->is_proved = true;
    return key;
}

static bool is_own(const struct node *node, const struct relay_introduction *introduction)
{
    uint8_t right[SHA256_SIZE];
    if (!node->relay->own_key.is_proved) return false;
    auth_sign(&node->relay->own_key, introduction->signed_text, right);
    return digest_equal(right, introduction->signature, sizeof(right));
}

static bool is_proved(struct node *node, struct relayed *relayed,
                      const struct relay_introduction *introduction)
{
    const struct link *link = relayed->client;
    char challenge[RELAY_CHALLENGE_SIZE + 1];
    relay_challenge_print(link->number, challenge);
    if (memcmp(challenge, introduction->challenge, RELAY_CHALLENGE_SIZE) != 0) return false;
    relayed->trust = TRUST_SECRET;
    if (is_own(node, introduction)) return true;
    if (introduction->kind != AUTH_BY_SECRET)
        relayed->trust = introduction->kind == AUTH_BY_PASSWORD ? TRUST_REQUIREPASS : TRUST_NONE;
    enum login_proof proof =
        login_check_signature(node, introduction->kind, introduction->signed_text,
                              introduction->signature, &relayed->member, &relayed->origin);
    if (proof != LOGIN_ON_OPEN_BUS) return proof == LOGIN_PROVED;
    /* The relay's signature proves nothing on an unprotected bus, where anybody who reaches it can
     * become a member. But a TLS certificate on the relay's connection is proof enough. */
    if (link->names.has_certificate) return true;
    /* Accept a client from an unauthenticated relaying node only if the client gains no right that
     * it would lack on an anonymous direct connection. */
    return acl_user_is_open(engine_acl(node->engine)->default_user) &&
           !introduction->names.has_certificate;
}

bool relay_hop_is_proved(struct node *node, const struct session *session)
{
    const struct link *link = session->host;
    return link->watched == NULL || login_is_current(node, link->watched->origin);
}

/* Returns why this node's TLS options forbid the relayed client, or NULL. The client is checked
 * again here because the relaying node's options may be laxer. */
static const char *why_not_admitted(const struct config *config, const struct link *link,
                                    const struct relay_introduction *introduction)
{
    if (!introduction->names.is_tls) return config->port == 0 ? "The primary needs TLS" : NULL;
    if (!link->names.is_tls) return "A client with TLS must be relayed with TLS";
    bool needs_certificate = config->tls_auth_clients == CONFIG_TLS_AUTH_YES;
    if (!needs_certificate || introduction->names.has_certificate) return NULL;
    return "The primary needs a client certificate";
}

static void take_introduction(struct node *node, struct relayed *relayed)
{
    const struct config *config = node->config;
    struct link *link = relayed->client;
    struct relay_introduction introduction;
    enum relay_read result = introduction_read(buffer_bytes(&relayed->early), &introduction);
    if (result == RELAY_READ_MORE) return;
    if (result == RELAY_READ_MALFORMED) {
        refuse(node, relayed, "ERR ", "Protocol error: invalid introduction of a relayed client");
        return;
    }
    if (!is_proved(node, relayed, &introduction)) {
        refuse(node, relayed, RELAY_AGAIN,
               "the relay has not proved that it is a member: give all nodes the same "
               "cluster-secret, requirepass or primaryauth");
        return;
    }
    const char *why_not = why_not_admitted(config, link, &introduction);
    if (why_not != NULL) {
        refuse(node, relayed, "ERR ", why_not);
        return;
    }
    if (config->tls_auth_clients != CONFIG_TLS_AUTH_NO &&
        config->tls_auth_clients_user != CONFIG_TLS_USER_OFF &&
        config->tls_auth_clients_user == introduction.user_field)
        buffer_append(&relayed->users, introduction.users);
    relayed->has_remote_hop = !link->names.is_unix && !ip_is_loopback(link->names.remote_ip);
    introduction.names.fd = link->names.fd;
    link->names = introduction.names;
    buffer_fini(&relayed->early);
    relayed->since_ms = node->clock.now_ms;
    relayed_move(node, relayed, RELAYED_ADMITTED);
}

static void take_question(struct node *node, struct relayed *relayed)
{
    connection_number number = 0;
    enum relay_read result = relay_question_read(buffer_bytes(&relayed->early), &number);
    if (result == RELAY_READ_MORE) return;
    if (result == RELAY_READ_MALFORMED) {
        refuse(node, relayed, "ERR ", "Protocol error: invalid question of a relay");
        return;
    }
    const struct link *hop = node_link_find(node, number);
    bool is_open = hop != NULL && hop->session != NULL && hop->session->is_relayed;
    output_append(&relayed->client->output, is_open ? RELAY_OPEN : RELAY_CLOSED);
    relayed_close(node, relayed);
}

void arrival_received(struct node *node, struct link *link, struct bytes bytes)
{
    struct relayed *relayed = link->relayed;
    if (relayed == NULL) relayed = relayed_create(node, link, RELAYED_ARRIVING);
    if (relayed->state == RELAYED_ADMITTED ||
        relayed->early.size + bytes.size > RELAY_INTRODUCTION_MAX) {
        refuse(node, relayed, "ERR ", "Protocol error: unexpected bytes from a relay");
        return;
    }
    buffer_append(&relayed->early, bytes);
    if (relayed->state == RELAYED_ARRIVING)
        take_hello(node, relayed);
    else if (bytes_starts_with(buffer_bytes(&relayed->early), RELAY_QUESTION))
        take_question(node, relayed);
    else
        take_introduction(node, relayed);
}

/* ---- the end of a relaying member ---------------------------------------------------------- */

const char *arrival_why_orphaned(const struct node *node, struct relayed *relayed)
{
    ptrdiff_t index = cluster_peer_find(node->cluster, &relayed->member);
    if (index < 0) return "the relaying node was removed from the cluster";
    struct cluster_peer_view member;
    cluster_peer_view(node->cluster, (size_t)index, &member);
    if (member.flags & (NODE_PFAIL | NODE_FAIL)) return "the relaying node does not answer";
    /* Check whether the relaying node has restarted: a host that reboots quickly is never marked as
     * failed, and has not closed its connections. */
    if (relayed->member_incarnation == 0) relayed->member_incarnation = member.incarnation;
    if (member.incarnation != 0 && member.incarnation != relayed->member_incarnation)
        return "the relaying node has restarted";
    const struct node_id *run_id = &member.standalone.run_id;
    if (node_id_is_none(&relayed->member_run_id)) relayed->member_run_id = *run_id;
    if (node_id_is_none(run_id) || node_id_equal(run_id, &relayed->member_run_id)) return NULL;
    return "the relaying node has restarted";
}

/* Whether the primary should close a blocked, relayed client because the relaying node is silent. A
 * relay that is cut off drops the client after RELAY_WAIT_MS, perhaps without the primary noticing.
 * An element popped for the client after that would be lost, so the primary closes it a little
 * earlier. */
static bool may_be_given_up(const struct node *node, const struct link *link)
{
    const struct session *session = link->session;
    if (session->blocked.reason != BLOCK_KEYS || session->intercept.answers_ping) return false;
    ptrdiff_t index = cluster_peer_find(node->cluster, &link->watched->member);
    ensure(index >= 0);
    time_ms since_ms = cluster_peer_silent_ms(node->cluster, (size_t)index);
    return since_ms != 0 &&
           node_waited_ms(node, MAX(since_ms, link->received_ms)) >= RELAY_WAIT_MS * 3 / 4;
}

/* Closes the clients whose relaying node is lost. TCP would keep the hops of a dead host open for
 * minutes, and each blocked client would pop a job from its queue meanwhile. No reply can reach
 * these clients, so they are closed without waiting for their replies to be sent. */
void arrival_close_orphans(struct node *node)
{
    LIST_EACH(&node->relay->states[RELAYED_WATCHED], struct relayed, relayed, in_state)
    {
        struct link *link = node_link_find(node, relayed->served);
        const char *why = link != NULL ? arrival_why_orphaned(node, relayed) : NULL;
        if (link != NULL && why == NULL && may_be_given_up(node, link))
            why = "the relaying node does not answer";
        if (why != NULL) {
            if (relay_may_warn(node))
                log_warning("Closing the clients relayed by node %.*s: %s", NODE_ID_SIZE,
                            relayed->member.hex, why);
            session_close(node->engine, link->session, SESSION_CLOSES_NOW);
            link->watched = NULL;
        }
        if (link != NULL && why == NULL) continue;
        if (list_link_is_in(&relayed->in_asked)) engine_retry_waiters(node->engine);
        relayed_destroy(node, relayed);
    }
}
