/* The receiving end of the connections that a proxy opens to a member: hops, which forward a
 * client's requests, and subscription links.
 *
 * A hop is an ordinary session, and its usual request takes the fast path. But where a client would
 * be redirected or told to try again, the proxy gets a frame saying that the request has not run.
 * That is decided before the request runs, and never from its reply, because a script can write and
 * then return MOVED. */
#include "node/proxy/internal.h"

#include "base/error_text.h"
#include "base/memory.h"
#include "base/number.h"
#include "base/test_hooks.h"
#include "cluster/consensus/shared.h"
#include "cluster/group_view.h"
#include "cluster/view.h"
#include "engine/acl/acl.h"
#include "engine/coroutine.h"
#include "engine/multi.h"
#include "engine/pubsub/tracking.h"
#include "engine/wait/synchronous.h"
#include "engine/wait/uncommitted.h"
#include "engine/wait/waits.h"
#include "engine/wait/yield.h"
#include "keyspace/hidden.h"
#include "node/proxy/gather.h"
#include "node/relay/protocol.h"
#include "node/share/share.h"
#include "repl/backlog.h"
#include "script/scripts.h"

/* A connection from a proxy that has run no request yet does not count as idle during this time,
 * because its first request is on its way. */
#define FIRST_REQUEST_MS 1000
/* For so long, a hop is taken to show the best credential that its proxy has. */
#define FRESH_TRUST_MS 1000

struct served {
    struct list_link link;
    struct session *session;
    enum hop_trust trust;
    /* Why this node refuses the requests on a proxy's connection until the proxy sends the
     * session's state again (HOP_STATE). The first refusal carries this text. NULL: requests
     * run. */
    const char *why_not;
    bool has_had_state; /* this node has accepted a session state (HOP_STATE) from the proxy */
    /* Identifies a request for a script that neither this node nor the proxy has (HOP_NO_SOURCE).
     * The value is the position of the request's reply in the output, which stays the same if the
     * request waits and is retried. */
    uint64_t sourceless_reply;
    uint64_t digest, tenure;
    bool is_for_replica;
    struct read_wait read_wait;
    /* The next request is a part of a gather. The other fields mean nothing otherwise. */
    struct {
        bool is_next, is_shared;
        int32_t slot;      /* this node must own it; or PART_NO_SLOT */
        const char *error; /* static; the answer, if the hop may not ask as that user; or NULL */
    } part;
};

static void write_frame(struct engine *engine, struct session *session,
                        const struct hop_frame *frame)
{
    frame_write(frame, &session->output);
    session_has_output(engine, session);
}

/* Closes a hop, and tells its proxy that no unanswered request has run. */
static void close_unanswered(struct node *node, struct session *session)
{
    write_frame(node->engine, session,
                &(struct hop_frame){ FRAME_CLOSING, BYTES_EMPTY, BYTES_EMPTY });
    session_close(node->engine, session, SESSION_CLOSES_FLUSHED);
}

static void stop_running(struct served *served, const char *why_not)
{
    served->why_not = why_not;
    served->session->flags |= SESSION_INTERCEPTED;
}

/* Tells the proxy that the current request has not run. The session's later requests are not run
 * either, so that they cannot overtake that request. */
static void send_back(struct engine *engine, struct session *session, enum frame_type type,
                      struct bytes text)
{
    const struct bytes *argv;
    const struct served *served = session->intercept.state;
    uint32_t argc = served->part.is_next ? 0 : session_blocked_request(session, &argv);
    struct buffer request = { 0 };
    if (argc > 0) resp_write_command(&request, argc, argv);
    write_frame(
        engine, session,
        &(struct hop_frame){ argc > 0 ? FRAME_UNBLOCKED : type, text, buffer_bytes(&request) });
    buffer_fini(&request);
    if (TEST_HOOK(((struct node *)engine_host(engine))->proxy->plant ==
                  PROXY_PLANT_RUNS_AFTER_NOT_RUN))
        return;
    stop_running(session->intercept.state, "");
}

static bool take_refusal(struct engine *engine, struct session *session, const char *error)
{
    static const char *const codes[] = { "MOVED ", "ASK ", "TRYAGAIN ", "CLUSTERDOWN ",
                                         "LOADING " };
    for (size_t i = 0; i < COUNT_OF(codes); i++) {
        if (!bytes_starts_with(bytes_text(error), bytes_text(codes[i]))) continue;
        send_back(engine, session, FRAME_NOT_RUN, bytes_text(error));
        return true;
    }
    return false;
}

