/* Simulated clients of proxy-port (proxy_client.h). This file checks the replies that they get;
 * runs.c checks how their writes are executed. */
#include "proxy_client.h"

#include "client.h"
#include "look.h"
#include "node/core/state.h"
#include "runs.h"
#include "scans.h"
#include "trace.h"
#include <stdio.h>

#define WINDOW       24 /* the maximum number of unanswered requests of a client */
#define UNWAITED_MAX 16
#define JOBS_FORMAT  "%s:jobs" /* a job queue's name; %s is the first test key of its slot */
/* How long a client may wait for a reply: twice what the longest fault, a failure detection and
 * proxy-timeout need together. */
#define ANSWER_MS 45000
/* Less than the clocks of two nodes may differ. */
#define RENEWAL_MS     600
#define RENEWED_FORMAT "%s:renewed"

#define PAIR_SCRIPT                                                                                \
    "return {redis.call('append',KEYS[1],ARGV[1]),redis.call('append',KEYS[2],ARGV[2])}"
#define MOVED_SCRIPT                                                                               \
    "return redis.error_reply('MOVED '..redis.call('append',KEYS[1],ARGV[1])..' by a script')"

enum request_type {
    APPEND,
    GET,
    SCRIPT,
    SCRIPT_BY_DIGEST,
    SCRIPT_THAT_SAYS_MOVED,
    /* Requests of the types listed below wait until the client's earlier requests have been
     * answered. */
    TRANSACTION,
    WAIT,
    PUSH,
    BLOCKING_POP,
    SCAN,
    /* Only with --replica-reads: */
    WHOLE_GET, /* it must be fresh */
    RENEWAL,   /* SET of a key with a time to live, followed by RENEWED_GET */
    RENEWED_GET,
    SELECT,
};

static const unsigned write_counts[SELECT + 1] = {
    [APPEND] = 1,      [SCRIPT] = 2, [SCRIPT_BY_DIGEST] = 2, [SCRIPT_THAT_SAYS_MOVED] = 1,
    [TRANSACTION] = 2,
};

/* The roles of the proxy's clients. The proxy delays a SELECT, or a request for another shard,
 * until earlier requests are answered, which hides most races. So the first two clients use only
 * two neighbouring slots of database 0. */
enum {
    ORDINARY_CLIENT,
    SPLIT_CLIENT,
    LOCAL_CLIENTS,
    LATE_CLIENT = LOCAL_CLIENTS,
    FIRST_READER = 6
};

/* For each client: the range of request types from which it picks at random, and how many requests
 * it keeps in flight. */
static const struct habit {
    enum request_type first, last;
    unsigned window;
} habits[PROXY_CLIENTS] = {
    [ORDINARY_CLIENT] = { APPEND, GET, WINDOW },
    [SPLIT_CLIENT] = { APPEND, SCRIPT_THAT_SAYS_MOVED, WINDOW },
    [LATE_CLIENT] = { APPEND, APPEND, 1 },
    { APPEND, WAIT, 8 },
    { PUSH, BLOCKING_POP, 2 },
    { SCAN, SCAN, 1 },
    [FIRST_READER] = { WHOLE_GET, WHOLE_GET, 8 },
    { WHOLE_GET, WHOLE_GET, 8 },
    { WHOLE_GET, WHOLE_GET, 1 },
    { RENEWAL, RENEWED_GET, 1 },
};

struct plain_request {
    enum request_type type;
    unsigned key;
    unsigned write;       /* the number that identifies the request's first write */
    unsigned replies_due; /* how many replies are still due; the last is the request's result */
    time_ms sent_ms;
    unsigned owner; /* of a RENEWAL's slot when it was sent */
};

