/* Subscribers, their publisher, and clients with a cache (listeners.h). */
#include "listeners.h"

#include "base/test_hooks.h"
#include "client.h"
#include "cluster/view.h"
#include "commits.h"
#include "faults.h"
#include "ledger.h"
#include "look.h"
#include "node/core/state.h"
#include "node/publish/idle_lease.h"
#include "operator.h"
#include "resp/read.h"
#include "sim/exemptions.h"
#include "trace.h"

/* A caching client sends no more reads while this many requests are unanswered. */
#define WINDOW 4
/* The time after the cluster has healed within which the proxy must notify its subscribers and
 * caching clients. It allows for a report on the cluster bus or a probe, plus the cron period of an
 * idle node. */
#define NOTICE_MS 1500

enum role { SUBSCRIBER, SHARD_SUBSCRIBER, PUBLISHER, CACHE, BROADCAST_CACHE, ROLE_COUNT };

static const char *const greetings[ROLE_COUNT] = {
    [SUBSCRIBER] = "SUBSCRIBE news\r\n",
    [SHARD_SUBSCRIBER] = "SSUBSCRIBE news\r\n",
    [PUBLISHER] = "PING\r\n",
    [CACHE] = "HELLO 3\r\nCLIENT TRACKING ON\r\n",
    [BROADCAST_CACHE] = "HELLO 3\r\nCLIENT TRACKING ON BCAST\r\n",
};

struct message {
    enum role subscriber;
    /* The subscriber's connection when this message was published; 0 if it was not subscribed
     * then. */
    uint64_t wire;
    bool is_accepted, has_arrived;
    /* The process that got the PUBLISH has been cut off from all nodes ever since, and the process
     * of the subscriber's node had never heard it. */
    bool is_from_unheard;
    unsigned publisher;
    uint32_t incarnation; /* identifies the process of node `publisher` */
};

struct listener {
    enum role role;
    uint64_t wire; /* the listener's connection; 0: not connected */
    unsigned target;
    uint32_t incarnation; /* identifies the process of node `target`, so that a restart shows */
    struct resp_reader *reader; /* owned; the reply parser; NULL until the connection is open */
    bool is_ready; /* this simulated client has the replies to its connection setup commands */
    unsigned database;
    /* The requests that await a reply, oldest first. Each is the number of a key or of a published
     * message, or KEY_COUNT for a SELECT. */
    unsigned awaited[2 * WINDOW];
    unsigned count;
    bool is_cached[KEY_COUNT];
    size_t sizes[KEY_COUNT];
};

struct listeners {
    struct listener all[ROLE_COUNT];
    struct buffer messages; /* a struct message for each published message, indexed by its number */
    size_t audited_count;
    node_set idle_nodes; /* the publisher avoids these */
};

static struct message *messages_of(const struct deep *deep, size_t *count)
{
    *count = deep->listeners->messages.size / sizeof(struct message);
    return (void *)deep->listeners->messages.data;
}

void listeners_create(struct deep *deep)
{
    deep->listeners = memory_alloc_zero(sizeof(*deep->listeners));
    for (enum role role = 0; role < ROLE_COUNT; role++) {
        deep->listeners->all[role].role = role;
        deep_schedule(deep, 1, DEEP_CLIENT_TURN)->who = FIRST_LISTENER + role;
    }
}

void listeners_destroy(struct deep *deep)
{
    if (deep->listeners == NULL) return;
    for (enum role role = 0; role < ROLE_COUNT; role++)
        if (deep->listeners->all[role].reader != NULL)
            resp_reader_destroy(deep->listeners->all[role].reader);
    buffer_fini(&deep->listeners->messages);
    memory_free(deep->listeners);
}

/* ---- the connection ---- */

static bool is_connected(struct deep *deep, const struct listener *listener)
{
    const struct wire *wire = wire_find(deep, listener->wire);
    const struct deep_node *shell = &deep->nodes[listener->target];
    return wire != NULL && wire->ends[0].is_open && shell->node != NULL &&
           shell->incarnation == listener->incarnation && shell->membership == MEMBER;
}

