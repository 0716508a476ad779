/* The clients at both sites of sites.h, and the checks of what they write.
 *
 * Every write appends its number to the log of its group. A transaction also appends it to a second
 * key, and may store it in a third, which expires. The first node that shows a write has run it,
 * and the number before it there is its parent. So the writes form a tree, which branches where
 * some were lost, and the past states of a group are exactly the paths from the root. */
#include "sites.h"

#include "cluster/loss_view.h"
#include "cluster/view.h"
#include "harm.h"
#include "keyspace/keyspace.h"
#include "ledger.h"
#include "look.h"
#include "node/core/state.h"
#include "persist/snapshot.h"
#include "trace.h"
#include <stdio.h>

#define NUMBER_FORMAT "%06u,"
#define NUMBER_SIZE   7
#define REQUEST_MS    1500

struct sites_write {
    bool is_transaction;
    time_ms ttl_ms; /* 0: it leaves the expiring key alone */
    /* The rest is set when it has run. */
    node_set holders; /* the nodes that have ever had it */
    unsigned parent, site;
    time_ms ran_ms;
    size_t log_size, transactions_size; /* of the state that it has made */
    unsigned last_transaction, last_expiring;
};

static struct sites_write *write_at(const struct sites *sites, unsigned number)
{
    ensure(number < sites->write_count);
    return (struct sites_write *)(void *)sites->writes.data + number;
}

static unsigned add_write(struct sites *sites, const struct sites_write *write)
{
    buffer_append(&sites->writes, bytes_of(write, sizeof(*write)));
    return sites->write_count++;
}

void sites_data_init(struct sites *sites)
{
    add_write(sites, &(struct sites_write){ .holders = ALL_NODES }); /* the root */
    for (unsigned i = 0, tag = 0; i < SITES_GROUPS; tag++) {
        struct sites_group *group = &sites->groups[i];
        for (unsigned key = 0; key < SITES_KEY_COUNT; key++)
            snprintf(group->keys[key], sizeof(group->keys[key]), "{%u}%c", tag, "lte"[key]);
        group->slot = key_slot(bytes_text(group->keys[SITES_LOG]));
        group->may_be_empty = true;
        if (group->slot * SITES_GROUPS / SLOT_COUNT == i) i++; /* spread them over the shards */
    }
}

void sites_data_fini(struct sites *sites)
{
    buffer_fini(&sites->writes);
    for (unsigned i = 0; i < DEEP_CLIENTS; i++) buffer_fini(&sites->clients[i].replies);
}

/* ---- clients: one connection for each write ---- */

static void client_connect(struct sites *sites, unsigned index)
{
    struct deep *deep = sites->deep;
    struct sites_client *client = &sites->clients[index];
    unsigned site = sites->is_paired ? index % 2 : sites->active;
    client->group = (unsigned)prng_below(&deep->prng, SITES_GROUPS);
    node_set nodes = sites_claimants(sites, site, client->group);
    if (nodes == 0 || prng_chance(&deep->prng, 1, 10)) nodes = sites->nodes[site];
    const char *ip = deep->nodes[harm_draw_node(deep, nodes)].ip;
    client->wire = wire_open(deep, DEEP_CLIENT(index), 1, ip, 7000)->number;
    client->write = 0;
    client->since_ms = deep->now_ms;
    buffer_clear(&client->replies);
}

