/* Decides what happens to each request on proxy-port: it runs on this node, is refused, or is
 * queued for forwarding in one or more parts.
 *
 * A request that this node answers itself waits until the client's earlier requests are answered.
 * That keeps the replies in order, and the session's state unchanged while a forwarded request is
 * in flight. */
#include "node/proxy/internal.h"

#include "base/digest.h"
#include "base/error_text.h"
#include "base/memory.h"
#include "base/number.h"
#include "cluster/consensus/shared.h"
#include "engine/acl/acl.h"
#include "engine/coroutine.h"
#include "engine/multi.h"
#include "engine/pubsub/tracking.h"
#include "engine/wait/yield.h"
#include "node/auth/secret.h"
#include "node/proxy/split.h"
#include "node/publish/proxy_reports.h"
#include "node/share/share.h"
#include "script/scripts.h"
#include <stdio.h>

#define ANY_SLOT (-2) /* a request without a fixed slot: the proxy picks one at each sending */

struct intake {
    struct node *node;
    struct proxy_client *client;
    struct call *call;
    const struct command_route *route;
    struct refusal *refusal;
    /* This is a retry of the request, after the proxy has asked the members for something that it
     * needs, such as a script. */
    bool has_found;
};

/* If the client's pipeline is too full for the request, makes the session wait and returns true. */
static bool must_wait(const struct intake *intake, uint32_t flags)
{
    struct proxy_client *client = intake->client;
    if (pipeline_has_room(&client->pipeline, flags)) return false;
    client->awaited_flags = flags;
    session_await_proxy(intake->node->engine, client->session);
    return true;
}

static enum offer run_here(const struct intake *intake, enum offer offer)
{
    return must_wait(intake, FORWARD_ALONE) ? OFFER_WAITS : offer;
}

/* Refuses the request with `error`, in which a "%s" is replaced by `word`. */
static enum offer refuse_with(const struct intake *intake, const char *error, const char *word)
{
    struct refusal *refusal = intake->refusal;
    const char *gap = strstr(error, "%s");
    if (gap == NULL)
        (void)snprintf(refusal->text, sizeof(refusal->text), "%s", error);
    else
        (void)snprintf(refusal->text, sizeof(refusal->text), "%.*s%s%s", (int)(gap - error), error,
                       word, gap + 2);
    /* Mark the refusal as a redirect, so that EXEC replies with this error unchanged. */
    refusal->is_redirect = true;
    return run_here(intake, OFFER_UNCHECKED);
}

static enum offer refuse(const struct intake *intake, const char *error)
{
    return refuse_with(intake, error, intake->call->entry->name);
}

/* Refuses a request that would have run in another kind of database. */
static enum offer refuse_in_database(const struct intake *intake, const char *error)
{
    enum offer offer = refuse(intake, error);
    if (offer != OFFER_WAITS)
        refusal_log_note(intake->node, intake->call->session, intake->call->entry,
                         intake->refusal->text);
    return offer;
}

static bool is_pinned(const struct intake *intake)
{
    return keyspace_is_pinned(intake->node->keyspace, (uint32_t)intake->call->session->db);
}

static bool is_split(const struct node *node, uint32_t db)
{
    return database_set_contains(&node->config->standalone.proxy_split_databases, db) &&
           !keyspace_is_pinned(node->keyspace, db);
}

/* ---- forwarding ---------------------------------------------------------------------------- */

static uint32_t flags_of_row(const struct intake *intake)
{
    const struct call *call = intake->call;
    uint32_t row = call->entry->flags, flags = 0;
    if (row & CMD_WRITE || (row & CMD_MAY_REPLICATE && !(row & CMD_READ))) flags |= FORWARD_WRITES;
    if (is_split(intake->node, (uint32_t)call->session->db)) flags |= FORWARD_PARALLEL;
    if (!(row & CMD_BLOCKING)) return flags;
    /* Send XREAD from "$" only once: a repeat would skip the entries added in between. */
    for (uint32_t i = 1; row & CMD_READ && i < call->argc; i++)
        if (bytes_equal(call->argv[i], BYTES("$"))) flags |= FORWARD_ONCE;
    return flags | FORWARD_BLOCKS | FORWARD_ALONE;
}

