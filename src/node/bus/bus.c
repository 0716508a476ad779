/* The cluster core in its shell: links and bytes on one side, events and effects on the other.
 *
 * Effects are performed in their order. CLUSTER_SAVE is done at once, synced, before the messages
 * behind it are even encoded; when it fails, everything that would reveal the unsaved state is
 * dropped. Only a save that nothing depends on is left to the background (nodes_conf.c). */
#include "node/bus/bus.h"

#include "base/error_text.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/test_hooks.h"
#include "cluster/codec/eir_messages.h"
#include "cluster/codec/wire.h"
#include "cluster/group_view.h"
#include "cluster/view.h"
#include "node/aof/aof.h"
#include "node/auth/admission.h"
#include "node/auth/secret.h"
#include "node/bus/analyzers.h"
#include "node/bus/health_watch.h"
#include "node/bus/heartbeat_links.h"
#include "node/bus/metadata_file.h"
#include "node/bus/nodes_conf.h"
#include "node/bus/peer_stats.h"
#include "node/bus/pending_orders.h"
#include "node/publish/proxy_reports.h"
#include "node/core/commit.h"
#include "node/core/data.h"
#include "node/core/effects.h"
#include "node/core/events.h"
#include "node/core/long_script.h"
#include "node/core/options.h"
#include "node/core/permit.h"
#include "node/core/state.h"
#include "node/core/switches.h"
#include "node/repl/feed.h"
#include "node/repl/follow.h"
#include "node/repl/replication.h"
#include "node/repl/source.h"
#include "node/snapshot/snapshots.h"
#include "repl/replica.h"
#include <stdio.h>

#define CONF_SIZE_MAX (64 * MIB)

static struct cluster_event bus_event(const struct node *node, enum cluster_event_type type)
{
    return (struct cluster_event){ .type = type,
                                   .now_ms = node->clock.now_ms,
                                   .wall_ms = node->clock.wall_ms };
}

static void bus_step(struct node *node, const struct cluster_event *event);

static struct link *bus_link_find(const struct node *node, link_number number)
{
    return number_map_find(&node->bus->bus_links, number);
}

/* Our id is said to the primary that we follow; a hard RESET changes it. */
static void bus_learn_id(struct node *node)
{
    /* Ends with the zero of node_create. */
    memcpy(node->node_id, cluster_peer_id(node->cluster, 0)->hex, NODE_ID_SIZE);
}

uint64_t bus_group_number(const struct node *node)
{
    if (node->cluster == NULL) return 0;
    struct group_view group;
    cluster_group_view(node->cluster, &group);
    return group.group_number;
}

/* ---- effects ----------------------------------------------------------------------------- */

static bool is_publication(const struct cluster_message *message)
{
    return message != NULL &&
           (message->type == MESSAGE_PUBLISH || message->type == MESSAGE_PUBLISHSHARD);
}

static void bus_send(struct node *node, const struct cluster_effect *effect)
{
    struct link *link = bus_link_find(node, effect->link);
    if (link == NULL) return;
    struct buffer bytes = { 0 };
    if (link->names.is_tls)
        wire_encode_for_tls(effect->message, &bytes);
    else
        wire_encode(effect->message, &bytes);
    if (is_publication(effect->message)) node->bus->pubsub_bytes_out += bytes.size;
    link->publication_count += effect->message->type == MESSAGE_PUBLISH;
    if (admission_lets_out(node, link, effect->message))
        output_append(&link->output, buffer_bytes(&bytes));
    else
        secret_queue(node, link, buffer_bytes(&bytes));
    buffer_fini(&bytes);
    node_link_wants_send(node, link);
}

static void bus_connect(struct node *node, const struct cluster_effect *effect)
{
    struct link *link = node_link_connect(node, CONNECTION_BUS, effect->address.ip,
                                          effect->address.bus_port, false);
    link->bus_link = effect->link;
    link->is_for_heartbeats = effect->is_for_heartbeats;
    if (link->is_for_heartbeats) node->links.bus_count--; /* tools expect two for each node */
    number_map_put(&node->bus->bus_links, effect->link, link);
    admission_on_created(node, link, &effect->node);
}

static void bus_close(struct node *node, const struct cluster_effect *effect)
{
    struct link *link = bus_link_find(node, effect->link);
    if (link != NULL) node_link_close(node, link);
}

static void bus_hand_to_responder(struct node *node, const struct cluster_effect *effect)
{
    struct link *link = bus_link_find(node, effect->link);
    if (link != NULL) heartbeat_links_hand_out(node, link, effect->grant);
}