static void client_send(struct sites *sites, struct sites_client *client, struct wire *wire)
{
    struct prng *prng = &sites->deep->prng;
    const struct sites_group *group = &sites->groups[client->group];
    struct sites_write write = { .is_transaction = prng_chance(prng, 1, 2) };
    if (write.is_transaction && prng_chance(prng, 1, 4))
        write.ttl_ms = prng_between(prng, 1, 2 * SITES_SKEW_MS);
    unsigned number = client->write = add_write(sites, &write);
    client->waits = prng_chance(prng, 1, 3);
    struct buffer text = { 0 };
    if (write.is_transaction) buffer_append_text(&text, "MULTI\r\n");
    buffer_printf(&text, "APPEND %s " NUMBER_FORMAT "\r\n", group->keys[SITES_LOG], number);
    if (write.ttl_ms > 0)
        buffer_printf(&text, "SET %s " NUMBER_FORMAT " PX %lld\r\n", group->keys[SITES_EXPIRING],
                      number, (long long)write.ttl_ms);
    if (write.is_transaction)
        buffer_printf(&text, "APPEND %s " NUMBER_FORMAT "\r\nEXEC\r\n",
                      group->keys[SITES_TRANSACTIONS], number);
    buffer_append_text(&text, client->waits ? "WAIT 1 1000\r\nPING\r\n" : "PING\r\n");
    wire_send(sites->deep, wire, 0, buffer_bytes(&text));
    buffer_fini(&text);
}

void sites_client_turn(struct sites *sites, unsigned index)
{
    struct deep *deep = sites->deep;
    struct sites_client *client = &sites->clients[index];
    struct wire *wire = wire_find(deep, client->wire);
    deep_schedule(deep, prng_between(&deep->prng, 1, 120), DEEP_CLIENT_TURN)->who = index;
    if (wire == NULL || !wire->ends[0].is_open) {
        if (!sites->is_paused) client_connect(sites, index);
    } else if (deep->now_ms - client->since_ms > REQUEST_MS) {
        wire_close(deep, wire, 0, CLOSE_BY_PEER);
    } else if (wire->is_established && client->write == 0) {
        client_send(sites, client, wire);
    }
}

void sites_client_received(struct sites *sites, unsigned index, struct bytes bytes)
{
    struct deep *deep = sites->deep;
    struct sites_client *client = &sites->clients[index];
    struct wire *wire = wire_find(deep, client->wire);
    char text[1024];
    buffer_append(&client->replies, bytes);
    snprintf(text, sizeof(text), "%.*s", (int)client->replies.size, client->replies.data);
    if (strstr(text, "+PONG") == NULL) return;
    if (deep->options.trace == TRACE_CLIENTS)
        trace_note(deep, "write %u to slot %u at n%u: %s", client->write,
                   sites->groups[client->group].slot, wire->ends[1].who, text);
    wire_close(deep, wire, 0, CLOSE_BY_PEER);
    if (strchr(text, '-') != NULL) return;
    const struct sites_write *write = write_at(sites, client->write);
    int counted = client->waits ? strrchr(text, ':')[1] - '0' : 0;
    int copies = __builtin_popcount(write->holders & sites->nodes[write->site]);
    if (copies <= counted)
        deep_violate(deep, "standby counts: WAIT says %d for write %u, but its site has %d copies",
                     counted, client->write, copies);
    deep->ledger->counts.acknowledged++;
    deep->ledger->counts.confirmed += counted > 0;
    sites->groups[client->group].is_confirmed |= counted > 0 && write->site == sites->active;
}

/* ---- states ---- */

/* The number that ends at byte `end` of a value; 0: none. */
static unsigned number_at(struct bytes value, size_t end)
{
    unsigned number = 0;
    if (end < NUMBER_SIZE || end > value.size) return 0;
    for (size_t at = end - NUMBER_SIZE; at < end - 1; at++)
        number = number * 10 + (unsigned)(value.data[at] - '0');
    return number;
}

static bool log_has(const struct sites *sites, struct bytes log, unsigned state)
{
    return number_at(log, write_at(sites, state)->log_size) == state;
}

static void note_run(struct sites *sites, unsigned who, unsigned number, unsigned parent)
{
    struct sites_write *write = write_at(sites, number);
    const struct sites_write *before = write_at(sites, parent);
    write->parent = parent;
    write->site = sites_which(sites, who);
    write->ran_ms = sites->deep->now_ms;
    write->log_size = before->log_size + NUMBER_SIZE;
    write->transactions_size =
        before->transactions_size + (write->is_transaction ? NUMBER_SIZE : 0);
    write->last_transaction = write->is_transaction ? number : before->last_transaction;
    write->last_expiring = write->ttl_ms > 0 ? number : before->last_expiring;
    if (write->site != sites->active && !exempt_if(EXEMPT_PROMOTED_STANDBY, sites->is_promoted))
        deep_violate(sites->deep, "two writers: n%u runs write %u, but the other site is active",
                     who, number);
}