struct proxy_client {
    unsigned number;
    uint64_t wire; /* the client's simulated connection; 0: none */
    unsigned target;
    uint32_t incarnation; /* tells whether node `target` has restarted since the client connected */
    unsigned database;
    struct resp_reader *reader; /* owned; the reply parser; NULL until the connection is open */
    /* The unanswered requests, oldest first: up to WINDOW requests, plus one SELECT. */
    struct plain_request requests[WINDOW + 1];
    unsigned count;
    time_ms heard_ms; /* since when the client has waited for a reply from a running node */
    struct {
        unsigned number;
        node_set shard;       /* the shard of the node that ran the write */
    } unwaited[UNWAITED_MAX]; /* the latest writes, which the client's next WAIT covers */
    unsigned unwaited_count;
    struct {
        unsigned key, owner;
        time_ms sent_ms; /* 0: none has been acknowledged */
    } renewal;
    struct {
        unsigned key;
        size_t size;
    } last_read;
};

struct proxy_clients {
    struct proxy_client all[PROXY_CLIENTS];
    struct scan scan;
    bool is_calm;
    node_set readers_nodes; /* 0: all */
    /* The expected number of elements in the job queues: the count at the last audit, adjusted by
     * the pushes and pops answered since. */
    int64_t queued;
    int64_t pushes_in_doubt, pops_in_doubt;
};

void proxy_clients_create(struct deep *deep)
{
    deep->proxy_clients = memory_alloc_zero(sizeof(*deep->proxy_clients));
    for (unsigned i = 0; i < PROXY_CLIENTS; i++) {
        deep->proxy_clients->all[i].number = i;
        if (i < FIRST_READER || deep->options.reads_replicas)
            deep_schedule(deep, 1, DEEP_CLIENT_TURN)->who = FIRST_PROXY_CLIENT + i;
    }
}

void proxy_clients_destroy(struct deep *deep)
{
    for (unsigned i = 0; deep->proxy_clients != NULL && i < PROXY_CLIENTS; i++)
        if (deep->proxy_clients->all[i].reader != NULL)
            resp_reader_destroy(deep->proxy_clients->all[i].reader);
    memory_free(deep->proxy_clients);
}

bool proxy_clients_are_idle(const struct deep *deep)
{
    for (unsigned i = 0; deep->proxy_clients != NULL && i < PROXY_CLIENTS; i++)
        if (deep->proxy_clients->all[i].count > 0) return false;
    return true;
}

void proxy_clients_expect_calm(struct deep *deep)
{
    deep->proxy_clients->is_calm = true;
}

void proxy_clients_gather_readers(struct deep *deep, unsigned who)
{
    if (deep->proxy_clients != NULL) deep->proxy_clients->readers_nodes = NODE_BIT(who);
}

static bool may_use(const struct deep *deep, const struct proxy_client *client, unsigned who)
{
    node_set nodes = deep->proxy_clients->readers_nodes;
    return nodes == 0 || habits[client->number].first != WHOLE_GET || nodes & NODE_BIT(who);
}

void proxy_clients_audit(struct deep *deep)
{
    struct proxy_clients *clients = deep->proxy_clients;
    int64_t queued = 0;
    for (unsigned group = 0; group < GROUP_COUNT; group++) {
        char name[32];
        snprintf(name, sizeof(name), JOBS_FORMAT, deep->ledger->keys[group * KEYS_A_GROUP]);
        queued +=
            (int64_t)look_list_length(deep, look_owner(deep, deep->ledger->slots[group]), name);
    }
    if (clients->is_calm && (queued < clients->queued - clients->pops_in_doubt ||
                             queued > clients->queued + clients->pushes_in_doubt))
        deep_violate(deep, "lost or doubled job: the queues have %lld elements, not %lld",
                     (long long)queued, (long long)clients->queued);
    clients->queued = queued;
    clients->pushes_in_doubt = clients->pops_in_doubt = 0;
    clients->is_calm = false;
    clients->readers_nodes = 0;
    for (unsigned i = 0; i < PROXY_CLIENTS; i++) {
        clients->all[i].unwaited_count = 0;
        clients->all[i].last_read.size = 0;
        clients->all[i].renewal.sent_ms = 0;
    }
    buffer_clear(&deep->runs);
}

