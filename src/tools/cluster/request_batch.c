/* Batches of requests about single keys (request_batch.h). A connection that has sent requests is
 * never opened again, because WAIT covers only the writes of its own connection. */
#include "tools/cluster/request_batch.h"

#include "base/memory.h"
#include "base/number.h"
#include "os/clock.h"
#include "os/terminal.h"
#include "resp/reply.h"

/* A node runs a batch between the requests of other clients, so it is small. */
#define REQUESTS_MAX 256
#define BYTES_MAX    MIB
/* After so many bytes the tool waits for the primary's replicas, for at most PACE_MS. */
#define UNCONFIRMED_MAX (16 * MIB)
#define PACE_MS         "1000"
#define RETRY_US        20000
#define KEEP_ALIVE_MS   400 /* the shortest `timeout` of a node is one second */
#define KEY_SHOWN_MAX   200

struct request_batch {
    struct restore_targets *targets; /* borrowed */
    struct view *view;               /* borrowed; a slot can move to any of its nodes */
    key_reply_taker take;
    void *context;
    uint32_t db;
    struct key_request requests[REQUESTS_MAX];
    size_t count, bytes;
    /* Owned; for each node of the view the bytes that it was sent, and how many of them were sent
     * when its replicas were last waited for. */
    struct {
        uint64_t sent, paced;
    } *nodes;
    char redirect[160]; /* the last one, for the error if it never ends */
    time_ms pinged_ms;
};

bool targets_pin_database(const struct restore_targets *targets, uint32_t db)
{
    return targets->is_cluster && !targets->hides_cluster &&
           database_set_contains(server_pinned(targets->items[0].server), db);
}

unsigned targets_slot_of(const struct restore_targets *targets, uint32_t db, struct bytes key)
{
    return targets_pin_database(targets, db) ? pinned_slot(db) : key_slot(key);
}

struct remote_node *targets_owner_of(const struct restore_targets *targets, unsigned slot)
{
    const struct view *view = &targets->run->view;
    for (size_t i = 0; i < view->count; i++)
        if (!targets->is_cluster || slot_set_has(&view->servers[i]->self.slots, slot))
            return view->servers[i];
    return NULL;
}

bool server_select(struct remote_node *server, uint32_t db)
{
    char number[NUMBER_TEXT_MAX];
    number[number_print(db, number)] = '\0';
    if (server_command(server, "SELECT", number, NULL)) return true;
    console_print(server->console, CONSOLE_BAD, "[ERR] Cannot select database %s at node %s.\n",
                  number, server->address);
    return false;
}

struct request_batch *request_batch_create(struct restore_targets *targets, key_reply_taker take,
                                           void *context)
{
    struct request_batch *batch = memory_alloc_zero(sizeof(*batch));
    batch->targets = targets;
    batch->view = &targets->run->view;
    batch->take = take;
    batch->context = context;
    batch->nodes = memory_alloc_zero(batch->view->count * sizeof(*batch->nodes));
    return batch;
}

static void request_fini(struct key_request *request)
{
    buffer_fini(&request->name);
    buffer_fini(&request->command);
}

void request_batch_destroy(struct request_batch *batch)
{
    for (size_t i = 0; i < batch->count; i++) request_fini(&batch->requests[i]);
    memory_free(batch->nodes);
    memory_free(batch);
}

static bool refuse(const struct remote_node *server, const char *why)
{
    console_print(server->console, CONSOLE_BAD, "[ERR] Node %s %s\n", server->address, why);
    return false;
}

/* ---- replicas ---- */

/* Waits once. `are_behind` tells whether a connected replica still lacks some of the writes. */
static bool wait_for_replicas(struct remote_node *server, bool *are_behind)
{
    struct target_state state;
    char count[NUMBER_TEXT_MAX];
    if (!target_read_state(server, &state)) return false;
    if (!state.is_primary) return refuse(server, "has had a failover.");
    *are_behind = false;
    if (state.replica_count == 0) return true;
    count[number_print((int64_t)state.replica_count, count)] = '\0';
    int64_t confirmed = server_count(server, "WAIT", count, PACE_MS, NULL);
    *are_behind = confirmed < (int64_t)state.replica_count;
    return confirmed >= 0;
}

bool request_batch_await_replicas(struct request_batch *batch)
{
    time_ms deadline_ms = clock_now_ms() + batch->targets->run->options->timeout_ms;
    for (size_t i = 0; i < batch->view->count; i++) {
        struct remote_node *server = batch->view->servers[i];
        for (bool are_behind = batch->nodes[i].sent > 0; are_behind;) {
            request_batch_keep_alive(batch);
            if (!wait_for_replicas(server, &are_behind)) return false;
            if (are_behind && clock_now_ms() >= deadline_ms)
                return refuse(server,
                              "has a replica that has not caught up within --cluster-timeout.");
        }
    }
    return true;
}

/* ---- sending ---- */

static bool is_redirect(const struct resp_value *reply)
{
    static const char *const codes[] = { "MOVED ", "ASK ", "TRYAGAIN ", "CLUSTERDOWN " };
    for (size_t i = 0; reply->type == RESP_ERROR && i < COUNT_OF(codes); i++)
        if (bytes_starts_with(reply->text, bytes_text(codes[i]))) return true;
    return false;
}

static void report_reply(const struct remote_node *server, const struct key_request *request,
                         const struct resp_value *reply)
{
    struct buffer name = { 0 };
    console_write_key(&name, bytes_of(request->name.data, MIN(request->name.size, KEY_SHOWN_MAX)));
    console_print(server->console, CONSOLE_BAD, "[ERR] Node %s refuses the key %s: %s\n",
                  server->address, name.data,
                  reply->type == RESP_ERROR ? reply->text.data : "an unexpected reply");
    buffer_fini(&name);
}