static enum offer add(const struct intake *intake, struct proxy_request *request, uint32_t flags,
                      enum merge merge)
{
    struct session *session = intake->call->session;
    if (session->flags & (SESSION_REPLY_OFF | SESSION_REPLY_SKIP)) flags |= FORWARD_MUTED;
    if (session->flags & SESSION_CACHING && intake->call->command->group != GROUP_CONNECTION) {
        session->flags &= ~(uint32_t)SESSION_CACHING;
        flags |= FORWARD_CACHING;
    }
    request->flags |= flags;
    request->merge = (uint8_t)merge;
    forward_add(intake->node, intake->client, request);
    session->command_count++;
    intake->node->traffic.proxy_requests++;
    return OFFER_TAKEN;
}

/* Sends a request of the proxy's own to several members. The caller has written its text into the
 * proxy's `draft`. */
static void add_own(struct node *node, struct proxy_client *client, enum reach reach,
                    uint32_t flags, enum merge merge)
{
    struct proxy_request *request = fanout_create(node, client, reach);
    request->flags |= flags | FORWARD_ALONE | FORWARD_PARALLEL | FORWARD_NAMES_SLOT;
    request->merge = (uint8_t)merge;
    forward_add(node, client, request);
}

/* Asks several members for something that the client's request needs, such as a script. The request
 * waits, and is tried again with their reply in `found`. */
static enum offer look_up(const struct intake *intake, enum reach reach, uint32_t flags,
                          enum merge merge)
{
    add_own(intake->node, intake->client, reach, flags | FORWARD_LOOKUP, merge);
    return run_here(intake, OFFER_WAITS);
}

/* Reads the text of a lookup's reply. Returns false if the reply is an error. */
static bool read_found(const struct intake *intake, struct bytes *text)
{
    struct bytes reply = buffer_bytes(&intake->client->found);
    struct resp_head head;
    if (resp_head_read(reply, &head) != RESP_READY || head.type != RESP_BULK || head.number < 0)
        return false;
    *text = bytes_of(reply.data + head.consumed, (size_t)head.number);
    return true;
}

/* Forwards the request text that was assembled in `proxy->draft`, as a request with one part. */
static enum offer add_whole(const struct intake *intake, int32_t slot, uint32_t flags)
{
    struct request_draft *draft = &intake->node->proxy->draft;
    if (slot == ANY_SLOT) flags |= FORWARD_ANYWHERE;
    draft_add_part(draft, (struct draft_part){ .size = draft->text.size,
                                               .slot = slot == ANY_SLOT ? 0 : slot,
                                               .detail = intake->client->watch_hop });
    return add(intake, proxy_request_create(draft), flags, MERGE_NONE);
}

/* Caches a script's source, so that the proxy can supply it to members that lack it: clients send
 * the source once, and then only its digest, for keys on any member. Returns false if the request
 * names a digest whose source this node lacks. */
static bool note_script(struct node *node, const struct command_entry *entry,
                        const struct bytes *argv)
{
    const struct command_route *route = route_find(&node->proxy->routes, entry);
    struct bytes source;
    if (route->has_source && !coroutine_is_unfinished(engine_coroutine(node->engine)))
        (void)scripts_add_source(node->scripts, argv[1]);
    return !route->has_digest || scripts_find_source(node->scripts, argv[1], &source);
}

static void write_message(struct buffer *text, enum hop_message_type type)
{
    hop_message_write(&(struct hop_message){ .type = type }, text);
}

static int32_t slot_for_keyless(const struct intake *intake)
{
    return is_pinned(intake) ? (int32_t)pinned_slot((uint32_t)intake->call->session->db) : ANY_SLOT;
}

static enum offer forward_call(const struct intake *intake, int32_t slot, uint32_t flags)
{
    const struct call *call = intake->call;
    struct buffer *text = &intake->node->proxy->draft.text;
    if (must_wait(intake, flags)) return OFFER_WAITS;
    if (call->entry->flags & CMD_RUNS && !note_script(intake->node, call->entry, call->argv))
        write_message(text, HOP_NO_SOURCE);
    resp_write_command(text, call->argc, call->argv);
    return add_whole(intake, slot, flags);
}

static enum offer forward_keyless(const struct intake *intake, int32_t slot)
{
    return forward_call(intake, slot, flags_of_row(intake) | FORWARD_NAMES_SLOT | FORWARD_ALONE);
}

