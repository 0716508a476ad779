/* A flight: [AUTH] [SELECT], then a RESTORE for each key; every one is answered by a line.
 *
 * The keys leave only when AUTH and SELECT are answered. Sent behind a SELECT that fails, they
 * would land in another database, over whatever is there. A connection carries one flight at a
 * time, so that a time-out concerns one client.
 *
 * Keys of an open slot are followed by WAIT, and are deleted only when it has counted the target's
 * replicas: until those have the keys, a failover over there would lose the only copy.
 *
 * A kept connection may be dead without a sign, as after a power cut over there. If it breaks
 * before a byte has come, the same requests go once more over a new one. Had the first ones arrived
 * after all, the answer is BUSYKEY and the keys stay: REPLACE is only the caller's to give. */
#include "node/migrate/keys.h"

#include "base/ensure.h"
#include "base/log.h"
#include "base/memory.h"
#include "cluster/view.h"
#include "engine/wait/deferred.h"
#include "node/core/state.h"
#include "node/migrate/migrate.h"
#include "node/migrate/outbound.h"
#include "persist/dump.h"
#include "resp/read.h"
#include <stdio.h>

/* As Valkey keeps its connections. */
#define ROUTE_KEPT_MS 10000
#define ROUTES_MAX    64

#define DB_UNKNOWN INT64_MIN

struct route {
    struct list_link link;
    char host[FLIGHT_HOST_SIZE];
    uint16_t port;
    connection_number connection;
    int64_t db; /* that is selected over there */
    time_ms used_ms;
};

struct flight {
    struct list_link link;
    struct route *route; /* owned */
    uint64_t session_id;
    uint32_t db;
    int64_t target_db;
    bool copies;
    bool may_retry;         /* the connection was a kept one, and has said nothing yet */
    bool is_over;           /* the target has said all that it will */
    bool wait_is_due;       /* its answer follows those for the keys */
    struct node_id target;  /* whose replicas WAIT counts, */
    unsigned replicas;      /* and how many it should */
    uint32_t greetings_due; /* answers to AUTH and SELECT */
    struct output restores; /* until those have come */
    struct buffer login;    /* the AUTH request, or empty */
    struct buffer sent;     /* a copy of the restores that have left, while may_retry */
    struct buffer names;    /* of the keys, one behind the other */
    struct bytes *keys;     /* owned; into `names` */
    uint32_t key_count;
    uint32_t answer_count;
    struct bytes *removal; /* owned; DEL and the keys that have arrived */
    uint32_t removal_count;
    time_ms timeout_ms;
    time_ms waited_ms; /* the time-outs of its WAITs, added up */
    time_ms moved_ms;  /* when a byte last went or came */
    size_t unsent;
    char error[TARGET_LINE_MAX]; /* the first one, as the client will hear it; or empty */
};

/* ---- connections ---- */

static void route_connect(struct node *node, struct route *route)
{
    route->db = DB_UNKNOWN;
    route->connection = target_connect(node, route->host, route->port);
}

static struct route *route_take(struct node *node, const struct flight_plan *plan, bool *is_kept)
{
    struct flights *flights = &node->moves->flights;
    LIST_EACH(&flights->routes, struct route, kept, link)
    {
        if (kept->port != plan->port || strcmp(kept->host, plan->host) != 0) continue;
        if (node_link_find(node, kept->connection) == NULL) continue;
        list_remove(&kept->link);
        flights->route_count--;
        *is_kept = true;
        return kept;
    }
    struct route *route = memory_alloc_zero(sizeof(*route));
    memcpy(route->host, plan->host, sizeof(route->host));
    route->port = plan->port;
    route_connect(node, route);
    *is_kept = false;
    return route;
}

static void routes_tidy(struct node *node)
{
    struct flights *flights = &node->moves->flights;
    LIST_EACH(&flights->routes, struct route, route, link)
    {
        /* What a target says unasked would be taken for the answer to the next key. */
        const struct link *link = node_link_find(node, route->connection);
        bool is_sound = link != NULL && link->input.size == 0 && link->output.size == 0;
        bool is_fresh = node->clock.now_ms - route->used_ms < ROUTE_KEPT_MS;
        if (is_sound && is_fresh && flights->route_count <= ROUTES_MAX) continue;
        target_disconnect(node, route->connection);
        list_remove(&route->link);
        flights->route_count--;
        memory_free(route);
    }
}

