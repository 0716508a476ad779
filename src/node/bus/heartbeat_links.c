/* Heartbeat links: how the node passes one to the shell's responder thread, and how that thread
 * serves it. */
#include "node/bus/heartbeat_links.h"

#include "cluster/codec/wire.h"
#include "node/auth/admission.h"
#include "node/auth/secret.h"
#include "node/bus/bus.h"
#include "node/core/effects.h"
#include "node/core/state.h"
#include "node/core/switches.h"

static void write_and_destroy(struct cluster_message *message, struct buffer *output)
{
    if (message != NULL) wire_encode(message, output);
    message_destroy(message);
}

void heartbeat_links_hand_out(struct node *node, struct link *link, struct lease_grant *grant)
{
    ensure(!admission_holds(node, link));
    struct node_effect *effect = node_add_effect(node, NODE_RESPOND);
    effect->connection = link->number;
    effect->grant = lease_grant_share(grant);
    buffer_init(&effect->first);
    /* The thread that answers heartbeats takes over this link. Give it the link's unsent output,
     * which may hold the last message of the authentication. */
    output_copy(&link->output, &effect->first);
    write_and_destroy(lease_grant_welcome(), &effect->first);
    node_link_release(node, link);
}

/* The responder thread does not authenticate peers. So when the conditions for admitting a link
 * change, such as the cluster secret or TLS, the heartbeat links stop granting leases, and the
 * peers must connect again. */
void heartbeat_links_review_grants(struct node *node)
{
    const struct config *config = node->config;
    uint64_t terms = node->secret->version;
    terms = terms << 1 | config->cluster_secret_required;
    terms = terms << 1 | config->tls_cluster;
    terms = terms << 1 | (node->debug->drops_messages && node->debug->dropped_type == -2);
    if (terms != node->bus->lease_grant_terms) cluster_revoke_grants(node->cluster);
    node->bus->lease_grant_terms = terms;
}

bool heartbeat_link_serve(struct lease_grant *grant, struct buffer *input, time_ms now_ms,
                          struct buffer *output)
{
    if (lease_grant_is_revoked(grant)) return false;
    size_t at = 0;
    for (size_t used; input->size - at >= WIRE_QUESTION_SIZE; at += used) {
        struct cluster_message *message = NULL;
        struct bytes frame = bytes_of(input->data + at, MIN(input->size - at, WIRE_QUESTION_MAX));
        enum wire_result result = wire_decode(frame, &message, &used);
        if (result == WIRE_MORE && used <= WIRE_QUESTION_MAX) break;
        if (result != WIRE_MESSAGE) return false;
        bool is_question = message->type == MESSAGE_HEARTBEAT;
        if (is_question) write_and_destroy(lease_grant_answer(grant, message, now_ms), output);
        message_destroy(message);
        if (!is_question) return false;
    }
    if (at > 0) buffer_consume(input, at);
    return true;
}