static enum offer forward_keys(const struct intake *intake)
{
    const struct call *call = intake->call;
    struct slot_keys keys = refusal_slot_of_call(call);
    uint32_t flags = flags_of_row(intake);
    if (keys.slot < 0) return forward_keyless(intake, slot_for_keyless(intake));
    if (intake->route->takes_any_copy &&
        copies_are_allowed(intake->node, call->session, CONFIG_READS_ALL))
        flags |= FORWARD_ANY_COPY;
    if (!keys.is_crossing) return forward_call(intake, keys.slot, flags);
    struct split_command command = { intake->route, call->argv, call->argc, 0 };
    bool is_well_formed = split_is_well_formed(&command);
    if (intake->route->key_step == 0 || (is_well_formed && split_has_condition(&command)))
        return refuse_in_database(intake, error_proxy_unsplittable);
    if (!(flags & FORWARD_PARALLEL)) return refuse_in_database(intake, error_proxy_cross_slot);
    if (!is_well_formed) return refuse(intake, "ERR wrong number of arguments for '%s' command");
    if (must_wait(intake, flags)) return OFFER_WAITS;
    struct request_draft *draft = &intake->node->proxy->draft;
    split_commands(draft, &command, 1, BYTES_EMPTY, BYTES_EMPTY);
    return add(intake, proxy_request_create(draft), flags, MERGE_PLAN);
}

static enum offer fan_out(const struct intake *intake, enum reach reach)
{
    const struct call *call = intake->call;
    uint32_t flags = flags_of_row(intake) | FORWARD_ALONE | FORWARD_PARALLEL | FORWARD_NAMES_SLOT;
    if (reach == REACH_MEMBERS) flags &= ~(uint32_t)FORWARD_WRITES;
    if (must_wait(intake, flags)) return OFFER_WAITS;
    resp_write_command(&intake->node->proxy->draft.text, call->argc, call->argv);
    return add(intake, fanout_create(intake->node, intake->client, reach), flags,
               intake->route->merge);
}

/* A node that has joined or restarted after SCRIPT LOAD asks the others for the script. True if
 * the request has to wait for that. */
static bool looks_for_script(const struct intake *intake)
{
    struct node *node = intake->node;
    struct bytes digest = intake->call->argv[1], source;
    if (digest.size != 2 * SHA1_SIZE || scripts_find_source(node->scripts, digest, &source))
        return false;
    if (intake->has_found) {
        if (read_found(intake, &source) && !coroutine_is_unfinished(engine_coroutine(node->engine)))
            (void)scripts_add_source(node->scripts, source);
        return false;
    }
    if (must_wait(intake, FORWARD_ALONE)) return true;
    hop_message_write(&(struct hop_message){ .type = HOP_FIND_SCRIPT, .text = digest },
                      &node->proxy->draft.text);
    return look_up(intake, REACH_MEMBERS, 0, MERGE_ANY) == OFFER_WAITS;
}

/* ---- transactions -------------------------------------------------------------------------- */

static enum offer queue(const struct intake *intake)
{
    enum route_kind kind = intake->route->kind;
    uint32_t db = (uint32_t)intake->call->session->queue_db;
    if (intake->route->queued == QUEUED_NOWHERE) return refuse(intake, error_proxy_in_transaction);
    if (kind >= ROUTE_SCAN && !keyspace_is_pinned(intake->node->keyspace, db))
        return refuse_in_database(intake, error_proxy_whole_database);
    return run_here(intake, OFFER_UNCHECKED);
}

static enum offer watch(const struct intake *intake)
{
    const struct proxy_client *client = intake->client;
    if (must_wait(intake, FORWARD_ALONE)) return OFFER_WAITS;
    struct slot_keys keys = refusal_slot_of_call(intake->call);
    if (keys.is_crossing || (client->watch_hop != 0 && keys.slot != client->watch_slot))
        return refuse_in_database(intake, error_proxy_unsplittable);
    return forward_call(intake, keys.slot, FORWARD_ALONE | FORWARD_WATCHES);
}

/* Collects the commands that primaries run, and returns their number. Returns 0 if one of them may
 * not stand in a transaction that is split. */