static void bus_resolve(struct node *node, const struct cluster_effect *effect)
{
    if (effect->seed_index >= node->config->cluster_seeds.count) return;
    struct node_effect *resolve = node_add_effect(node, NODE_RESOLVE);
    resolve->token = (uint32_t)effect->seed_index;
    snprintf(resolve->host, sizeof(resolve->host), "%s",
             node->config->cluster_seeds.items[effect->seed_index].host);
}

static void bus_deliver(struct node *node, const struct cluster_message *message)
{
    engine_publish(node->engine, message->type == MESSAGE_PUBLISHSHARD, message->channel,
                   message->payload);
}

/* A replica's files may be older than a move of slots, and only its primary's stream would have
 * deleted those keys. In consensus mode every primary looks for such keys when it starts. */
static void bus_note_loaded_orphans(struct node *node)
{
    struct replica_view replica;
    replica_look(node->replica, &replica);
    if (replica.has_synced || node->follow->has_been_primary) return;
    if (bus_group_number(node) != 0 || node_is_loading(node)) return;
    for (unsigned slot = 0; slot < SLOT_COUNT && keyspace_is_clustered(node->keyspace); slot++) {
        struct slot_view view;
        if (data_slot_key_count(node, slot) == 0) continue;
        cluster_slot_view(node->cluster, slot, &view);
        COVERAGE_MARK("promoted-replica-has-loaded-orphans", view.owner > 0);
        if (view.owner > 0 && view.state != SLOT_IMPORTING) services_slot_lost(node, slot);
    }
}

static void bus_lead(struct node *node)
{
    long_script_undo(node, error_script_role);
    if (node_is_replica(node)) bus_note_loaded_orphans(node);
    source_review(node);
    if (!node->follow->is_from_source)
        replica_promote(node->replica, node->clock.now_ms, node->repl_effects);
    permit_await_lease(node);
}

/* Nothing is left of what was synced once: not the keys, and no history to go on with. */
static void bus_flush(struct node *node)
{
    offload_forget(node);
    long_script_forget(node);
    aof_data_replaced(node);
    data_flush(node);
    node->has_lineage = false;
}

/* Slots that moved key by key have none left, and the core's own save is soon enough. */
static void bus_drop_later(struct node *node, const struct slot_set *slots)
{
    if (!keyspace_is_clustered(node->keyspace)) return; /* see data_drop_slot */
    size_t key_count = 0;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        if (!slot_set_has(slots, slot)) continue;
        services_slot_lost(node, slot);
        key_count += data_slot_key_count(node, slot);
    }
    if (key_count > 0) {
        struct event_slots moved = { 0 };
        unsigned slot = 0, first, last;
        while (slot_set_next_range(slots, &slot, &first, &last))
            event_slots_add(&moved, first, last);
        node_emit(node, EVENT_MOVED_KEYS_DELETED, .count = (int64_t)key_count, .slots = moved);
    }
    if (key_count > 0 || !node_keyspace_is_consistent(node)) nodes_conf_save_later(node);
}

static void bus_metadata_saved(struct node *node, bool has_failed)
{
    bus_tell_facts(node); /* the messages that waited for this save show our offset */
    struct cluster_event event = bus_event(node, CLUSTER_METADATA_SAVED);
    event.has_failed = has_failed;
    bus_step(node, &event);
}

/* Data that are half loaded, or hold part of a script's writes, may yet get keys in any slot. */
static void bus_check_keys(struct node *node, const struct slot_set *slots)
{
    struct cluster_event event = bus_event(node, CLUSTER_KEYS_CHECKED);
    event.has_keys = node_is_loading(node) || !node_keyspace_is_consistent(node);
    for (unsigned slot = 0; slot < SLOT_COUNT && !event.has_keys; slot++)
        event.has_keys = slot_set_has(slots, slot) && data_slot_key_count(node, slot) > 0;
    bus_step(node, &event);
}

/* The core or a client waits for the outcome of these, even if nodes.conf cannot be saved. */
static bool is_awaited(const struct cluster_effect *effect)
{
    return effect->type == CLUSTER_SAVE_METADATA || effect->type == CLUSTER_ANSWER ||
           effect->type == CLUSTER_MEASURE_LOAD;
}

/* A node without slots needs no lease, so nothing else holds back the replies to writes that a
 * successor lacks. They are withdrawn also if the loss of the slots cannot be saved. */
static void bus_withdraw_replies(struct node *node, const struct cluster_effect *effect)
{
    if (effect->type != CLUSTER_FOLLOW && effect->type != CLUSTER_DROP_KEYS) return;
    commit_on_slots_lost(node);
    if (effect->type == CLUSTER_FOLLOW && !node_is_replica(node))
        long_script_undo(node, error_script_role);
}

