/* Records writes, reads and node restarts in the ledger (ledger.h). */
#include "ledger.h"

#include "base/test_hooks.h"
#include "commits.h"
#include "linear.h"
#include "look.h"
#include "node/core/state.h"
#include "trace.h"
#include <stdio.h>
#include <stdlib.h>

struct ledger *ledger_create(bool pins)
{
    struct ledger *ledger = memory_alloc_zero(sizeof(*ledger));
    ledger->forced_group = GROUP_COUNT;
    /* Find a hash tag in each equal part of the slot range, so that every shard gets keys. */
    for (unsigned tag = 0, group = 0; group < GROUP_COUNT; tag++) {
        char text[12];
        snprintf(text, sizeof(text), "%u", tag);
        unsigned slot = key_slot(bytes_text(text));
        if (slot / (SLOT_COUNT / GROUP_COUNT) != group) continue;
        ledger->slots[group] = slot;
        for (unsigned i = 0; i < KEYS_A_GROUP; i++)
            snprintf(ledger->keys[group * KEYS_A_GROUP + i], sizeof(ledger->keys[0]), "{%s}%c",
                     text, 'a' + i);
        group++;
    }
    /* Put the odd-numbered groups of test keys into the databases 16 to 31. These are pinned: all
     * keys of one belong to a single slot, whatever they hash to. That slot is the first of the
     * group's slot range. */
    for (unsigned group = 1; pins && group < GROUP_COUNT; group += 2) {
        ledger->slots[group] = group * (SLOT_COUNT / GROUP_COUNT);
        for (unsigned i = 0; i < KEYS_A_GROUP; i++)
            snprintf(ledger->keys[group * KEYS_A_GROUP + i], sizeof(ledger->keys[0]), "@%u:%c",
                     pinned_database_of(ledger->slots[group]), 'a' + i);
    }
    return ledger;
}

unsigned ledger_database(const char *text)
{
    const char *at = strchr(text, '@');
    return at == NULL ? 0 : (unsigned)strtoul(at + 1, NULL, 10);
}

void ledger_destroy(struct ledger *ledger)
{
    buffer_fini(&ledger->writes);
    buffer_fini(&ledger->reads);
    buffer_fini(&ledger->read_values);
    memory_free(ledger);
}

unsigned ledger_write_count(const struct ledger *ledger)
{
    return (unsigned)(ledger->writes.size / sizeof(struct write));
}

struct write *ledger_write_at(const struct ledger *ledger, unsigned number)
{
    ensure(number < ledger_write_count(ledger));
    return (struct write *)(void *)ledger->writes.data + number;
}

unsigned ledger_token(const struct ledger *ledger, unsigned key, struct bytes value, size_t at)
{
    if (at + TOKEN_SIZE > value.size || value.data[at + TOKEN_SIZE - 1] != ',') return UINT32_MAX;
    unsigned number = 0;
    for (size_t i = at; i < at + TOKEN_SIZE - 1; i++)
        number = number * 10 + (unsigned)(value.data[i] - '0');
    bool is_known = number < ledger_write_count(ledger);
    return is_known && ledger_write_at(ledger, number)->key == key ? number : UINT32_MAX;
}

/* ---- what clients see ---- */

unsigned ledger_sent(struct deep *deep, unsigned key, bool has_partner)
{
    struct write write = { .key = key, .has_partner = has_partner, .sent_ms = deep->now_ms };
    if (deep->linear != NULL) write.floor = linear_shown(deep, key).size;
    buffer_append(&deep->ledger->writes, bytes_of(&write, sizeof(write)));
    return ledger_write_count(deep->ledger) - 1;
}

static bool is_missing_at_any(struct deep *deep, const struct write *write, node_set nodes)
{
    for (unsigned who = 0; who < deep->node_count; who++)
        if (nodes & NODE_BIT(who) && deep->nodes[who].node != NULL &&
            look_value(deep, who, deep->ledger->keys[write->key]).size < write->end)
            return true;
    return false;
}

void ledger_acknowledged(struct deep *deep, unsigned number, struct author author, size_t end)
{
    struct write *write = ledger_write_at(deep->ledger, number);
    ensure(write->state == WRITE_SENT);
    write->state = WRITE_ACKNOWLEDGED;
    write->author = author;
    write->end = end;
    write->acknowledged_ms = deep->now_ms;
    /* The node that acknowledged the write may no longer have it: the node may have restarted while
     * its reply was on the way. */
    bool is_gone = is_missing_at_any(deep, write, NODE_BIT(author.who) & write->lacking);
    COVERAGE_MARK("reply-outlives-its-author", is_gone);
    if (!exempt_if(EXEMPT_REPLY_OUTLIVES_AUTHOR, is_gone)) write->holders |= NODE_BIT(author.who);
    deep->ledger->counts.acknowledged++;
}