/* The primary logs this refusal, because the script may keep the error from the proxy. */
static void note_script_refusal(struct engine *engine, const struct session *session,
                                const struct command_entry *entry, const char *error)
{
    refusal_log_note(engine_host(engine), session, entry, error);
}

/* ---- messages ------------------------------------------------------------------------------ */

/* Returns why the hop may not run requests as the client's user, or NULL. The proxy's node has
 * authenticated the client, but its options may be laxer than this node's. */
static const char *why_not_assumed(const struct node *node, const struct served *served,
                                   const struct hop_state *state, const struct acl_user *user)
{
    if (user == NULL) return "the primary does not know the user";
    if (acl_user_is_open(user)) return NULL;
    if (state->is_user_open) return "the user needs a password at the primary, but not here";
    if (user == engine_acl(node->engine)->default_user)
        return served->trust != TRUST_NONE
                   ? NULL
                   : "with a password, the nodes need the same cluster-secret or requirepass";
    if (served->trust == TRUST_SECRET && share_is_shared(node, SHARED_USERS)) return NULL;
    return "a user other than default needs cluster-secret and cluster-share users";
}

/* Whether this node trusts the proxy on this connection to have checked its client's permissions.
 * The proxy may then do things that no ACL check on this node covers. */
static bool is_trusted(const struct node *node, const struct served *served)
{
    const struct acl_user *anybody = engine_acl(node->engine)->default_user;
    return served->trust != TRUST_NONE || (acl_user_is_open(anybody) && anybody->may_do_all);
}

/* Returns the error for a part that may not run as its client's user, or NULL. Unlike proxy-port,
 * this needs no shared users: the sender has checked its user, and this node checks its own of that
 * name. The name is believed if the sender has the cluster secret, or could do anything here as
 * `default`. */
static const char *error_of_part(const struct node *node, const struct served *served,
                                 const struct hop_state *state, const struct acl_user *user)
{
    const struct acl_user *anybody = engine_acl(node->engine)->default_user;
    if (!is_trusted(node, served)) return error_gather_untrusted;
    if (state->is_of_node) return NULL;
    if (user == NULL || !user->is_on) return error_gather_user;
    if (acl_user_is_open(user)) return NULL;
    if (state->is_user_open) return error_gather_user;
    bool is_believed = user == anybody || served->trust == TRUST_SECRET || anybody->may_do_all;
    return is_believed ? NULL : error_gather_untrusted;
}

/* A pooled hop serves new clients for as long as it is busy, so it must follow changes of the
 * credentials. The one that it has proved may be withdrawn, and its proxy may have got a better
 * one. Only a new hop can show what holds now. */
static bool is_trust_outdated(struct node *node, const struct served *served)
{
    if (served->trust != TRUST_NONE && !relay_hop_is_proved(node, served->session)) return true;
    return served->part.error == error_gather_untrusted &&
           node_waited_ms(node, served->session->created_ms) >= FRESH_TRUST_MS;
}

static const char *why_no_database(const struct node *node, const struct hop_state *state)
{
    if (!keyspace_has_database(node->keyspace, state->db))
        return "the primary does not have this database";
    if (keyspace_is_pinned(node->keyspace, state->db) == state->is_pinned) return NULL;
    return "the nodes differ in cluster-pinned-databases";
}

static uint64_t metadata_version(const struct node *node)
{
    struct group_view group;
    cluster_group_view(node->cluster, &group);
    return group.version;
}

static void set_flag(struct session *session, uint32_t flag, bool is_set)
{
    session->flags = is_set ? session->flags | flag : session->flags & ~flag;
}

/* A proxied client may have written over an earlier connection from its proxy, which this new
 * session knows nothing of. So assume that its last write is at the end of the replication stream.
 * Otherwise a WAIT in a transaction would ignore those writes. */
static void begin_client(struct node *node, struct session *session)
{
    session->write_offset = (uint64_t)backlog_lineage(node->backlog)->offset;
}

