/* The simulated clients (client.h). Each has one request in flight, and keeps its connections. */
#include "client.h"

#include "linear.h"
#include "look.h"
#include "resp/read.h"
#include "trace.h"
#include <stdio.h>

#define ANSWER_TIMEOUT_MS 800
#define WAIT_MS           300
#define THINK_MS_MAX      80

#define SCRIPT "return {redis.call('append',KEYS[1],ARGV[1]),redis.call('append',KEYS[2],ARGV[2])}"

/* This script appends to each of its keys, and creates those that are missing. A key whose name
 * ends with "d" is a JSON document; any other is a string. */
#define DOCUMENTS_SCRIPT                                                                           \
    "local sizes = {} for i, key in ipairs(KEYS) do "                                              \
    "  if key:sub(-1) ~= 'd' then sizes[i] = redis.call('append', key, ARGV[i]) else "             \
    "    redis.call('json.set', key, '.', cjson.encode(''), 'nx') "                                \
    "    sizes[i] = redis.call('json.strappend', key, cjson.encode(ARGV[i])) end end "             \
    "return #KEYS == 1 and sizes[1] or sizes"

/* The kinds of simulated client. One that only reads never blocks on a write, so it keeps reading
 * from a primary that has been replaced. One that writes without WAIT keeps writing while a replica
 * is away. */
enum habit { READS, WRITES, WRITES_AND_WAITS };
static const enum habit habits[DEEP_CLIENTS] = {
    READS, WRITES, WRITES, WRITES_AND_WAITS, WRITES_AND_WAITS, WRITES_AND_WAITS,
};

enum request_type { REQUEST_GET, REQUEST_APPEND, REQUEST_MULTI, REQUEST_EVAL };
enum phase { IDLE, CONNECTING, ASKED };

struct client {
    unsigned number;
    uint64_t wires[DEEP_NODES_MAX]; /* the client's connection to each node; 0: none */
    /* For each group of keys, the node that the client takes for its owner. */
    unsigned routes[GROUP_COUNT];
    struct buffer input;

    /* The following fields describe the simulated client's current request. */
    enum phase phase;
    enum request_type type;
    unsigned key, target;
    bool is_asking;      /* the request follows an ASK redirect */
    unsigned ask_target; /* the node that an ASK has named for the next request, or DEEP_NOBODY */
    unsigned ask_count;  /* ASK redirects among the request's replies so far */
    unsigned write;      /* the sequence number that the simulator gave the request's first write */
    unsigned replies_due; /* replies still due for the request, not counting that to its WAIT */
    bool waits; /* the command was sent with a WAIT, whose reply comes after the command's */
    /* The nodes that were in the shard of the request's destination when the request was sent. */
    node_set shard;
    /* The config epoch of the node that the request was sent to, at the time of sending; 0: that
     * node was down. */
    uint64_t epoch;
    time_ms since_ms;
};

struct clients_state {
    struct client all[DEEP_CLIENTS];
    bool is_paused;
    unsigned focus;
    time_ms hurry_until_ms;
};

void clients_create(struct deep *deep)
{
    deep->clients = memory_alloc_zero(sizeof(*deep->clients));
    deep->clients->is_paused = true;
    for (unsigned who = 0; who < DEEP_CLIENTS; who++) {
        deep->clients->all[who].number = who;
        deep->clients->all[who].ask_target = DEEP_NOBODY;
        deep_schedule(deep, 1, DEEP_CLIENT_TURN)->who = who;
    }
}

void clients_destroy(struct deep *deep)
{
    for (unsigned who = 0; who < DEEP_CLIENTS; who++) buffer_fini(&deep->clients->all[who].input);
    memory_free(deep->clients);
}

void clients_pause(struct deep *deep, bool is_paused)
{
    deep->clients->is_paused = is_paused;
}

bool clients_are_idle(struct deep *deep)
{
    for (unsigned who = 0; who < DEEP_CLIENTS; who++)
        if (deep->clients->all[who].phase != IDLE) return false;
    return true;
}

void clients_focus(struct deep *deep, unsigned group)
{
    deep->clients->focus = group;
}

unsigned clients_focused(const struct deep *deep)
{
    return deep->clients->focus;
}