static void disconnect(struct deep *deep, struct listener *listener)
{
    struct wire *wire = wire_find(deep, listener->wire);
    if (wire != NULL && wire->ends[0].is_open) wire_close(deep, wire, 0, CLOSE_BY_PEER);
    if (listener->reader != NULL) resp_reader_destroy(listener->reader);
    *listener = (struct listener){ .role = listener->role };
}

static void connect_anywhere(struct deep *deep, struct listener *listener)
{
    unsigned who = (unsigned)prng_below(&deep->prng, deep->node_count);
    if (deep->nodes[who].membership != MEMBER) return;
    struct wire *wire = wire_open(deep, DEEP_CLIENT(FIRST_LISTENER + listener->role), 1,
                                  deep->nodes[who].ip, DEEP_PROXY_PORT);
    listener->wire = wire->number;
    listener->target = wire->ends[1].who;
    listener->incarnation = deep->nodes[listener->target].incarnation;
}

/* ---- publishers that nobody hears ---- */

static bool is_cut_off(const struct deep *deep, unsigned who)
{
    for (unsigned other = 0; other < deep->node_count; other++) {
        if (other == who || !deep_is_up(deep, other)) continue;
        bool is_cut =
            deep->cut[who][other] & (CUT_BUS | CUT_DIALS) || deep->cut[other][who] & CUT_BUS;
        if (!is_cut) return false;
    }
    return true;
}

static bool has_never_heard(struct deep *deep, const struct listener *subscriber, unsigned who)
{
    if (subscriber->target == who || !is_connected(deep, subscriber)) return false;
    const struct cluster *cluster = deep->nodes[subscriber->target].node->cluster;
    ptrdiff_t index = cluster_peer_find(cluster, &deep->nodes[who].id);
    return index > 0 && cluster_peer_answered_ms(cluster, (size_t)index) == 0;
}

static bool has_publisher_ended(const struct deep *deep, const struct message *message)
{
    return !deep_is_up(deep, message->publisher) ||
           deep->nodes[message->publisher].incarnation != message->incarnation;
}

/* A publisher that outlives its cut can tell of the messages that were lost, and so it must. */
static void follow_unheard(struct deep *deep)
{
    size_t count;
    struct message *messages = messages_of(deep, &count);
    for (size_t i = deep->listeners->audited_count; i < count; i++)
        if (messages[i].is_from_unheard && !has_publisher_ended(deep, &messages[i]))
            messages[i].is_from_unheard = is_cut_off(deep, messages[i].publisher);
}

/* ---- requests ---- */

/* Returns the number of a new message for this subscriber, which node `publisher` is to get. */
static size_t add_message(struct deep *deep, enum role role, unsigned publisher)
{
    const struct listener *subscriber = &deep->listeners->all[role];
    struct message message = { .subscriber = role,
                               .wire = subscriber->is_ready ? subscriber->wire : 0,
                               .publisher = publisher,
                               .incarnation = deep->nodes[publisher].incarnation };
    message.is_from_unheard = role == SUBSCRIBER && is_cut_off(deep, publisher) &&
                              has_never_heard(deep, subscriber, publisher);
    /* Do not expect an SPUBLISH message to arrive while two primaries may serve one slot. Writes
     * have no guarantee then either. */
    if (role == SHARD_SUBSCRIBER && deep->ledger->has_void_leases) message.wire = 0;
    size_t number;
    (void)messages_of(deep, &number);
    buffer_append(&deep->listeners->messages, bytes_of(&message, sizeof(message)));
    return number;
}

static void publish(struct deep *deep, struct listener *publisher, struct buffer *text)
{
    if (publisher->count > 0 || deep->listeners->idle_nodes & NODE_BIT(publisher->target)) return;
    enum role role = prng_chance(&deep->prng, 1, 2) ? SUBSCRIBER : SHARD_SUBSCRIBER;
    size_t number = add_message(deep, role, publisher->target);
    publisher->awaited[publisher->count++] = (unsigned)number;
    buffer_printf(text, "%s news %zu\r\n", role == SUBSCRIBER ? "PUBLISH" : "SPUBLISH", number);
}

/* Requests only keys that the simulated client-side cache lacks, as a real cache does. The
 * simulator's values only grow, so the size of a value identifies its version. */