void ledger_confirmed(struct deep *deep, unsigned number, node_set shard)
{
    struct write *write = ledger_write_at(deep->ledger, number);
    ensure(write->state == WRITE_ACKNOWLEDGED);
    write->state = WRITE_CONFIRMED;
    COVERAGE_MARK("wait-counts-restarted-replica",
                  is_missing_at_any(deep, write, shard & write->lacking));
    write->holders |= shard & ~write->lacking;
    deep->ledger->counts.confirmed++;
}

void ledger_read(struct deep *deep, unsigned key, struct author author, time_ms sent_ms,
                 struct bytes value)
{
    struct ledger *ledger = deep->ledger;
    ledger->counts.reads++;
    if (exempt_if(EXEMPT_NO_LEASE_GUARANTEE, !author.has_lease_guarantee)) return;
    if (exempt_if(EXEMPT_READS_WHEN_DOWN, deep->options.reads_when_down)) return;
    struct read read = { .key = key,
                         .author = author,
                         .sent_ms = sent_ms,
                         .start = ledger->read_values.size,
                         .size = value.size };
    buffer_append(&ledger->reads, bytes_of(&read, sizeof(read)));
    buffer_append(&ledger->read_values, value);
}

void ledger_served(struct deep *deep, unsigned group, struct author author, time_ms sent_ms,
                   uint64_t sent_epoch, bool is_write)
{
    struct ledger *ledger = deep->ledger;
    struct author latest = ledger->writers[group].author;
    time_ms since_ms = ledger->writers[group].since_ms;
    /* The node that acknowledged a write with the highest config epoch is recorded as the slot's
     * current writer. A late reply of the slot's old owner is excluded: that node may have got its
     * higher epoch only after the slot had moved away. */
    bool is_newer = is_write && author.config_epoch > latest.config_epoch;
    bool is_of_old_owner = is_newer && author.config_epoch != sent_epoch &&
                           look_owner(deep, ledger->slots[group]) != author.who;
    COVERAGE_MARK("late-reply-follows-next-owner", is_of_old_owner && author.who != latest.who);
    if (is_newer && !exempt_if(EXEMPT_LATE_REPLY_OF_OLD_OWNER, is_of_old_owner)) {
        ledger->writers[group].author = author;
        ledger->writers[group].since_ms = deep->now_ms;
    }
    if (!is_write && exempt_if(EXEMPT_READS_WHEN_DOWN, deep->options.reads_when_down)) return;
    bool is_replaced = author.who != latest.who && author.config_epoch < latest.config_epoch;
    if (!is_replaced || sent_ms <= since_ms) return;
    if (exempt_if(EXEMPT_NO_LEASE_GUARANTEE, !author.has_lease_guarantee)) return;
    deep_violate(deep, "%s: n%u (epoch %llu) served slot %u, %lld ms after n%u (epoch %llu) wrote",
                 is_write ? "two writers" : "stale read", author.who,
                 (unsigned long long)author.config_epoch, ledger->slots[group],
                 (long long)(sent_ms - since_ms), latest.who,
                 (unsigned long long)latest.config_epoch);
}

/* ---- what happens to nodes ---- */

void ledger_excuse(struct deep *deep, node_set nodes)
{
    deep->ledger->failed |= nodes;
    deep->ledger->bounded = 0;
}

void ledger_give_up(struct deep *deep, node_set nodes)
{
    for (unsigned i = 0; i < ledger_write_count(deep->ledger); i++) {
        struct write *write = ledger_write_at(deep->ledger, i);
        if (write->given_up == 0) write->given_up_ms = deep->now_ms;
        write->given_up |= nodes;
    }
}

/* Sets each write's `found` to the subset of `nodes` that has the write in memory. */
static void search(struct deep *deep, node_set nodes)
{
    struct ledger *ledger = deep->ledger;
    for (unsigned i = 0; i < ledger_write_count(ledger); i++) ledger_write_at(ledger, i)->found = 0;
    for (unsigned who = 0; who < deep->node_count; who++)
        for (unsigned key = 0; key < KEY_COUNT && nodes & NODE_BIT(who); key++) {
            struct bytes value = look_value(deep, who, ledger->keys[key]);
            for (size_t at = 0; at < value.size; at += TOKEN_SIZE) {
                unsigned number = ledger_token(ledger, key, value, at);
                if (number != UINT32_MAX) ledger_write_at(ledger, number)->found |= NODE_BIT(who);
            }
        }
}

static node_set loaded_nodes(const struct deep *deep)
{
    node_set loaded = 0;
    for (unsigned who = 0; who < deep->node_count; who++)
        if (deep->nodes[who].has_loaded && deep->nodes[who].node->cluster != NULL)
            loaded |= NODE_BIT(who);
    return loaded;
}