static void take_state(struct node *node, struct served *served, const struct hop_state *state)
{
    struct session *session = served->session;
    session->intercept.answers_ping = state->answers_ping;
    if (state->client_port != 0) {
        struct link *link = session->host;
        link->names.remote_port = state->client_port;
        node_link_print_remote(link, session->address);
        begin_client(node, session);
    }
    const struct acl_user *user = acl_users_find(&engine_acl(node->engine)->users, state->user);
    served->is_for_replica = state->is_for_replica;
    served->part.is_next = state->is_part;
    served->part.is_shared = state->is_shared;
    served->part.slot = state->has_slot ? state->slot : PART_NO_SLOT;
    served->part.error = state->is_part ? error_of_part(node, served, state, user) : NULL;
    if (state->is_part && is_trust_outdated(node, served)) {
        close_unanswered(node, session);
        return;
    }
    const char *why_not = state->is_part ? NULL : why_not_assumed(node, served, state, user);
    if (why_not == NULL) why_not = why_no_database(node, state);
    if (why_not == NULL && state->version > metadata_version(node))
        why_not = "the primary does not have the latest shared settings";
    if (why_not != NULL || served->part.error != NULL) {
        stop_running(served, why_not);
        return;
    }
    acl_session_assume(session, state->is_part && state->is_of_node ? NULL : user);
    session->db = (int32_t)state->db;
    session->writer.protocol = state->is_resp3 ? 3 : 2;
    set_flag(session, SESSION_NO_TOUCH, state->is_no_touch);
    session->library = state->library;
    set_flag(session, SESSION_SYNC_CHOSEN, state->sync != HOP_SYNC_DEFAULT);
    set_flag(session, SESSION_SYNC, state->sync == HOP_SYNC_ON);
    if (state->sync == HOP_SYNC_DEFAULT) synchronous_session_begin(node->engine, session);
    session->intercept.has_slot = state->has_slot && !state->is_part;
    session->intercept.slot = state->slot;
    session->intercept.waited_ms = state->waited_ms;
    served->digest = state->digest;
    served->tenure = state->tenure;
    served->why_not = NULL;
    served->has_had_state = true;
    /* What follows a part's state must not take the fast path, since it may only be a part. */
    set_flag(session, SESSION_INTERCEPTED, state->is_part || state->is_for_replica);
}

static void invalidate(struct output *into, const struct bytes *keys, size_t count)
{
    if (keys == NULL) frame_write(&(struct hop_frame){ .type = FRAME_ALL_STALE }, into);
    for (size_t i = 0; keys != NULL && i < count; i++)
        frame_write(&(struct hop_frame){ .type = FRAME_STALE, .text = keys[i] }, into);
}

/* Applies a proxy client's CLIENT TRACKING mode to the connection that forwards its requests here.
 * Returns false if an untrusted connection asks for broadcast mode, which would reveal key
 * names. */
static bool take_tracking(struct node *node, struct served *served,
                          const struct hop_message *message)
{
    struct session *session = served->session;
    uint64_t flags = message->number;
    if (!(flags & TRACK_ON)) {
        tracking_stop(node->engine, session);
        return true;
    }
    if (flags & TRACK_BROADCAST && !is_trusted(node, served)) return false;
    struct tracking_mode mode = { .prefixes = &message->text, .prefix_count = 1 };
    mode.flags = (flags & TRACK_BROADCAST ? SESSION_BROADCAST : 0) |
                 (flags & TRACK_OPT_IN ? SESSION_OPT_IN : 0) |
                 (flags & TRACK_OPT_OUT ? SESSION_OPT_OUT : 0) |
                 (flags & TRACK_NO_LOOP ? SESSION_NO_LOOP : 0);
    tracking_start(node->engine, session, &mode);
    if (flags & TRACK_LATE)
        write_frame(node->engine, session, &(struct hop_frame){ .type = FRAME_ALL_STALE });
    return true;
}

/* Answers a proxy's HOP_CONFIRM or HOP_FIND_SCRIPT message. Neither needs the keyspace, so they are
 * answered whatever state this node is in. */
static void answer_question(struct node *node, struct served *served,
                            const struct hop_message *message)
{
    struct resp_writer *writer = &served->session->writer;
    struct bytes source;
    if (message->type == HOP_CONFIRM)
        resp_simple(writer, "OK");
    else if (is_trusted(node, served) && scripts_find_source(node->scripts, message->text, &source))
        resp_bulk(writer, source);
    else
        resp_error(writer, "NOSCRIPT No matching script.");
    session_has_output(node->engine, served->session);
}

/* Turns a proxy's connection into a subscription link. Returns false if the connection has already
 * been used for a client's requests, or is not trusted. */