void clients_hurry(struct deep *deep, time_ms duration_ms)
{
    deep->clients->hurry_until_ms = deep->now_ms + duration_ms;
}

bool clients_are_paused(const struct deep *deep)
{
    return deep->clients->is_paused;
}

unsigned clients_draw_group(struct deep *deep)
{
    bool is_any = prng_chance(&deep->prng, 1, 3);
    return is_any ? (unsigned)prng_below(&deep->prng, GROUP_COUNT) : deep->clients->focus;
}

time_ms clients_draw_pause(struct deep *deep)
{
    time_ms think_ms = deep->now_ms < deep->clients->hurry_until_ms ? 3 : THINK_MS_MAX;
    return prng_between(&deep->prng, 1, think_ms);
}

/* ---- requests ---- */

static unsigned write_count(const struct client *client)
{
    return client->type == REQUEST_GET ? 0 : client->type == REQUEST_APPEND ? 1 : 2;
}

static void try_another_node(struct deep *deep, struct client *client)
{
    client->routes[client->key / KEYS_A_GROUP] =
        (unsigned)prng_below(&deep->prng, deep->node_count);
}

static bool is_document(const struct deep *deep, unsigned key)
{
    return deep->options.has_documents && key % KEYS_A_GROUP == KEYS_A_GROUP - 1;
}

static void print_append(struct deep *deep, unsigned key, unsigned write, struct buffer *text)
{
    buffer_printf(text, "%s %s " TOKEN_FORMAT "\r\n",
                  is_document(deep, key) ? "EVAL \"" DOCUMENTS_SCRIPT "\" 1" : "APPEND",
                  deep->ledger->keys[key], write);
}

static void print_command(struct deep *deep, struct client *client, struct buffer *text)
{
    const char *key = deep->ledger->keys[client->key];
    const char *partner = deep->ledger->keys[client->key ^ 1];
    unsigned write = client->write;
    switch (client->type) {
    case REQUEST_GET:
        buffer_printf(text, "%s %s\r\n", is_document(deep, client->key) ? "JSON.GET" : "GET", key);
        break;
    case REQUEST_APPEND: print_append(deep, client->key, write, text); break;
    case REQUEST_MULTI:
        buffer_append_text(text, "MULTI\r\n");
        print_append(deep, client->key, write, text);
        print_append(deep, client->key ^ 1, write + 1, text);
        buffer_append_text(text, "EXEC\r\n");
        client->replies_due += 3;
        break;
    case REQUEST_EVAL:
        buffer_printf(text, "EVAL \"%s\" 2 %s %s " TOKEN_FORMAT " " TOKEN_FORMAT "\r\n",
                      deep->options.has_documents ? DOCUMENTS_SCRIPT : SCRIPT, key, partner, write,
                      write + 1);
        break;
    }
    client->replies_due++;
}

static void send_request(struct deep *deep, struct client *client, struct wire *wire)
{
    unsigned writes = write_count(client);
    if (writes > 0) client->write = ledger_sent(deep, client->key, writes == 2);
    if (writes > 1) ledger_sent(deep, client->key ^ 1, false);
    struct buffer text = { 0 };
    client->replies_due = client->is_asking;
    client->ask_count = 0;
    if (deep->options.pins) {
        buffer_printf(&text, "SELECT %u\r\n", ledger_database(deep->ledger->keys[client->key]));
        client->replies_due++;
    }
    if (client->is_asking) buffer_append_text(&text, "ASKING\r\n");
    /* In standalone client mode, send CLIENT CAPA redirect before a read. Otherwise a replica would
     * answer with stale data instead of redirecting to its primary. */
    if (deep->options.hides_cluster && writes == 0) {
        buffer_append_text(&text, "CLIENT CAPA redirect\r\n");
        client->replies_due++;
    }
    print_command(deep, client, &text);
    client->waits = writes > 0 && habits[client->number] == WRITES_AND_WAITS;
    if (client->waits) {
        client->shard = look_shard(deep, wire->ends[1].who);
        int replicas = MAX(__builtin_popcount(client->shard) - 1, 0);
        buffer_printf(&text, "WAIT %d %d\r\n", replicas, WAIT_MS);
    }
    if (deep->options.trace == TRACE_CLIENTS)
        trace_note(deep, "c%u > n%u %.*s", client->number, wire->ends[1].who, (int)text.size,
                   text.data);
    unsigned target = wire->ends[1].who;
    client->epoch = deep_is_up(deep, target) ? look_author(deep, target).config_epoch : 0;
    client->phase = ASKED;
    client->since_ms = deep->now_ms;
    wire_send(deep, wire, 0, buffer_bytes(&text));
    buffer_fini(&text);
}

