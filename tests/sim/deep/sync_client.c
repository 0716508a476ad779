/* The synchronous clients (sync_client.h). Each has one connection and one pipeline in flight. */
#include "sync_client.h"

#include "client.h"
#include "copies.h"
#include "linear.h"
#include "resp/read.h"
#include "runs.h"
#include "trace.h"
#include <stdio.h>

#define PIPELINE_MAX   4
#define PINNED_CLIENTS 2

enum command_type {
    GET,
    GET_BY_SCRIPT,
    GET_PAIR,
    GET_PAIR_BY_MULTI,
    APPEND,
    APPEND_PAIR_BY_MULTI,
    APPEND_PAIR_BY_SCRIPT,
    REWRITE_BY_SCRIPT,
    PUSH,
    POP,
    BLOCKING_POP,
    WATCH_AND_GET,
    /* The command types below are never chosen at random. */
    SET_IF_UNCHANGED, /* a transaction that writes the key watched by WATCH_AND_GET */
    GREET,
};
#define READ_TYPES APPEND

struct command {
    enum command_type type;
    struct linear_reply reply;
    unsigned write;       /* the number of the command's first write in the test's log of writes */
    unsigned replies_due; /* the number of replies still due; the last is the command's result */
    /* Whether one of the replies that precede the command's result was an error. */
    bool has_failed;
};

struct sync_client {
    unsigned number;
    unsigned routes[GROUP_COUNT];
    uint64_t wires[DEEP_NODES_MAX]; /* the connection to each node; 0: none */
    /* For each node, the connection on which CLIENT SYNC has succeeded. */
    uint64_t greeted[DEEP_NODES_MAX];
    struct buffer input;

    bool is_connecting;
    unsigned group, target;
    time_ms since_ms;
    struct command pipeline[PIPELINE_MAX];
    unsigned sent, answered;
    size_t watched_size;
};

struct sync_clients {
    struct sync_client all[SYNC_CLIENTS];
    unsigned pinned;
    time_ms written_ms[GROUP_COUNT]; /* when the latest acknowledged write was sent */
};

/* How each synchronous client behaves. The read-only client stays with a replaced primary for as
 * long as that node answers. The client with the longest timeout waits until it gets the error
 * UNCONFIRMED. */
static const struct habit {
    bool only_reads;
    time_ms patience_ms;
} habits[SYNC_CLIENTS] = {
    { true, 800 }, { false, 800 }, { false, 800 }, { false, 400 }, { false, 12000 }
};

void sync_clients_create(struct deep *deep)
{
    deep->sync_clients = memory_alloc_zero(sizeof(*deep->sync_clients));
    deep->sync_clients->pinned = DEEP_NOBODY;
    for (unsigned i = 0; i < SYNC_CLIENTS; i++) {
        deep->sync_clients->all[i].number = i;
        deep_schedule(deep, 1, DEEP_CLIENT_TURN)->who = FIRST_SYNC_CLIENT + i;
    }
}

void sync_clients_destroy(struct deep *deep)
{
    if (deep->sync_clients == NULL) return;
    for (unsigned i = 0; i < SYNC_CLIENTS; i++) buffer_fini(&deep->sync_clients->all[i].input);
    memory_free(deep->sync_clients);
}

static bool is_idle(const struct sync_client *client)
{
    return !client->is_connecting && client->answered == client->sent;
}

bool sync_clients_are_idle(const struct deep *deep)
{
    for (unsigned i = 0; deep->sync_clients != NULL && i < SYNC_CLIENTS; i++)
        if (!is_idle(&deep->sync_clients->all[i])) return false;
    return true;
}

void sync_clients_pin(struct deep *deep, unsigned who)
{
    deep->sync_clients->pinned = who;
}

bool sync_clients_await_write(struct deep *deep, unsigned group, time_ms duration_ms)
{
    time_ms since_ms = deep->now_ms;
    while (deep->sync_clients->written_ms[group] < since_ms) {
        if (deep_violation(deep) != NULL || deep->now_ms - since_ms > duration_ms) return false;
        deep_run(deep, 10);
    }
    return true;
}

/* Whether this simulated client connects through proxy-port. If the nodes have that port, all
 * clients do, except those that a fault may tie to one node. */
