/* TLS connections: handshakes run on a worker thread, and records are processed in the event loop.
 *
 * A handshake takes a millisecond, a thousand times as long as a request. So the TLS link is passed
 * to a worker with each part of the handshake that arrives, while the socket stays in the loop.
 * Cluster links have their own worker, so that they never queue behind a burst of clients. The node
 * knows an accepted connection from the start, so that it counts towards maxclients. Its output is
 * buffered until the handshake is done. */
#include "server/secure.h"

#include "base/ensure.h"
#include "base/log.h"
#include "base/memory.h"
#include "server/internal.h"

/* The timeout of a TLS handshake. Ten thousand simultaneous handshakes finish in a third of this
 * time. */
#define HANDSHAKE_MS        30000
#define FAILURES_PER_SECOND 20
/* Limits the bytes encrypted ahead of the socket, and those read ahead of a handshake. The rest
 * stays in the node's output or in the kernel, where limits are enforced. */
#define AHEAD_MAX      (64 * KIB)
#define PLAIN_KEPT_MAX (2 * MIB)

struct handshake {
    /* The worker owns the next five fields while is_on_worker is set. */
    struct node_job job;
    struct tls_link *link; /* owned; the TLS state of the connection */
    struct buffer input;
    struct buffer plain; /* data that arrived right after the handshake */
    enum err err;

    bool is_on_worker;
    connection_number number; /* the connection of this TLS handshake; 0: it has been closed */
    struct buffer pending;    /* input that arrived while a worker thread ran the TLS handshake */
    bool is_suspended;
    struct list_link in_list; /* the entry in the list `handshakes`, and later in `finished` */
    time_ms begun_ms;
    struct endpoint_names names;
    struct buffer users;
};

struct secure {
    /* The TLS handshake in progress, or NULL once it is done; owned, except while a worker runs
     * it. */
    struct handshake *handshake;
    struct tls_link *link; /* owned; the connection's TLS state; NULL until the handshake is done */
    /* The encrypted bytes being sent. They must not move in memory until they are sent, because
     * io_uring reads them later. */
    struct buffer sending;
    size_t sent;
};

static void handshake_run(struct node_job *job)
{
    struct handshake *handshake = CONTAINER_OF(job, struct handshake, job);
    handshake->err =
        tls_receive(handshake->link, buffer_bytes(&handshake->input), &handshake->plain);
    buffer_fini(&handshake->input);
}

static void handshake_destroy(struct node_job *job)
{
    struct handshake *handshake = CONTAINER_OF(job, struct handshake, job);
    tls_destroy(handshake->link);
    buffer_fini(&handshake->input);
    buffer_fini(&handshake->plain);
    buffer_fini(&handshake->pending);
    buffer_fini(&handshake->users);
    memory_free(handshake);
}

void secure_attach(struct server *server, struct connection *connection, struct tls_link *link)
{
    ensure(connection->secure == NULL);
    bool is_client =
        connection_is_of_client(connection) || connection_kind_is_hop(connection->kind);
    struct handshake *handshake = memory_alloc(sizeof(*handshake));
    *handshake = (struct handshake){
        .job = { .queue = is_client ? QUEUE_CLIENT_HANDSHAKES : QUEUE_PEER_HANDSHAKES,
                 .run = handshake_run,
                 .destroy = handshake_destroy },
        .link = link,
        .number = connection->number,
        .begun_ms = server->clock.now_ms,
    };
    list_append(&server->encryption.handshakes, &handshake->in_list);
    connection->secure = memory_alloc_zero(sizeof(*connection->secure));
    connection->secure->handshake = handshake;
    connection->is_up = false;
}

void secure_destroy(struct secure *secure)
{
    if (secure == NULL) return;
    struct handshake *handshake = secure->handshake;
    if (handshake != NULL) {
        list_remove(&handshake->in_list);
        handshake->number = 0;
        if (!handshake->is_on_worker) handshake_destroy(&handshake->job);
    }
    tls_destroy(secure->link);
    buffer_fini(&secure->sending);
    memory_free(secure);
}

