/* The cut-over, over a client connection to the source. It takes two steps, which both end with the
 * source's INFO and a wait until this node and its replicas have the offset there:
 *
 *   pausing   CLIENT PAUSE WRITE. What is likely to fail, fails here, and only delays clients.
 *   fencing   CONFIG SET min-replicas-to-write, and the pause is lifted.
 *
 * Safety rests on the second step alone. A pause is no fence: it ends by itself, perhaps just after
 * the commit, and a long one blocks Sentinel's PUBLISH, so that Sentinel promotes a replica. Nor is
 * REPLICAOF, which Sentinel also answers with a failover. The fence is never taken back from here,
 * since a commit that has timed out may still happen. */
#include "node/repl/cutover.h"

#include "base/number.h"
#include "node/core/commit.h"
#include "node/core/events.h"
#include "node/core/state.h"
#include "node/repl/follow.h"
#include "node/repl/source_reply.h"
#include "repl/backlog.h"
#include "resp/reply.h"
#include <stdio.h>

#define FENCE_REPLICAS "1000000"
/* The size limit for the source server's replies. It is large because INFO has a line for each
 * replica. */
#define INPUT_MAX (256 * KIB)
#define NO_OFFSET (-1)

struct cutover {
    enum cutover_state state;
    struct source source;
    connection_number connection; /* the client connection to the source server; 0: none */
    time_ms timeout_ms, until_ms;
    unsigned ok_count; /* the +OK replies still expected before the reply to INFO */
    /* The replication offset that the source, the server outside the cluster, has reported for this
     * step of the cut-over. */
    int64_t offset;
    char id[REPL_ID_SIZE];
    /* The cut-over has, or may have, made the source refuse writes by setting
     * min-replicas-to-write. */
    bool is_fenced;
    bool has_news;
    char failure[400];
};

static struct cutover *cutover_of(const struct node *node)
{
    return service_state(node, &cutover_service);
}

static bool is_running(const struct cutover *cutover)
{
    return cutover->state == CUTOVER_PAUSING || cutover->state == CUTOVER_FENCING;
}

#define SAY(node, link, ...)                                                                       \
    say(node, link, (struct bytes[]){ __VA_ARGS__ }, COUNT_OF(((struct bytes[]){ __VA_ARGS__ })))

static void say(struct node *node, struct link *link, const struct bytes *words, size_t count)
{
    resp_output_command(&link->output, count, words);
    node_link_wants_send(node, link);
}

/* Ends the connection to the source by sending QUIT. The link stays open for the replies until the
 * source closes it, because the source would drop the last command if the connection were reset. */
static void hang_up(struct node *node, struct cutover *cutover)
{
    struct link *link = node_link_find(node, cutover->connection);
    if (link == NULL) return;
    if (!link->is_up) {
        node_link_close(node, link);
        return;
    }
    if (cutover->state == CUTOVER_PAUSING) SAY(node, link, BYTES("CLIENT"), BYTES("UNPAUSE"));
    SAY(node, link, BYTES("QUIT"));
}

static void fail(struct node *node, const char *why)
{
    struct cutover *cutover = cutover_of(node);
    if (is_running(cutover)) hang_up(node, cutover);
    cutover->state = CUTOVER_FAILED;
    cutover->has_news = true;
    (void)snprintf(cutover->failure, sizeof(cutover->failure), "%s%s", why,
                   cutover->is_fenced ? ". The source may refuse writes now: repeat the command, "
                                        "or set min-replicas-to-write back there"
                                      : "");
    for (char *at = cutover->failure; *at != '\0'; at++)
        if (*at < ' ' || *at > '~') *at = ' ';
    node_emit(node, EVENT_CUTOVER_FAILED, .cause = cutover->failure);
}

/* ---- the source's replies ------------------------------------------------------------------ */

static void take_info(struct node *node, const struct source_reply *info)
{
    struct cutover *cutover = cutover_of(node);
    if (!info->is_primary) {
        fail(node, "the source is not a primary. Name its primary by CLUSTER SOURCE");
        return;
    }
    ensure(info->text.size == REPL_ID_SIZE);
    memcpy(cutover->id, info->text.data, REPL_ID_SIZE);
    cutover->offset = info->offset;
}