static void read_missing(struct deep *deep, struct listener *cache, struct buffer *text)
{
    for (int left = 2; left > 0 && cache->count < WINDOW; left--) {
        unsigned key = clients_draw_group(deep) * KEYS_A_GROUP + (unsigned)left;
        if (left == 2) key = (unsigned)prng_below(&deep->prng, KEY_COUNT);
        unsigned database = ledger_database(deep->ledger->keys[key]);
        if (cache->is_cached[key]) continue;
        /* Usually skip a key that needs a SELECT: the proxy makes a SELECT wait for the earlier
         * replies, which hides most races. */
        if (database != cache->database && database != 0 && prng_chance(&deep->prng, 9, 10))
            continue;
        if (database != cache->database) {
            buffer_printf(text, "SELECT %u\r\n", cache->database = database);
            cache->awaited[cache->count++] = KEY_COUNT;
        }
        buffer_printf(text, "STRLEN %s\r\n", deep->ledger->keys[key]);
        cache->awaited[cache->count++] = key;
    }
}

void listener_turn(struct deep *deep, unsigned who)
{
    struct listener *listener = &deep->listeners->all[who - FIRST_LISTENER];
    deep_schedule(deep, 2 * clients_draw_pause(deep), DEEP_CLIENT_TURN)->who = who;
    if (listener->role == PUBLISHER) follow_unheard(deep);
    bool moves_on = listener->role == PUBLISHER && prng_chance(&deep->prng, 1, 20);
    if (listener->wire != 0 && (moves_on || !is_connected(deep, listener)))
        disconnect(deep, listener);
    if (clients_are_paused(deep)) return;
    if (listener->wire == 0) connect_anywhere(deep, listener);
    struct wire *wire = wire_find(deep, listener->wire);
    if (wire == NULL || !wire->is_established) return;
    struct buffer text = { 0 };
    if (listener->reader == NULL) {
        listener->reader = resp_reader_create(&RESP_LIMITS_DEFAULT);
        buffer_append_text(&text, greetings[listener->role]);
    }
    if (listener->is_ready && listener->role == PUBLISHER) publish(deep, listener, &text);
    if (listener->is_ready && listener->role >= CACHE) read_missing(deep, listener, &text);
    if (text.size > 0 && deep->options.trace == TRACE_CLIENTS)
        trace_note(deep, "l%u > n%u %.*s", listener->role, listener->target, (int)text.size,
                   text.data);
    if (text.size > 0) wire_send(deep, wire, 0, buffer_bytes(&text));
    buffer_fini(&text);
}

/* ---- replies ---- */

static void take_message(struct deep *deep, const struct listener *subscriber, struct bytes text)
{
    size_t count;
    struct message *messages = messages_of(deep, &count);
    uint64_t number;
    ensure(number_parse_unsigned(text, &number) && number < count);
    if (messages[number].wire != subscriber->wire) return;
    if (messages[number].has_arrived)
        deep_violate(deep, "duplicate: message %llu has arrived twice", (unsigned long long)number);
    messages[number].has_arrived = true;
}

static void take_invalidation(struct deep *deep, struct listener *cache,
                              const struct resp_value *keys)
{
    for (unsigned key = 0; key < KEY_COUNT; key++) {
        if (keys->type == RESP_NULL) cache->is_cached[key] = false;
        for (size_t i = 0; keys->type != RESP_NULL && i < keys->count; i++)
            if (bytes_equal(keys->items[i].text, bytes_text(deep->ledger->keys[key])))
                cache->is_cached[key] = false;
    }
}

static void take_reply(struct deep *deep, struct listener *listener, const struct resp_value *reply)
{
    ensure(listener->count > 0);
    unsigned awaited = listener->awaited[0];
    memmove(listener->awaited, listener->awaited + 1, --listener->count * sizeof(awaited));
    if (reply->type != RESP_INTEGER) return;
    size_t count;
    if (listener->role == PUBLISHER) {
        messages_of(deep, &count)[awaited].is_accepted = true;
        return;
    }
    listener->is_cached[awaited] = true;
    listener->sizes[awaited] = (size_t)reply->integer;
}

/* Handles a value that the listener has received. Returns false if the commands that set up its
 * connection have failed. */
