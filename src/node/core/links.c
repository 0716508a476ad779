/* Connections and their numbers: a dense table whose places are used again under new numbers. */
#include "node/core/links.h"

#include "base/memory.h"
#include "cluster/view.h"
#include "node/core/effects.h"
#include "node/core/state.h"
#include <stdio.h>

#define PLACE_NONE UINT32_MAX

void node_links_init(struct node *node)
{
    node->links.first_free = PLACE_NONE;
}

void node_links_fini(struct node *node)
{
    for (uint32_t place = 0; place < node->links.count; place++) {
        struct link *link = node->links.items[place];
        if (link->number == 0) continue;
        ensure(link->follower == NULL && link->session == NULL);
        node_link_release(node, link);
    }
    for (uint32_t place = 0; place < node->links.count; place++)
        memory_free(node->links.items[place]);
    memory_free(node->links.items);
    number_list_fini(&node->links.sends);
}

static void links_grow(struct node *node)
{
    uint32_t count = node->links.count ? node->links.count * 2 : 64;
    ensure(count <= CONNECTION_PLACE_MASK + 1);
    node->links.items = memory_realloc(node->links.items, count * sizeof(struct link *));
    /* Each on its own: followers and cores hold on to the outputs, which therefore never move. */
    for (uint32_t place = count; place-- > node->links.count;) {
        node->links.items[place] = memory_alloc_zero(sizeof(struct link));
        node->links.items[place]->next_free = node->links.first_free;
        node->links.first_free = place;
    }
    node->links.count = count;
}

struct link *node_link_create(struct node *node, enum connection_kind kind)
{
    if (node->links.first_free == PLACE_NONE) links_grow(node);
    uint32_t place = node->links.first_free;
    struct link *link = node->links.items[place];
    node->links.first_free = link->next_free;
    uint32_t uses = link->uses + 1; /* from 1: number 0 means none */
    *link = (struct link){ .kind = kind, .uses = uses, .created_wall_ms = node->clock.wall_ms };
    link->number = (uint64_t)uses << CONNECTION_PLACE_BITS | place;
    output_init(&link->output);
    if (kind == CONNECTION_BUS) node->links.bus_count++;
    node->links.relay_count += connection_kind_is_relay(kind);
    node->links.sentinel_count += kind == CONNECTION_SENTINEL;
    return link;
}

void node_link_change_kind(struct node *node, struct link *link, enum connection_kind kind)
{
    ensure(link->session == NULL && link->relayed == NULL);
    node->links.relay_count -= connection_kind_is_relay(link->kind);
    node->links.sentinel_count -= link->kind == CONNECTION_SENTINEL;
    node->links.relay_count += connection_kind_is_relay(kind);
    node->links.sentinel_count += kind == CONNECTION_SENTINEL;
    link->kind = kind;
}

struct link *node_link_find(const struct node *node, connection_number number)
{
    size_t place = number & CONNECTION_PLACE_MASK;
    if (number == 0 || place >= node->links.count) return NULL;
    struct link *link = node->links.items[place];
    return link->number == number ? link : NULL;
}

void node_link_release(struct node *node, struct link *link)
{
    ensure(link->number != 0);
    uint32_t place = (uint32_t)(link->number & CONNECTION_PLACE_MASK);
    const struct connection_handler *handler = node->services.connections[link->kind];
    if (handler->released != NULL) handler->released(node, link);
    if (link->kind == CONNECTION_BUS && !link->is_for_heartbeats) node->links.bus_count--;
    node->links.relay_count -= connection_kind_is_relay(link->kind);
    node->links.sentinel_count -= link->kind == CONNECTION_SENTINEL;
    output_fini(&link->output);
    buffer_fini(&link->input);
    buffer_fini(&link->query_copies);
    link->number = 0;
    link->session = NULL;
    link->follower = NULL;
    link->next_free = node->links.first_free;
    node->links.first_free = place;
}

void node_link_close(struct node *node, struct link *link)
{
    if (node->effects != NULL && !link->is_gone)
        node_add_effect(node, NODE_CLOSE)->connection = link->number;
    node_link_release(node, link);
}

void node_link_close_flushed(struct node *node, struct link *link)
{
    link->is_closing = true;
    node_link_wants_send(node, link);
}

void node_link_wants_send(struct node *node, struct link *link)
{
    if (link->wants_send || link->is_gone) return;
    link->wants_send = true;
    number_list_add(&node->links.sends, link->number);
}

void node_links_flush(struct node *node)
{
    for (size_t i = 0; i < node->links.sends.count; i++) {
        struct link *link = node_link_find(node, node->links.sends.items[i]);
        if (link == NULL) continue; /* closed later in the same turn */
        link->wants_send = false;
        enum node_effect_type type =
            link->is_closing && link->deferred_for == 0 ? NODE_CLOSE_FLUSHED : NODE_SEND;
        node_add_effect(node, type)->connection = link->number;
    }
    node->links.sends.count = 0;
}

static void print_address(const char *ip, uint16_t port, char text[LINK_ADDRESS_SIZE])
{
    const char *format = strchr(ip, ':') != NULL ? "[%s]:%u" : "%s:%u";
    snprintf(text, LINK_ADDRESS_SIZE, format, ip, port);
}

void node_link_print_remote(const struct link *link, char text[LINK_ADDRESS_SIZE])
{
    print_address(link->names.remote_ip, link->names.remote_port, text);
}

void node_link_print_local(const struct link *link, char text[LINK_ADDRESS_SIZE])
{
    print_address(link->names.local_ip, link->names.local_port, text);
}

struct link *node_link_to_peer(const struct node *node, const struct node_id *peer)
{
    for (uint32_t place = 0; place < node->links.count; place++) {
        struct link *link = node->links.items[place];
        struct node_id other;
        if (!node_link_is_open_bus(link) || !node_link_is_outbound(link)) continue;
        if (link->is_for_heartbeats || !link->has_spoken) continue;
        if (cluster_link_peer(node->cluster, link->bus_link, &other) && node_id_equal(&other, peer))
            return link;
    }
    return NULL;
}