static void take_reply(struct node *node, const struct source_reply *reply)
{
    struct cutover *cutover = cutover_of(node);
    if (reply->type == SOURCE_REPLY_OK && cutover->ok_count > 0) {
        cutover->ok_count--;
    } else if (reply->type == SOURCE_REPLY_INFO && cutover->ok_count == 0) {
        take_info(node, reply);
    } else if (reply->type == SOURCE_REPLY_ERROR) {
        char why[192];
        (void)snprintf(why, sizeof(why), "the source answered: %.*s",
                       (int)MIN(reply->text.size, (size_t)150), reply->text.data);
        /* The external server being replicated is made to refuse writes by CONFIG SET
         * min-replicas-to-write. If that is the command that it rejected, record that this
         * protection is not in place. */
        if (cutover->ok_count == 2) cutover->is_fenced = false;
        fail(node, why);
    } else {
        fail(node, "the source's reply was unexpected");
    }
}

static void cutover_received(struct node *node, struct link *link, struct bytes bytes)
{
    struct cutover *cutover = cutover_of(node);
    if (link->number != cutover->connection || !is_running(cutover)) return;
    if (link->input.size + bytes.size > INPUT_MAX) {
        fail(node, "the source's reply was too long");
        return;
    }
    buffer_append(&link->input, bytes);
    while (is_running(cutover) && link->input.size > 0) {
        struct source_reply reply = source_reply_read(buffer_bytes(&link->input));
        if (reply.type == SOURCE_REPLY_MORE) return;
        take_reply(node, &reply);
        buffer_consume(&link->input, reply.size);
    }
}

/* ---- the two steps ------------------------------------------------------------------------- */

static void cutover_connected(struct node *node, struct link *link)
{
    struct cutover *cutover = cutover_of(node);
    ensure(link->number == cutover->connection && cutover->state == CUTOVER_PAUSING);
    link->is_up = true;
    struct bytes user = bytes_text(node->config->primaryuser);
    struct bytes password = config_secret_bytes(&node->config->primaryauth);
    if (password.size > 0 && user.size > 0) SAY(node, link, BYTES("AUTH"), user, password);
    if (password.size > 0 && user.size == 0) SAY(node, link, BYTES("AUTH"), password);
    char text[NUMBER_TEXT_MAX];
    struct bytes timeout = bytes_of(text, number_print(cutover->timeout_ms, text));
    SAY(node, link, BYTES("CLIENT"), BYTES("PAUSE"), timeout, BYTES("WRITE"));
    SAY(node, link, BYTES("INFO"), BYTES("replication"));
    cutover->ok_count = password.size > 0 ? 2 : 1;
}

static void fence(struct node *node, struct cutover *cutover)
{
    struct link *link = node_link_find(node, cutover->connection);
    ensure(link != NULL);
    node_emit(node, EVENT_CUTOVER_FENCED,
              .node = { .host = cutover->source.host, .port = cutover->source.port });
    /* Set min-replicas-max-lag too, because a value of 0 would switch min-replicas-to-write off. */
    SAY(node, link, BYTES("CONFIG"), BYTES("SET"), BYTES("min-replicas-to-write"),
        BYTES(FENCE_REPLICAS), BYTES("min-replicas-max-lag"), BYTES("10"));
    SAY(node, link, BYTES("CLIENT"), BYTES("UNPAUSE"));
    SAY(node, link, BYTES("INFO"), BYTES("replication"));
    cutover->ok_count = 2;
    cutover->offset = NO_OFFSET;
    cutover->is_fenced = true;
    cutover->state = CUTOVER_FENCING;
    cutover->until_ms = node->clock.now_ms + cutover->timeout_ms;
}

/* Returns why a failover could still lose writes that came from the outside server that the cluster
 * replicates. Returns NULL if no such write can be lost. */