static bool is_proxied(const struct deep *deep, const struct sync_client *client)
{
    return deep->options.has_proxy && client->number >= PINNED_CLIENTS;
}

/* ---- results ---- */

static bool is_integer(struct deep *deep, const struct command *command,
                       const struct resp_value *result)
{
    if (result->type != RESP_INTEGER)
        deep_violate(deep, "half a transaction or script: n%u answered write %u with %.*s",
                     command->reply.who, command->write, (int)result->text.size, result->text.data);
    return result->type == RESP_INTEGER;
}

static void acknowledge(struct deep *deep, const struct sync_client *client, struct author author,
                        unsigned index, size_t end)
{
    const struct command *command = &client->pipeline[client->answered];
    struct linear_reply reply = command->reply;
    reply.key ^= index;
    linear_wrote(deep, &reply, command->write + index, end);
    if (is_proxied(deep, client))
        runs_answered(deep, command->write + index, end);
    else
        ledger_acknowledged(deep, command->write + index, author, end);
    time_ms *written_ms = &deep->sync_clients->written_ms[reply.key / KEYS_A_GROUP];
    *written_ms = MAX(*written_ms, reply.sent_ms);
}

static void take_element(struct deep *deep, const struct command *command,
                         const struct resp_value *result)
{
    unsigned number;
    size_t end;
    if (result->type == RESP_ARRAY) result = &result->items[result->count - 1];
    if (result->type == RESP_NULL)
        linear_found_empty(deep, &command->reply);
    else if (sscanf(result->text.data, "%u,%zu", &number, &end) == 2)
        linear_popped(deep, &command->reply, number, end);
    else
        deep_violate(deep, "damaged: a queue at n%u holds what nobody pushed", command->reply.who);
}

static void take_result(struct deep *deep, struct sync_client *client, struct author author,
                        const struct resp_value *result)
{
    const struct command *command = &client->pipeline[client->answered];
    const struct linear_reply *reply = &command->reply;
    switch (command->type) {
    case GREET: client->greeted[client->target] = client->wires[client->target]; break;
    case WATCH_AND_GET: client->watched_size = result->text.size; [[fallthrough]];
    case GET:
    case GET_BY_SCRIPT: linear_read(deep, reply, result->text); break;
    case GET_PAIR:
    case GET_PAIR_BY_MULTI:
        ensure(result->count == 2);
        linear_read_pair(deep, reply, result->items[0].text, result->items[1].text);
        break;
    case APPEND:
    case PUSH:
        if (is_integer(deep, command, result))
            acknowledge(deep, client, author, 0, (size_t)result->integer);
        break;
    case APPEND_PAIR_BY_MULTI:
    case APPEND_PAIR_BY_SCRIPT:
    case SET_IF_UNCHANGED:
        ensure(result->count == (command->type == SET_IF_UNCHANGED ? 1 : 2));
        for (unsigned i = 0; i < result->count && is_integer(deep, command, &result->items[i]); i++)
            acknowledge(deep, client, author, i, (size_t)result->items[i].integer);
        break;
    case REWRITE_BY_SCRIPT:
        linear_read(deep, reply, result->text);
        acknowledge(deep, client, author, 0, result->text.size + TOKEN_SIZE);
        break;
    case POP:
    case BLOCKING_POP: take_element(deep, command, result); break;
    }
}

/* ---- requests ---- */

enum keys { ANY_KEY, SHARED_KEY, OWN_KEY_ONLY, LOG_KEY_ONLY };

/* Templates of requests. K stands for the key, P for the other key of its pair, Q for the name of
 * its queue, T and U for unique values to write, and N for the size that was read under WATCH. */
