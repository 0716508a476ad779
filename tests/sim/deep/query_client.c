/* The clients of --queries (query_client.h). Each request has a connection of its own. */
#include "query_client.h"

#include "base/test_hooks.h"
#include "client.h"
#include "cluster/view.h"
#include "commits.h"
#include "graphs.h"
#include "look.h"
#include "node/core/state.h"
#include "node/core/switches.h"
#include "node/proxy/internal.h"
#include "node/search/search.h"
#include "operator.h"
#include "query_model.h"
#include "search/catalog_internal.h"
#include "trace.h"
#include <stdio.h>

/* How long a hasty client waits. It is still sending requests while a fault holds up others. */
#define HASTY_MS 400
/* How long a running node may leave a query unanswered: as for the clients of proxy-port. */
#define ANSWER_MS 45000
/* A probe is repeated after a second, and then needs its round trips. */
#define NEXT_PROBE_MS 1200
/* From a commit until the primary has a lease, and the other nodes have heard of that. */
#define LEASE_AGAIN_MS 200
/* How long a manual failover may take. */
#define FAILOVER_MS 5000
/* The work of a turn that is too little to link a vector, or to sweep a graph. */
#define SCANT_WORK 30
/* Queries crawl for so long in each period. In the rest of it, those that are left come to an end.
 */
#define CRAWL_MS        150
#define CRAWL_PERIOD_MS 250
/* A key expires within about the time of a query that crawls. */
#define TTL_MAX_MS 50

/* A client that does both sends its query directly behind its write, so that the node meets the
 * query before it has indexed the key. The last client acts only in audits. */
static const struct habit {
    bool writes, queries, is_patient;
} habits[] = {
    { .writes = true },
    { .writes = true },
    { .writes = true, .queries = true },
    { .queries = true },
    { .queries = true, .is_patient = true },
    { .queries = true, .is_patient = true },
};
#define QUERY_CLIENTS ((unsigned)COUNT_OF(habits))
#define AUDITOR       (QUERY_CLIENTS - 1)

enum write_kind {
    WRITES_KEY,  /* HSET or DEL, by the version */
    WRITES_PAIR, /* both hashes of a group in a transaction; the second gets the next version */
    RENAMES_KEY, /* the first hash of a group to the second */
    EXPIRES_KEY,
};

struct query_client {
    unsigned number;
    uint64_t wire; /* 0: the client is idle */
    unsigned target;
    uint32_t incarnation;
    time_ms since_ms;
    struct resp_reader *reader; /* owned; NULL until the request is sent */
    /* The replies that are still due, in this order. */
    unsigned ignored_count; /* those to ASKING, MULTI and queued commands */
    bool awaits_write, awaits_result;
    unsigned ask_target; /* the node to which an ASK has sent the write, or DEEP_NOBODY */
    enum write_kind kind;
    unsigned hash;
    uint32_t version;
    bool has_write_run;
    bool may_be_redirected; /* its node has known only one shard at some time during the query */
    struct model_query query;
    struct model_window window;
};

/* A write whose client has given up. A node may still run it. */
struct open_write {
    unsigned hash;
    uint32_t version;
};

struct query_clients {
    struct query_client all[QUERY_CLIENTS];
    bool has_begun;
    struct buffer open_writes; /* those since the last audit that no node has shown yet */
    node_set joined;
    uint32_t last_version;
    char error[160]; /* the first that a query has got since the last audit; "": none */
    bool is_calm;
};

void query_clients_create(struct deep *deep)
{
    deep->query_clients = memory_alloc_zero(sizeof(*deep->query_clients));
    for (unsigned i = 0; i < QUERY_CLIENTS; i++) {
        deep->query_clients->all[i].number = i;
        deep->query_clients->all[i].ask_target = DEEP_NOBODY;
        deep_schedule(deep, 1, DEEP_CLIENT_TURN)->who = FIRST_QUERY_CLIENT + i;
    }
}

void query_clients_destroy(struct deep *deep)
{
    for (unsigned i = 0; deep->query_clients != NULL && i < QUERY_CLIENTS; i++) {
        struct query_client *client = &deep->query_clients->all[i];
        if (client->reader != NULL) resp_reader_destroy(client->reader);
        model_close(&client->window);
    }
    if (deep->query_clients != NULL) buffer_fini(&deep->query_clients->open_writes);
    memory_free(deep->query_clients);
}