static size_t collect_queued(const struct intake *intake, struct split_command *commands)
{
    size_t count = 0;
    const struct session *session = intake->call->session;
    for (const struct queued_command *queued = session->queue_first; queued != NULL;
         queued = queued->next) {
        const struct command_route *route = route_find(&intake->node->proxy->routes, queued->entry);
        if (!route_is_sent(route)) continue;
        struct slot_keys keys = refusal_slot_of(intake->node->engine, (uint32_t)session->db,
                                                queued->entry, queued->argv, queued->argc);
        struct split_command command = { route, queued->argv, queued->argc, keys.slot };
        if (!route->is_cache || keys.slot < 0 || !split_is_well_formed(&command)) return 0;
        if (keys.is_crossing && (route->key_step == 0 || split_has_condition(&command))) return 0;
        commands[count++] = command;
    }
    return count;
}

static enum offer split_transaction(const struct intake *intake, uint32_t flags)
{
    const struct call *call = intake->call;
    if (flags & FORWARD_WATCHED || multi_has_conditions(call))
        return refuse_in_database(intake, error_proxy_unsplittable);
    struct split_command *commands = memory_alloc(call->session->queue_count * sizeof(*commands));
    size_t count = collect_queued(intake, commands);
    bool can_split = count > 0;
    if (!can_split || !(flags & FORWARD_PARALLEL)) {
        memory_free(commands);
        return refuse_in_database(intake,
                                  can_split ? error_proxy_cross_slot : error_proxy_unsplittable);
    }
    struct request_draft *draft = &intake->node->proxy->draft;
    struct buffer before = { 0 }, after = { 0 };
    write_message(&before, HOP_MULTI);
    resp_write_command(&after, call->argc, call->argv);
    split_commands(draft, commands, count, buffer_bytes(&before), buffer_bytes(&after));
    buffer_fini(&before);
    buffer_fini(&after);
    memory_free(commands);
    return add(intake, proxy_request_create(draft), flags, MERGE_TRANSACTION);
}

/* Sends the source code of a transaction's scripts to the primary, ahead of the transaction.
 * Normally the primary asks for a script that it lacks, and the proxy resends the transaction. But
 * the proxy never resends after WATCH or HOP_NO_SOURCE, so the scripts must then be sent in
 * advance. */
static void supply_scripts(const struct intake *intake)
{
    struct node *node = intake->node;
    struct hop_message message = { .type = HOP_SCRIPT };
    for (const struct queued_command *queued = intake->call->session->queue_first; queued != NULL;
         queued = queued->next)
        if (route_find(&node->proxy->routes, queued->entry)->has_digest &&
            scripts_find_source(node->scripts, queued->argv[1], &message.text))
            hop_message_write(&message, &node->proxy->draft.text);
}

static enum offer forward_transaction(const struct intake *intake, int32_t slot, uint32_t flags)
{
    const struct call *call = intake->call;
    struct buffer *text = &intake->node->proxy->draft.text;
    const struct queued_command *queued;
    bool has_sources = true;
    for (queued = call->session->queue_first; queued != NULL; queued = queued->next)
        has_sources &= note_script(intake->node, queued->entry, queued->argv);
    if (flags & FORWARD_WATCHED || !has_sources) supply_scripts(intake);
    if (!has_sources) write_message(text, HOP_NO_SOURCE);
    write_message(text, HOP_MULTI);
    for (queued = call->session->queue_first; queued != NULL; queued = queued->next)
        if (route_is_sent(route_find(&intake->node->proxy->routes, queued->entry)))
            resp_write_command(text, queued->argc, queued->argv);
    resp_write_command(text, call->argc, call->argv);
    return add_whole(intake, slot, flags);
}

/* A transaction can use an index only if that has one owner, which is the owner of its name. */
static int32_t slot_for_keyless_transaction(const struct intake *intake)
{
    struct node *node = intake->node;
    uint32_t db = (uint32_t)intake->call->session->db;
    for (const struct queued_command *queued = intake->call->session->queue_first; queued != NULL;
         queued = queued->next) {
        if (route_find(&node->proxy->routes, queued->entry)->kind == ROUTE_INDEX &&
            keyspace_is_pinned(node->keyspace, db))
            return (int32_t)pinned_slot(db);
        if (queued->entry->flags & CMD_NAMES_INDEX)
            return (int32_t)key_slot(queued->argv[command_index_place(queued->entry)]);
        db = database_after(node->keyspace, db, queued->entry, queued->argv, queued->argc);
    }
    return slot_for_keyless(intake);
}