static void read_log(struct sites *sites, unsigned who, struct bytes log)
{
    unsigned parent = 0;
    for (size_t end = NUMBER_SIZE; end <= log.size; end += NUMBER_SIZE) {
        unsigned number = number_at(log, end);
        struct sites_write *write = write_at(sites, number);
        if (write->holders == 0) note_run(sites, who, number, parent);
        write->holders |= NODE_BIT(who);
        if (write->parent != parent)
            deep_violate(sites->deep,
                         "no past state: n%u has write %u after %u, but it ran after %u", who,
                         number, parent, write->parent);
        parent = number;
    }
}

static const char *why_no_past_state(struct sites *sites, unsigned who,
                                     const struct sites_group *group)
{
    unsigned state = group->seen[who].state;
    const struct sites_write *last = write_at(sites, state);
    if (state == 0 && !exempt_if(EXEMPT_EMPTY_STANDBY_SLOT, group->may_be_empty)) return "no keys";
    struct bytes value = look_value(sites->deep, who, group->keys[SITES_TRANSACTIONS]);
    if (value.size != last->transactions_size ||
        number_at(value, value.size) != last->last_transaction)
        return "half of a transaction";
    const struct sites_write *set = write_at(sites, last->last_expiring);
    value = look_value(sites->deep, who, group->keys[SITES_EXPIRING]);
    if (value.size == 0 && sites->deep->now_ms + SITES_SKEW_MS >= set->ran_ms + set->ttl_ms)
        return NULL;
    return number_at(value, value.size) == last->last_expiring ? NULL : "a wrong expiring key";
}

/* ---- saved files ---- */

struct search {
    const struct sites *sites;
    const char *key;
    unsigned state;
    const struct memory_disk *disk;
    bool is_found;
};

static void search_record(void *context, const struct snapshot_sighting *sighting)
{
    struct search *search = context;
    if (sighting->sight == SNAPSHOT_SEES_RECORD &&
        bytes_equal(sighting->record->key, bytes_text(search->key)))
        search->is_found |= log_has(search->sites, sighting->record->text, search->state);
}

static void search_file(void *context, const char *name)
{
    struct search *search = context;
    if (search->is_found || !bytes_starts_with(bytes_text(name), BYTES("removed-"))) return;
    struct keyspace *unused = keyspace_create(&(struct keyspace_options){ .database_count = 16 });
    struct snapshot_reader_options options = { .keyspace = unused,
                                               .visit = search_record,
                                               .visit_context = search };
    struct snapshot_reader *reader = snapshot_reader_create(&options);
    size_t consumed;
    if (snapshot_reader_feed(reader, memory_disk_content(search->disk, name), &consumed) ||
        snapshot_reader_end(reader))
        search->is_found = false;
    snapshot_reader_destroy(reader);
    keyspace_destroy(unused);
}

static bool has_recorded_loss(const struct sites *sites, unsigned slot)
{
    NODES_EACH(sites_live(sites, sites->active), who)
    {
        const struct cluster *cluster = sites->deep->nodes[who].node->cluster;
        for (size_t i = sites->old_losses; i < cluster_loss_count(cluster); i++)
            if (slot_set_has(&cluster_loss_at(cluster, i)->slots, slot) &&
                !loss_record_is_rollback(cluster_loss_at(cluster, i)))
                return true;
    }
    return false;
}

/* A primary of the standby has dropped `state`. This asks for no file if it was merely ahead of the
 * winner of a failover at the active site. */