struct tls_link *secure_take_link(struct secure *secure)
{
    ensure(secure->handshake == NULL && secure->sending.size == 0);
    struct tls_link *link = secure->link;
    secure->link = NULL;
    return link;
}

void secure_put_link(struct connection *connection, struct tls_link *link)
{
    ensure(connection->secure == NULL && tls_is_ready(link));
    connection->secure = memory_alloc_zero(sizeof(*connection->secure));
    connection->secure->link = link;
}

/* Returns the connection's TLS link, or NULL while a worker thread runs its handshake. */
static struct tls_link *link_if_local(const struct secure *secure)
{
    if (secure->handshake == NULL) return secure->link;
    return secure->handshake->is_on_worker ? NULL : secure->handshake->link;
}

/* ---- receiving ---- */

static void submit_handshake(struct server *server, struct handshake *handshake)
{
    ensure(!handshake->is_on_worker);
    handshake->input = handshake->pending;
    buffer_init(&handshake->pending);
    handshake->is_on_worker = true;
    worker_queues_submit(server->encryption.queues, &handshake->job);
}

void secure_begin(struct server *server, struct connection *connection,
                  const struct endpoint_names *names)
{
    struct handshake *handshake = connection->secure->handshake;
    handshake->names = *names;
    handshake->names.is_tls = true;
    if (connection->is_ours) submit_handshake(server, handshake);
}

/* Whether the node is told of an outgoing connection only after its TLS handshake. Bus links are
 * reported earlier, because their connect timeout (at least 200 ms) only allows for the peer's
 * kernel to answer. A handshake needs the peer's process, so it must get as much time as a reply.
 * Otherwise slow nodes would abandon every handshake, and the retries would slow them further. */
bool secure_delays_connected(const struct connection *connection)
{
    /* Bus links and the proxy's connections to other nodes are reported as connected before the TLS
     * handshake. A busy peer may be slow to do the handshake, but the TCP connection already shows
     * that its host is up. */
    bool is_told_at_once = connection->kind == CONNECTION_BUS || connection->kind == CONNECTION_HOP;
    return connection->secure != NULL && connection->is_ours && !is_told_at_once;
}

bool secure_is_in_handshake(const struct connection *connection)
{
    const struct secure *secure = connection->secure;
    return secure != NULL && secure->handshake != NULL && secure->handshake->names.is_tls;
}

/* Decrypts `bytes` as input for the node. `first` is plaintext that precedes them. */
static void decrypt(struct server *server, struct connection *connection, struct bytes first,
                    struct bytes bytes)
{
    struct buffer *plain = &server->encryption.plain;
    size_t start = plain->size;
    if (first.size > 0) buffer_append(plain, first);
    enum err err = tls_receive(connection->secure->link, bytes, plain);
    if (err) number_list_add(&server->encryption.ending, connection->number);
    connection->has_said_goodbye = err == ERR_CLOSED;
    if (plain->size == start || connection->closes_when_sent) return;
    /* The plaintext buffer may still be reallocated, so the input stores an offset into it.
     * secure_lend later turns the offset into a pointer. */
    struct node_input *input = server_add_input(server, NODE_RECEIVED);
    input->connection = connection->number;
    input->count = start;
    input->bytes.size = plain->size - start;
}

bool secure_received(struct server *server, struct connection *connection, struct bytes bytes)
{
    struct handshake *handshake = connection->secure->handshake;
    if (handshake == NULL) {
        decrypt(server, connection, BYTES_EMPTY, bytes);
        return tls_wire(connection->secure->link)->size > 0;
    }
    buffer_append(&handshake->pending, bytes);
    if (!handshake->is_on_worker) {
        submit_handshake(server, handshake);
    } else if (handshake->pending.size > AHEAD_MAX) {
        handshake->is_suspended = true;
        loop_hold(server->loop, connection->handle, true);
    }
    return false;
}