bool query_clients_are_idle(const struct deep *deep)
{
    for (unsigned i = 0; deep->query_clients != NULL && i < QUERY_CLIENTS; i++)
        if (deep->query_clients->all[i].wire != 0) return false;
    return true;
}

static struct open_write *open_writes_of(const struct deep *deep, size_t *count)
{
    *count = deep->query_clients->open_writes.size / sizeof(struct open_write);
    return (void *)deep->query_clients->open_writes.data;
}

/* Whether the client's HSET or DEL is on its way. Other writes count only once they have run. */
static bool awaits_version(const struct query_client *client)
{
    return client->awaits_write && client->kind == WRITES_KEY;
}

/* A node may run several writes of a key in one turn, and the model sees only the last. So a
 * query may show any write that is on its way. */
static void allow_writes_in_flight(struct deep *deep)
{
    struct query_client *all = deep->query_clients->all;
    size_t count;
    const struct open_write *open = open_writes_of(deep, &count);
    for (struct query_client *client = all; client < all + QUERY_CLIENTS; client++) {
        if (!client->awaits_result) continue;
        for (unsigned i = 0; i < QUERY_CLIENTS; i++)
            if (awaits_version(&all[i])) model_allow(&client->window, all[i].hash, all[i].version);
        for (size_t i = 0; i < count; i++)
            model_allow(&client->window, open[i].hash, open[i].version);
    }
}

static void close_shown_writes(struct deep *deep, unsigned who)
{
    size_t count, kept = 0;
    struct open_write *open = open_writes_of(deep, &count);
    if (count == 0 || !deep->nodes[who].has_loaded || !look_is_primary(deep, who)) return;
    for (size_t i = 0; i < count; i++)
        if (open[i].version == VERSION_ABSENT ||
            model_version_at(deep, who, open[i].hash) != open[i].version)
            open[kept++] = open[i];
    deep->query_clients->open_writes.size = kept * sizeof(*open);
}

static bool knows_one_shard(const struct deep *deep, unsigned who)
{
    const struct cluster *cluster = deep->nodes[who].node->cluster;
    int16_t owner = cluster_slot_owners(cluster)[0];
    return owner >= 0 && cluster_peer_slot_count(cluster, (size_t)owner) == SLOT_COUNT;
}

/* The node does not say whose query it is, so the moment counts for all that are in flight. */
static bool on_moment(void *context, time_ms wall_ms)
{
    struct deep *deep = context;
    if (deep->nodes[deep->running].membership == FOREIGNER) return true;
    for (unsigned i = 0; i < QUERY_CLIENTS; i++) {
        struct query_client *client = &deep->query_clients->all[i];
        if (client->awaits_result)
            model_observe_moment(deep, &client->window, deep->running, wall_ms);
    }
    return true;
}

void query_clients_attach(struct deep *deep, struct node *node)
{
    node->debug->parts_count_all_slots = deep->options.parts_count_all_slots;
    node->catalog->skips_stale_keys = deep->options.skips_stale_keys;
    node->catalog->observer.misses_edits = deep->options.misses_edits;
    node->catalog->on_moment = on_moment;
    node->catalog->moment_context = deep;
}

void query_clients_observe(struct deep *deep, unsigned who)
{
    if (deep->query_clients == NULL) return;
    /* Simulated work takes no time, so no key would ever stay stale. The service of search
     * therefore works freely only in the first quarter of each second, or for a backfill. In the
     * second quarter it crawls, so that queries meet graphs in the middle of a change. */
    struct node *node = deep->nodes[who].node;
    bool works = catalog_lag(node->catalog)->backfill_count > 0 || deep->now_ms % 1000 < 250;
    search_fix_work(node, works ? -1 : deep->now_ms % 1000 < 500 ? SCANT_WORK : 0);
    node->debug->queries_crawl = deep->now_ms % CRAWL_PERIOD_MS < CRAWL_MS;
    close_shown_writes(deep, who);

    for (unsigned i = 0; i < QUERY_CLIENTS; i++) {
        struct query_client *client = &deep->query_clients->all[i];
        if (!client->awaits_result) continue;
        client->may_be_redirected |= who == client->target && knows_one_shard(deep, who);
        /* Once the client's own write has run, its query may not see what the key was before. */
        if (client->awaits_write && !client->has_write_run && client->version != VERSION_ABSENT &&
            deep->nodes[who].has_loaded &&
            model_version_at(deep, who, client->hash) == client->version) {
            client->has_write_run = true;
            model_forget(&client->window, client->hash);
            model_allow(&client->window, client->hash, client->version);
            allow_writes_in_flight(deep);
        }
        model_observe(deep, &client->window, who);
    }
}