static enum offer send_transaction(const struct intake *intake)
{
    const struct proxy_client *client = intake->client;
    struct session *session = client->session;
    uint32_t flags = flags_of_row(intake);
    const struct command_entry *change = NULL;
    for (const struct queued_command *queued = session->queue_first; queued != NULL;
         queued = queued->next) {
        const struct command_route *route = route_find(&intake->node->proxy->routes, queued->entry);
        if (change != NULL && route->queued != QUEUED_HERE)
            return refuse_with(intake, error_proxy_late_change, change->name);
        if (route->changes_hop) change = queued->entry;
        if (route->queued != QUEUED_AT_PRIMARY) flags |= FORWARD_INCOMPLETE | FORWARD_ALONE;
    }
    if (session->queue_flags_any & (CMD_WRITE | CMD_MAY_REPLICATE)) flags |= FORWARD_WRITES;
    struct slot_keys keys = refusal_slot_of_call(intake->call);
    if (client->watch_hop != 0) {
        flags |= FORWARD_WATCHED | FORWARD_ALONE;
        keys.is_crossing |= keys.slot >= 0 && keys.slot != client->watch_slot;
    }
    if (keys.is_crossing && keys.has_channel) return refuse(intake, error_proxy_shard_channel);
    if (keys.slot < 0) {
        flags |= FORWARD_NAMES_SLOT | FORWARD_ALONE;
        keys.slot =
            client->watch_hop != 0 ? client->watch_slot : slot_for_keyless_transaction(intake);
    }
    enum offer offer = keys.is_crossing ? split_transaction(intake, flags)
                                        : forward_transaction(intake, keys.slot, flags);
    if (offer == OFFER_TAKEN && !(flags & FORWARD_INCOMPLETE))
        multi_discard(intake->node->engine, session);
    return offer;
}

static enum offer exec(const struct intake *intake)
{
    struct node *node = intake->node;
    const struct session *session = intake->call->session;
    if (must_wait(intake, FORWARD_ALONE)) return OFFER_WAITS;
    enum offer offer = OFFER_UNCHECKED;
    if (session->flags & SESSION_MULTI && !multi_is_lost(session)) {
        const struct queued_command *question =
            queued_next_question(node, intake->client, intake->has_found);
        if (question != NULL) {
            resp_write_command(&node->proxy->draft.text, question->argc, question->argv);
            return look_up(intake, REACH_MEMBERS, 0,
                           route_find(&node->proxy->routes, question->entry)->merge);
        }
        offer = send_transaction(intake);
    }
    if (offer != OFFER_TAKEN) queued_forget_replies(node, intake->client);
    return offer;
}

/* ---- commands without keys ----------------------------------------------------------------- */

static enum offer scan(const struct intake *intake)
{
    uint64_t cursor = 0;
    /* Ignore a malformed SCAN cursor here, because the primary refuses it. */
    (void)number_parse_loose(intake->call->argv[1], &cursor);
    int32_t slot = (int32_t)(cursor % SLOT_COUNT);
    return forward_keyless(intake, is_pinned(intake) ? slot_for_keyless(intake) : slot);
}

/* FLUSHDB and FLUSHALL. The shards are flushed one by one, and only a cache can tolerate a flush
 * that is not atomic. So an ordinary database must be in proxy-split-databases. */
static enum offer flush(const struct intake *intake)
{
    const struct node *node = intake->node;
    const struct database_layout *layout = keyspace_layout(node->keyspace);
    bool is_all = intake->call->command->databases == DATABASES_ALL;
    if (!is_all && is_pinned(intake)) return forward_keys(intake);
    uint32_t first = is_all ? 0 : (uint32_t)intake->call->session->db;
    for (uint32_t db = first; db < (is_all ? layout->count : first + 1); db++)
        if (database_layout_kind(layout, db) == DATABASE_ORDINARY && !is_split(node, db))
            return refuse_in_database(intake, error_proxy_flush);
    return fan_out(intake, REACH_PRIMARIES);
}

static bool has_word(const struct call *call, const char *word)
{
    for (uint32_t i = 1; i < call->argc; i++)
        if (call_arg_is(call, i, word)) return true;
    return false;
}

/* Whether the client's database is pinned to one slot, and that slot's primary is lost. To this
 * client the whole server is then unavailable, and its requests would get LOADING. */
static bool is_database_lost(const struct intake *intake)
{
    const struct node *node = intake->node;
    struct request_part part = { .slot = proxy_client_pinned_slot(node, intake->client) };
    return part.slot != PART_NO_SLOT && contact_is_lost(node, proxy_peer_of(node->proxy, &part));
}