static bool take_value(struct deep *deep, struct listener *listener, const struct resp_value *value)
{
    if (value->type == RESP_PUSH)
        take_invalidation(deep, listener, &value->items[1]);
    else if (!listener->is_ready && value->type == RESP_ERROR)
        return false;
    else if (!listener->is_ready)
        listener->is_ready = value->type != RESP_MAP;
    else if (listener->role < PUBLISHER)
        take_message(deep, listener, value->items[2].text);
    else
        take_reply(deep, listener, value);
    return true;
}

void listener_received(struct deep *deep, unsigned who, const struct deep_event *event)
{
    struct listener *listener = &deep->listeners->all[who - FIRST_LISTENER];
    if (event->wire != listener->wire || listener->reader == NULL) return;
    if (deep->options.trace == TRACE_CLIENTS)
        trace_note(deep, "l%u < n%u %.*s", listener->role, listener->target,
                   (int)MIN(event->bytes.size, 120), event->bytes.data);
    resp_reader_feed(listener->reader, buffer_bytes(&event->bytes));
    struct resp_value *value;
    bool stays = true;
    while (stays && resp_reader_next(listener->reader, &value) == RESP_READY) {
        stays = take_value(deep, listener, value);
        resp_value_destroy(value);
    }
    if (!stays) listener->incarnation = 0; /* makes the client disconnect in its next turn */
}

/* ---- the crash of an idle node ---- */

/* Keeps the publisher away from a replica until that has had the time to grant its idle leases.
 * Returns the replica, or DEEP_NOBODY if the subscriber is at no other node then, or the quorum
 * needs the replica. */
static unsigned make_replica_idle(struct deep *deep, const struct episode *episode)
{
    const struct listener *subscriber = &deep->listeners->all[SUBSCRIBER];
    unsigned victim = harm_draw_node(deep, look_replicas(deep, episode->primary));
    if (victim == DEEP_NOBODY) return DEEP_NOBODY;
    deep->listeners->idle_nodes = NODE_BIT(victim);
    deep_run(deep, prng_between(&deep->prng, 2 * IDLE_LEASE_MS, 3 * IDLE_LEASE_MS));
    if (subscriber->is_ready && subscriber->target != victim &&
        commits_survive(deep, NODE_BIT(victim)))
        return victim;
    deep->listeners->idle_nodes = 0;
    return DEEP_NOBODY;
}

/* A replica at which nothing is published crashes. The subscriber must stay. */
void fault_idle_crash(struct deep *deep, struct episode *episode)
{
    const struct listener *subscriber = &deep->listeners->all[SUBSCRIBER];
    unsigned victim = make_replica_idle(deep, episode);
    if (victim == DEEP_NOBODY) return;
    uint64_t wire = subscriber->wire;
    time_ms timeout_ms = deep->nodes[victim].node->config->standalone.proxy_timeout_ms;
    harm_apply(deep, prng_chance(&deep->prng, 1, 3) ? HARM_RESTART : HARM_KILL, victim);
    deep_run(deep, timeout_ms + IDLE_LEASE_MS);
    deep->listeners->idle_nodes = 0;
    if (subscriber->wire != wire)
        deep_violate(deep, "needless close: the subscriber is gone, though n%u was idle", victim);
}

/* An idle replica publishes behind a cut, and crashes. The audit then demands that the subscriber
 * has the message or is closed, if the PUBLISH was acknowledged. */
void fault_first_message(struct deep *deep, struct episode *episode)
{
    unsigned victim = make_replica_idle(deep, episode);
    if (victim == DEEP_NOBODY) return;
    unsigned entry = deep->listeners->all[SUBSCRIBER].target;
    deep_cut(deep, NODE_BIT(victim), prng_chance(&deep->prng, 1, 3) ? NODE_BIT(entry) : ALL_NODES,
             CUT_BUS);
    /* A link that stays open delivers the message, or a notice of it, when the cut ends. */
    node_set closed = prng_chance(&deep->prng, 2, 3) ? look_members(deep) & ~NODE_BIT(victim) : 0;
    for (unsigned who = 0; who < deep->node_count; who++)
        if (closed & NODE_BIT(who))
            (void)operator_ask(deep, victim, "DEBUG CLUSTERLINK KILL TO %.40s", ID_OF(deep, who));
    size_t number = add_message(deep, SUBSCRIBER, victim), count;
    bool is_accepted = operator_call(deep, victim, "PUBLISH news %zu", number);
    messages_of(deep, &count)[number].is_accepted = is_accepted;
    deep_run(deep, prng_between(&deep->prng, 1, 300));
    deep_mend(deep, NODE_BIT(victim));
    harm_apply(deep, HARM_KILL, victim);
    deep_run(deep, harm_draw_duration(deep));
    deep->listeners->idle_nodes = 0;
}

