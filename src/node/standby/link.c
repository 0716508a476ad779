/* The link from a standby's primary to the primary of the same slots in the active cluster.
 *
 * The connection goes to the one address of that site, where the relay passes it on. This node logs
 * in, and asks whom it has reached. Only then does the replica core get the connection. */
#include "node/relay/protocol.h"
#include "node/standby/internal.h"

/* The link is given up after twenty missed heartbeats. A silent primary has been replaced by then,
 * while repl-timeout would let the standby age for a minute. */
#define SILENCE_MS 10000

const char *link_why_unwanted(const struct node *node)
{
    /* The leader may rely on this shard's having all writes, which a full sync could undo. */
    if (node->standby->pair.role != PAIR_STANDBY || standby_has_yield(node))
        return "a switch is under way";
    if (node->is_stopping || engine_stream_is_paused(node->engine)) return "this primary is paused";
    return own_shard_is_served(node) ? NULL : "this primary does not serve";
}

void link_open(struct node *node, struct link *link)
{
    struct standby *standby = node->standby;
    if (standby->link.asked == link->number || link_why_unwanted(node) != NULL) return;
    unsigned next = 0, first = 0, last;
    bool has_slots =
        slot_set_next_range(cluster_peer_slots(node->cluster, 0), &next, &first, &last);
    ensure(has_slots);
    char greeting[STANDBY_HELLO_SIZE + 1];
    output_append(&link->output, standby_hello_print(first, greeting));
    /* A shard that has stopped goes on asking, so that the active site can report the stop too. */
    own_site_ask(node, link, true, keep_has_stopped(node) ? STOPPED_WORD : NULL);
    standby->link.asked = link->number;
}

static const char *take_site(struct node *node, const struct site *other)
{
    struct standby *standby = node->standby;
    struct buffer texts = { 0 };
    struct site own;
    own_site_describe(node, &own, &texts);
    const char *why = site_why_not_copied(&own, other);
    buffer_fini(&texts);
    if (why != NULL) return why;
    pair_skew_init(&standby->link.skew, node->clock.now_ms, node->clock.wall_ms, other->wall_ms);
    standby->link.old_wall_ms = backlog_lineage(node->backlog)->heartbeat.wall_ms;
    standby->link.active = other->data;
    standby->link.accepts_loss = other->accepts_loss;
    standby->link.is_yielding = other->pair.role == PAIR_YIELDING;
    standby->link.used_bytes = other->used_bytes;
    node->follow->copied_slots = own.data.heartbeat.slots;
    why = link_why_unwanted(node);
    if (why != NULL) return why;
    return copy_is_kept(keep_review(node)) ? STOPPED_OBSTACLE : NULL;
}

void link_received(struct node *node, struct link *link, struct bytes bytes)
{
    struct site other;
    char refusal[SITE_REASON_SIZE];
    buffer_append(&link->input, bytes);
    enum site_read result = site_read(buffer_bytes(&link->input), true, &other, refusal);
    if (result == SITE_INCOMPLETE) return;
    const char *why = result == SITE_READ ? take_site(node, &other) : refusal;
    buffer_fini(&link->input);
    if (why != NULL)
        follow_give_up(node, link, why);
    else
        follow_begin_handshake(node, link);
}

void link_cron(struct node *node)
{
    struct standby *standby = node->standby;
    struct link *link = node_link_find(node, node->follow->primary_link);
    time_ms wall_ms = backlog_lineage(node->backlog)->heartbeat.wall_ms;
    bool is_of_link = link != NULL && wall_ms != standby->link.old_wall_ms;
    pair_skew_update(&standby->link.skew, node->clock.now_ms, node->clock.wall_ms,
                     is_of_link ? wall_ms : 0);
    if (link == NULL) return;
    struct replica_view view;
    replica_look(node->replica, &view);
    /* A full sync is too costly to give up early. */
    if (standby->link.watched != link->number || view.state == REPLICA_TRANSFER)
        standby->link.watched_ms = node->clock.now_ms;
    standby->link.watched = link->number;
    if (node_waited_ms(node, MAX(standby->link.watched_ms, view.last_io_ms)) >= SILENCE_MS)
        follow_give_up(node, link, "the other site does not answer");
}