/* ---- requests ---- */

static unsigned owner_of(struct deep *deep, unsigned key)
{
    return look_owner(deep, deep->ledger->slots[key / KEYS_A_GROUP]);
}

static void print_pair_script(enum request_type type, struct buffer *text)
{
    if (type == SCRIPT) {
        buffer_append_text(text, "EVAL \"" PAIR_SCRIPT "\"");
        return;
    }
    uint8_t digest[SHA1_SIZE];
    sha1(BYTES(PAIR_SCRIPT), digest);
    buffer_append_text(text, "EVALSHA ");
    for (size_t i = 0; i < SHA1_SIZE; i++) buffer_printf(text, "%02x", digest[i]);
}

static void print_request(struct deep *deep, const struct plain_request *request,
                          struct buffer *text)
{
    const char *key = deep->ledger->keys[request->key];
    const char *partner = deep->ledger->keys[request->key ^ 1];
    const char *first = deep->ledger->keys[request->key - request->key % KEYS_A_GROUP];
    unsigned write = request->write;
    switch (request->type) {
    case APPEND: buffer_printf(text, "APPEND %s " TOKEN_FORMAT, key, write); break;
    case GET: buffer_printf(text, "GETRANGE %s -%d -1", key, 2 * WINDOW * TOKEN_SIZE); break;
    case SCRIPT:
    case SCRIPT_BY_DIGEST:
        print_pair_script(request->type, text);
        buffer_printf(text, " 2 %s %s " TOKEN_FORMAT " " TOKEN_FORMAT, key, partner, write,
                      write + 1);
        break;
    case SCRIPT_THAT_SAYS_MOVED:
        buffer_printf(text, "EVAL \"" MOVED_SCRIPT "\" 1 %s " TOKEN_FORMAT, key, write);
        break;
    case TRANSACTION:
        buffer_printf(text, "MULTI\r\nAPPEND %s " TOKEN_FORMAT "\r\n", key, write);
        buffer_printf(text, "APPEND %s " TOKEN_FORMAT "\r\nEXEC", partner, write + 1);
        break;
    case WAIT: buffer_printf(text, "WAIT %u 300", deep->options.replicas); break;
    case PUSH: buffer_printf(text, "RPUSH " JOBS_FORMAT " job", first); break;
    case BLOCKING_POP: buffer_printf(text, "BLPOP " JOBS_FORMAT " 0.3", first); break;
    case SCAN:
        buffer_printf(text, "SCAN %llu COUNT 4",
                      (unsigned long long)deep->proxy_clients->scan.cursor);
        break;
    case WHOLE_GET: buffer_printf(text, "GET %s", key); break;
    case RENEWAL: buffer_printf(text, "SET " RENEWED_FORMAT " x PX %d", key, RENEWAL_MS); break;
    case RENEWED_GET: buffer_printf(text, "GET " RENEWED_FORMAT, key); break;
    case SELECT: buffer_printf(text, "SELECT %u", ledger_database(key)); break;
    }
    buffer_append_text(text, "\r\n");
}

static void add_request(struct deep *deep, struct proxy_client *client, enum request_type type,
                        unsigned key, struct buffer *text)
{
    struct plain_request *request = &client->requests[client->count++];
    *request = (struct plain_request){ type, key, ledger_write_count(deep->ledger),
                                       type == TRANSACTION ? 4 : 1, deep->now_ms };
    if (type == RENEWAL) request->owner = owner_of(deep, key);
    for (unsigned i = 0; i < write_counts[type]; i++)
        runs_expect(deep, ledger_sent(deep, key ^ i, i + 1 < write_counts[type]),
                    wire_find(deep, client->wire));
    print_request(deep, request, text);
}