static void bus_perform_one(struct node *node, struct cluster_effect *effect)
{
    switch (effect->type) {
    case CLUSTER_SAVE:
    case CLUSTER_CHECK_KEYS: break; /* done by the caller */
    case CLUSTER_MEASURE_LOAD:
    case CLUSTER_SET_ASIDE:
    case CLUSTER_EXPORT_SLOTS: services_take_effect(node, effect); break;
    case CLUSTER_SEND: bus_send(node, effect); break;
    case CLUSTER_CONNECT: bus_connect(node, effect); break;
    case CLUSTER_CLOSE: bus_close(node, effect); break;
    case CLUSTER_RESPOND: bus_hand_to_responder(node, effect); break;
    case CLUSTER_RESOLVE: bus_resolve(node, effect); break;
    case CLUSTER_FOLLOW:
        /* Half-loaded data have no position to offer. bus_resume_role follows after loading. */
        if (node->has_begun) follow_node(node, &effect->node, &effect->address);
        break;
    case CLUSTER_LEAD: bus_lead(node); break;
    case CLUSTER_DRAIN: /* no election waits for a reader */
        long_script_undo(node, error_script_role);
        replica_drain(node->replica, node->clock.now_ms, node->repl_effects);
        break;
    case CLUSTER_DROP_KEYS:
        if (effect->may_wait)
            bus_drop_later(node, effect->slots);
        else if (node_keyspace_is_consistent(node))
            data_drop_slots(node, effect->slots);
        else
            long_script_drop_later(node, effect->slots);
        break;
    case CLUSTER_FLUSH: bus_flush(node); break;
    case CLUSTER_PAUSE_WRITES: permit_pause(node, WAIT_FAILOVER, effect->until_ms); break;
    case CLUSTER_RESUME_WRITES: permit_resume(node, WAIT_FAILOVER); break;
    case CLUSTER_CHANGED:
        bus_learn_id(node);
        node->permit_is_stale = true;
        break;
    case CLUSTER_DELIVER: bus_deliver(node, effect->message); break;
    case CLUSTER_HANDED_OVER: node->stop.hand_over_done = true; break;
    case CLUSTER_SAVE_METADATA: metadata_file_save(node, &effect->file, bus_metadata_saved); break;
    case CLUSTER_ANSWER: pending_order_answer(node, effect->ticket, effect->answer); break;
    case CLUSTER_EMIT: node_emit_event(node, effect->event); break;
    }
}

static void bus_perform(struct node *node, struct cluster_effects *effects)
{
    bool is_saved = true;
    for (size_t i = 0; i < effects->count; i++) {
        struct cluster_effect *effect = &effects->items[i];
        node->conf_writing->needs_marker |= effect->leaves_marker;
        bus_withdraw_replies(node, effect);
        if (effect->type == CLUSTER_SAVE && effect->may_wait)
            nodes_conf_save_later(node);
        else if (effect->type == CLUSTER_SAVE && effect->may_fail)
            nodes_conf_flush(node);
        else if (effect->type == CLUSTER_SAVE)
            is_saved = nodes_conf_save(node);
        else if (is_saved || !effect->needs_save || is_awaited(effect))
            bus_perform_one(node, effect);
    }
    for (size_t i = 0; i < effects->count; i++) {
        const struct cluster_effect *effect = &effects->items[i];
        if (effect->type == CLUSTER_CHECK_KEYS) bus_check_keys(node, effect->slots);
        /* So that the core sees `exports_slots` rise and fall, even if the export cannot start. */
        if (effect->type == CLUSTER_EXPORT_SLOTS) bus_tell_facts(node);
    }
    cluster_effects_fini(effects);
    source_review(node);
    permit_refresh_cluster(node);
}

static void bus_step(struct node *node, const struct cluster_event *event)
{
    /* A step could undo in nodes.conf what the clean stop has just recorded. */
    if (node->stop.is_finished) return;
    /* A list of its own for each step: performing one may cause another. */
    struct cluster_effects effects;
    cluster_effects_init(&effects);
    cluster_step(node->cluster, event, &effects);
    bus_perform(node, &effects);
}

/* ---- facts ------------------------------------------------------------------------------- */

static void bus_collect_facts(const struct node *node, struct cluster_facts *facts)
{
    memset(facts, 0, sizeof(*facts));
    facts->has_keys = node_has_keys(node);
    facts->has_data_files = node->has_data_files;
    facts->is_stopping = node->is_stopping;
    facts->disk_alarms = MAX(aof_alarms(node), snapshots_alarms(node));
    facts->cannot_save = nodes_conf_error(node) != ERR_NONE;
    facts->maxmemory_bytes = (uint64_t)node->config->maxmemory_bytes;
    services_add_facts(node, facts, &node->bus->facts);
}

