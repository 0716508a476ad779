/* The commands of a transaction that its primary does not answer (enum queued_at).
 *
 * None of them uses the keyspace, so no other client can tell that they run apart from the rest.
 * The client's session keeps its queue until the primary has answered. Only then is it known
 * whether the transaction has run, and so whether a SELECT or CLIENT SETNAME in it takes effect. */
#include "node/proxy/internal.h"

#include "base/error_text.h"
#include "engine/multi.h"
#include "resp/read.h"

static const struct command_route *route_of(struct node *node, const struct queued_command *queued)
{
    return route_find(&node->proxy->routes, queued->entry);
}

void queued_forget_replies(struct node *node, struct proxy_client *client)
{
    if (client->queued_replies.data == NULL) return;
    replies_count_kept(node, client, -(int64_t)client->queued_replies.size);
    buffer_fini(&client->queued_replies);
}

const struct queued_command *queued_next_question(struct node *node, struct proxy_client *client,
                                                  bool has_found)
{
    if (has_found) {
        buffer_append(&client->queued_replies, buffer_bytes(&client->found));
        replies_count_kept(node, client, (int64_t)client->found.size);
    } else {
        queued_forget_replies(node, client);
    }
    const struct queued_command *next =
        has_found ? client->asked->next : client->session->queue_first;
    while (next != NULL && route_of(node, next)->queued != QUEUED_AT_MEMBERS) next = next->next;
    client->asked = next;
    return next;
}

static struct bytes take_reply(struct bytes *rest)
{
    size_t size;
    bool is_whole = resp_skip(*rest, &size) == RESP_READY;
    ensure(is_whole);
    struct bytes reply = bytes_of(rest->data, size);
    *rest = bytes_from(*rest, size);
    return reply;
}

static int64_t count_sent(struct node *node, const struct session *session)
{
    int64_t count = 0;
    for (const struct queued_command *queued = session->queue_first; queued != NULL;
         queued = queued->next)
        count += route_is_sent(route_of(node, queued));
    return count;
}

static void run_others(struct node *node, struct proxy_client *client, struct bytes of_primary,
                       struct resp_writer *writer)
{
    struct session *session = client->session;
    struct bytes of_members = buffer_bytes(&client->queued_replies);
    engine_begin(node->engine, node_engine_clock(node));
    resp_array(writer, session->queue_count);
    for (const struct queued_command *queued = session->queue_first; queued != NULL;
         queued = queued->next) {
        enum queued_at at = route_of(node, queued)->queued;
        struct bytes reply = BYTES_EMPTY;
        if (at != QUEUED_HERE)
            reply = take_reply(at == QUEUED_AT_MEMBERS ? &of_members : &of_primary);
        if (at == QUEUED_HERE || (at == QUEUED_AT_BOTH && reply.data[0] != RESP_ERROR))
            multi_run_one(node->engine, session, queued, writer);
        else
            output_append(writer->output, reply);
    }
}

void queued_complete(struct node *node, struct proxy_client *client, struct bytes reply,
                     struct resp_writer *writer)
{
    struct session *session = client->session;
    struct resp_head head;
    ensure(session->flags & SESSION_MULTI);
    if (resp_head_read(reply, &head) != RESP_READY || head.type != RESP_ARRAY || head.number < 0)
        output_append(writer->output, reply);
    else if (head.number != count_sent(node, session))
        resp_error(writer, error_proxy_bad_reply);
    else
        run_others(node, client, bytes_from(reply, head.consumed), writer);
    /* The primary may have run a SELECT even if its reply is an error, such as UNCONFIRMED. */
    client->state_version++;
    session->flags &= ~(uint32_t)SESSION_CACHING;
    queued_forget_replies(node, client);
    multi_discard(node->engine, session);
}