static unsigned draw_key(struct deep *deep, const struct proxy_client *client,
                         enum request_type type)
{
    struct scan *scan = &deep->proxy_clients->scan;
    unsigned key = clients_draw_group(deep) * KEYS_A_GROUP;
    if (client->number < LOCAL_CLIENTS) {
        unsigned group = clients_focused(deep) & ~1u;
        key = (prng_chance(&deep->prng, 1, 3) ? group ^ 2 : group) * KEYS_A_GROUP;
    }
    if (type == RENEWED_GET) return client->renewal.key;
    if (type != SCAN) return key + (unsigned)prng_below(&deep->prng, 2);
    if (scan->cursor == 0) {
        unsigned group = (unsigned)prng_below(&deep->prng, FILLED_GROUPS);
        scan_begin(deep, scan, ledger_database(deep->ledger->keys[group * KEYS_A_GROUP]));
    }
    for (key = 0; ledger_database(deep->ledger->keys[key]) != scan->database;) key++;
    return key;
}

/* Chooses the type of the client's next request; returns false if the client is to send nothing.
 * LATE_CLIENT sends WAIT only when a primary that it wrote to has been replaced, and all replicas
 * are back: the moment at which a naive WAIT would confirm a lost write. */
static bool draw_type(struct deep *deep, const struct proxy_client *client, enum request_type *type)
{
    const struct habit *habit = &habits[client->number];
    *type = (enum request_type)prng_between(&deep->prng, habit->first, habit->last);
    for (unsigned i = 0; client->number == LATE_CLIENT && i < client->unwaited_count; i++) {
        unsigned author = ledger_write_at(deep->ledger, client->unwaited[i].number)->author.who;
        if (look_is_primary(deep, author)) continue;
        *type = WAIT;
        return look_is_healthy(deep);
    }
    return true;
}

/* Sends more requests at random. The more requests are unanswered, the fewer the client adds, so
 * that it is still sending when a long wait for replies ends. */
static void send_requests(struct deep *deep, struct proxy_client *client, struct wire *wire)
{
    const struct habit *habit = &habits[client->number];
    struct prng *prng = &deep->prng;
    if (!prng_chance(prng, 4, MAX(client->count, 4))) return;
    struct buffer text = { 0 };
    for (int64_t left = prng_between(prng, 1, client->count == 0 ? 3 : 1); left > 0; left--) {
        enum request_type type;
        if (client->count >= habit->window || !draw_type(deep, client, &type)) break;
        unsigned key = draw_key(deep, client, type);
        unsigned database = ledger_database(deep->ledger->keys[key]);
        if (database != client->database) add_request(deep, client, SELECT, key, &text);
        client->database = database;
        add_request(deep, client, type, key, &text);
    }
    if (text.size > 0 && deep->options.trace == TRACE_CLIENTS)
        trace_note(deep, "p%u > n%u %.*s", client->number, client->target, (int)text.size,
                   text.data);
    if (text.size > 0) wire_send(deep, wire, 0, buffer_bytes(&text));
    buffer_fini(&text);
}

/* ---- the connection ---- */

static bool has_lost_node(const struct deep *deep, const struct proxy_client *client)
{
    const struct deep_node *shell = &deep->nodes[client->target];
    return shell->node == NULL || shell->incarnation != client->incarnation;
}

static void disconnect(struct deep *deep, struct proxy_client *client, struct wire *wire)
{
    if (wire != NULL && wire->ends[0].is_open) wire_close(deep, wire, 0, CLOSE_BY_PEER);
    for (unsigned i = 0; i < client->count; i++) {
        deep->proxy_clients->pushes_in_doubt += client->requests[i].type == PUSH;
        deep->proxy_clients->pops_in_doubt += client->requests[i].type == BLOCKING_POP;
    }
    if (client->reader != NULL) resp_reader_destroy(client->reader);
    *client = (struct proxy_client){ .number = client->number };
}

static void note_closed(struct deep *deep, const struct proxy_client *client)
{
    if (client->reader == NULL || has_lost_node(deep, client)) return;
    if (deep->nodes[client->target].node->is_stopping) return;
    deep->ledger->counts.proxy_closed++;
    if (deep->proxy_clients->is_calm && !(deep->bad_replicas & NODE_BIT(client->target)))
        deep_violate(deep, "closed: n%u has closed its client p%u during a planned change",
                     client->target, client->number);
}