static void bus_tell(struct node *node, const struct cluster_facts *facts)
{
    node->bus->facts = *facts;
    struct cluster_event event = bus_event(node, CLUSTER_FACTS);
    event.facts = facts;
    bus_step(node, &event);
}

void bus_tell_facts(struct node *node)
{
    if (node->cluster == NULL || node_is_starting(node)) return;
    struct cluster_facts facts;
    bus_collect_facts(node, &facts);
    feed_find_successor(node, &facts);
    if (memcmp(&facts, &node->bus->facts, sizeof(facts)) != 0) bus_tell(node, &facts);
}

void bus_tell_load(struct node *node, const struct cluster_load *load)
{
    bus_tell_facts(node);
    struct cluster_event event = bus_event(node, CLUSTER_LOAD_MEASURED);
    event.load = load;
    bus_step(node, &event);
}

/* At the end of a turn. A primary's offset moves with every write, and the core need not be
 * stepped for that alone: it is told before the next step anyway. Who waits for an offset (a
 * replica that takes over, a primary that hands over) hears of it at once. */
static void bus_tell_changes(struct node *node)
{
    if (node->cluster == NULL || node_is_starting(node)) return;
    struct cluster_facts facts;
    bus_collect_facts(node, &facts);
    /* What replicas have acknowledged is told before each heartbeat. Only that one has caught up
     * cannot wait: until the voters hear of it, a failover takes the node timeout. */
    if (facts.replicas_online > 0 && cluster_lacks_successor(node->cluster)) {
        feed_find_successor(node, &facts);
    } else {
        facts.has_successor = node->bus->facts.has_successor;
        facts.successor_offset = node->bus->facts.successor_offset;
    }
    facts.aof_offset = node->bus->facts.aof_offset; /* nothing waits for it */
    bool is_awaited = node->is_stopping || node_is_replica(node) ||
                      engine_stream_is_paused(node->engine);
    if (!is_awaited && !cluster_failover_is_deferred(node->cluster)) {
        facts.offset = node->bus->facts.offset;
        facts.control_size = node->bus->facts.control_size;
        facts.has_unfinished_writes = node->bus->facts.has_unfinished_writes;
    }
    if (memcmp(&facts, &node->bus->facts, sizeof(facts)) != 0) bus_tell_facts(node);
}

/* ---- links ------------------------------------------------------------------------------- */

static void bus_link_up(struct node *node, struct link *link, bool is_inbound)
{
    struct cluster_event event = bus_event(node, CLUSTER_LINK_UP);
    event.link = link->bus_link;
    event.is_inbound = is_inbound;
    event.remote_ip = link->names.remote_ip;
    event.local_ip = link->names.local_ip;
    bus_step(node, &event);
}

static void bus_accept(struct node *node, struct link *link)
{
    link->bus_link = node->bus->next_inbound;
    node->bus->next_inbound += 2;
    number_map_put(&node->bus->bus_links, link->bus_link, link);
    number_list_add(&node->bus->accepted, link->number);
    node->traffic.bus_links_accepted++;
}

/* ACL commands change the default user without a change of the configuration. */
static void bus_watch_password(struct node *node)
{
    if (node->bus->has_password == options_has_password(node)) return;
    node->bus->has_password = !node->bus->has_password;
    options_apply(node, CONFIG_AREA_CLUSTER);
}

/* Accepting happens between turns, where effects have nowhere to go: the core hears of it now. */
static void bus_take_accepted(struct node *node)
{
    /* A password counts for the very next node that asks to join. */
    if (node->bus->accepted.count > 0) bus_watch_password(node);
    for (size_t i = 0; i < node->bus->accepted.count; i++) {
        struct link *link = node_link_find(node, node->bus->accepted.items[i]);
        if (link == NULL) continue;
        admission_on_created(node, link, NULL);
        bus_link_up(node, link, true);
    }
    node->bus->accepted.count = 0;
}

static bool bus_catch_up(struct node *node, struct link *link);

static void bus_connected(struct node *node, struct link *link)
{
    link->is_up = true;
    node->traffic.bus_links_connected++;
    (void)secret_check_link(node, link); /* nothing is overdue yet */
    admission_on_connected(node, link);
    if (bus_link_find(node, link->bus_link) == NULL) return; /* admission's own */
    if (bus_catch_up(node, link)) bus_link_up(node, link, false);
}