/* clang-format off */
static const struct {
    const char *text;
    enum keys keys;
    unsigned writes;
    bool pops;
} forms[] = {
    [GET] = { "get K\r\n", ANY_KEY },
    [GET_BY_SCRIPT] = { "eval_ro \"return redis.call('get',S[1])\" 1 K\r\n", ANY_KEY },
    [GET_PAIR] = { "mget K P\r\n", SHARED_KEY },
    [GET_PAIR_BY_MULTI] = { "multi\r\nget K\r\nget P\r\nexec\r\n", SHARED_KEY },
    [APPEND] = { "append K T\r\n", ANY_KEY, .writes = 1 },
    [APPEND_PAIR_BY_MULTI] = { "multi\r\nappend K T\r\nappend P U\r\nexec\r\n", SHARED_KEY,
        .writes = 2 },
    [APPEND_PAIR_BY_SCRIPT] = { "eval \"return {redis.call('append',S[1],A[1]),"
        "redis.call('append',S[2],A[2])}\" 2 K P T U\r\n", SHARED_KEY, .writes = 2 },
    [REWRITE_BY_SCRIPT] = { "eval \"local old=redis.call('get',S[1]) or '' "
        "redis.call('set',S[1],old..A[1]) return old\" 1 K T\r\n", OWN_KEY_ONLY, .writes = 1 },
    [PUSH] = { "eval \"local size=redis.call('append',S[1],A[1]) "
        "redis.call('rpush',S[2],A[1]..size) return size\" 2 K Q T\r\n", LOG_KEY_ONLY,
        .writes = 1 },
    [POP] = { "lpop Q\r\n", LOG_KEY_ONLY, .pops = true },
    [BLOCKING_POP] = { "blpop Q 0.1\r\n", LOG_KEY_ONLY, .pops = true },
    [WATCH_AND_GET] = { "unwatch\r\nwatch K\r\nget K\r\n", ANY_KEY },
    [SET_IF_UNCHANGED] = { "multi\r\nsetrange K N T\r\nexec\r\n", ANY_KEY, .writes = 1 },
    [GREET] = { "client sync on\r\n", ANY_KEY },
};
/* clang-format on */

static void print_command(struct deep *deep, struct sync_client *client, struct command *command,
                          struct buffer *text)
{
    const char *key = deep->ledger->keys[command->reply.key];
    const char *form = forms[command->type].text;
    if (command->type == GREET && deep->options.stays_asynchronous) form = "ping\r\n";
    /* A client that only reads also sends READONLY, so that a replica's only reason to redirect its
     * reads is CLIENT SYNC ON. */
    else if (command->type == GREET && habits[client->number].only_reads)
        form = "readonly\r\nclient sync on\r\n";
    for (; *form != 0; form++) {
        command->replies_due += *form == '\n';
        switch (*form) {
        case 'K': buffer_append_text(text, key); break;
        case 'P': buffer_append_text(text, deep->ledger->keys[command->reply.key ^ 1]); break;
        case 'Q': buffer_printf(text, QUEUE_FORMAT, key); break;
        case 'T': buffer_printf(text, TOKEN_FORMAT, command->write); break;
        case 'U': buffer_printf(text, TOKEN_FORMAT, command->write + 1); break;
        case 'N': buffer_printf(text, "%zu", client->watched_size); break;
        case 'S': buffer_append_text(text, "KEYS"); break;
        case 'A': buffer_append_text(text, "ARGV"); break;
        default: buffer_append_byte(text, (uint8_t)*form);
        }
    }
}

static void add_command(struct deep *deep, struct sync_client *client, enum command_type type,
                        unsigned key, struct buffer *text)
{
    struct command *command = &client->pipeline[client->sent++];
    *command = (struct command){ .type = type };
    command->reply = (struct linear_reply){ .key = key,
                                            .who = client->target,
                                            .sent_ms = deep->now_ms,
                                            .floor = linear_floor(deep, client->group) };
    unsigned writes = forms[type].writes;
    if (writes > 0) command->write = ledger_sent(deep, key, writes == 2);
    if (writes > 1) ledger_sent(deep, key ^ 1, false);
    for (unsigned i = 0; i < writes && is_proxied(deep, client); i++)
        runs_expect(deep, command->write + i, wire_find(deep, client->wires[client->target]));
    if (forms[type].pops) linear_pop_sent(deep, client->group);
    print_command(deep, client, command, text);
}

static void send_text(struct deep *deep, struct sync_client *client, struct buffer *text)
{
    if (deep->options.trace == TRACE_CLIENTS)
        trace_note(deep, "s%u > n%u %.*s", client->number, client->target, (int)text->size,
                   text->data);
    client->since_ms = deep->now_ms;
    wire_send(deep, wire_find(deep, client->wires[client->target]), 0, buffer_bytes(text));
    buffer_fini(text);
}

