/* The commands that change which outside server the cluster replicates (node/repl/source.h). Each
 * is a conditional change of the shared settings, so it applies only if that server's record has
 * not changed meanwhile. */
#include "base/error_text.h"
#include "base/number.h"
#include "cluster/group/pair_record.h"
#include "cluster/view.h"
#include "node/repl/cutover.h"
#include "node/repl/follow.h"
#include "node/share/internal.h"
#include "repl/replica.h"

#define CUTOVER_MS     5000
#define CUTOVER_MAX_MS 60000

#define NO_CLIENT "ERR Only a client can change the source"
#define NO_SOURCE "ERR The cluster has no source"

static void put_source(struct proposal *proposal, const struct source *source)
{
    struct buffer text = { 0 };
    source_print(source, &text);
    shared_items_put(&proposal->change, SHARED_OPTION, BYTES(SHARED_SOURCE), buffer_bytes(&text));
    buffer_fini(&text);
}

static bool is_no_one(const struct bytes *words)
{
    return bytes_is_word(words[0], "no") && bytes_is_word(words[1], "one");
}

/* Returns why this node cannot change the outside server that the cluster replicates (its source),
 * or NULL. Only the primary may, because only it knows whether the shard has data. */
static const char *why_not_here(const struct node *node)
{
    if (!config_hides_cluster(node->config))
        return "ERR A source needs cluster-client-mode standalone";
    if (cluster_shared_metadata(node->cluster) == NULL) return "ERR A source needs consensus mode";
    if (cluster_pair(node->cluster)->role != PAIR_NONE)
        return "ERR A cluster that has or is a standby cannot have a source";
    struct cluster_status status;
    cluster_status(node->cluster, &status);
    if (!status.is_owner) return "ERR This node is not the cluster's primary";
    return status.serves ? NULL : error_source_not_serving;
}

static const char *why_not_replaced(const struct node *node)
{
    if (node->follow->source.port != 0 ? follow_has_own_data(node) : follow_has_data(node))
        return "ERR The cluster has keys or functions, or indexes, which the source would replace. "
               "Delete them first, by FLUSHALL and FUNCTION FLUSH";
    if (cluster_shares(node->cluster, SHARED_FUNCTIONS))
        return "ERR Shared functions would replace those of the source. Take them off "
               "cluster-share until after the cut-over";
    return restore_mark_is_closed(&engine_permit(node->engine)->restore_mark) ? error_restoring
                                                                              : NULL;
}

/* Whether the server that the cluster is to replicate from is one of its own members, so that
 * replication would go in a circle. Only host names and addresses that members announce are
 * recognized. */
static bool is_member(const struct node *node, const struct source *source)
{
    const char *host = strcmp(source->host, "localhost") == 0 ? "127.0.0.1" : source->host;
    for (size_t i = 0; i < cluster_peer_count(node->cluster); i++) {
        struct cluster_peer_view peer;
        cluster_peer_view(node->cluster, i, &peer);
        if (strcmp(host, peer.address.ip) != 0 && strcmp(host, peer.hostname) != 0) continue;
        if (source->port == peer.address.port || source->port == peer.address.port_other ||
            source->port == node->config->standalone.primary_port)
            return true;
    }
    return false;
}

/* --- CLUSTER SOURCE, and REPLICAOF --- */

static void compute_source(struct node *node, const struct share_command *command,
                           struct proposal *proposal)
{
    struct source source;
    const char *error = why_not_here(node);
    if (source_parse_address(command->words[0], command->words[1], &source)) {
        if (error == NULL && is_member(node, &source)) error = "ERR That is a node of this cluster";
        if (error == NULL) error = why_not_replaced(node);
        /* Choose `mark_ms`, the timestamp for data that the cluster replicates from an external
         * server. It becomes `restart_ms` in the epoch of those data. It must exceed the
         * `restart_ms` of any data that the shard has had, even if the clock is behind. */
        uint64_t past_ms =
            MAX(backlog_lineage(node->backlog)->epoch.restart_ms, node->follow->restart_ms_min);
        source.mark_ms = node->follow->source.port != 0
                             ? node->follow->source.mark_ms
                             : MAX((uint64_t)node->clock.wall_ms, past_ms + 1);
    }
    if (error != NULL)
        buffer_printf(&proposal->reply, "-%s", error);
    else
        put_source(proposal, &source);
}

/* REPLICAOF may change the external server that the cluster replicates, but fails if there is none.
 * Otherwise a late REPLICAOF from a Sentinel could restart a replication that was ended on
 * purpose. */