static struct cluster_event bus_link_down(const struct node *node, const struct link *link,
                                          bool was_up, enum close_cause cause)
{
    struct cluster_event event = bus_event(node, was_up ? CLUSTER_LINK_DOWN : CLUSTER_LINK_REFUSED);
    event.link = link->bus_link;
    event.cause = cause;
    /* A caller that has said nothing may be a health check. */
    bool is_node = link->speaks_eir || (link->bus_link & 1) != 0;
    if (!is_node || (link->names.is_tls && !link->is_secured)) return event;
    bool lacks_secret = link->secret != NULL && !link->secret->proof.is_proved &&
                        (secret_blocks(node, link) || link->secret->was_asked);
    event.unproved = lacks_secret ? "cluster-secret" : admission_unproved(link);
    return event;
}

static void bus_closed(struct node *node, struct link *link, enum close_cause cause)
{
    bool was_up = link->is_up || (link->bus_link & 1) == 0;
    struct cluster_event event = bus_link_down(node, link, was_up, cause);
    node_link_release(node, link);
    bus_step(node, &event);
}

/* DEBUG DROP-CLUSTER-PACKET-FILTER, a test's cut wire: what is dropped was never received. */
static bool bus_drops(const struct node *node, const struct cluster_message *message)
{
    const struct debug_switches *debug = node->debug;
    return debug->drops_messages &&
           (debug->dropped_type == -2 || debug->dropped_type == (int64_t)message->type);
}

static void bus_cut(struct node *node, struct link *link)
{
    struct cluster_event event = bus_link_down(node, link, true, CLOSE_LOCAL);
    node_link_close(node, link);
    bus_step(node, &event);
}

void bus_kill(struct node *node, const struct node_id *id, bool to, bool from)
{
    for (uint32_t place = 0; place < node->links.count; place++) {
        struct link *link = node->links.items[place];
        struct node_id other;
        if (link->number == 0 || link->kind != CONNECTION_BUS || link->is_closing) continue;
        if (!cluster_link_peer(node->cluster, link->bus_link, &other)) continue;
        bool is_outbound = (link->bus_link & 1) != 0;
        if (memcmp(other.hex, id->hex, NODE_ID_SIZE) == 0 && (is_outbound ? to : from))
            bus_cut(node, link);
    }
}

/* One message; false when the link is gone. */
static bool bus_message(struct node *node, connection_number number,
                        struct cluster_message *message)
{
    struct link *link = node_link_find(node, number);
    ensure(link != NULL);
    if (bus_drops(node, message)) {
        message_destroy(message);
        if (node->debug->closes_on_drop) bus_cut(node, link);
        return !node->debug->closes_on_drop;
    }
    if (!message->is_light && secret_is_other_sender(link, &message->sender)) {
        message_destroy(message);
        bus_cut(node, link);
        return false;
    }
    if (link->names.is_tls) wire_swap_ports(message);
    bus_tell_facts(node); /* the answer shows our offset */
    health_watch_greet(node, link, message);
    struct cluster_event event = bus_event(node, CLUSTER_RECEIVED);
    event.link = link->bus_link;
    event.message = message;
    event.remote_ip = link->names.remote_ip;
    event.local_ip = link->names.local_ip;
    bus_step(node, &event);
    link = node_link_find(node, number);
    if (link != NULL) proxy_reports_on_message(node, link, message);
    message_destroy(message);
    return link != NULL;
}

/* Only members of the cluster may send something large. */
static bool bus_claims_too_much(const struct node *node, connection_number number, size_t size)
{
    if (admission_holds(node, node_link_find(node, number))) return size > SECRET_EARLY_MAX;
    if (size <= WIRE_MESSAGE_MAX) return false;
    struct node_id id;
    return !cluster_link_peer(node->cluster, node_link_find(node, number)->bus_link, &id);
}

static bool bus_deliver_received(struct node *node, struct link *link, struct bytes bytes,
                                 struct cluster_message *message)
{
    if (is_publication(message)) node->bus->pubsub_bytes_in += bytes.size;
    if (message != NULL) return bus_message(node, link->number, message);
    peer_stats_receive(node, link, bytes);
    health_watch_receive(node, link, bytes);
    analyzers_receive(node, link, bytes);
    proxy_reports_receive(node, link, bytes);
    return true;
}

static size_t bus_decode(struct node *node, connection_number number, struct bytes bytes);

/* Lets the messages pass that have waited, if they may by now; false when the link is gone. */
static bool bus_catch_up(struct node *node, struct link *link)
{
    if (!secret_has_waiting(link) || admission_holds(node, link)) return true;
    struct buffer early = secret_unblock(node, link);
    bool is_there = bus_decode(node, link->number, buffer_bytes(&early)) != SIZE_MAX;
    buffer_fini(&early);
    return is_there;
}

/* False if the link must close. */
static bool bus_note_sender(struct node *node, struct link *link,
                            const struct cluster_message *message)
{
    if (message->eir.is_present) link->speaks_eir = true;
    if (message->is_light) return true;
    link->has_spoken = true;
    link->is_eir = message->eir.is_present;
    return admission_on_header(node, link, message);
}