/* A replica is cut off, and another restarts and gets the subscriber. The first then publishes and
 * crashes, before the second has ever heard it. */
void fault_unheard_publisher(struct deep *deep, struct episode *episode)
{
    struct listener *subscriber = &deep->listeners->all[SUBSCRIBER];
    unsigned victim = harm_draw_node(deep, look_replicas(deep, episode->primary));
    unsigned entry =
        harm_draw_node(deep, look_members(deep) & ~look_owners(deep) & ~NODE_BIT(victim));
    harm_apply(deep, HARM_CUT_BUS, victim);
    deep_kill(deep, entry);
    deep_start(deep, entry);
    for (int i = 0; i < 200 && !(subscriber->is_ready && has_never_heard(deep, subscriber, victim));
         i++) {
        if (subscriber->wire != 0 && subscriber->target != entry) disconnect(deep, subscriber);
        deep_run(deep, 20);
    }
    size_t number = add_message(deep, SUBSCRIBER, victim), count;
    bool is_accepted = operator_call(deep, victim, "PUBLISH news %zu", number);
    messages_of(deep, &count)[number].is_accepted = is_accepted;
    harm_apply(deep, HARM_KILL, victim);
    wires_drop_held(deep, victim);
    deep_run(deep, 1000);
}

/* ---- the audit ---- */

static bool find_gap(struct deep *deep, size_t *number)
{
    size_t count;
    const struct message *messages = messages_of(deep, &count);
    for (*number = deep->listeners->audited_count; *number < count; ++*number) {
        const struct message *message = &messages[*number];
        const struct listener *subscriber = &deep->listeners->all[message->subscriber];
        if (!message->is_accepted || message->has_arrived || message->wire == 0 ||
            message->wire != subscriber->wire || !is_connected(deep, subscriber))
            continue;
        bool has_left_no_trace = message->is_from_unheard && has_publisher_ended(deep, message);
        COVERAGE_MARK("unheard-publisher-ends", has_left_no_trace);
        if (!exempt_if(EXEMPT_UNHEARD_PUBLISHER, has_left_no_trace)) return true;
    }
    return false;
}

static const struct listener *find_stale(struct deep *deep, unsigned *key)
{
    for (enum role role = CACHE; role < ROLE_COUNT; role++) {
        const struct listener *cache = &deep->listeners->all[role];
        for (*key = 0; *key < KEY_COUNT && is_connected(deep, cache); ++*key) {
            if (!cache->is_cached[*key]) continue;
            unsigned owner = look_owner(deep, deep->ledger->slots[*key / KEYS_A_GROUP]);
            if (look_value(deep, owner, deep->ledger->keys[*key]).size != cache->sizes[*key])
                return cache;
        }
    }
    return NULL;
}

static bool all_are_told(struct deep *deep)
{
    size_t number;
    unsigned key;
    return !find_gap(deep, &number) && find_stale(deep, &key) == NULL;
}

void listeners_audit(struct deep *deep)
{
    size_t number;
    unsigned key;
    (void)deep_run_until(deep, all_are_told, NOTICE_MS);
    if (find_gap(deep, &number))
        deep_violate(deep, "silent gap: a subscriber lacks message %zu, and is connected", number);
    const struct listener *cache = find_stale(deep, &key);
    if (cache != NULL)
        deep_violate(deep, "stale cache: l%u at n%u has an old value of %s", cache->role,
                     cache->target, deep->ledger->keys[key]);
    size_t count;
    const struct message *messages = messages_of(deep, &count);
    for (size_t i = deep->listeners->audited_count; i < count; i++)
        deep->ledger->counts.proxy_messages += messages[i].has_arrived;
    deep->listeners->audited_count = count;
    for (enum role role = CACHE; role < ROLE_COUNT; role++)
        for (key = 0; key < KEY_COUNT; key++)
            deep->ledger->counts.proxy_cached += deep->listeners->all[role].is_cached[key];
}