static enum offer run_info(const struct intake *intake, bool needs_all)
{
    struct session *session = intake->call->session;
    session->intercept.shows_loading = is_database_lost(intake);
    intake->client->knows_ready |= !session->intercept.shows_loading;
    if (read_found(intake, &session->intercept.keyspace) || !needs_all)
        return run_here(intake, OFFER_DECLINED);
    struct bytes error = bytes_trim(bytes_from(buffer_bytes(&intake->client->found), 1));
    bytes_to_text(error, intake->refusal->text, sizeof(intake->refusal->text));
    return run_here(intake, OFFER_UNCHECKED);
}

/* Answers INFO on proxy-port, with the key counts of all shards. Clients use INFO as a readiness
 * check, so a shard that does not answer is left out, unless the request names the keyspace
 * section. */
static enum offer info(const struct intake *intake)
{
    const struct call *call = intake->call;
    bool needs_all = has_word(call, "keyspace");
    bool shows_keys = needs_all || call->argc == 1 || has_word(call, "default") ||
                      has_word(call, "all") || has_word(call, "everything");
    if (intake->has_found || !shows_keys) return run_info(intake, needs_all);
    if (must_wait(intake, FORWARD_ALONE)) return OFFER_WAITS;
    resp_write_command(&intake->node->proxy->draft.text, 2,
                       (struct bytes[]){ call->argv[0], BYTES("keyspace") });
    return look_up(intake, needs_all ? REACH_PRIMARIES : REACH_OWNERS, 0, MERGE_KEYSPACE);
}

/* Runs PUBLISH on this node, even while a script in another database blocks access to the data. The
 * message goes over the bus and needs no data. */
static enum offer publish(const struct intake *intake)
{
    /* PUBLISH waits until the other nodes know that this process runs, because before that none
     * would notice a lost message. The wait ends soon after this node has a quorum, or when the
     * client is closed after proxy-timeout. */
    if (!intake->node->proxy->may_publish) {
        intake->client->awaited_flags = FORWARD_ALONE;
        session_await_proxy(intake->node->engine, intake->client->session);
        return OFFER_WAITS;
    }
    bool is_busy = coroutine_is_unfinished(engine_coroutine(intake->node->engine));
    return run_here(intake, is_busy ? OFFER_UNCHECKED : OFFER_DECLINED);
}

static enum offer wait_for_copies(const struct intake *intake)
{
    const struct call *call = intake->call;
    struct proxy_client *client = intake->client;
    if (must_wait(intake, FORWARD_ALONE)) return OFFER_WAITS;
    client->wait_local = client->wait_replicas = 0;
    if (call->argc > 3) (void)number_parse(call->argv[1], &client->wait_local);
    (void)number_parse(call->argv[call->argc - 2], &client->wait_replicas);
    return fan_out(intake, REACH_WRITTEN);
}

static enum offer subscribe(const struct intake *intake)
{
    struct node *node = intake->node;
    struct proxy_client *client = intake->client;
    if (must_wait(intake, FORWARD_ALONE)) return OFFER_WAITS;
    if (client->subscribing_ms == 0) client->subscribing_ms = node->clock.now_ms;
    /* Without idle leases, a crash right after the subscription would close the client. */
    bool is_early = proxy_reports_await_leases(node, OPTIONAL_ANSWERS_MS);
    const char *why = proxy_subscriptions_prepare(node, intake->call, &is_early);
    time_ms patience_ms = why != NULL ? proxy_timeout_ms(node) : is_early ? OPTIONAL_ANSWERS_MS : 0;
    if (node_waited_ms(node, client->subscribing_ms) < patience_ms) {
        list_remove(&client->in_subscribing);
        list_append(&node->proxy->subscriptions.subscribing, &client->in_subscribing);
        session_await_proxy(node->engine, client->session);
        return OFFER_WAITS;
    }
    client->subscribing_ms = 0;
    if (why == NULL) return OFFER_UNCHECKED;
    /* Close the client, rather than only refuse its subscription. No stand-alone server refuses a
     * subscription because of the server's state, so a library that subscribes again by itself
     * would ignore the error, and stay without messages. */
    (void)snprintf(client->why, sizeof(client->why), "%s", why);
    replies_give_up(node, client);
    return OFFER_TAKEN;
}