/* A message of a round, or one that must wait. False if the link must close. */
static bool bus_authenticate(struct node *node, struct link *link, struct bytes bytes)
{
    if (admission_holds(node, link) && !secret_has_room(link, bytes.size)) return false;
    bool is_of_round = auth_is_message(bytes);
    if (is_of_round && auth_kind_of(bytes) != AUTH_BY_KEY) return secret_receive(node, link, bytes);
    link->speaks_eir |= is_of_round;
    if (!is_of_round || secret_blocks(node, link)) return secret_defer(node, link, bytes);
    admission_receive(node, link, bytes);
    return true;
}

/* The core names the sender and closes the link. No admission comes first, because such a release
 * may be unable to prove a credential, and would be refused without the cure. */
static void bus_refuse_outdated(struct node *node, struct link *link,
                                struct cluster_message *message)
{
    connection_number number = link->number;
    if (link->names.is_tls) wire_swap_ports(message);
    struct cluster_event event = bus_event(node, CLUSTER_RECEIVED);
    event.link = link->bus_link;
    event.message = message;
    bus_step(node, &event);
    message_destroy(message);
    link = node_link_find(node, number);
    if (link != NULL) bus_cut(node, link);
}

/* A whole message, and what the codec made of it, which may be NULL. False as above. */
static bool bus_admit(struct node *node, struct link *link, struct bytes bytes,
                      struct cluster_message *message)
{
    if (message != NULL && message_is_outdated(message)) {
        bus_refuse_outdated(node, link, message);
        return false;
    }
    bool stays = message == NULL || bus_note_sender(node, link, message);
    bool may_pass = !admission_holds(node, link) && !secret_has_waiting(link);
    if (stays && may_pass && !auth_is_message(bytes))
        return bus_deliver_received(node, link, bytes, message);
    message_destroy(message);
    if (stays && bus_authenticate(node, link, bytes) && admission_review(node, link))
        return bus_catch_up(node, link);
    bus_cut(node, link);
    return false;
}

/* Here and not where a message is added: closing steps the core, whose effects are then running. */
static void bus_cut_backlogs(struct node *node)
{
    uint64_t limit = (uint64_t)node->config->cluster_link_sendbuf_limit_bytes;
    for (uint32_t place = 0; limit > 0 && place < node->links.count; place++) {
        struct link *link = node->links.items[place];
        if (!node_link_is_open_bus(link) || link->output.size <= limit) continue;
        node_emit(node, EVENT_BUS_LINK_LIMIT, .count = (int64_t)link->output.size,
                  .node = { .host = link->names.remote_ip, .port = link->names.remote_port });
        node->traffic.bus_links_over_output++;
        bus_cut(node, link);
    }
}

/* Closes links over cluster-link-sendbuf-limit. Has links prove the credentials, and closes those
 * that must and do not. */
static void bus_cron(struct node *node)
{
    if (node->cluster == NULL) return;
    bus_watch_password(node);
    bus_cut_backlogs(node);
    heartbeat_links_review_grants(node);
    secret_watch(node);
    admission_watch(node);
    for (uint32_t place = 0; place < node->links.count; place++) {
        struct link *link = node->links.items[place];
        if (link->number == 0 || link->kind != CONNECTION_BUS) continue;
        if (secret_check_link(node, link) && admission_review(node, link))
            (void)bus_catch_up(node, link);
        else
            bus_cut(node, link);
    }
}

/* Decodes what is whole; returns the bytes used, or SIZE_MAX when the link is gone. */
static size_t bus_decode(struct node *node, connection_number number, struct bytes bytes)
{
    size_t used_all = 0;
    for (;;) {
        struct cluster_message *message = NULL;
        size_t used = 0;
        enum wire_result result = wire_decode(bytes_from(bytes, used_all), &message, &used);
        if (result == WIRE_MORE && bus_claims_too_much(node, number, used)) result = WIRE_CLOSE;
        if (result == WIRE_MORE) return used_all;
        if (result == WIRE_CLOSE) {
            struct link *link = node_link_find(node, number);
            log_verbose("Invalid cluster bus message from %s: link closed",
                        link->names.remote_ip);
            bus_cut(node, link);
            return SIZE_MAX;
        }
        struct bytes whole = bytes_of(bytes.data + used_all, used);
        used_all += used;
        if (!bus_admit(node, node_link_find(node, number), whole, message)) return SIZE_MAX;
    }
}