/* ---- requests ---- */

static void print_write(struct deep *deep, struct query_client *client, struct buffer *text)
{
    struct hash_name name = model_name(deep, client->hash);
    switch (client->kind) {
    case WRITES_KEY: model_print_write(deep, client->hash, client->version, text); break;
    case WRITES_PAIR:
        buffer_append_text(text, "MULTI\r\n");
        for (unsigned i = 0; i < HASHES_A_GROUP; i++) {
            model_print_write(deep, client->hash + i, client->version + i, text);
            buffer_append_text(text, "\r\n");
        }
        buffer_append_text(text, "EXEC");
        client->ignored_count += 1 + HASHES_A_GROUP;
        break;
    case RENAMES_KEY:
        buffer_printf(text, "RENAME %s %s", name.text, model_name(deep, client->hash + 1).text);
        break;
    case EXPIRES_KEY:
        buffer_printf(text, "PEXPIRE %s %d", name.text,
                      (int)prng_between(&deep->prng, 1, TTL_MAX_MS));
        break;
    }
    buffer_append_text(text, "\r\n");
}

static void send_request(struct deep *deep, struct query_client *client, struct wire *wire)
{
    const struct habit *habit = &habits[client->number];
    struct buffer text = { 0 };
    client->ignored_count = client->ask_target != DEEP_NOBODY;
    client->awaits_write = habit->writes;
    client->awaits_result = habit->queries;
    client->has_write_run = false;
    client->may_be_redirected = knows_one_shard(deep, client->target);
    client->ask_target = DEEP_NOBODY;
    if (client->ignored_count > 0) buffer_append_text(&text, "ASKING\r\n");
    if (habit->writes) print_write(deep, client, &text);
    if (habit->queries) {
        model_print_query(&client->query, &text);
        buffer_append_text(&text, "\r\n");
        model_open(deep, &client->window);
    }
    allow_writes_in_flight(deep);
    if (deep->options.trace == TRACE_CLIENTS)
        trace_note(deep, "q%u > n%u %.*s", client->number, client->target, (int)text.size,
                   text.data);
    client->reader = resp_reader_create(&RESP_LIMITS_DEFAULT);
    wire_send(deep, wire, 0, buffer_bytes(&text));
    buffer_fini(&text);
}

static void connect_to(struct deep *deep, struct query_client *client, unsigned who,
                       bool is_proxied)
{
    struct wire *wire = wire_open(deep, DEEP_CLIENT(FIRST_QUERY_CLIENT + client->number), 1,
                                  deep->nodes[who].ip, is_proxied ? DEEP_PROXY_PORT : 7000);
    client->wire = wire->number;
    client->target = wire->ends[1].who;
    client->incarnation = deep->nodes[client->target].incarnation;
    client->since_ms = deep->now_ms;
}

static void disconnect(struct deep *deep, struct query_client *client)
{
    struct wire *wire = wire_find(deep, client->wire);
    if (wire != NULL && wire->ends[0].is_open) wire_close(deep, wire, 0, CLOSE_BY_PEER);
    if (client->reader != NULL) resp_reader_destroy(client->reader);
    struct open_write write = { client->hash, client->version };
    if (awaits_version(client))
        buffer_append(&deep->query_clients->open_writes, bytes_of(&write, sizeof(write)));
    client->reader = NULL;
    client->wire = 0;
    client->awaits_write = client->awaits_result = false;
}