static bool become_subscription_link(const struct node *node, struct served *served)
{
    struct session *session = served->session;
    if (session->intercept.origin == ORIGIN_FEED) return true;
    if (served->has_had_state || served->part.is_next || session->flags & SESSION_MULTI)
        return false;
    if (!is_trusted(node, served) || session->flags & SESSION_TRACKING) return false;
    session->intercept.origin = ORIGIN_FEED;
    session->writer.protocol = 2;
    acl_session_assume(session, NULL);
    return true;
}

static void answer_sync(struct node *node, struct session *session, uint64_t number)
{
    char text[NUMBER_TEXT_MAX], version[NUMBER_TEXT_MAX];
    size_t version_size = number_print_unsigned(doubts_metadata_version(node), version);
    write_frame(node->engine, session,
                &(struct hop_frame){ FRAME_SYNCED,
                                     bytes_of(text, number_print_unsigned(number, text)),
                                     bytes_of(version, version_size) });
}

static void take_subscription_message(struct node *node, struct session *session,
                                      const struct hop_message *message)
{
    if (message->type == HOP_SUBSCRIBE)
        pubsub_subscribe(node->engine, session, message->kind, message->text)->client_count =
            (size_t)message->number;
    else if (message->type == HOP_UNSUBSCRIBE)
        pubsub_forget(node->engine, session, message->kind, message->text);
    else
        answer_sync(node, session, message->number);
}

/* Returns false if the message is not allowed on this connection now. */
static bool take_message(struct node *node, struct served *served,
                         const struct hop_message *message)
{
    struct session *session = served->session;
    if (message->type >= HOP_SUBSCRIBE) {
        if (!become_subscription_link(node, served)) return false;
        take_subscription_message(node, session, message);
        return true;
    }
    if (session->intercept.origin == ORIGIN_FEED || session->flags & SESSION_MULTI) return false;
    if (served->part.is_next && message->type != HOP_STATE) return false;
    if (message->type == HOP_PONG) return true;
    if (message->type == HOP_TRACK) return take_tracking(node, served, message);
    if (message->type == HOP_STATE) {
        take_state(node, served, &message->state);
    } else if (message->type == HOP_CACHING) {
        set_flag(session, SESSION_CACHING, session->flags & SESSION_TRACKING);
    } else if (message->type == HOP_CONFIRM || message->type == HOP_FIND_SCRIPT) {
        answer_question(node, served, message);
    } else if (message->type == HOP_MULTI) {
        session->flags |= SESSION_MULTI | SESSION_KNOWS_MULTI;
        session->queue_db = session->db;
    } else if (message->type == HOP_UNWATCH) {
        multi_discard(node->engine, session);
    } else if (message->type == HOP_NO_SOURCE) {
        served->sourceless_reply = session_output_end(session);
    } else if (served->has_had_state && !coroutine_is_unfinished(engine_coroutine(node->engine))) {
        if (!scripts_add_source(node->scripts, message->text))
            served->sourceless_reply = session_output_end(session);
    }
    return true;
}

/* ---- requests ------------------------------------------------------------------------------ */

/* Whether the command would show keys of slots that this node does not serve. A former owner keeps
 * the keys of a slot until it has saved that it has lost the slot, so KEYS and DBSIZE through the
 * proxy would count them twice. For INFO, all databases are checked. */
static bool shows_foreign_keys(const struct call *call, const struct permit *permit)
{
    const struct keyspace *keyspace = node_of(call)->keyspace;
    if (call->entry == NULL || call->entry->flags & CMD_WRITE) return false;
    bool is_all = !(call->entry->flags & CMD_READ);
    for (uint32_t db = 0; db < keyspace_database_count(keyspace); db++) {
        if (!is_all && db != (uint32_t)call->session->db) continue;
        size_t left = keyspace_shown_count(keyspace, db);
        for (uint32_t slot = 0; slot < SLOT_COUNT && left > 0; slot++)
            if (permit->verdicts[slot] == SLOT_SERVED)
                left -= MIN(left, keyspace_slot_count(keyspace, db, slot));
        if (left > 0) return true;
    }
    return false;
}