static void connect_anywhere(struct deep *deep, struct proxy_client *client)
{
    unsigned who = (unsigned)prng_below(&deep->prng, deep->node_count);
    if (deep->nodes[who].membership != MEMBER || !may_use(deep, client, who)) return;
    if (client->number == LATE_CLIENT && prng_chance(&deep->prng, 1, 2)) {
        /* Connects to the slot's owner. Only through that node's own proxy can the client go on
         * writing to a primary that is cut off. */
        unsigned owner = look_owner(deep, deep->ledger->slots[clients_focused(deep)]);
        if (owner != DEEP_NOBODY) who = owner;
    }
    if (client->number < LOCAL_CLIENTS &&
        runs_are_split(deep, who, 0) != (client->number == SPLIT_CLIENT))
        return;
    struct wire *wire = wire_open(deep, DEEP_CLIENT(FIRST_PROXY_CLIENT + client->number), 1,
                                  deep->nodes[who].ip, DEEP_PROXY_PORT);
    client->wire = wire->number;
    client->target = wire->ends[1].who;
    client->incarnation = deep->nodes[client->target].incarnation;
}

void proxy_client_turn(struct deep *deep, unsigned who)
{
    struct proxy_client *client = &deep->proxy_clients->all[who - FIRST_PROXY_CLIENT];
    deep_schedule(deep, clients_draw_pause(deep), DEEP_CLIENT_TURN)->who = who;
    if (client->wire == 0) {
        if (!clients_are_paused(deep)) connect_anywhere(deep, client);
        return;
    }
    struct wire *wire = wire_find(deep, client->wire);
    const struct deep_node *shell = &deep->nodes[client->target];
    bool is_closed = wire == NULL || !wire->ends[0].is_open;
    bool is_done =
        client->count == 0 && (clients_are_paused(deep) || prng_chance(&deep->prng, 1, 200));
    is_done |= !may_use(deep, client, client->target);
    if (is_closed) note_closed(deep, client);
    if (is_closed || is_done || has_lost_node(deep, client) || shell->membership == FOREIGNER) {
        disconnect(deep, client, wire);
        return;
    }
    if (!wire->is_established) return;
    if (client->reader == NULL) client->reader = resp_reader_create(&RESP_LIMITS_DEFAULT);
    if (client->count == 0 || !node_shell_runs(shell) || shell->clock.percent != 100)
        client->heard_ms = deep->now_ms;
    if (deep->now_ms - client->heard_ms > ANSWER_MS)
        deep_violate(deep, "no answer: n%u leaves its client p%u waiting", client->target,
                     client->number);
    if (!clients_are_paused(deep)) send_requests(deep, client, wire);
}

/* ---- replies ---- */

static void wrong_reply(struct deep *deep, const struct proxy_client *client,
                        const struct resp_value *reply)
{
    deep_violate(deep, "wrong reply: p%u has got %c%.*s from n%u", client->number, reply->type,
                 (int)MIN(reply->text.size, 100), reply->text.data, client->target);
}

static void take_size(struct deep *deep, struct proxy_client *client, unsigned number, size_t end)
{
    runs_answered(deep, number, end);
    if (client->unwaited_count == UNWAITED_MAX)
        memmove(client->unwaited, client->unwaited + 1,
                --client->unwaited_count * sizeof(client->unwaited[0]));
    unsigned author = ledger_write_at(deep->ledger, number)->author.who;
    client->unwaited[client->unwaited_count].number = number;
    client->unwaited[client->unwaited_count++].shard = look_shard(deep, author);
}

/* Handles the reply to WAIT. As for the other clients, a write is confirmed only if WAIT has
 * counted every replica that was or is in its shard. */