static void bus_received(struct node *node, struct link *link, struct bytes bytes)
{
    node->bus->bytes_in += bytes.size;
    connection_number number = link->number;
    struct bytes all = bytes;
    if (link->input.size > 0) {
        buffer_append(&link->input, bytes);
        all = buffer_bytes(&link->input);
    }
    bool is_buffered = link->input.size > 0;
    size_t used = bus_decode(node, number, all);
    if (used == SIZE_MAX) return;
    link = node_link_find(node, number);
    if (is_buffered)
        buffer_consume(&link->input, used);
    else
        buffer_append(&link->input, bytes_from(all, used));
}

void bus_resolved(struct node *node, const struct node_input *input)
{
    if (node->cluster == NULL) return;
    struct cluster_event event = bus_event(node, CLUSTER_RESOLVED);
    event.seed_index = input->token;
    event.addresses = input->addresses;
    event.address_count = input->count;
    event.has_failed = input->has_failed;
    bus_step(node, &event);
}

void bus_gap(struct node *node, time_ms gap_ms)
{
    if (node->cluster == NULL) {
        node_emit(node, EVENT_PAUSED, .duration_ms = gap_ms);
        return;
    }
    struct cluster_event event = bus_event(node, CLUSTER_SUSPENDED);
    event.gap_ms = gap_ms;
    permit_await_lease(node);
    bus_step(node, &event);
}

/* In consensus mode any node may be a voter that the majority needs, however long it loads. */
static void bus_timer(struct node *node)
{
    if (node->cluster == NULL || cluster_deadline(node->cluster) > node->clock.now_ms) return;
    if (node_is_starting(node) && bus_group_number(node) == 0) return;
    bus_tell_facts(node);
    struct cluster_event event = bus_event(node, CLUSTER_TIMEOUT);
    bus_step(node, &event);
}

void bus_ping(struct node *node, const struct node_id *id)
{
    bus_tell_facts(node);
    struct cluster_event event = bus_event(node, CLUSTER_PING_WANTED);
    event.peer = id;
    bus_step(node, &event);
}

void bus_resume_role(struct node *node)
{
    ptrdiff_t index = cluster_peer_primary(node->cluster, 0);
    if (index < 0) return;
    struct cluster_peer_view primary;
    cluster_peer_view(node->cluster, (size_t)index, &primary);
    if (primary.address.ip[0] != 0) follow_node(node, &primary.id, &primary.address);
}

void bus_order(struct node *node, const struct cluster_order *order, struct cluster_answer *answer)
{
    bus_tell_facts(node);
    struct cluster_effects effects;
    cluster_effects_init(&effects);
    cluster_order(node->cluster, order, &effects, answer);
    bus_perform(node, &effects);
    permit_refresh(node);
}

static void bus_publish(struct node *node, const struct publication *message)
{
    if (node->cluster == NULL) return;
    if (!message->is_sharded) proxy_reports_count_publication(node);
    struct cluster_effects effects;
    cluster_effects_init(&effects);
    cluster_publish(node->cluster, message->is_sharded, message->channel, message->payload,
                    &effects);
    bus_perform(node, &effects);
}

/* ---- start and end ----------------------------------------------------------------------- */

static enum err bus_lock(struct node *node, char *why)
{
    const char *name = node->config->cluster_config_file;
    char lock_name[4096];
    snprintf(lock_name, sizeof(lock_name), "%s.lock", name);
    enum err err = disk_lock(node->options.disk, lock_name, &node->bus->conf_lock);
    if (err == ERR_LOCKED)
        snprintf(why, 256,
                 "Sorry, the cluster configuration file %.60s is already used by a different "
                 "Cluster node. Please make sure that different nodes use different cluster "
                 "configuration files.",
                 name);
    else if (err)
        snprintf(why, 256, "Can't open %.100s in order to acquire a lock: %s", lock_name,
                 err_text(err));
    return err;
}

/* A cluster that is born with a secret has no member to wait for. One that gets it node by node
 * has, although its nodes still carry the words that formed it. */
static enum err bus_take_secret(struct node *node, bool is_new, char *why)
{
    struct config *config = node->config;
    const char *trouble = secret_configure(node);
    if (trouble != NULL) snprintf(why, 256, "%s", trouble);
    if (node->secret->authenticator.count > 0 && !config->names_secret_required)
        config->cluster_secret_required =
            is_new ? config->cluster_shards > 0 : cluster_required_secret(node->cluster);
    return trouble != NULL ? ERR_INVALID : ERR_NONE;
}

/* A primary of one of several shards would serve nothing, and keep its replica from taking over. */
static enum err bus_check_client_mode(const struct node *node, char *why)
{
    if (!config_hides_cluster(node->config)) return ERR_NONE;
    struct cluster_status status;
    cluster_status(node->cluster, &status);
    if (status.size <= 1) return ERR_NONE;
    snprintf(why, 256,
             "cluster-client-mode standalone allows one shard, but this node's cluster has %u. "
             "Start it without that option, and run CLUSTER SCALE SHARDS 1 first",
             status.size);
    return ERR_INVALID;
}