void secure_lend(struct server *server)
{
    const struct buffer *plain = &server->encryption.plain;
    for (size_t i = 0; i < server->input_count && plain->size > 0; i++) {
        struct node_input *input = &server->inputs[i];
        if (input->type == NODE_RECEIVED && input->bytes.data == NULL)
            input->bytes.data = plain->data + input->count;
    }
}

void secure_take_back(struct encryption *encryption)
{
    buffer_trim(&encryption->plain, PLAIN_KEPT_MAX);
    LIST_EACH(&encryption->finished, struct handshake, handshake, in_list)
    {
        list_remove(&handshake->in_list);
        handshake_destroy(&handshake->job);
    }
}

/* ---- how a handshake ends ---- */

static void fail(struct server *server, const struct connection *connection, const char *why)
{
    struct encryption *encryption = &server->encryption;
    number_list_add(&encryption->ending, connection->number);
    if (connection->kind == CONNECTION_SITE)
        bytes_to_text(bytes_text(why), encryption->site_failure, sizeof(encryption->site_failure));
    if (server->clock.now_ms - encryption->failures_since_ms >= 1000) {
        encryption->failures_since_ms = server->clock.now_ms;
        encryption->failure_count = 0;
    }
    /* Log fewer TLS failures for connections between nodes, which are retried many times a
     * second. */
    if (encryption->failure_count >=
        (connection_is_of_client(connection) ? FAILURES_PER_SECOND : 1))
        return;
    encryption->failure_count++;
    const struct endpoint_names *names = &connection->secure->handshake->names;
    const char *what = connection->kind == CONNECTION_BUS ? "accepting cluster node connection"
                                                          : "accepting a client connection";
    log_warning("Error %s: %s (addr=%s:%u laddr=%s:%u)",
                connection->is_ours ? "connecting with TLS" : what, why, names->remote_ip,
                names->remote_port, names->local_ip, names->local_port);
}

static void succeed(struct server *server, struct connection *connection)
{
    struct secure *secure = connection->secure;
    struct handshake *handshake = secure->handshake;
    secure->handshake = NULL;
    secure->link = handshake->link;
    handshake->link = NULL;
    list_remove(&handshake->in_list);
    list_append(&server->encryption.finished, &handshake->in_list);
    connection->is_up = connection->handle != LOOP_HANDLE_NONE;
    if (connection->is_up && connection_is_of_client(connection))
        loop_allow_half_close(server->loop, connection->handle);

    enum config_tls_user field = node_config(server->node)->tls_auth_clients_user;
    if (connection_is_of_client(connection) && field != CONFIG_TLS_USER_OFF)
        tls_peer_names(secure->link, field == CONFIG_TLS_USER_CN ? TLS_COMMON_NAME : TLS_URI,
                       &handshake->users);
    handshake->names.has_certificate = tls_has_peer_certificate(secure->link);
    bool is_connect = secure_delays_connected(connection);
    struct node_input *input = server_add_input(server, is_connect ? NODE_CONNECTED : NODE_SECURED);
    input->connection = connection->number;
    input->names = &handshake->names;
    input->bytes = buffer_bytes(&handshake->users);
    decrypt(server, connection, buffer_bytes(&handshake->plain), buffer_bytes(&handshake->pending));
}

connection_number secure_handshake_done(struct server *server, struct node_job *job)
{
    struct handshake *handshake = CONTAINER_OF(job, struct handshake, job);
    handshake->is_on_worker = false;
    struct connection *connection = connection_find(server, handshake->number);
    if (connection == NULL) {
        handshake_destroy(job);
        return 0;
    }
    bool is_open = connection->handle != LOOP_HANDLE_NONE;
    if (is_open && handshake->is_suspended) loop_hold(server->loop, connection->handle, false);
    handshake->is_suspended = false;
    if (tls_is_ready(handshake->link)) {
        succeed(server, connection);
    } else if (handshake->err) {
        char why[256];
        tls_fault(handshake->link, false, why, sizeof(why));
        fail(server, connection, why);
    } else if (handshake->pending.size > 0) {
        submit_handshake(server, handshake);
        return 0;
    }
    if (!is_open) number_list_add(&server->encryption.ending, connection->number);
    return connection->number;
}