/* Lets a client of proxy-port change a setting only if it is shared: a change on this node alone
 * would hold for some connections and not for others. Changing a shared setting is only a request
 * to the voters, so a replica can do it too. */
static enum offer change_shared(const struct intake *intake, const char *setting)
{
    struct node *node = intake->node;
    if (setting != NULL && !share_is_shared(node, setting))
        return refuse_with(intake, error_proxy_not_shared, setting);
    if (must_wait(intake, FORWARD_ALONE)) return OFFER_WAITS;
    intake->client->has_changed_settings = true;
    intake->client->state_version++;
    bool is_free = node->has_begun && !coroutine_is_unfinished(engine_coroutine(node->engine));
    return is_free ? OFFER_UNCHECKED : OFFER_DECLINED;
}

static enum offer set_options(const struct intake *intake)
{
    const struct call *call = intake->call;
    for (uint32_t i = 2; i < call->argc; i += 2) {
        const struct config_row *row = config_row_find(call->argv[i]);
        if (row != NULL && !share_is_shared(intake->node, row->name))
            return change_shared(intake, row->name);
    }
    return change_shared(intake, NULL);
}

/* ---- the decision -------------------------------------------------------------------------- */

/* Whether the client's user name means the same user on every member. That is required because a
 * member trusts the name that the proxy sends. */
static bool is_user_known_everywhere(const struct intake *intake)
{
    struct proxy_client *client = intake->client;
    const struct node *node = intake->node;
    if (client->checked_version == client->state_version) return true;
    if (client->session->user != engine_acl(node->engine)->default_user &&
        !(node->secret->authenticator.count > 0 && share_is_shared(node, SHARED_USERS)))
        return false;
    client->checked_version = client->state_version;
    return true;
}

static enum offer change_connection(const struct intake *intake)
{
    enum offer offer = run_here(intake, OFFER_UNCHECKED);
    if (offer != OFFER_WAITS && intake->call->command->group != GROUP_TRANSACTIONS)
        intake->client->state_version++;
    return offer;
}

/* Handles PING. If the primary of the client's pinned database is lost, PING is forwarded, so that
 * it fails as on a server that is loading. Celery backs off only if PING fails: after a PONG it
 * starts its consumer again at once, and leaks a connection each time. A load balancer still gets
 * PONG, because its check is about all databases. It is recognized by selecting no database and
 * naming no library. */
static enum offer ping(const struct intake *intake)
{
    const struct session *session = intake->call->session;
    bool is_application = session->db != 0 || session->library_name[0] != 0;
    bool asks_primary = is_application && is_database_lost(intake) &&
                        !session_is_subscriber(session) && is_user_known_everywhere(intake);
    return asks_primary ? forward_keys(intake) : change_connection(intake);
}

/* Applies a proxy client's new CLIENT TRACKING mode. In broadcast mode the client gets its OK only
 * when all primaries that answer have its key prefixes. */
bool intake_take_tracking(struct call *call, const struct tracking_mode *mode)
{
    struct node *node = node_of(call);
    struct proxy_client *client = call->session->intercept.state;
    proxy_tracking_change(node, client, mode);
    if (!(mode->flags & SESSION_BROADCAST)) return false;
    write_message(&node->proxy->draft.text, HOP_CONFIRM);
    uint32_t muted = call->writer != &call->session->writer ? FORWARD_MUTED : 0;
    add_own(node, client, REACH_OWNERS, FORWARD_CONFIRMS | muted, MERGE_ANY);
    return true;
}

/* Handles a proxy client's command about the cluster, such as CLUSTER SLOTS. With proxy-announce
 * the reply depends only on options, so this node answers even while it loads data or runs a
 * script. */
static enum offer ask_about_cluster(const struct intake *intake)
{
    if (!call_sees_announced_proxy(intake->call))
        return refuse(intake, "ERR This instance has cluster support disabled");
    if (intake->route->kind == ROUTE_NO_CLUSTER) return refuse(intake, error_proxy_refused);
    return run_here(intake, OFFER_UNCHECKED);
}

/* A query takes the pooled hops in any database. The other commands of a pinned database concern
 * only its primary, and are forwarded so that WAIT covers them, and LOCAL means that primary. */