static struct model_query draw_query(struct deep *deep)
{
    struct prng *prng = &deep->prng;
    uint32_t last = deep->query_clients->last_version;
    struct model_query query = { .filter = (enum query_filter)prng_below(prng, FILTER_COUNT) };
    query.order = (enum query_order)prng_below(prng, ORDER_COUNT);
    query.operand = last - (uint32_t)prng_below(prng, MIN(last, 20));
    query.limit = prng_chance(prng, 1, 2) ? HASH_COUNT : (unsigned)prng_below(prng, 8);
    if (model_is_knn(&query)) query.limit = MAX(query.limit, 1);
    return query;
}

/* A client that also queries knows by the version that its write has run. So it writes one key, and
 * RENAME goes only one way: a version that came back would look like a write that has just run. */
static void draw_write(struct deep *deep, struct query_client *client, unsigned group)
{
    struct prng *prng = &deep->prng;
    uint32_t *last = &deep->query_clients->last_version;
    uint64_t roll = prng_below(prng, 10);
    client->kind = habits[client->number].queries || roll < 5 ? WRITES_KEY
                   : roll < 8                                 ? WRITES_PAIR
                   : roll < 9                                 ? RENAMES_KEY
                                                              : EXPIRES_KEY;
    client->hash = group * HASHES_A_GROUP;
    if (client->kind == WRITES_KEY || client->kind == EXPIRES_KEY)
        client->hash += (unsigned)prng_below(prng, HASHES_A_GROUP);
    client->version = VERSION_ABSENT;
    if (client->kind == WRITES_KEY && !prng_chance(prng, 1, 8)) client->version = ++*last;
    if (client->kind == WRITES_PAIR) {
        client->version = *last + 1;
        *last += HASHES_A_GROUP;
    }
}

static bool has_joined(struct deep *deep, unsigned who)
{
    if (!(deep->query_clients->joined & NODE_BIT(who)) && deep_is_up(deep, who)) {
        struct cluster_status status;
        cluster_status(deep->nodes[who].node->cluster, &status);
        if (status.is_ok && status.serves && look_is_known(deep, who))
            deep->query_clients->joined |= NODE_BIT(who);
    }
    return deep->query_clients->joined & NODE_BIT(who);
}

static void begin_request(struct deep *deep, struct query_client *client)
{
    struct prng *prng = &deep->prng;
    if (client->ask_target != DEEP_NOBODY) {
        connect_to(deep, client, client->ask_target, false);
        return;
    }
    unsigned who = (unsigned)prng_below(prng, deep->node_count);
    bool is_proxied = deep->options.has_proxy && prng_chance(prng, 1, 2);
    if (habits[client->number].writes) {
        unsigned group = clients_draw_group(deep);
        draw_write(deep, client, group);
        if (!is_proxied) who = look_owner(deep, deep->ledger->slots[group]);
    }
    client->query = draw_query(deep);
    client->query.may_omit = deep->bad_replicas != 0 && !(deep->bad_replicas & NODE_BIT(who));
    /* A new node knows no cluster to ask until it has joined. */
    if (who != DEEP_NOBODY && deep->nodes[who].membership == MEMBER && has_joined(deep, who))
        connect_to(deep, client, who, is_proxied);
}

void query_client_turn(struct deep *deep, unsigned who)
{
    struct query_client *client = &deep->query_clients->all[who - FIRST_QUERY_CLIENT];
    bool is_connecting = client->wire != 0 && client->reader == NULL;
    if (client->wire == 0 && deep->query_clients->has_begun && !clients_are_paused(deep) &&
        client->number != AUDITOR) {
        begin_request(deep, client);
        is_connecting = client->wire != 0;
    }
    deep_schedule(deep, is_connecting ? 1 : clients_draw_pause(deep), DEEP_CLIENT_TURN)->who = who;
    if (client->wire == 0) return;

    struct wire *wire = wire_find(deep, client->wire);
    const struct deep_node *shell = &deep->nodes[client->target];
    bool is_patient = habits[client->number].is_patient && client->reader != NULL;
    if (is_patient && (!node_shell_runs(shell) || shell->clock.percent != 100))
        client->since_ms = deep->now_ms;
    time_ms waited_ms = deep->now_ms - client->since_ms;
    if (wire == NULL || !wire->ends[0].is_open || shell->node == NULL ||
        shell->incarnation != client->incarnation || shell->membership != MEMBER ||
        (!is_patient && waited_ms > HASTY_MS)) {
        client->ask_target = DEEP_NOBODY;
        disconnect(deep, client);
    } else if (waited_ms > ANSWER_MS) {
        deep_violate(deep, "no answer: n%u leaves a query waiting", client->target);
    } else if (client->reader == NULL && wire->is_established) {
        send_request(deep, client, wire);
    }
}