static void choose_request(struct deep *deep, struct client *client)
{
    static const enum request_type types[] = { REQUEST_GET,    REQUEST_APPEND, REQUEST_APPEND,
                                               REQUEST_APPEND, REQUEST_MULTI,  REQUEST_EVAL };
    struct prng *prng = &deep->prng;
    client->phase = CONNECTING;
    client->since_ms = deep->now_ms;
    client->is_asking = client->ask_target != DEEP_NOBODY;
    if (client->is_asking) {
        client->target = client->ask_target;
        client->ask_target = DEEP_NOBODY;
        return;
    }
    unsigned group = clients_draw_group(deep);
    unsigned key_count = deep->options.has_sync_clients ? SHARED_KEYS : KEYS_A_GROUP;
    client->key = group * KEYS_A_GROUP + (unsigned)prng_below(prng, key_count);
    client->type = types[habits[client->number] == READS ? 0 : prng_below(prng, COUNT_OF(types))];
    if (prng_chance(prng, 1, 50)) try_another_node(deep, client);
    client->target = client->routes[group];
}

static void give_up(struct deep *deep, struct client *client, struct wire *wire)
{
    if (wire != NULL && wire->ends[0].is_open) wire_close(deep, wire, 0, CLOSE_BY_PEER);
    client->wires[client->target] = 0;
    client->ask_target = DEEP_NOBODY;
    client->phase = IDLE;
    buffer_clear(&client->input);
    try_another_node(deep, client);
}

void client_turn(struct deep *deep, unsigned who)
{
    struct client *client = &deep->clients->all[who];
    deep_schedule(deep, clients_draw_pause(deep), DEEP_CLIENT_TURN)->who = who;
    bool is_new = client->phase == IDLE;
    if (is_new && deep->clients->is_paused) return;
    if (is_new) choose_request(deep, client);
    struct wire *wire = wire_find(deep, client->wires[client->target]);
    bool is_open = wire != NULL && wire->ends[0].is_open;
    if (is_new && !is_open) {
        wire = wire_open(deep, DEEP_CLIENT(who), 1, deep->nodes[client->target].ip, 7000);
        client->wires[client->target] = wire->number;
    } else if (!is_open || deep->now_ms - client->since_ms > ANSWER_TIMEOUT_MS) {
        give_up(deep, client, wire);
    } else if (client->phase == CONNECTING && wire->ends[1].is_open) {
        /* Give up if the client has reached a node of another cluster. The test's record of writes
         * would confuse that cluster's keys with this one's. */
        if (deep->nodes[wire->ends[1].who].membership == FOREIGNER)
            give_up(deep, client, wire);
        else
            send_request(deep, client, wire);
    }
}

/* ---- replies ---- */

/* Handles an error reply. A redirect, such as "MOVED 1234 10.0.0.103:7000" or an ASK, tells the
 * client which node to use next. */
static void take_error(struct deep *deep, struct client *client, struct bytes error)
{
    char text[128] = "", code[16], ip[46];
    bytes_to_text(error, text, sizeof(text));
    unsigned target = DEEP_NOBODY;
    if (sscanf(text, "%15s %*u %45[^:]", code, ip) == 2) target = node_by_ip(deep, ip);
    if (target != DEEP_NOBODY && strcmp(code, "ASK") == 0)
        client->ask_target = target;
    else if (target != DEEP_NOBODY)
        client->routes[client->key / KEYS_A_GROUP] = target;
    else if (!bytes_starts_with(error, BYTES("EXECABORT")) && prng_chance(&deep->prng, 1, 2))
        try_another_node(deep, client);
}