static enum offer search(const struct intake *intake)
{
    const struct command *command = intake->call->command;
    bool is_query = command->flags & CMD_READ && command->flags & CMD_NAMES_INDEX &&
                    strcmp(command->name, "ft.info") != 0;
    return is_pinned(intake) && !is_query ? forward_keys(intake) : run_here(intake, OFFER_DECLINED);
}

static enum offer follow_route(const struct intake *intake)
{
    switch ((enum route_kind)intake->route->kind) {
    case ROUTE_CONNECTION: return change_connection(intake);
    case ROUTE_HERE: return run_here(intake, OFFER_DECLINED);
    case ROUTE_PING: return ping(intake);
    case ROUTE_PUBLISH: return publish(intake);
    case ROUTE_TRACKING: return change_connection(intake);
    case ROUTE_SUBSCRIBE: return subscribe(intake);
    case ROUTE_USERS: return change_shared(intake, SHARED_USERS);
    case ROUTE_OPTIONS: return set_options(intake);
    case ROUTE_REFUSED: return refuse(intake, error_proxy_refused);
    case ROUTE_NO_CLUSTER:
    case ROUTE_SLOT_MAP: return ask_about_cluster(intake);
    case ROUTE_INFO: return info(intake);
    case ROUTE_KEYS: return forward_keys(intake);
    case ROUTE_WATCH: return watch(intake);
    case ROUTE_EXEC: return exec(intake);
    case ROUTE_FUNCTIONS: return change_shared(intake, SHARED_FUNCTIONS);
    case ROUTE_WAIT: return wait_for_copies(intake);
    case ROUTE_MEMBERS: return fan_out(intake, REACH_MEMBERS);
    case ROUTE_INDEX: return search(intake);
    case ROUTE_SCAN: return scan(intake);
    case ROUTE_DATABASE:
        return is_pinned(intake) ? forward_keys(intake) : fan_out(intake, REACH_PRIMARIES);
    case ROUTE_FLUSH: return flush(intake);
    }
    ensure_unreachable();
}

enum offer intake_offer(struct call *call, bool is_valid, struct refusal *refusal)
{
    struct session *session = call->session;
    struct node *node = node_of(call);
    struct intake intake = { node, session->intercept.state, call, NULL, refusal, false };
    struct proxy_client *client = intake.client;
    intake.has_found = client->has_found;
    client->has_found = false;
    session->intercept.keyspace = BYTES_EMPTY;
    if (!intake.has_found && client->found.data != NULL) buffer_fini(&client->found);
    bool is_sent_away = node->proxy->why_closed != NULL || client->is_sent_away;
    if (is_sent_away) forward_make_due(node, client);
    /* A command that has yielded at this node goes on here. */
    if (call_yielded_state(call) != NULL) return OFFER_DECLINED;
    /* Run no more requests of a client that forward_settle is about to disconnect. */
    if (is_sent_away) {
        client->awaited_flags = FORWARD_ALONE;
        session_await_proxy(node->engine, session);
        return OFFER_WAITS;
    }
    /* If the client's WATCH has ended, tell the member that watches the keys. This one check covers
     * the many ways in which the engine ends a WATCH. */
    if (client->watch_hop != 0 && session->watch_count == 0) {
        if (must_wait(&intake, FORWARD_ALONE)) return OFFER_WAITS;
        forward_unwatch(node, client);
    }
    if (client->is_tracking && !(session->flags & SESSION_TRACKING))
        proxy_tracking_end(node, client);
    if (!is_valid || engine_permit(node->engine)->not_admitting != NULL)
        return run_here(&intake, OFFER_UNCHECKED);
    if (session_is_subscriber(session) && refusal_of_subscriber(call, refusal))
        return run_here(&intake, OFFER_UNCHECKED);

    intake.route = route_find(&node->proxy->routes, call->entry);
    enum route_kind kind = intake.route->kind;
    if (intake.route->has_digest && looks_for_script(&intake)) return OFFER_WAITS;
    bool is_refused = kind == ROUTE_REFUSED || kind == ROUTE_NO_CLUSTER || kind == ROUTE_SLOT_MAP;
    if (session->flags & SESSION_MULTI && !(call->entry->flags & CMD_NOT_QUEUED) && !is_refused)
        return queue(&intake);
    if (kind >= ROUTE_KEYS && !is_user_known_everywhere(&intake))
        return refuse(&intake, error_proxy_user);
    return follow_route(&intake);
}