/* ---- replies ---- */

static void take_error(struct deep *deep, const struct query_client *client,
                       const struct resp_value *error)
{
    struct query_clients *clients = deep->query_clients;
    /* An index of one shard has one owner, and so a cluster client may be sent there. */
    if (resp_value_is_error(error, "MOVED") || resp_value_is_error(error, "ASK")) {
        if (!client->may_be_redirected || wire_find(deep, client->wire)->is_proxied)
            deep_violate(deep, "wrong reply: n%u answers a query with %s", client->target,
                         error->text.data);
        return;
    }
    /* Some libraries take this error as the signal to create the index and load all data again. */
    if (strstr(error->text.data, "no such index") != NULL && deep->ledger->ended == 0 &&
        client->number != AUDITOR)
        deep_violate(deep, "no index: n%u calls it missing, but no node has lost its memory",
                     client->target);
    deep->ledger->counts.query_errors++;
    if (deep->bad_replicas & NODE_BIT(client->target) && client->number != AUDITOR) return;
    bool awaits_save = client->number != AUDITOR && deep->ledger->failed == 0 &&
                       resp_value_is_error(error, "CLUSTERDOWN") &&
                       client->since_ms <= deep->slow_metadata_ms + LEASE_AGAIN_MS;
    bool has_sole_voter = __builtin_popcount(commits_voters(deep)) == 1;
    bool is_in_failover = deep->failover_ms != 0 && deep->now_ms - deep->failover_ms <= FAILOVER_MS;
    COVERAGE_MARK("query-meets-slow-sole-voter", awaits_save && has_sole_voter);
    COVERAGE_MARK("query-meets-slow-promotion", awaits_save && is_in_failover && !has_sole_voter);
    if (exempt_if(EXEMPT_VOTER_SAVES_SLOWLY, awaits_save && (has_sole_voter || is_in_failover)))
        return;
    if (clients->error[0] == 0)
        snprintf(clients->error, sizeof(clients->error), "n%u at %lld ms with %.100s",
                 client->target, (long long)(deep->now_ms - DEEP_START_MS), error->text.data);
}

static void take_reply(struct deep *deep, struct query_client *client,
                       const struct resp_value *reply)
{
    char ip[46];
    if (client->ignored_count > 0) {
        client->ignored_count--;
    } else if (client->awaits_write) {
        client->awaits_write = false;
        if (reply->type == RESP_ERROR && sscanf(reply->text.data, "ASK %*u %45[^:]", ip) == 1)
            client->ask_target = node_by_ip(deep, ip);
    } else {
        client->awaits_result = false;
        deep->ledger->counts.query_results += reply->type != RESP_ERROR;
        if (reply->type == RESP_ERROR)
            take_error(deep, client, reply);
        else
            model_check(deep, &client->window, &client->query, reply);
    }
}

void query_client_received(struct deep *deep, unsigned who, const struct deep_event *event)
{
    struct query_client *client = &deep->query_clients->all[who - FIRST_QUERY_CLIENT];
    if (event->wire != client->wire || client->reader == NULL) return;
    if (deep->options.trace == TRACE_CLIENTS)
        trace_note(deep, "q%u < n%u %.*s", client->number, client->target,
                   (int)MIN(event->bytes.size, 200), event->bytes.data);
    resp_reader_feed(client->reader, buffer_bytes(&event->bytes));
    struct resp_value *reply;
    while ((client->awaits_write || client->awaits_result) &&
           resp_reader_next(client->reader, &reply) == RESP_READY) {
        take_reply(deep, client, reply);
        resp_value_destroy(reply);
    }
    if (!client->awaits_write && !client->awaits_result) disconnect(deep, client);
}