static const char *why_not_run(const struct call *call, const struct served *served)
{
    const struct permit *permit = engine_permit(call->engine);
    const struct interception *intercept = &call->session->intercept;
    if (served->why_not != NULL) return served->why_not;
    if (permit->not_admitting != NULL) return permit->not_admitting;
    /* A primary without a lease refuses to publish: it may have been replaced, and then no
     * subscriber listens to it. It also refuses a script that may write, before the script starts.
     * Otherwise the script would get CLUSTERDOWN midway, when the proxy can no longer retry it. */
    uint32_t flags = call->entry != NULL ? call->entry->flags : 0;
    if (flags & CMD_IS_EXEC) flags = call->session->queue_flags_any;
    if (flags & CMD_MAY_REPLICATE && flags & (CMD_PUBSUB | CMD_RUNS)) {
        COVERAGE_MARK("hop-publishes-at-replica", permit->is_replica && flags & CMD_PUBSUB);
        if (!permit_has_lease(permit, node_of(call)->clock.now_ms))
            return "the primary has no lease";
        if (flags & CMD_RUNS && permit->is_cluster_down) return "the cluster is down";
    }
    if (served->digest != 0 &&
        (served->digest != permit_served_digest(permit) || shows_foreign_keys(call, permit)))
        return "slots are moving";
    bool is_scan =
        intercept->has_slot && call->entry != NULL && call->entry->flags & CMD_FINDS_KEYS;
    if (is_scan && permit->verdicts[intercept->slot] == SLOT_MIGRATING_AWAY)
        return "the slot is being migrated key by key";
    return NULL;
}

static bool lacks_script(struct node *node, const struct command_entry *entry,
                         const struct bytes *argv)
{
    struct bytes source;
    return route_find(&node->proxy->routes, entry)->has_digest &&
           !scripts_find_source(node->scripts, argv[1], &source);
}

/* Returns the digest of a script that the request needs and this node lacks, or NULL. It is always
 * NULL while another script is suspended, because no script can be loaded then. The request waits
 * for the suspended script, and is checked again afterwards. */
static const struct bytes *find_missing_script(struct node *node, const struct call *call)
{
    if (coroutine_is_unfinished(engine_coroutine(node->engine))) return NULL;
    if (lacks_script(node, call->entry, call->argv)) return &call->argv[1];
    if (!(call->entry->flags & CMD_IS_EXEC && call->session->queue_flags_any & CMD_RUNS))
        return NULL;
    for (const struct queued_command *queued = call->session->queue_first; queued != NULL;
         queued = queued->next)
        if (lacks_script(node, queued->entry, queued->argv)) return &queued->argv[1];
    return NULL;
}

/* Whether this primary is known to have all writes that its shard made during `tenure`. */
static bool has_writes_of(const struct node *node, uint64_t tenure)
{
    struct group_view group;
    cluster_group_view(node->cluster, &group);
    const struct metadata_shard *shard =
        group.metadata != NULL
            ? metadata_shard_of(group.metadata, cluster_peer_id(node->cluster, 0))
            : NULL;
    return shard != NULL && (shard->primary.version == tenure || group.paused_tenure == tenure);
}

static enum offer offer_wait(struct node *node, struct call *call, const struct served *served)
{
    set_flag(call->session, SESSION_CACHING, false);
    call->session->write_offset = (uint64_t)backlog_lineage(node->backlog)->offset;
    if (served->tenure == 0 || has_writes_of(node, served->tenure)) return OFFER_DECLINED;
    if (TEST_HOOK(node->proxy->plant == PROXY_PLANT_WAIT_ANY_TENURE)) return OFFER_DECLINED;
    /* Do not answer WAIT with 0 while this primary is being promoted or replaced: it cannot tell
     * then whether it has the client's writes. */
    const struct permit *permit = engine_permit(node->engine);
    if (permit->verdicts[call->session->intercept.slot] != SLOT_SERVED ||
        permit->not_serving != NULL)
        return OFFER_DECLINED;
    output_append(&call->session->output,
                  call->argc > 3 ? BYTES("*2\r\n:0\r\n:0\r\n") : BYTES(":0\r\n"));
    session_has_output(node->engine, call->session);
    return OFFER_TAKEN;
}

static enum offer close_misused(struct call *call)
{
    session_close(call->engine, call->session, SESSION_CLOSES_NOW);
    return OFFER_TAKEN;
}

static enum offer not_run(struct call *call, enum frame_type type, struct bytes text)
{
    send_back(call->engine, call->session, type, text);
    set_flag(call->session, SESSION_CACHING, false);
    if (call->session->flags & SESSION_MULTI) multi_discard(call->engine, call->session);
    return OFFER_TAKEN;
}