static void send_one(struct deep *deep, struct sync_client *client, enum command_type type,
                     unsigned key)
{
    struct buffer text = { 0 };
    client->sent = client->answered = 0;
    add_command(deep, client, type, key, &text);
    send_text(deep, client, &text);
}

static unsigned draw_key(struct prng *prng, enum keys keys)
{
    if (keys == OWN_KEY_ONLY) return OWN_KEY;
    if (keys == LOG_KEY_ONLY) return LOG_KEY;
    return (unsigned)prng_below(prng, keys == SHARED_KEY ? SHARED_KEYS : OWN_KEY + 1);
}

static void send_pipeline(struct deep *deep, struct sync_client *client)
{
    struct prng *prng = &deep->prng;
    unsigned count = prng_chance(prng, 2, 3) ? 1 : (unsigned)prng_between(prng, 2, PIPELINE_MAX);
    unsigned types = habits[client->number].only_reads ? READ_TYPES : SET_IF_UNCHANGED + 1;
    struct buffer text = { 0 };
    client->sent = client->answered = 0;
    while (client->sent < count) {
        enum command_type type = (enum command_type)prng_below(prng, types);
        if (type == SET_IF_UNCHANGED) type = PUSH; /* make list pushes as frequent as pops */
        unsigned key = client->group * KEYS_A_GROUP + draw_key(prng, forms[type].keys);
        add_command(deep, client, type, key, &text);
        if (type == WATCH_AND_GET) break;
    }
    send_text(deep, client, &text);
}

static void try_another_node(struct deep *deep, struct sync_client *client)
{
    client->routes[client->group] = (unsigned)prng_below(&deep->prng, deep->node_count);
}

/* Closes the client's connection, and picks a node to try next. It stays unknown whether its
 * unanswered commands have run. */
static void give_up(struct deep *deep, struct sync_client *client, struct wire *wire)
{
    if (wire != NULL && wire->ends[0].is_open) wire_close(deep, wire, 0, CLOSE_BY_PEER);
    client->wires[client->target] = 0;
    client->is_connecting = false;
    client->sent = client->answered = 0;
    buffer_clear(&client->input);
    try_another_node(deep, client);
}

static void choose_target(struct deep *deep, struct sync_client *client)
{
    unsigned pinned = deep->sync_clients->pinned;
    client->is_connecting = true;
    client->since_ms = deep->now_ms;
    client->group = clients_draw_group(deep);
    if (prng_chance(&deep->prng, 1, 50) || client->routes[client->group] == pinned)
        try_another_node(deep, client);
    bool is_pinned = pinned != DEEP_NOBODY && client->number < PINNED_CLIENTS;
    client->target = is_pinned ? pinned : client->routes[client->group];
}

void sync_client_turn(struct deep *deep, unsigned who)
{
    struct sync_client *client = &deep->sync_clients->all[who - FIRST_SYNC_CLIENT];
    deep_schedule(deep, clients_draw_pause(deep), DEEP_CLIENT_TURN)->who = who;
    bool is_new = is_idle(client);
    if (is_new && clients_are_paused(deep)) return;
    if (is_new) choose_target(deep, client);
    struct wire *wire = wire_find(deep, client->wires[client->target]);
    bool is_open = wire != NULL && wire->ends[0].is_open;
    if (is_new && !is_open) {
        wire = wire_open(deep, DEEP_CLIENT(who), 1, deep->nodes[client->target].ip,
                         is_proxied(deep, client) ? DEEP_PROXY_PORT : 7000);
        client->wires[client->target] = wire->number;
    } else if (!is_open || deep->now_ms - client->since_ms > habits[client->number].patience_ms ||
               deep->nodes[wire->ends[1].who].membership == FOREIGNER) {
        give_up(deep, client, wire);
    } else if (client->is_connecting && wire->ends[1].is_open) {
        client->is_connecting = false;
        if (client->greeted[client->target] == wire->number)
            send_pipeline(deep, client);
        else
            send_one(deep, client, GREET, client->group * KEYS_A_GROUP);
    }
}

/* ---- replies ---- */