/* ---- the operator ---- */

static void create_index(struct deep *deep)
{
    if (!operator_call(deep, look_owner(deep, 0), MODEL_CREATE))
        deep_violate(deep, "no index: FT.CREATE fails with %.100s", deep->answer.data);
}

void query_clients_begin(struct deep *deep)
{
    struct query_clients *clients = deep->query_clients;
    struct buffer text = { 0 };
    for (unsigned hash = 0; hash < HASH_COUNT; hash++) {
        if (hash == HASH_COUNT / 2) create_index(deep); /* half of the keys need a backfill */
        buffer_clear(&text);
        model_print_write(deep, hash, ++clients->last_version, &text);
        operator_call(deep, look_owner(deep, deep->ledger->slots[hash / HASHES_A_GROUP]), "%.*s",
                      (int)text.size, text.data);
    }
    buffer_fini(&text);
    clients->has_begun = true;
}

void query_clients_expect_calm(struct deep *deep)
{
    deep->query_clients->is_calm = true;
}

/* A definition is data, so the faults that may lose keys may lose it too. While any shard has it,
 * the others must get it from there. */
static void restore_lost_index(struct deep *deep, bool has_process_ended)
{
    node_set owners = look_owners(deep);
    for (unsigned who = 0; who < deep->node_count; who++)
        if (owners & NODE_BIT(who) && catalog_find(deep->nodes[who].node->catalog, 0, BYTES("i")))
            return;
    if (exempt_if(EXEMPT_ALL_HOLDERS_RESTARTED, has_process_ended)) create_index(deep);
}

static bool is_audit_answered(struct deep *deep)
{
    return deep->query_clients->all[AUDITOR].wire == 0;
}

static bool has_no_lost_member(struct deep *deep, unsigned who)
{
    const struct node *node = deep->nodes[who].node;
    for (size_t i = 0; node != NULL && i < node->proxy->peer_count; i++) {
        const struct proxy_peer *peer = node->proxy->peers[i];
        if (peer->slot_count > 0 && peer->silent_ms != 0 && contact_is_lost(node, peer))
            return false;
    }
    return true;
}

static void await_probes(struct deep *deep)
{
    for (unsigned who = 0; who < deep->node_count; who++) {
        if (deep->nodes[who].membership != MEMBER) continue;
        COVERAGE_MARK("audit-meets-lost-member", !has_no_lost_member(deep, who));
        if (exempt_if(EXEMPT_SILENCE_OUTLASTS_CUT, !has_no_lost_member(deep, who)))
            (void)deep_await(deep, has_no_lost_member, who, NEXT_PROBE_MS);
    }
}

static void audit_port(struct deep *deep, unsigned who, bool is_proxied)
{
    struct query_clients *clients = deep->query_clients;
    struct query_client *auditor = &clients->all[AUDITOR];
    auditor->query = draw_query(deep);
    if (look_is_primary(deep, who)) auditor->query = (struct model_query){ .limit = HASH_COUNT };
    connect_to(deep, auditor, who, is_proxied);
    deep_run_until(deep, is_audit_answered, 2 * ANSWER_MS);
    if (clients->error[0] != 0)
        deep_violate(deep, "no recovery: a query fails on %s", clients->error);
}

void query_clients_audit(struct deep *deep, bool has_process_ended)
{
    struct query_clients *clients = deep->query_clients;
    if (!clients->has_begun) return;
    if (clients->is_calm && clients->error[0] != 0)
        deep_violate(deep, "needless error: without a fault, a query fails on %s", clients->error);
    clients->is_calm = false;
    model_check_recall(deep);
    buffer_clear(&clients->open_writes);
    clients->error[0] = 0;
    await_probes(deep);
    restore_lost_index(deep, has_process_ended);
    for (unsigned who = 0; who < deep->node_count; who++) {
        if (deep->nodes[who].membership != MEMBER) continue;
        audit_port(deep, who, false);
        if (deep->options.has_proxy) audit_port(deep, who, true);
    }
    graphs_audit(deep);
}