/* ---- reads at a replica -------------------------------------------------------------------- */

static enum offer return_read(struct call *call, enum read_return why)
{
    read_index_count_return(node_of(call), why);
    return not_run(call, FRAME_NOT_RUN, bytes_text(read_return_row(why).text));
}

static enum offer confirm_read(struct call *call, struct served *served)
{
    enum read_return why = RETURN_NONE;
    enum offer offer = read_index_admit(call, &served->read_wait, &why);
    return offer == OFFER_DECLINED ? return_read(call, why) : offer;
}

/* `route` is NULL for a request that this node would refuse. Its primary may judge otherwise. */
static enum offer offer_read(struct call *call, struct served *served,
                             const struct command_route *route, struct refusal *refusal)
{
    struct node *node = node_of(call);
    if (served->why_not != NULL) return not_run(call, FRAME_NOT_RUN, bytes_text(served->why_not));
    if (route == NULL || !route->takes_any_copy || call->session->flags & SESSION_MULTI)
        return not_run(call, FRAME_NOT_RUN, BYTES_EMPTY);
    /* The proxy's subscribers hear only primaries. */
    if (node->config->notify_keyspace_events & CONFIG_NOTIFY_KEYMISS)
        return return_read(call, RETURN_STATE);
    struct slot_keys keys = refusal_slot_of_call(call);
    if (keys.slot < 0 || keys.is_crossing ||
        !slot_set_has(&owned_slots(node)->slots, (unsigned)keys.slot))
        return return_read(call, RETURN_SLOTS);
    refusal->slot = keys.slot;
    enum offer offer = confirm_read(call, served);
    node->traffic.replica_reads.keys_served += offer == OFFER_CONFIRMED;
    return offer;
}

/* ---- parts of gathers ---------------------------------------------------------------------- */

const struct slot_set *gather_owned_slots(const struct call *call)
{
    struct node *node = node_of(call);
    const struct slot_set *slots = &owned_slots(node)->slots;
    COVERAGE_MARK("part-at-undecided-source",
                  !node_is_replica(node) &&
                      memcmp(slots, cluster_peer_slots(node->cluster, 0), sizeof(*slots)) != 0);
    return slots;
}

static bool has_slots_of_part(struct node *node, const struct served *served)
{
    const struct owned_slots *owned = owned_slots(node);
    int32_t slot = served->part.slot;
    return (slot == PART_NO_SLOT || slot_set_has(&owned->slots, (unsigned)slot)) &&
           (served->digest == 0 || served->digest == owned->digest);
}

/* A part has no keys, so the engine does not check it as it would a GET. */
static const char *why_part_waits(const struct call *call, const struct served *served)
{
    struct node *node = node_of(call);
    const struct permit *permit = engine_permit(call->engine);
    bool needs_cluster = call->entry->flags & CMD_WRITE || !permit->reads_while_down;
    if (!(cluster_peer_flags(node->cluster, 0) & NODE_PRIMARY))
        return "the primary has become a replica";
    if (permit->not_serving != NULL) return permit->not_serving;
    if (TEST_HOOK(node->proxy->plant == PROXY_PLANT_PART_WITHOUT_LEASE)) needs_cluster = false;
    if (needs_cluster && permit->is_cluster_down) return "the cluster is down";
    if (needs_cluster && !permit_has_lease(permit, call->now_ms)) return "the primary has no lease";
    /* The successor in a planned failover may write before this node hears of it. */
    if (call->now_ms < wait_until_ms(call->engine, WAIT_FAILOVER))
        return "the primary is being replaced";
    if (TEST_HOOK(node->proxy->plant == PROXY_PLANT_PART_WITH_OTHER_SLOTS)) return NULL;
    return has_slots_of_part(node, served) ? NULL : "slots are moving";
}

/* A part reaches its row only through offer_part, which has checked it in this slice. */
bool gather_admit(struct call *call)
{
    const struct session *session = call->session;
    const struct served *served = session->intercept.state;
    bool is_part = session->intercept.origin == ORIGIN_HOP && served->part.is_next;
    if (!is_part) reply_error(call, error_gather_internal);
    return is_part;
}

void gather_send_back(struct call *call, const char *why)
{
    ensure(call->session->intercept.origin == ORIGIN_HOP);
    send_back(call->engine, call->session, FRAME_NOT_RUN, bytes_text(why));
}