static void follow_error(struct deep *deep, struct sync_client *client, const char *error)
{
    char ip[46];
    unsigned target = DEEP_NOBODY;
    if (sscanf(error, "MOVED %*u %45[^:]", ip) == 1) target = node_by_ip(deep, ip);
    if (target != DEEP_NOBODY)
        client->routes[client->group] = target;
    else if (prng_chance(&deep->prng, 1, 4))
        try_another_node(deep, client);
}

/* Every error but UNCONFIRMED and IOERR says that the command did not run, and the audit checks
 * that it did not. */
static bool may_have_run(const struct resp_value *error)
{
    return resp_value_is_error(error, "UNCONFIRMED") || resp_value_is_error(error, "IOERR");
}

static bool was_refused(const struct command *command, const struct resp_value *result)
{
    if (result->type == RESP_ERROR) return !may_have_run(result);
    /* A null reply to EXEC means that WATCH has aborted the transaction. */
    return result->type == RESP_NULL && strstr(forms[command->type].text, "exec") != NULL;
}

static void take_refusal(struct deep *deep, const struct command *command)
{
    for (unsigned i = 0; i < forms[command->type].writes; i++)
        runs_refused(deep, command->write + i);
    if (forms[command->type].pops) linear_pop_refused(deep, command->reply.key / KEYS_A_GROUP);
}

/* Records that the pipeline's remaining replies must show a value of at least `end` bytes for the
 * key of `command`. The remaining commands run after `command`, which was just answered. */
static void raise_floors(struct sync_client *client, const struct command *command, size_t end)
{
    for (unsigned i = client->answered + 1; i < client->sent; i++) {
        size_t *floor = &client->pipeline[i].reply.floor.sizes[command->reply.key % KEYS_A_GROUP];
        *floor = MAX(*floor, end);
    }
}

static void take_reply(struct deep *deep, struct sync_client *client, struct author author,
                       const struct resp_value *reply)
{
    struct command *command = &client->pipeline[client->answered];
    bool is_error = reply->type == RESP_ERROR;
    if (is_error) follow_error(deep, client, reply->text.data);
    deep->ledger->counts.sync_refused += resp_value_is_error(reply, "NOREPLICAS");
    deep->ledger->counts.sync_unconfirmed += resp_value_is_error(reply, "UNCONFIRMED");
    command->has_failed |= is_error;
    if (--command->replies_due > 0) return;
    command->reply.who = author.who;
    if (was_refused(command, reply)) {
        take_refusal(deep, command);
    } else if (!is_error) {
        take_result(deep, client, author, reply);
        if (forms[command->type].writes > 0)
            raise_floors(client, command, ledger_write_at(deep->ledger, command->write)->end);
    }
    for (unsigned i = 0; is_error && i < forms[command->type].writes; i++)
        runs_forget(deep, command->write + i);
    client->answered++;
    if (command->type == WATCH_AND_GET && !command->has_failed)
        send_one(deep, client, SET_IF_UNCHANGED, command->reply.key);
}

static struct resp_value *parse_reply(struct bytes reply)
{
    struct resp_reader *reader = resp_reader_create(&RESP_LIMITS_DEFAULT);
    struct resp_value *value;
    resp_reader_feed(reader, reply);
    enum resp_result result = resp_reader_next(reader, &value);
    ensure(result == RESP_READY);
    resp_reader_destroy(reader);
    return value;
}

void sync_client_received(struct deep *deep, unsigned who, const struct deep_event *event)
{
    struct sync_client *client = &deep->sync_clients->all[who - FIRST_SYNC_CLIENT];
    if (client->answered == client->sent || event->wire != client->wires[client->target]) return;
    buffer_append(&client->input, buffer_bytes(&event->bytes));
    size_t size;
    while (client->answered < client->sent &&
           resp_skip(buffer_bytes(&client->input), &size) == RESP_READY) {
        if (deep->options.trace == TRACE_CLIENTS)
            trace_note(deep, "s%u < n%u %.*s", client->number, event->author.who,
                       (int)MIN(size, 60), client->input.data);
        struct resp_value *reply = parse_reply(bytes_of(client->input.data, size));
        buffer_consume(&client->input, size);
        take_reply(deep, client, event->author, reply);
        resp_value_destroy(reply);
    }
    if (client->answered == client->sent && client->input.size > 0)
        deep_violate(deep, "stray reply: n%u answers what nobody has asked", event->author.who);
    copies_check(deep, client->group);
}