/* Handles the reply to the client's read or write command. `head` is the reply's first line, and
 * `rest` is what follows. */
static void take_result(struct deep *deep, struct client *client, struct author author,
                        struct resp_head head, struct bytes rest)
{
    unsigned writes = write_count(client);
    if (head.type == RESP_ERROR) {
        /* IOERR means that the command ran, but may not be on disk. */
        if (bytes_starts_with(head.text, BYTES("IOERR"))) return;
        for (unsigned i = 0; i < writes; i++)
            ledger_write_at(deep->ledger, client->write + i)->state = WRITE_REFUSED;
        return;
    }
    if (!client->is_asking)
        ledger_served(deep, client->key / KEYS_A_GROUP, author, client->since_ms, client->epoch,
                      writes > 0);
    if (writes == 0) {
        struct bytes value = bytes_of(rest.data, (size_t)MAX(head.number, 0));
        if (is_document(deep, client->key) && value.size > 0)
            value = bytes_of(value.data + 1, value.size - 2);
        ledger_read(deep, client->key, author, client->since_ms, value);
    }
    for (unsigned i = 0; i < writes; i++) {
        bool is_read = writes == 1 || resp_head_read(rest, &head) == RESP_READY;
        if (!is_read || head.type != RESP_INTEGER) {
            deep_violate(deep, "half a transaction or script: n%u answered write %u with %.*s",
                         author.who, client->write + i, (int)head.text.size, head.text.data);
            return;
        }
        if (writes > 1) rest = bytes_from(rest, head.consumed);
        ledger_acknowledged(deep, client->write + i, author, (size_t)head.number);
    }
}

/* Marks the client's writes as confirmed if WAIT has counted every replica, including any that
 * joined or left the shard during the request. */
static void take_wait(struct deep *deep, struct client *client, unsigned who, struct resp_head head)
{
    node_set shard = look_shard(deep, who);
    if (head.type != RESP_INTEGER || head.number < __builtin_popcount(shard | client->shard) - 1)
        return;
    for (unsigned i = 0; i < write_count(client); i++)
        if (ledger_write_at(deep->ledger, client->write + i)->state == WRITE_ACKNOWLEDGED)
            ledger_confirmed(deep, client->write + i, shard & client->shard);
}

static void take_reply(struct deep *deep, struct client *client, struct author author,
                       struct bytes reply)
{
    struct resp_head head;
    enum resp_result result = resp_head_read(reply, &head);
    ensure(result == RESP_READY);
    if (deep->options.trace == TRACE_CLIENTS) {
        size_t shown = head.type == RESP_BULK ? MIN(reply.size, 4 * TOKEN_SIZE + 2) : reply.size;
        trace_note(deep, "c%u < n%u %.*s", client->number, author.who, (int)shown,
                   reply.data + reply.size - shown);
    }
    if (client->replies_due == 0) {
        take_wait(deep, client, author.who, head);
        client->phase = IDLE;
        return;
    }
    if (head.type == RESP_ERROR) take_error(deep, client, head.text);
    client->ask_count += head.type == RESP_ERROR && bytes_starts_with(head.text, BYTES("ASK "));
    if (--client->replies_due > 0) return;
    /* Follow an ASK redirect for a transaction only if each of its commands got ASK. Otherwise some
     * of its keys are still at the migration's source, and the transaction might run on duplicates
     * of them at the target. */
    if (client->ask_count < write_count(client) && bytes_starts_with(head.text, BYTES("EXECABORT")))
        client->ask_target = DEEP_NOBODY;
    take_result(deep, client, author, head, bytes_from(reply, head.consumed));
    if (!client->waits) client->phase = IDLE;
}

void client_received(struct deep *deep, unsigned who, const struct deep_event *event)
{
    struct client *client = &deep->clients->all[who];
    if (client->phase != ASKED || event->wire != client->wires[client->target]) return;
    buffer_append(&client->input, buffer_bytes(&event->bytes));
    size_t size;
    while (client->phase == ASKED && resp_skip(buffer_bytes(&client->input), &size) == RESP_READY) {
        take_reply(deep, client, event->author, bytes_of(client->input.data, size));
        buffer_consume(&client->input, size);
    }
}