static void compute_replicaof(struct node *node, const struct share_command *command,
                              struct proposal *proposal)
{
    if (node->follow->source.port == 0)
        buffer_append_text(&proposal->reply, "-" NO_SOURCE);
    else
        compute_source(node, command, proposal);
}

static void change_source(struct call *call, struct share_command *model)
{
    struct node *node = node_of(call);
    struct source source;
    const char *error = why_not_here(node);
    model->setting = SHARED_SOURCE;
    model->words = call->argv + call->argc - 2;
    model->word_count = 2;
    if (!source_parse_address(model->words[0], model->words[1], &source) &&
        !is_no_one(model->words))
        error = "ERR Invalid host or port";
    if (error != NULL) {
        reply_error(call, error);
        return;
    }
    /* Changing the cluster's replication source cancels a running CLUSTER CUTOVER, unless that was
     * already sent to the voters, who then decide its outcome. */
    const struct share_command *ordered = share_of(node)->ordered;
    if (!share_take(call, model))
        reply_error(call, NO_CLIENT);
    else if (ordered == NULL || ordered->finished != cutover_end)
        cutover_cancel(node, "the source was changed meanwhile");
}

/* Keeps the caller's connection open. Its command changes the node's role, and a role change closes
 * other clients' connections before their replies are sent. */
static void keep_connection(struct call *call)
{
    call->session->has_cluster_view = true;
}

void share_run_source(struct call *call)
{
    keep_connection(call);
    change_source(call, &(struct share_command){ .compute = compute_source });
}

/* Runs REPLICAOF while the cluster replicates an outside source. The source's Sentinels send it to
 * name the source's successor. NO ONE is refused, because they must not promote this node. */
void source_run_replicaof(struct call *call)
{
    if (is_no_one(call->argv + 1))
        reply_error(call, "ERR This node is a cluster's primary: run CLUSTER CUTOVER, or CLUSTER "
                          "SOURCE NO ONE");
    else
        change_source(call, &(struct share_command){ .compute = compute_replicaof });
}

/* --- CLUSTER CUTOVER --- */

/* Computes the metadata change by which CLUSTER CUTOVER ends replication from a server outside the
 * cluster. `command->words[0]` describes that server as it was configured when the command
 * arrived. */
static void compute_cutover(struct node *node, const struct share_command *command,
                            struct proposal *proposal)
{
    struct source source;
    bool is_parsed = source_parse(command->words[0], &source);
    ensure(is_parsed);
    if (!node->follow->is_from_source || !source_equal(&source, &node->follow->source))
        cutover_cancel(node, "this node does not replicate from that source any more");
    if (cutover_state(node) == CUTOVER_FAILED)
        buffer_printf(&proposal->reply, "-ERR The cut-over failed: %s", cutover_failure(node));
    else if (cutover_state(node) == CUTOVER_READY)
        put_source(proposal, &(struct source){ .port = 0 });
    else
        proposal->must_wait = true;
}

static const char *why_no_cutover(const struct node *node)
{
    const char *error = why_not_here(node);
    if (error != NULL) return error;
    if (!node->follow->is_from_source) return NO_SOURCE;
    if (cutover_state(node) != CUTOVER_IDLE) return "ERR A cut-over is in progress";
    struct replica_view view;
    replica_look(node->replica, &view);
    if (view.state != REPLICA_CONNECTED)
        return "ERR The link to the source is not up: see INFO replication";
    return NULL;
}

void share_run_cutover(struct call *call)
{
    struct node *node = node_of(call);
    int64_t timeout_ms = CUTOVER_MS;
    const char *error = why_no_cutover(node);
    if (call->argc > 3 || (call->argc == 3 && !number_parse(call_arg(call, 2), &timeout_ms)) ||
        timeout_ms < 1 || timeout_ms > CUTOVER_MAX_MS)
        error = "ERR The only argument is a timeout of 1 to 60000 milliseconds";
    if (error != NULL) {
        reply_error(call, error);
        return;
    }
    keep_connection(call);
    struct buffer record = { 0 };
    source_print(&node->follow->source, &record);
    struct bytes word = buffer_bytes(&record);
    size_t queued_bytes = share_of(node)->command_bytes;
    struct share_command model = { .compute = compute_cutover,
                                   .finished = cutover_end,
                                   .extra_ms = 2 * timeout_ms,
                                   .setting = SHARED_SOURCE,
                                   .words = &word,
                                   .word_count = 1 };
    if (!share_take(call, &model)) reply_error(call, NO_CLIENT);
    if (share_of(node)->command_bytes > queued_bytes) cutover_start(node, timeout_ms);
    buffer_fini(&record);
}