static void take_wait(struct deep *deep, struct proxy_client *client, int64_t count)
{
    for (unsigned i = 0; i < client->unwaited_count; i++) {
        unsigned number = client->unwaited[i].number;
        const struct write *write = ledger_write_at(deep->ledger, number);
        node_set shard = look_shard(deep, write->author.who);
        if (write->state == WRITE_ACKNOWLEDGED && shard == client->unwaited[i].shard && count > 0 &&
            count >= __builtin_popcount(shard) - 1)
            ledger_confirmed(deep, number, shard);
    }
    client->unwaited_count = 0;
}

/* Checks the reply to a read. It must show the end of the key's value, and no write that the client
 * has sent after the read. */
static void take_value(struct deep *deep, const struct proxy_client *client, struct bytes value)
{
    deep->ledger->counts.reads++;
    for (size_t at = 0; at < value.size; at += TOKEN_SIZE) {
        unsigned number = ledger_token(deep->ledger, client->requests[0].key, value, at);
        if (number == UINT32_MAX)
            deep_violate(deep, "wrong reply: p%u has read another key", client->number);
        for (const struct plain_request *later = client->requests + 1;
             later < client->requests + client->count; later++)
            if (number - later->write < write_counts[later->type])
                deep_violate(deep, "reordered: p%u has read write %u before it sent it",
                             client->number, number);
    }
}

/* The reply does not tell who has served it, so the audit takes the slot's present owner. */
static void take_whole_value(struct deep *deep, struct proxy_client *client, struct bytes value)
{
    const struct plain_request *request = &client->requests[0];
    unsigned owner = owner_of(deep, request->key);
    struct author author = owner != DEEP_NOBODY
                               ? look_author(deep, owner)
                               : deep->ledger->writers[request->key / KEYS_A_GROUP].author;
    ledger_read(deep, request->key, author, request->sent_ms, value);
    if (client->last_read.key == request->key && value.size < client->last_read.size &&
        deep->ledger->failed == 0)
        deep_violate(deep, "stale read: p%u has read a value, and then an older one",
                     client->number);
    client->last_read.key = request->key;
    client->last_read.size = value.size;
}

/* A new owner judges the key by its own clock. */
static void take_renewed(struct deep *deep, const struct proxy_client *client, bool exists)
{
    if (exists || client->renewal.sent_ms == 0 || deep->ledger->failed != 0) return;
    if (deep->now_ms - client->renewal.sent_ms < RENEWAL_MS / 2 &&
        owner_of(deep, client->renewal.key) == client->renewal.owner)
        deep_violate(deep, "expired early: p%u misses a key that it has just renewed",
                     client->number);
}

/* Handles an error reply. Returns false if a client that is not cluster-aware must never see this
 * error. */
static bool take_error(struct deep *deep, struct proxy_client *client,
                       const struct resp_value *error)
{
    const struct plain_request *request = &client->requests[0];
    size_t end;
    if (request->type == SCRIPT_THAT_SAYS_MOVED &&
        sscanf(error->text.data, "MOVED %zu", &end) == 1 && strstr(error->text.data, "script")) {
        take_size(deep, client, request->write, end);
        return true;
    }
    bool is_like_one_server =
        ledger_database(deep->ledger->keys[request->key]) != 0 || request->type == BLOCKING_POP;
    bool has_timed_out = bytes_starts_with(
        error->text, is_like_one_server ? BYTES("LOADING MASTERDOWN ") : BYTES("MASTERDOWN "));
    /* Tolerate the error UNCONFIRMED only in a database that the proxy splits by slot. Only there
     * can the client's later requests run before this one is answered. */
    bool spares_later = resp_value_is_error(error, "UNCONFIRMED") &&
                        runs_are_split(deep, client->target, request->key);
    bool may_have_run =
        resp_value_is_error(error, "IOERR") || exempt_if(EXEMPT_PROXY_UNCONFIRMED, spares_later);
    deep->proxy_clients->pushes_in_doubt += spares_later && request->type == PUSH;
    deep->ledger->counts.proxy_timeouts += has_timed_out;
    if (has_timed_out && deep->bad_replicas != 0 &&
        !(deep->bad_replicas & NODE_BIT(client->target)))
        return false;
    for (unsigned i = 0; i < write_counts[request->type]; i++)
        (may_have_run ? runs_forget : runs_refused)(deep, request->write + i);
    if (request->type == WAIT) client->unwaited_count = 0;
    return has_timed_out || may_have_run || resp_value_is_error(error, "NOREPLICAS") ||
           resp_value_is_error(error, "MISCONF") ||
           (request->type == SCRIPT_BY_DIGEST && resp_value_is_error(error, "NOSCRIPT"));
}

