/* Encrypted connections: handshakes on a thread, records in the loop.
 *
 * A handshake takes a millisecond, a thousand times a request, so the link goes to a thread with
 * each part of it that arrives; the socket stays with the loop. The cluster's links have a thread
 * of their own, and never stand behind a storm of clients. The node knows an accepted connection
 * from the start, so that maxclients counts it. What it writes meanwhile waits in its output. */
#include "server/secure.h"

#include "base/ensure.h"
#include "base/log.h"
#include "base/memory.h"
#include "server/internal.h"

/* Ten thousand clients that come at once are through in a third of it. */
#define HANDSHAKE_MS      30000
#define FAILURES_A_SECOND 20
/* Encrypted ahead of the socket, and read ahead of a handshake. The rest stays in the node's output
 * or in the kernel, where limits are kept. */
#define AHEAD_MAX      (64 * KIB)
#define PLAIN_KEPT_MAX (2 * MIB)

struct handshake {
    /* The thread's, while it is away. */
    struct node_job job;
    struct tls_link *link; /* owned */
    struct buffer input;
    struct buffer plain; /* came right behind the handshake */
    enum err err;

    bool is_away;
    connection_number number; /* 0: the connection went meanwhile */
    struct buffer later;      /* came while it was away */
    bool is_held;
    struct list_link in_list; /* shaking, then spent */
    time_ms begun_ms;
    struct endpoint_names names;
    struct buffer users;
};

struct secure {
    struct handshake *handshake; /* owned, unless it is away; NULL: done */
    struct tls_link *link;       /* owned; NULL until then */
    struct buffer sending;       /* stays in place until it is gone, for io_uring reads it later */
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
    buffer_fini(&handshake->later);
    buffer_fini(&handshake->users);
    memory_free(handshake);
}

void secure_attach(struct server *server, struct connection *connection, struct tls_link *link)
{
    ensure(connection->secure == NULL);
    bool is_client = connection->kind == CONNECTION_CLIENT;
    struct handshake *handshake = memory_alloc(sizeof(*handshake));
    *handshake = (struct handshake){
        .job = { .queue = is_client ? QUEUE_CLIENT_HANDSHAKES : QUEUE_PEER_HANDSHAKES,
                 .run = handshake_run,
                 .destroy = handshake_destroy },
        .link = link,
        .number = connection->number,
        .begun_ms = server->clock.now_ms,
    };
    list_append(&server->encryption.shaking, &handshake->in_list);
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
        if (!handshake->is_away) handshake_destroy(&handshake->job);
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

/* NULL while a thread has it. */
static struct tls_link *link_at_hand(const struct secure *secure)
{
    if (secure->handshake == NULL) return secure->link;
    return secure->handshake->is_away ? NULL : secure->handshake->link;
}

/* ---- receiving ---- */

static void go_away(struct server *server, struct handshake *handshake)
{
    ensure(!handshake->is_away);
    handshake->input = handshake->later;
    buffer_init(&handshake->later);
    handshake->is_away = true;
    worker_queues_submit(server->encryption.queues, &handshake->job);
}

void secure_begin(struct server *server, struct connection *connection,
                  const struct endpoint_names *names)
{
    struct handshake *handshake = connection->secure->handshake;
    handshake->names = *names;
    handshake->names.is_tls = true;
    if (connection->is_ours) go_away(server, handshake);
}

/* The cluster gives a connect only the time that a kernel needs to answer, 200 ms at the least. A
 * handshake needs the peer's process, like any answer on a link, and must be given as long: else
 * slow nodes abandon every handshake, and are slower still for the new ones. */
bool secure_delays_connected(const struct connection *connection)
{
    return connection->secure != NULL && connection->is_ours && connection->kind != CONNECTION_BUS;
}

bool secure_is_in_handshake(const struct connection *connection)
{
    const struct secure *secure = connection->secure;
    return secure != NULL && secure->handshake != NULL && secure->handshake->names.is_tls;
}

/* `first`: plain bytes that come before these. */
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
    /* Where they stand is known when the buffer has stopped growing: secure_lend. */
    struct node_input *input = server_add_input(server, NODE_RECEIVED);
    input->connection = connection->number;
    input->count = start;
    input->bytes.size = plain->size - start;
}