/* ---- taking off ---- */

static void flight_destroy(struct flight *flight)
{
    output_fini(&flight->restores);
    buffer_fini(&flight->login);
    buffer_fini(&flight->sent);
    buffer_fini(&flight->names);
    memory_free(flight->keys);
    memory_free(flight->removal);
    memory_free(flight->route);
    memory_free(flight);
}

static enum err pack_key(struct call *call, const struct flight_plan *plan, struct flight *flight,
                         const struct entry *entry)
{
    struct buffer payload = { 0 };
    enum err err = dump_write(entry, !engine_settings(call->engine)->dump_is_plain, &payload);
    time_ms expiry_ms = entry_expiry_ms(entry);
    time_ms left_ms = expiry_ms == EXPIRY_NONE ? 0 : MAX(expiry_ms - call->wall_ms, 1);
    char number[NUMBER_TEXT_MAX];
    struct bytes name = entry_key(entry);
    struct bytes argv[] = {
        node_of(call)->cluster != NULL ? BYTES("RESTORE-ASKING") : BYTES("RESTORE"),
        name,
        bytes_of(number, number_print(left_ms, number)),
        buffer_bytes(&payload),
        BYTES("REPLACE"),
    };
    resp_output_command(&flight->restores, plan->replaces ? 5 : 4, argv);
    buffer_fini(&payload);
    flight->keys[flight->key_count++] =
        bytes_of(flight->names.data + flight->names.size, name.size);
    buffer_append(&flight->names, name);
    return err;
}

static enum err pack_keys(struct call *call, const struct flight_plan *plan, struct flight *flight)
{
    size_t size = 1;
    for (uint32_t i = 0; i < plan->key_count; i++) size += call_arg(call, plan->key_first + i).size;
    buffer_reserve(&flight->names, size); /* so that they never move */
    flight->keys = memory_alloc((plan->key_count + 1) * sizeof(struct bytes));
    flight->removal = memory_alloc((plan->key_count + 1) * sizeof(struct bytes));
    flight->removal[flight->removal_count++] = BYTES("DEL");
    enum err err = ERR_NONE;
    for (uint32_t i = 0; i < plan->key_count && !err; i++) {
        struct key key =
            keyspace_key(call->keyspace, flight->db, call_arg(call, plan->key_first + i));
        const struct entry *entry = keyspace_find_for_read(call->keyspace, call->access, &key);
        if (entry != NULL) err = pack_key(call, plan, flight, entry);
    }
    return err;
}

/* The index of the node that this key's slot is migrating to; -1: none. */
static ptrdiff_t target_of(const struct node *node, struct bytes key)
{
    if (node->cluster == NULL) return -1;
    struct slot_view slot;
    cluster_slot_view(node->cluster, keyspace_key(node->keyspace, 0, key).slot, &slot);
    return slot.state == SLOT_MIGRATING ? cluster_peer_find(node->cluster, &slot.partner) : -1;
}

/* Those that could be elected. WAIT does not say who has answered, so the others that can be
 * expected to answer are counted with them. */
static unsigned replica_count(const struct node *node, ptrdiff_t target)
{
    unsigned candidates = 0, others = 0;
    for (size_t i = 0; target >= 0 && i < cluster_peer_count(node->cluster); i++) {
        if (cluster_peer_primary(node->cluster, i) != target) continue;
        struct cluster_peer_view replica;
        cluster_peer_view(node->cluster, i, &replica);
        if (replica.flags & NODE_FAIL) continue;
        if (replica.may_succeed && (replica.is_eir || !replica.lacks_data))
            candidates++;
        else
            others += !(replica.flags & NODE_PFAIL) && !replica.lacks_data;
    }
    return candidates > 0 ? candidates + others : 0;
}

static void pack_wait(const struct node *node, struct flight *flight, struct output *into)
{
    ptrdiff_t target = flight->copies ? -1 : target_of(node, flight->keys[0]);
    unsigned replicas = replica_count(node, target);
    if (replicas == 0) return;
    flight->target = *cluster_peer_id(node->cluster, (size_t)target);
    flight->replicas = replicas;
    /* It must end well before this flight takes the silence for a time-out. 0 would be for ever. */
    time_ms patience_ms = MAX(MIN(flight->timeout_ms / 2, REPLICA_PATIENCE_MS), 1);
    char count[NUMBER_TEXT_MAX], timeout[NUMBER_TEXT_MAX];
    struct bytes argv[] = { BYTES("WAIT"), bytes_of(count, number_print(replicas, count)),
                            bytes_of(timeout, number_print(patience_ms, timeout)) };
    resp_output_command(into, COUNT_OF(argv), argv);
    flight->waited_ms += patience_ms;
    flight->wait_is_due = true;
}