/* A closed connection is kept while the TLS worker has its last bytes, because they matter. A
 * client may send the end of its handshake, a command and a close together. A peer that rejects a
 * handshake sends the reason just before it closes. */
bool secure_lingers(struct connection *connection)
{
    return link_if_local(connection->secure) == NULL;
}

void secure_end_overdue(struct server *server)
{
    LIST_EACH(&server->encryption.handshakes, struct handshake, handshake, in_list)
    {
        time_ms waited_ms =
            pauses_running_ms(node_pauses(server->node), handshake->begun_ms, server->clock.now_ms);
        if (waited_ms < HANDSHAKE_MS) return;
        fail(server, connection_find(server, handshake->number), "the handshake timed out");
    }
}

/* ---- sending ---- */

/* Encrypts one TLS record of pending output. Small pieces are joined to fill the record, because a
 * record's overhead costs as much as a kilobyte of payload. Returns false if there is nothing to
 * send. */
static bool encrypt_record(struct server *server, struct connection *connection)
{
    const struct output *output = node_output(server->node, connection->number);
    if (output == NULL || output->size == 0) return false;
    struct iovec slices[SLICES_A_SEND];
    size_t count = output_slices(output, slices, SLICES_A_SEND);
    struct bytes record = bytes_of(slices[0].iov_base, MIN(slices[0].iov_len, TLS_RECORD_MAX));
    char joined[TLS_RECORD_MAX];
    if (count > 1 && record.size < TLS_RECORD_MAX) {
        size_t size = 0;
        for (size_t i = 0; i < count && size < sizeof(joined); i++) {
            size_t part = MIN(slices[i].iov_len, sizeof(joined) - size);
            memcpy(joined + size, slices[i].iov_base, part);
            size += part;
        }
        record = bytes_of(joined, size);
    }
    record.size = MIN(record.size, node_sendable(server->node, connection->number));
    tls_send(connection->secure->link, record);
    node_sent(server->node, connection->number, record.size);
    return record.size > 0;
}

bool secure_send(struct server *server, struct connection *connection)
{
    struct secure *secure = connection->secure;
    for (;;) {
        if (secure->sending.size == 0) {
            struct tls_link *link = link_if_local(secure);
            if (link == NULL) return false;
            struct buffer *wire = tls_wire(link);
            while (connection->is_up && wire->size < AHEAD_MAX &&
                   encrypt_record(server, connection))
                continue;
            if (wire->size == 0) return connection->is_up;
            secure->sending = *wire;
            buffer_init(wire);
        }
        struct iovec rest = { secure->sending.data + secure->sent,
                              secure->sending.size - secure->sent };
        secure_sent(secure, loop_send(server->loop, connection->handle, &rest, 1));
        connection->is_sending = secure->sending.size > 0;
        if (connection->is_sending) return false;
    }
}

void secure_sent(struct secure *secure, size_t count)
{
    secure->sent += count;
    ensure(secure->sent <= secure->sending.size);
    if (secure->sent < secure->sending.size) return;
    buffer_fini(&secure->sending); /* an idle connection keeps no buffer */
    secure->sent = 0;
}

void secure_shutdown(struct server *server, struct connection *connection)
{
    struct tls_link *link = link_if_local(connection->secure);
    if (link == NULL || connection->is_sending) return;
    tls_shutdown(link);
    loop_send_last(server->loop, connection->handle, buffer_bytes(tls_wire(link)));
}