static bool lose(struct remote_node *server, enum err err)
{
    console_print(server->console, CONSOLE_BAD, "[ERR] Lost the connection to node %s: %s\n",
                  server->address, cli_link_reason(&server->link, err));
    cli_link_close(&server->link);
    return false;
}

/* Reads the replies of all `count` requests, also after an error, so that each write is counted. A
 * request that is done gets an empty command. */
static bool take_replies(struct request_batch *batch, struct remote_node *server,
                         struct key_request *const *requests, size_t count)
{
    bool is_good = true;
    for (size_t i = 0; i < count; i++) {
        struct resp_value *reply;
        server_extend_timeout(server, batch->targets->run->options->timeout_ms);
        enum err err = cli_link_read_reply(&server->link, &reply);
        if (err) return lose(server, err);
        if (is_redirect(reply)) {
            (void)bytes_to_text(reply->text, batch->redirect, sizeof(batch->redirect));
        } else if (batch->take(batch->context, requests[i], reply)) {
            buffer_clear(&requests[i]->command);
        } else if (is_good) {
            report_reply(server, requests[i], reply);
            is_good = false;
        }
        resp_value_destroy(reply);
    }
    return is_good;
}

static bool send_to(struct request_batch *batch, size_t index)
{
    struct remote_node *server = batch->view->servers[index];
    struct key_request *requests[REQUESTS_MAX];
    size_t count = 0;
    for (struct key_request *at = batch->requests; at < batch->requests + batch->count; at++)
        if (at->command.size > 0 &&
            (!batch->targets->is_cluster || slot_set_has(&server->self.slots, at->slot)))
            requests[count++] = at;
    if (count == 0) return true;
    /* SELECT is answered first: if it failed, the keys would go to another database. */
    if (!server_select(server, batch->db)) return false;
    struct buffer text = { 0 };
    for (size_t i = 0; i < count; i++) buffer_append(&text, buffer_bytes(&requests[i]->command));
    batch->nodes[index].sent += text.size;
    server_extend_timeout(server, batch->targets->run->options->timeout_ms);
    enum err err = channel_send(&server->link.channel, buffer_bytes(&text));
    buffer_fini(&text);
    if (err) return lose(server, err);
    if (!take_replies(batch, server, requests, count)) return false;
    if (batch->nodes[index].sent - batch->nodes[index].paced < UNCONFIRMED_MAX) return true;
    batch->nodes[index].paced = batch->nodes[index].sent;
    bool are_behind;
    return wait_for_replicas(server, &are_behind);
}

/* Asks each node for its slots again. One that has got no request may be away. */
static bool refresh_owners(struct request_batch *batch)
{
    struct view *view = batch->view;
    for (size_t i = 0; i < view->count; i++) {
        struct remote_node *server = view->servers[i];
        if (batch->nodes[i].sent > 0) {
            if (!server_refresh(server, NULL)) return false;
            if (server->self.is_replica) return refuse(server, "is no longer a primary.");
            continue;
        }
        view->console->is_muted = true;
        if (!server_refresh(server, NULL) &&
            !(server_reconnect(server, &view->options) && server_refresh(server, NULL)))
            server->self.slots = (struct slot_bitmap){ 0 };
        view->console->is_muted = false;
    }
    return true;
}

static void drop_done(struct request_batch *batch)
{
    size_t kept = 0;
    for (size_t i = 0; i < batch->count; i++) {
        if (batch->requests[i].command.size > 0)
            batch->requests[kept++] = batch->requests[i];
        else
            request_fini(&batch->requests[i]);
    }
    batch->count = kept;
}

bool request_batch_send(struct request_batch *batch)
{
    time_ms deadline_ms = TIME_NEVER;
    for (batch->bytes = 0;; terminal_pause(RETRY_US)) {
        for (size_t i = 0; i < batch->view->count; i++)
            if (!send_to(batch, i)) return false;
        drop_done(batch);
        if (batch->count == 0) return true;
        deadline_ms = MIN(deadline_ms, clock_now_ms() + batch->targets->run->options->timeout_ms);
        if (!batch->targets->is_cluster || clock_now_ms() >= deadline_ms) break;
        if (!refresh_owners(batch)) return false;
    }
    console_print(batch->view->console, CONSOLE_BAD,
                  "[ERR] No known node has served slot %u within --cluster-timeout. The last reply "
                  "was: %s\n",
                  batch->requests[0].slot, batch->redirect);
    return false;
}

bool request_batch_add(struct request_batch *batch, uint32_t db, size_t argc,
                       const struct bytes *argv, struct key_sizes sizes)
{
    if (db != batch->db && !request_batch_send(batch)) return false;
    batch->db = db;
    struct key_request *request = &batch->requests[batch->count++];
    *request = (struct key_request){ .slot = targets_slot_of(batch->targets, db, argv[1]),
                                     .sizes = sizes };
    buffer_append(&request->name, argv[1]);
    resp_write_command(&request->command, argc, argv);
    batch->bytes += request->command.size;
    return (batch->count < REQUESTS_MAX && batch->bytes < BYTES_MAX) || request_batch_send(batch);
}

/* A failure is left to the next request for that node, since there may be none. */
void request_batch_keep_alive(struct request_batch *batch)
{
    if (clock_now_ms() - batch->pinged_ms < KEEP_ALIVE_MS) return;
    struct view *view = batch->view;
    view->console->is_muted = true;
    for (size_t i = 0; i < view->count; i++) {
        struct remote_node *server = view->servers[i];
        if (!server->self.is_replica && server->link.channel.fd >= 0)
            resp_value_destroy(server_try(server, 1, &BYTES("PING")));
    }
    view->console->is_muted = false;
    batch->pinged_ms = clock_now_ms();
}