static void hold_keys(struct node *node, const struct flight *flight, bool is_held)
{
    if (flight->copies) return; /* a later write is simply later than the copy */
    for (uint32_t i = 0; i < flight->key_count; i++)
        holds_set_key(&node->moves->holds, node->engine, flight->keys[i], is_held);
}

static void send_keys(struct node *node, struct flight *flight, struct link *link)
{
    flight->route->db = flight->target_db;
    if (flight->may_retry) output_copy(&flight->restores, &flight->sent);
    struct iovec slice;
    while (flight->restores.size > 0 && output_slices(&flight->restores, &slice, 1) > 0) {
        output_append(&link->output, bytes_of(slice.iov_base, slice.iov_len));
        output_consume(&flight->restores, slice.iov_len);
    }
    node_link_wants_send(node, link);
}

static void pack_login(const struct call *call, const struct flight_plan *plan, struct buffer *into)
{
    if (plan->auth_count == 0) return;
    struct bytes argv[3] = { BYTES("AUTH") };
    memcpy(argv + 1, call->argv + plan->auth_first, plan->auth_count * sizeof(*argv));
    resp_write_command(into, 1 + plan->auth_count, argv);
}

static void greet(struct node *node, struct flight *flight)
{
    struct link *link = node_link_find(node, flight->route->connection);
    flight->greetings_due = 0;
    if (flight->login.size > 0) {
        output_append(&link->output, buffer_bytes(&flight->login));
        flight->greetings_due++;
    }
    if (flight->route->db == DB_UNKNOWN || flight->route->db != flight->target_db) {
        char number[NUMBER_TEXT_MAX];
        struct bytes argv[] = { BYTES("SELECT"),
                                bytes_of(number, number_print(flight->target_db, number)) };
        resp_output_command(&link->output, COUNT_OF(argv), argv);
        flight->route->db = DB_UNKNOWN;
        flight->greetings_due++;
    }
    if (flight->greetings_due == 0) send_keys(node, flight, link);
    node_link_wants_send(node, link);
}

void flights_start(struct call *call, const struct flight_plan *plan)
{
    struct node *node = node_of(call);
    struct flight *flight = memory_alloc_zero(sizeof(*flight));
    flight->session_id = call->session->id;
    flight->db = (uint32_t)call->session->db;
    flight->target_db = plan->db;
    flight->copies = plan->copies;
    flight->timeout_ms = plan->timeout_ms;
    output_init(&flight->restores);
    if (pack_keys(call, plan, flight)) {
        reply_error(call, "ERR This value cannot be dumped");
    } else if (flight->key_count == 0) {
        reply_simple(call, "NOKEY");
    } else if (plan->port == 0) {
        reply_error(call, "IOERR error or timeout connecting to the client");
    } else if (!call_answer_later(call)) {
        reply_error(call, "ERR MIGRATE waits for another server: it cannot be called by a script, "
                          "and in a transaction only as the last command");
    } else {
        flight->route = route_take(node, plan, &flight->may_retry);
        pack_login(call, plan, &flight->login);
        pack_wait(node, flight, &flight->restores);
        hold_keys(node, flight, true);
        greet(node, flight);
        list_append(&node->moves->flights.flying, &flight->link);
        return;
    }
    flight_destroy(flight);
}

static void forgo_retry(struct flight *flight)
{
    flight->may_retry = false;
    buffer_fini(&flight->sent);
    flight->sent = (struct buffer){ 0 };
}

static void retry(struct node *node, struct flight *flight)
{
    ensure(flight->answer_count == 0 && (flight->sent.size == 0) != (flight->restores.size == 0));
    if (flight->sent.size > 0) output_append(&flight->restores, buffer_bytes(&flight->sent));
    forgo_retry(flight);
    route_connect(node, flight->route);
    greet(node, flight);
    flight->moved_ms = node->clock.now_ms;
}

/* ---- answers ---- */