static void check_saved(struct sites *sites, unsigned who, const struct sites_group *group,
                        unsigned state)
{
    unsigned site = sites_which(sites, who);
    bool is_own = sites->is_promoted && write_at(sites, state)->site == site;
    bool is_lost = state < sites->writes_before_loss &&
                   (sites->has_old_disks || has_recorded_loss(sites, group->slot));
    if (exempt_if(EXEMPT_STANDBY_AHEAD_OF_WINNER, !is_own && !is_lost)) return;
    struct search search = { .sites = sites, .key = group->keys[SITES_LOG], .state = state };
    NODES_EACH(sites->nodes[site], other)
    {
        struct memory_disk *disk = deep_disk(sites->deep, other);
        search.disk = disk;
        enum err err = disk_list(memory_disk_disk(disk), ".", search_file, &search);
        ensure(!err);
    }
    if (!search.is_found)
        deep_violate(sites->deep, "not in a file: n%u has dropped write %u of slot %u", who, state,
                     group->slot);
}

/* Offsets cannot be compared across a slot move, so there only a recorded loss stops a standby. */
static void check_given_up(struct sites *sites, unsigned who, const struct sites_group *group,
                           unsigned state)
{
    if (!group->must_be_kept || state >= sites->writes_before_loss) return;
    if (sites->is_promoted || sites->is_told_to_follow) return;
    if (exempt_if(EXEMPT_UNRECORDED_LOSS_IN_MOVE,
                  sites->has_moved_slots && !has_recorded_loss(sites, group->slot)))
        return;
    deep_violate(sites->deep, "copy given up: n%u has dropped write %u of slot %u by itself", who,
                 state, group->slot);
}

/* ---- after each turn ---- */

static void observe_group(struct sites *sites, unsigned who, struct sites_group *group, bool serves)
{
    struct deep *deep = sites->deep;
    const struct deep_node *shell = &deep->nodes[who];
    struct bytes log = look_value(deep, who, group->keys[SITES_LOG]);
    unsigned site = sites_which(sites, who), state = number_at(log, log.size);
    unsigned before =
        group->seen[who].incarnation == shell->incarnation ? group->seen[who].state : 0;
    if (state != before || log.size != write_at(sites, state)->log_size) read_log(sites, who, log);
    group->seen[who].state = state;
    group->seen[who].incarnation = shell->incarnation;

    struct slot_view slot;
    cluster_slot_view(shell->node->cluster, group->slot, &slot);
    if (slot.owner != 0 || slot.state != SLOT_STABLE) return;
    if (site != sites->active && !log_has(sites, log, before)) {
        check_given_up(sites, who, group, before);
        check_saved(sites, who, group, before);
        if (sites->has_loss_in_switch) sites->dropped_write = before;
    }
    if (!serves) return;
    group->served[site] = state;
    if (site == sites->active && !log_has(sites, log, group->required))
        deep_violate(deep, "write lost: n%u serves slot %u without write %u", who, group->slot,
                     group->required);
    const char *why = why_no_past_state(sites, who, group);
    if (why != NULL)
        deep_violate(deep, "no past state: n%u has %s in slot %u", who, why, group->slot);
}

void sites_observe(struct sites *sites, unsigned who)
{
    const struct node *node = sites->deep->nodes[who].node;
    if (!node->has_begun || node_is_loading(node)) return;
    unsigned site = sites_which(sites, who);
    if (sites->is_switching && site != sites->active && sites_has_role(sites, who, "active")) {
        trace_note(sites->deep, "the switch has made site %u active", site);
        if (sites->dropped_write != 0)
            deep_violate(sites->deep, "rolled back: site %u takes over, but has dropped write %u",
                         site, sites->dropped_write);
        for (unsigned i = 0; i < SITES_GROUPS; i++)
            sites->groups[i].required = sites->groups[i].served[sites->active];
        sites->active = site;
        sites->is_switching = false;
    }
    bool serves = sites_serves(sites, who);
    for (unsigned i = 0; i < SITES_GROUPS; i++)
        observe_group(sites, who, &sites->groups[i], serves);
}