/* Records the reply to the client's oldest request. Returns false if the reply is impossible for
 * that type of request. */
static bool take_result(struct deep *deep, struct proxy_client *client,
                        const struct resp_value *reply)
{
    const struct plain_request *request = &client->requests[0];
    bool is_integer = reply->type == RESP_INTEGER;
    switch (request->type) {
    case APPEND:
        if (is_integer) take_size(deep, client, request->write, (size_t)reply->integer);
        return is_integer;
    case GET: take_value(deep, client, reply->text); return reply->type == RESP_BULK;
    case SCRIPT:
    case SCRIPT_BY_DIGEST:
    case TRANSACTION:
        for (unsigned i = 0; reply->count == 2 && i < 2; i++)
            take_size(deep, client, request->write + i, (size_t)reply->items[i].integer);
        return reply->count == 2;
    case SCRIPT_THAT_SAYS_MOVED: return false;
    case WAIT: take_wait(deep, client, is_integer ? reply->integer : 0); return is_integer;
    case PUSH: deep->proxy_clients->queued++; return is_integer;
    case BLOCKING_POP:
        deep->proxy_clients->queued -= reply->count == 2;
        return reply->count == 2 || reply->type == RESP_NULL;
    case SCAN: scan_take(deep, &deep->proxy_clients->scan, reply); return true;
    case WHOLE_GET:
        take_whole_value(deep, client, reply->text);
        return reply->type == RESP_BULK || reply->type == RESP_NULL;
    case RENEWAL:
        client->renewal.key = request->key;
        client->renewal.owner = request->owner;
        client->renewal.sent_ms = request->sent_ms;
        return reply->type == RESP_SIMPLE;
    case RENEWED_GET: take_renewed(deep, client, reply->type == RESP_BULK); return true;
    case SELECT: return reply->type == RESP_SIMPLE;
    }
    ensure_unreachable();
}

static bool take_reply(struct deep *deep, struct proxy_client *client,
                       const struct resp_value *reply)
{
    if (client->count == 0) return false;
    if (--client->requests[0].replies_due > 0) return reply->type == RESP_SIMPLE;
    deep->ledger->counts.proxy_replies++;
    bool is_valid = (reply->type == RESP_ERROR ? take_error : take_result)(deep, client, reply);
    memmove(client->requests, client->requests + 1, --client->count * sizeof(struct plain_request));
    client->heard_ms = deep->now_ms;
    return is_valid;
}

void proxy_client_received(struct deep *deep, unsigned who, const struct deep_event *event)
{
    struct proxy_client *client = &deep->proxy_clients->all[who - FIRST_PROXY_CLIENT];
    if (event->wire != client->wire || client->reader == NULL) return;
    if (deep->options.trace == TRACE_CLIENTS)
        trace_note(deep, "p%u < n%u %.*s", client->number, client->target,
                   (int)MIN(event->bytes.size, 120), event->bytes.data);
    resp_reader_feed(client->reader, buffer_bytes(&event->bytes));
    struct resp_value *reply;
    enum resp_result result;
    while ((result = resp_reader_next(client->reader, &reply)) == RESP_READY) {
        if (!take_reply(deep, client, reply)) wrong_reply(deep, client, reply);
        resp_value_destroy(reply);
    }
    if (result == RESP_BROKEN)
        deep_violate(deep, "wrong reply: n%u speaks no RESP", client->target);
}