static enum err bus_create(struct node *node, char *why)
{
    node->bus->next_inbound = 2;
    if (!node->config->cluster_enabled) return ERR_NONE;
    enum err err = bus_lock(node, why);
    if (err) return err;
    bool was_saving = nodes_conf_tidy(node);
    const char *name = node->config->cluster_config_file;
    struct buffer text = { 0 };
    err = disk_read_whole(node->options.disk, name, CONF_SIZE_MAX, &text);
    if (err && err != ERR_NOT_FOUND) {
        snprintf(why, 256, "Can't read %.100s: %s", name, err_text(err));
        buffer_fini(&text);
        return err;
    }
    struct cluster_options options;
    size_t seed_count = node->config->cluster_seeds.count;
    struct cluster_seed *seeds = memory_alloc_zero((seed_count + 1) * sizeof(*seeds));
    options_cluster(node, &options, seeds);
    options.has_interrupted_record = was_saving && !node->config->appendonly;
    char reason[256] = "";
    err = cluster_create(&options, buffer_bytes(&text), prng_next(&node->prng), node->clock.now_ms,
                         node->clock.wall_ms, &node->cluster, reason);
    if (err)
        snprintf(why, 256, "Unrecoverable error: corrupted cluster config file %.60s: %.120s", name,
                 reason);
    bool is_new = text.size == 0;
    nodes_conf_note_port(node, buffer_bytes(&text));
    memory_free(seeds);
    buffer_fini(&text);
    if (!err) err = bus_check_client_mode(node, why);
    if (!err) err = bus_take_secret(node, is_new, why);
    if (err) return err;

    err = metadata_file_read(node, &text, why);
    if (!err) cluster_load_metadata(node->cluster, buffer_bytes(&text));
    buffer_fini(&text);
    if (err) return err;
    struct cluster_status status;
    cluster_status(node->cluster, &status);
    node->epoch_at_start = status.config_epoch;
    node->bus->has_password = options.has_password;
    bus_learn_id(node);
    node_emit(node, EVENT_STARTED, .node = { .id = node->node_id },
              .cause = is_new ? "No cluster configuration found" : "Node configuration loaded");
    options_apply(node, CONFIG_AREA_REPLICATION | CONFIG_AREA_CLUSTER); /* they show the id */
    return ERR_NONE;
}

static void bus_destroy(struct node *node)
{
    for (uint32_t place = 0; place < node->links.count; place++) {
        struct link *link = node->links.items[place];
        if (link->number != 0 && link->kind == CONNECTION_BUS) node_link_release(node, link);
    }
    if (node->cluster != NULL) cluster_destroy(node->cluster);
    node->cluster = NULL;
    number_map_fini(&node->bus->bus_links);
    number_list_fini(&node->bus->accepted);
    file_close(node->bus->conf_lock);
}

/* ---- the service ------------------------------------------------------------------------- */

static void bus_begin(struct node *node)
{
    if (node->cluster == NULL) return;
    bus_resume_role(node);
    source_review(node);
}

/* A step of the cluster core may change the role, which leaves effects of replication. */
static void bus_timers(struct node *node)
{
    bus_timer(node);
    repl_perform(node);
}

static void bus_after_clients(struct node *node)
{
    bus_tell_changes(node);
    repl_perform(node);
}

static time_ms bus_deadline(const struct node *node)
{
    return node->cluster != NULL ? cluster_deadline(node->cluster) : TIME_NEVER;
}

static void bus_released(struct node *node, struct link *link)
{
    if (link->bus_link != 0) number_map_remove(&node->bus->bus_links, link->bus_link);
    proxy_reports_on_released(node, link);
    secret_forget(link);
    admission_forget(link);
}

static const struct connection_handler bus_connections = {
    .kind = CONNECTION_BUS,
    .accepted = bus_accept,
    .connected = bus_connected,
    .received = bus_received,
    .closed = bus_closed,
    .released = bus_released,
};

const struct service bus_service = {
    .name = "bus",
    SERVICE_FIELD(bus),
    .open = bus_create,
    .begin = bus_begin,
    .destroy = bus_destroy,
    .turn[PHASE_START] = bus_take_accepted,
    .turn[PHASE_TIMERS] = bus_timers,
    .turn[PHASE_CRON] = bus_cron,
    .turn[PHASE_AFTER_CLIENTS] = bus_after_clients,
    .deadline = bus_deadline,
    .connections = &bus_connections,
    .take_publication = bus_publish,
};