void ledger_protect(struct deep *deep, node_set nodes)
{
    search(deep, nodes);
    for (unsigned i = 0; i < ledger_write_count(deep->ledger); i++) {
        struct write *write = ledger_write_at(deep->ledger, i);
        if (write->state != WRITE_ACKNOWLEDGED || write->found != nodes) continue;
        write->state = WRITE_CONFIRMED;
        write->holders |= nodes;
    }
}

/* Records that a group of keys has moved to another shard. The target must now have all their
 * writes that the source acknowledged, whatever happens to the source. */
void ledger_group_moved(struct deep *deep, unsigned group, struct author source, unsigned target,
                        node_set shard)
{
    struct ledger *ledger = deep->ledger;
    if (exempt_if(EXEMPT_MOVE_BY_KEYS, ledger->moves_by_keys)) return;
    node_set loaded = loaded_nodes(deep), presumed = shard & ~loaded;
    if (target != DEEP_NOBODY) presumed |= NODE_BIT(target) & ~ledger->ended;
    search(deep, shard & loaded);
    for (unsigned i = 0; i < ledger_write_count(ledger); i++) {
        struct write *write = ledger_write_at(ledger, i);
        if (write->key / KEYS_A_GROUP != group || write->holders == 0) continue;
        bool is_given_up = write->found == 0 && (write->holders & ~write->given_up) == 0;
        COVERAGE_MARK("slot-moves-after-holders-were-given-up", is_given_up);
        if (exempt_if(EXEMPT_HOLDERS_GIVEN_UP, is_given_up)) continue;
        /* A write must survive the slot move if the move's source acknowledged it in its present
         * config epoch, so mark it as confirmed. Writes from earlier epochs may have been lost in a
         * failover. */
        if (write->state == WRITE_ACKNOWLEDGED && write->author.who == source.who &&
            write->author.config_epoch >= source.config_epoch)
            write->state = WRITE_CONFIRMED;
        if (write->state != WRITE_CONFIRMED && write->state != WRITE_OLD) continue;
        write->is_moved = true;
        /* Do not presume that a node which is down has received the write with this slot move, if
         * it held the write before. It may have it from the last time that its shard owned the
         * slot. */
        node_set stale = write->former & ~loaded;
        if (target != DEEP_NOBODY) stale &= ~NODE_BIT(target);
        write->former |= write->holders;
        write->holders = write->found | (presumed & ~stale);
    }
}

/* Updates each write's holders: the nodes that are expected to have it. A node stops being a holder
 * when the write's slot or the node has moved to another shard, but only if the write is safe on
 * other nodes. A node that drops a write in any other way stays a holder, so that no later restart
 * can excuse the loss. */
void ledger_note_holders(struct deep *deep)
{
    struct ledger *ledger = deep->ledger;
    node_set loaded = loaded_nodes(deep), keepers[GROUP_COUNT] = { 0 };
    for (unsigned who = 0; who < deep->node_count; who++) {
        if (!(loaded & NODE_BIT(who)) || look_has_foreign_data(deep, who)) continue;
        for (unsigned group = 0; group < GROUP_COUNT; group++)
            if (look_keeps_slot(deep, who, ledger->slots[group])) keepers[group] |= NODE_BIT(who);
    }
    search(deep, loaded);
    for (unsigned i = 0; i < ledger_write_count(ledger); i++) {
        struct write *write = ledger_write_at(ledger, i);
        node_set keeping = keepers[write->key / KEYS_A_GROUP];
        if (write->is_moved && commits_are_on(deep))
            keeping &= commits_shard(deep, write->key / KEYS_A_GROUP);
        if ((write->found & keeping) == 0) continue;
        write->holders = (write->holders & (keeping | ~loaded)) | (write->found & keeping);
    }
}

void ledger_node_loaded(struct deep *deep, unsigned who)
{
    struct ledger *ledger = deep->ledger;
    unsigned missing = 0;
    if (deep->nodes[who].node->cluster == NULL) return;
    /* A node that loads data files from its previous shard holds no write of its new shard,
     * whatever keys the files have. */
    bool is_foreign = look_has_foreign_data(deep, who);
    search(deep, NODE_BIT(who));
    for (unsigned i = 0; i < ledger_write_count(ledger); i++) {
        struct write *write = ledger_write_at(ledger, i);
        if (write->found == 0) write->lacking |= NODE_BIT(who);
        if ((write->found != 0 && !is_foreign) || !(write->holders & NODE_BIT(who))) continue;
        write->holders &= ~NODE_BIT(who);
        missing++;
    }
    if (missing > 0) trace_note(deep, "n%u has restarted without %u writes", who, missing);
}