static void break_off(struct node *node, struct flight *flight)
{
    const struct link *link = node_link_find(node, flight->route->connection);
    bool is_sent = link != NULL ? link->output.size == 0 : flight->unsent == 0;
    if (flight->error[0] == '\0')
        snprintf(flight->error, sizeof(flight->error),
                 "-IOERR error or timeout %s to target instance", is_sent ? "reading" : "writing");
    target_disconnect(node, flight->route->connection);
    if (flight->wait_is_due) flight->removal_count = 1; /* all keys stay */
    flight->is_over = true;
}

/* Tools that move slots often swallow the error, and this one an operator has to mend. */
static void log_lack_of_rights(struct bytes line)
{
    if (!bytes_starts_with(line, BYTES("-NOPERM")) && !bytes_starts_with(line, BYTES("-NOAUTH")) &&
        !bytes_starts_with(line, BYTES("-WRONGPASS")))
        return;
    struct buffer quoted = { 0 };
    buffer_append_quoted(&quoted, bytes_of(line.data + 1, MIN(line.size - 1, 200)));
    log_notice("MIGRATE was refused by its target: %.*s", (int)quoted.size, quoted.data);
    buffer_fini(&quoted);
}

static void take_answer(struct node *node, struct flight *flight, struct link *link,
                        struct bytes line)
{
    bool is_error = line.data[0] == '-';
    if (is_error && flight->error[0] == '\0') log_lack_of_rights(line);
    if (is_error && flight->error[0] == '\0')
        snprintf(flight->error, sizeof(flight->error),
                 "-ERR Target instance replied with error: %.*s", (int)line.size - 1,
                 line.data + 1);
    if (flight->greetings_due > 0) {
        if (--flight->greetings_due > 0) return;
        flight->is_over = flight->error[0] != '\0';
        if (!flight->is_over) send_keys(node, flight, link);
        return;
    }
    struct bytes key = flight->keys[flight->answer_count++];
    if (!is_error && !flight->copies) flight->removal[flight->removal_count++] = key;
    flight->is_over = flight->answer_count == flight->key_count && !flight->wait_is_due;
}

static bool target_may_be_replaced(const struct node *node, const struct flight *flight)
{
    ptrdiff_t target = target_of(node, flight->keys[0]);
    if (target < 0) return true;
    uint16_t flags = cluster_peer_flags(node->cluster, (size_t)target);
    return !node_id_equal(cluster_peer_id(node->cluster, (size_t)target), &flight->target) ||
           !(flags & NODE_PRIMARY) || flags & (NODE_PFAIL | NODE_FAIL);
}

/* WAIT is repeated, not given one long time-out: a replica may be marked as failed meanwhile. */
static void wait_again(struct node *node, struct flight *flight, struct link *link)
{
    if (flight->waited_ms < flight->timeout_ms) {
        pack_wait(node, flight, &link->output);
        node_link_wants_send(node, link);
        return;
    }
    if (flight->error[0] == '\0')
        snprintf(flight->error, sizeof(flight->error),
                 "-IOERR Not every replica of the target has acknowledged the keys in time");
    flight->removal_count = 1; /* all keys stay */
}

/* A user who may not WAIT is no reason to fail, unless a replica may have taken over without the
 * keys. UNBLOCKED says that one has. */
static enum target_answer take_wait_answer(struct node *node, struct flight *flight,
                                           struct link *link, struct bytes *rest)
{
    struct resp_head head;
    enum resp_result result = resp_head_read(*rest, &head);
    if (result == RESP_MORE && rest->size < TARGET_LINE_MAX) return ANSWER_INCOMPLETE;
    if (result != RESP_READY || (head.type != RESP_INTEGER && head.type != RESP_ERROR) ||
        bytes_starts_with(head.text, BYTES("UNBLOCKED")))
        return ANSWER_NONSENSE;
    bool is_confirmed = head.type == RESP_INTEGER && head.number >= flight->replicas;
    if (!is_confirmed && target_may_be_replaced(node, flight)) return ANSWER_NONSENSE;
    *rest = bytes_from(*rest, head.consumed);
    flight->wait_is_due = false;
    if (!is_confirmed && head.type == RESP_INTEGER &&
        head.number < replica_count(node, target_of(node, flight->keys[0])))
        wait_again(node, flight, link);
    flight->is_over = !flight->wait_is_due;
    return ANSWER_LINE;
}