bool gather_is_at_replica(const struct call *call)
{
    const struct served *served = call->session->intercept.state;
    return served->is_for_replica;
}

void gather_leave_to_primary(struct call *call, bool has_index)
{
    if (has_index) read_index_count_return(node_of(call), RETURN_INDEX);
    send_back(call->engine, call->session, FRAME_NOT_RUN, FRAME_WHY_INDEX);
}

/* The rules for a part's user are laxer than those of proxy-port, so they open no other command. */
static enum offer offer_part(struct call *call, struct served *served)
{
    struct session *session = call->session;
    if (call->entry != NULL && !bytes_starts_with(bytes_text(call->command->name), BYTES("ft._")))
        return close_misused(call);
    const char *why_not = served->why_not;
    if (why_not == NULL) why_not = engine_permit(call->engine)->not_admitting;
    /* This comes before the engine's checks, which would answer a write with READONLY. */
    if (why_not == NULL && call->entry != NULL && served->part.error == NULL &&
        !served->is_for_replica)
        why_not = why_part_waits(call, served);
    if (why_not != NULL) return not_run(call, FRAME_NOT_RUN, bytes_text(why_not));
    if (served->part.error != NULL) {
        if (served->is_for_replica) read_index_count_return(node_of(call), RETURN_STATE);
        resp_error(&session->writer, served->part.error);
        session_has_output(call->engine, session);
        return OFFER_TAKEN;
    }
    if (served->part.is_shared && call_yielded_state(call) != NULL)
        return not_run(call, FRAME_NOT_RUN, FRAME_WHY_SLOW);
    if (!served->is_for_replica || call->entry == NULL) return OFFER_DECLINED;
    if (call->entry->flags & CMD_WRITE) return close_misused(call);
    if (!has_slots_of_part(node_of(call), served)) return return_read(call, RETURN_SLOTS);
    return confirm_read(call, served);
}

/* ---- the offer ----------------------------------------------------------------------------- */

static enum offer decide(struct call *call, bool is_valid, struct refusal *refusal)
{
    struct session *session = call->session;
    struct served *served = session->intercept.state;
    struct node *node = node_of(call);
    struct hop_message message;
    if (call->entry == NULL && hop_message_is(call->argv)) {
        bool is_taken = hop_message_read(call->argv, call->argc, &message) &&
                        take_message(node, served, &message);
        return is_taken ? OFFER_TAKEN : close_misused(call);
    }
    if (served->part.is_next) return offer_part(call, served);
    ensure(!is_valid || call->entry != NULL);
    const struct command_route *route =
        is_valid ? route_find(&node->proxy->routes, call->entry) : NULL;
    /* Close the connection on input that no proxy sends: any command on a subscription link, or a
     * command after which the session could no longer serve as a hop. */
    if (session->intercept.origin == ORIGIN_FEED ||
        (route != NULL && route->kind < ROUTE_INFO && !route_is_sent(route)))
        return close_misused(call);
    if (served->is_for_replica) return offer_read(call, served, route, refusal);
    /* Queue a command inside MULTI without checks or a reply: the proxy has already sent QUEUED to
     * the client. Everything is checked at EXEC, which alone gets a reply. */
    if (session->flags & SESSION_MULTI &&
        !(call->entry != NULL && call->entry->flags & CMD_IS_EXEC)) {
        session->flags |= SESSION_REPLY_SKIP;
        return OFFER_UNCHECKED;
    }
    bool lacks_source = served->sourceless_reply == session_output_end(session);
    const char *why_not = why_not_run(call, served);
    if (why_not != NULL) return not_run(call, FRAME_NOT_RUN, bytes_text(why_not));
    if (route == NULL) return OFFER_DECLINED;
    const struct bytes *digest = lacks_source ? NULL : find_missing_script(node, call);
    if (digest != NULL) return not_run(call, FRAME_NO_SCRIPT, *digest);
    return route->kind == ROUTE_WAIT ? offer_wait(node, call, served) : OFFER_DECLINED;
}

static enum offer offer(struct call *call, bool is_valid, struct refusal *refusal)
{
    struct served *served = call->session->intercept.state;
    enum offer offer = decide(call, is_valid, refusal);
    if (offer != OFFER_WAITS) read_index_pass(call, &served->read_wait);
    return offer;
}

/* ---- the life of a hop --------------------------------------------------------------------- */