static const char *find_missing(struct node *node, const struct cutover *cutover)
{
    const struct lineage *lineage = backlog_lineage(node->backlog);
    if (cutover->offset == NO_OFFSET) return "the source did not answer in time";
    if (memcmp(lineage->id, cutover->id, REPL_ID_SIZE) != 0)
        return "this node has another replication history than the source";
    if (lineage->offset < cutover->offset) return "this node did not catch up in time";
    if (commit_find_lagging_successor(node, cutover->offset) != NULL)
        return "a replica of this node did not catch up in time";
    return NULL;
}

static void cutover_turn(struct node *node)
{
    if (!config_hides_cluster(node->config)) return;
    struct cutover *cutover = cutover_of(node);
    if (!is_running(cutover)) return;
    const char *missing = find_missing(node, cutover);
    if (!node->follow->is_from_source || !source_equal(&node->follow->source, &cutover->source)) {
        fail(node, "this node does not replicate from that source any more");
    } else if (missing != NULL) {
        if (node->clock.now_ms >= cutover->until_ms) fail(node, missing);
    } else if (cutover->state == CUTOVER_PAUSING) {
        fence(node, cutover);
    } else {
        hang_up(node, cutover);
        cutover->state = CUTOVER_READY;
        cutover->has_news = true;
    }
}

static void cutover_closed(struct node *node, struct link *link, enum close_cause cause)
{
    struct cutover *cutover = cutover_of(node);
    bool is_needed = link->number == cutover->connection && is_running(cutover);
    node_link_release(node, link);
    if (is_needed) fail(node, "the connection to the source was closed, or refused");
}

/* ---- for the command ----------------------------------------------------------------------- */

void cutover_start(struct node *node, time_ms timeout_ms)
{
    struct cutover *cutover = cutover_of(node);
    ensure(cutover->state == CUTOVER_IDLE && node->follow->is_from_source);
    struct link *link = node_link_find(node, cutover->connection);
    /* An earlier attempt to take over from the external replication source may have left its
     * connection open, if the source never answered QUIT. Close it. */
    if (link != NULL) node_link_close(node, link);
    const struct source *source = &node->follow->source;
    link = node_link_connect(node, CONNECTION_SOURCE, source->host, source->port, false);
    *cutover = (struct cutover){ .state = CUTOVER_PAUSING,
                                 .source = *source,
                                 .connection = link->number,
                                 .timeout_ms = timeout_ms,
                                 .until_ms = node->clock.now_ms + timeout_ms,
                                 .offset = NO_OFFSET };
}

enum cutover_state cutover_state(const struct node *node)
{
    return cutover_of(node)->state;
}

const char *cutover_failure(const struct node *node)
{
    return cutover_of(node)->failure;
}

bool cutover_take_news(struct node *node)
{
    if (!config_hides_cluster(node->config)) return false;
    struct cutover *cutover = cutover_of(node);
    bool has_news = cutover->has_news;
    cutover->has_news = false;
    return has_news;
}

void cutover_cancel(struct node *node, const char *why)
{
    struct cutover *cutover = cutover_of(node);
    if (is_running(cutover) || cutover->state == CUTOVER_READY) fail(node, why);
}

void cutover_end(struct node *node)
{
    struct cutover *cutover = cutover_of(node);
    if (is_running(cutover)) fail(node, "it took too long");
    cutover->state = CUTOVER_IDLE;
}

static void cutover_destroy(struct node *node)
{
    struct link *link = node_link_find(node, cutover_of(node)->connection);
    if (link != NULL) node_link_release(node, link);
}

static const struct connection_handler source_connections = {
    .kind = CONNECTION_SOURCE,
    .connected = cutover_connected,
    .received = cutover_received,
    .closed = cutover_closed,
};

/* The cut-over service asks for no wake-up for its timeouts, because the cron runs the event loop
 * often enough. */
const struct service cutover_service = {
    .name = "cutover",
    .size = sizeof(struct cutover),
    .destroy = cutover_destroy,
    .turn[PHASE_BEFORE_CLIENTS] = cutover_turn,
    .connections = &source_connections,
};