static void take_answers(struct node *node, struct flight *flight, struct link *link)
{
    struct bytes rest = buffer_bytes(&link->input);
    struct bytes line;
    enum target_answer answer = ANSWER_LINE;
    while (!flight->is_over && answer == ANSWER_LINE) {
        if (flight->answer_count == flight->key_count)
            answer = take_wait_answer(node, flight, link, &rest);
        else if ((answer = target_take_answer(&rest, &line)) == ANSWER_LINE)
            take_answer(node, flight, link, line);
    }
    buffer_consume(&link->input, link->input.size - rest.size);
    flight->moved_ms = node->clock.now_ms;
    if (answer == ANSWER_NONSENSE) break_off(node, flight);
}

void flights_received(struct node *node, struct link *link)
{
    LIST_EACH(&node->moves->flights.flying, struct flight, flight, link)
    {
        if (flight->route->connection != link->number || flight->is_over) continue;
        flight->unsent = link->output.size;
        if (link->input.size > 0) forgo_retry(flight);
        take_answers(node, flight, link);
        return;
    }
    if (link->input.size > 0) target_disconnect(node, link->number); /* nobody has asked */
}

/* ---- landing ---- */

static void watch(struct node *node, struct flight *flight)
{
    if (flight->may_retry && node_link_find(node, flight->route->connection) == NULL)
        retry(node, flight);
    const struct link *link = node_link_find(node, flight->route->connection);
    if (link != NULL && link->output.size != flight->unsent) {
        flight->unsent = link->output.size;
        flight->moved_ms = node->clock.now_ms;
    }
    if (link == NULL || node->clock.now_ms - flight->moved_ms >= flight->timeout_ms)
        break_off(node, flight);
}

static void land(struct node *node, struct flight *flight)
{
    struct flights *flights = &node->moves->flights;
    struct session *session = engine_session_find(node->engine, flight->session_id);
    const char *answer = flight->error[0] != '\0' ? flight->error : "+OK";
    if (flight->removal_count > 1) {
        /* The keys of one that was demoted meanwhile are its new primary's. */
        if (node_is_replica(node) && node->config->replica_read_only)
            answer = "-READONLY You can't write against a read only replica.";
        else if (!engine_delete_moved(node->engine, session, flight->db, flight->removal_count,
                                      flight->removal))
            return;
        ask_barrier_raise(node);
    }
    hold_keys(node, flight, false);
    /* The next MIGRATE would raise the barrier again before any client had passed it. */
    if (session != NULL && answer[0] == '+' && node->moves->ask_barrier.is_up)
        ask_barrier_confirm(node, session, REPLICA_PATIENCE_MS);
    else if (session != NULL)
        engine_answer_blocked(node->engine, session, answer);
    flight->route->used_ms = node->clock.now_ms;
    list_append(&flights->routes, &flight->route->link);
    flights->route_count++;
    flight->route = NULL;
    list_remove(&flight->link);
    flight_destroy(flight);
}

void flights_turn(struct node *node)
{
    LIST_EACH(&node->moves->flights.flying, struct flight, flight, link)
    {
        if (!flight->is_over) watch(node, flight);
        if (flight->is_over) land(node, flight);
    }
    routes_tidy(node);
}

time_ms flights_deadline(const struct node *node)
{
    time_ms due_ms = TIME_NEVER;
    LIST_EACH(&node->moves->flights.flying, struct flight, flight, link)
    {
        if (flight->is_over) continue;
        /* Silence is counted from when the last byte went, and a turn must come to see that. */
        const struct link *link = node_link_find(node, flight->route->connection);
        if (link != NULL && link->output.size != flight->unsent) return node->clock.now_ms + 1;
        due_ms = MIN(due_ms, flight->moved_ms + flight->timeout_ms);
    }
    return due_ms;
}

size_t flights_connection_count(const struct flights *flights)
{
    size_t count = flights->route_count;
    LIST_EACH(&flights->flying, struct flight, flight, link) count++;
    return count;
}

void flights_init(struct flights *flights)
{
    list_init(&flights->flying);
    list_init(&flights->routes);
}

void flights_fini(struct flights *flights)
{
    LIST_EACH(&flights->flying, struct flight, flight, link) flight_destroy(flight);
    LIST_EACH(&flights->routes, struct route, route, link) memory_free(route);
}