static void end_block(struct node *node, struct session *session, struct bytes why)
{
    enum block_reason reason = session->blocked.reason;
    if (reason != BLOCK_KEYS && reason != BLOCK_WAIT) return;
    send_back(node->engine, session, FRAME_UNBLOCKED, why);
    session_unblock(node->engine, session);
}

static void send_away(struct node *node, struct session *session, struct bytes why)
{
    end_block(node, session, why);
    close_unanswered(node, session);
}

static bool is_evictable(const struct session *session)
{
    return session->close == SESSION_STAYS && session->blocked.reason == BLOCK_KEYS;
}

/* Called when a proxy half-closes its connection to this node, because it needs to free a
 * connection or its client has left. If a command such as BLPOP is blocked on that connection,
 * tells the proxy that nothing was popped. */
static void end_input(struct engine *engine, struct session *session)
{
    if (is_evictable(session)) send_away(engine_host(engine), session, FRAME_WHY_EVICTED);
}

static void ping(struct engine *engine, struct session *session)
{
    write_frame(engine, session, &(struct hop_frame){ .type = FRAME_PING });
}

static void destroy(struct engine *engine, struct session *session)
{
    struct node *node = engine_host(engine);
    struct served *served = session->intercept.state;
    list_remove(&served->link);
    list_remove(&served->read_wait.link);
    node->proxy->served_count--;
    memory_free(served);
}

static const struct interceptor interceptor = {
    .offer = offer,
    .take_refusal = take_refusal,
    .note_script_refusal = note_script_refusal,
    .end_input = end_input,
    .ping = ping,
    .invalidate = invalidate,
    .destroy = destroy,
};

void served_adopt(struct node *node, struct session *session, enum hop_trust trust)
{
    struct served *served = memory_alloc(sizeof(*served));
    *served = (struct served){ .session = session, .trust = trust, .read_wait.session = session };
    list_link_init(&served->read_wait.link);
    list_append(&node->proxy->served, &served->link);
    node->proxy->served_count++;
    session->intercept =
        (struct interception){ .by = &interceptor, .state = served, .origin = ORIGIN_HOP };
    begin_client(node, session);
    acl_session_assume(session, session->user);
    stop_running(served, "the proxy has sent no state");
    output_append(&session->output, RELAY_ACCEPTED);
    session_has_output(node->engine, session);
}

static bool is_idle(const struct node *node, const struct session *session)
{
    if (session->intercept.origin != ORIGIN_HOP || session->close != SESSION_STAYS) return false;
    if (session->blocked.reason != BLOCK_NONE || session->watch_count > 0) return false;
    if (session->output.size > 0 || session->input.size > 0 || session->flags & SESSION_MULTI)
        return false;
    return session->command_count > 0 ||
           node_waited_ms(node, session->created_ms) >= FIRST_REQUEST_MS;
}

bool served_close_unneeded(struct node *node, size_t look_count, bool may_be_blocked)
{
    struct list *all = &node->proxy->served;
    for (; look_count > 0 && !list_is_empty(all); look_count--) {
        struct served *served = LIST_FIRST(all, struct served, link);
        list_remove(&served->link);
        list_append(all, &served->link);
        if (!is_idle(node, served->session) && !(may_be_blocked && is_evictable(served->session)))
            continue;
        send_away(node, served->session, FRAME_WHY_EVICTED);
        return true;
    }
    return false;
}

void served_close_all(struct node *node)
{
    LIST_EACH(&node->proxy->served, struct served, served, link)
    {
        struct session *session = served->session;
        /* Do not send a request back to its proxy if it has already begun to run: it is suspended,
         * or the node will answer it later (BLOCK_HOST). */
        if (session->is_suspended || session->blocked.reason == BLOCK_HOST) continue;
        if (session->close == SESSION_STAYS)
            send_away(node, session, BYTES("the primary is stopping"));
    }
}

/* Ends the WAIT commands that proxies have forwarded here when this node becomes a replica, or they
 * would block until their timeout. The engine itself returns requests that are blocked on keys to
 * their proxies. */
void served_on_role_changed(struct node *node)
{
    if (list_is_empty(&node->proxy->served) || !node_is_replica(node)) return;
    LIST_EACH(&node->proxy->served, struct served, served, link)
    {
        if (served->session->blocked.reason == BLOCK_WAIT)
            end_block(node, served->session, BYTES("the primary has become a replica"));
    }
}