void secure_received(struct server *server, struct connection *connection, struct bytes bytes)
{
    struct handshake *handshake = connection->secure->handshake;
    if (handshake == NULL) {
        decrypt(server, connection, BYTES_EMPTY, bytes);
        return;
    }
    buffer_append(&handshake->later, bytes);
    if (!handshake->is_away) {
        go_away(server, handshake);
    } else if (handshake->later.size > AHEAD_MAX) {
        handshake->is_held = true;
        loop_hold(server->loop, connection->handle, true);
    }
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
    LIST_EACH(&encryption->spent, struct handshake, handshake, in_list)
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
    if (server->clock.now_ms - encryption->failures_since_ms >= 1000) {
        encryption->failures_since_ms = server->clock.now_ms;
        encryption->failure_count = 0;
    }
    /* Our own are tried again many times a second, and say nothing new. */
    if (encryption->failure_count >=
        (connection->kind == CONNECTION_CLIENT ? FAILURES_A_SECOND : 1))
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
    list_append(&server->encryption.spent, &handshake->in_list);
    connection->is_up = connection->handle != LOOP_HANDLE_NONE;
    if (connection->is_up && connection->kind == CONNECTION_CLIENT)
        loop_allow_half_close(server->loop, connection->handle);

    enum config_tls_user field = node_config(server->node)->tls_auth_clients_user;
    if (connection->kind == CONNECTION_CLIENT && field != CONFIG_TLS_USER_OFF)
        tls_peer_names(secure->link, field == CONFIG_TLS_USER_CN ? TLS_COMMON_NAME : TLS_URI,
                       &handshake->users);
    bool is_news = secure_delays_connected(connection);
    struct node_input *input = server_add_input(server, is_news ? NODE_CONNECTED : NODE_SECURED);
    input->connection = connection->number;
    input->names = &handshake->names;
    input->bytes = buffer_bytes(&handshake->users);
    decrypt(server, connection, buffer_bytes(&handshake->plain), buffer_bytes(&handshake->later));
}

connection_number secure_shaken(struct server *server, struct node_job *job)
{
    struct handshake *handshake = CONTAINER_OF(job, struct handshake, job);
    handshake->is_away = false;
    struct connection *connection = connection_find(server, handshake->number);
    if (connection == NULL) {
        handshake_destroy(job);
        return 0;
    }
    bool is_open = connection->handle != LOOP_HANDLE_NONE;
    if (is_open && handshake->is_held) loop_hold(server->loop, connection->handle, false);
    handshake->is_held = false;
    if (tls_is_ready(handshake->link)) {
        succeed(server, connection);
    } else if (handshake->err) {
        char why[256];
        tls_fault(handshake->link, false, why, sizeof(why));
        fail(server, connection, why);
    } else if (handshake->later.size > 0) {
        go_away(server, handshake);
        return 0;
    }
    if (!is_open) number_list_add(&server->encryption.ending, connection->number);
    return connection->number;
}

/* A client may send its last word of the handshake, a command and the end in one go; and a peer
 * that refuses us says why just before it closes. */
bool secure_lingers(struct connection *connection)
{
    return link_at_hand(connection->secure) == NULL;
}

void secure_end_overdue(struct server *server)
{
    LIST_EACH(&server->encryption.shaking, struct handshake, handshake, in_list)
    {
        if (server->clock.now_ms - handshake->begun_ms < HANDSHAKE_MS) return;
        fail(server, connection_find(server, handshake->number), "the handshake timed out");
    }
}

/* ---- sending ---- */

/* Records are filled, since each costs as much as a kilobyte in it. False: nothing waits. */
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
            struct tls_link *link = link_at_hand(secure);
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
    buffer_fini(&secure->sending); /* an idle connection keeps nothing */
    secure->sent = 0;
}

void secure_say_last(struct server *server, struct connection *connection)
{
    struct tls_link *link = link_at_hand(connection->secure);
    if (link == NULL || connection->is_sending) return;
    tls_say_goodbye(link);
    loop_send_last(server->loop, connection->handle, buffer_bytes(tls_wire(link)));
}
