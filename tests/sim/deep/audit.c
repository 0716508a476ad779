/* The audit: compares the simulator's record of all client writes (the ledger) with the nodes'
 * data, while the cluster is at rest. */
#include "ledger.h"

#include "keyspace/hidden.h"
#include "look.h"
#include "node/core/state.h"
#include <stdio.h>

static long long shown_ms(time_ms ms)
{
    return ms - DEEP_START_MS;
}

static unsigned owner_of_key(struct deep *deep, unsigned key)
{
    return look_owner(deep, deep->ledger->slots[key / KEYS_A_GROUP]);
}

/* ---- copies ---- */

/* Checks that a node has the values of its shard's primary, and no key of another shard. */
static void audit_node(struct deep *deep, unsigned who)
{
    const struct keyspace *keyspace = deep->nodes[who].node->keyspace;
    unsigned primary = look_is_primary(deep, who) ? who : look_primary_of(deep, who);
    for (unsigned key = 0; key < KEY_COUNT; key++) {
        const char *name = deep->ledger->keys[key];
        struct bytes value = look_value(deep, who, name);
        if (owner_of_key(deep, key) != primary && value.size > 0)
            deep_violate(deep, "stray key: n%u has %s, of another shard", who, name);
        if (!bytes_equal(value, look_value(deep, primary, name)))
            deep_violate(deep, "diverged: n%u and its primary n%u differ in %s", who, primary,
                         name);
    }
    if (keyspace_count(keyspace, 0) != keyspace_count(deep->nodes[primary].node->keyspace, 0))
        deep_violate(deep, "diverged: n%u and its primary n%u differ in size", who, primary);
    if (keyspace_shown_count(keyspace, 0) != keyspace_count(keyspace, 0))
        deep_violate(deep, "stray key: n%u still hides keys", who);
}

/* ---- values ---- */

/* Checks that each write to the key appears once in its value, at the position that the write's
 * reply gave, and after all writes that were acknowledged before it was sent. Sets the write's
 * `found` field to the nodes of the key's shard. */
static void audit_value(struct deep *deep, unsigned key)
{
    struct ledger *ledger = deep->ledger;
    const char *name = ledger->keys[key];
    unsigned owner = owner_of_key(deep, key);
    node_set shard = NODE_BIT(owner) | look_replicas(deep, owner);
    struct bytes value = look_value(deep, owner, name);
    time_ms last_sent_ms = 0;
    for (size_t at = 0; at < value.size; at += TOKEN_SIZE) {
        unsigned number = ledger_token(ledger, key, value, at);
        if (number == UINT32_MAX) {
            deep_violate(deep, "damaged: %s holds what nobody wrote to it", name);
            return;
        }
        struct write *write = ledger_write_at(ledger, number);
        if (write->found != 0)
            deep_violate(deep, "duplicate: write %u is twice in %s", number, name);
        write->found = shard;
        if (write->state == WRITE_REFUSED)
            deep_violate(deep, "refused write applied: write %u is in %s", number, name);
        bool is_late = write->end != 0 && write->acknowledged_ms < last_sent_ms;
        if (is_late || (write->end != 0 && write->end != at + TOKEN_SIZE))
            deep_violate(deep, "reordered: write %u ends at byte %zu of %s; n%u had said %zu",
                         number, at + TOKEN_SIZE, name, write->author.who, write->end);
        last_sent_ms = MAX(last_sent_ms, write->sent_ms);
    }
}

static bool may_be_lost(const struct ledger *ledger, const struct write *write)
{
    return write->state == WRITE_ACKNOWLEDGED && ledger->failed & NODE_BIT(write->author.who);
}

/* Checks that a read saw every surviving write that was acknowledged before the read was sent. */
static void audit_read(struct deep *deep, const struct read *read)
{
    struct ledger *ledger = deep->ledger;
    const char *name = ledger->keys[read->key];
    struct bytes value = look_value(deep, owner_of_key(deep, read->key), name);
    size_t same = 0;
    while (same < MIN(read->size, value.size) &&
           ledger->read_values.data[read->start + same] == value.data[same])
        same++;
    for (size_t at = same - same % TOKEN_SIZE; at < value.size; at += TOKEN_SIZE) {
        unsigned number = ledger_token(ledger, read->key, value, at);
        const struct write *write = ledger_write_at(ledger, number);
        if (write->end == 0 || write->state == WRITE_GONE) continue;
        if (write->acknowledged_ms >= read->sent_ms) continue;
        bool was_lost =
            may_be_lost(ledger, write) && write->author.config_epoch < read->author.config_epoch;
        was_lost |= write->given_up != 0 && read->sent_ms >= write->given_up_ms &&
                    write->author.config_epoch <= read->author.config_epoch;
        if (exempt_if(EXEMPT_LOST_WRITE_RETURNS, was_lost)) continue;
        deep_violate(deep, "stale read: %s at n%u at %lld ms lacks write %u, by n%u at %lld ms",
                     name, read->author.who, shown_ms(read->sent_ms), number, write->author.who,
                     shown_ms(write->acknowledged_ms));
        return;
    }
}

/* ---- losses ---- */

static void report_loss(struct deep *deep, unsigned number, const char *what)
{
    const struct write *write = ledger_write_at(deep->ledger, number);
    struct buffer holders = { 0 };
    for (unsigned who = 0; who < deep->node_count; who++)
        if (write->holders & NODE_BIT(who)) buffer_printf(&holders, " n%u", who);
    deep_violate(
        deep, "%s lost: write %u to %s (slot %u), by n%u at %lld ms; held by%.*s; owner n%u", what,
        number, deep->ledger->keys[write->key], deep->ledger->slots[write->key / KEYS_A_GROUP],
        write->author.who, shown_ms(write->acknowledged_ms), (int)holders.size, holders.data,
        owner_of_key(deep, write->key));
    buffer_fini(&holders);
}

/* "A failover loses at most half a second of acknowledged writes while the replica keeps up"
 * (docs/internals/guarantees.md). The bound grows with a heartbeat timeout above the default. */
static bool is_beyond_bound(const struct deep *deep, const struct write *write)
{
    const struct ledger *ledger = deep->ledger;
    if (!(ledger->bounded & NODE_BIT(write->author.who))) return false;
    /* Consensus mode has heartbeats even without a heartbeat timeout, by the node timeout. */
    time_ms silence_ms = deep->options.silence_timeout_ms;
    time_ms bound_ms = MAX(500, (silence_ms > 0 ? silence_ms : deep->options.node_timeout_ms) / 4);
    for (unsigned i = 0; i < ledger_write_count(ledger); i++) {
        const struct write *other = ledger_write_at(ledger, i);
        if (other->found == 0 && may_be_lost(ledger, other) &&
            other->acknowledged_ms - write->acknowledged_ms > bound_ms)
            return true;
    }
    return false;
}

static void audit_missing(struct deep *deep, unsigned number)
{
    struct ledger *ledger = deep->ledger;
    const struct write *write = ledger_write_at(ledger, number);
    unsigned group = write->key / KEYS_A_GROUP;
    node_set unawaited = ledger->unawaited[group];
    if (exempt_if(EXEMPT_SLOT_TAKEN_BY_FORCE, group == ledger->forced_group)) return;
    bool was_kept = write->state >= WRITE_ACKNOWLEDGED && write->state != WRITE_GONE;
    if (ledger->is_rolling && was_kept) report_loss(deep, number, "write in a rolling restart");
    switch (write->state) {
    case WRITE_SENT:
    case WRITE_REFUSED:
    case WRITE_GONE: break;
    case WRITE_ACKNOWLEDGED:
        if (is_beyond_bound(deep, write))
            report_loss(deep, number, "over half a second of writes");
        else if (exempt_if(EXEMPT_UNCONFIRMED_WRITE, may_be_lost(ledger, write)))
            ledger->counts.lost_unconfirmed++;
        /* Tolerate the loss of a write that no node is expected to hold any more: its slot moved,
         * and all nodes of the new shard restarted. */
        else if (exempt_if(EXEMPT_ALL_HOLDERS_RESTARTED, write->holders == 0))
            ledger->counts.lost_in_restarts++;
        else
            report_loss(deep, number, "acknowledged write of a primary that did not fail");
        break;
    case WRITE_CONFIRMED:
    case WRITE_OLD:
        if (exempt_if(EXEMPT_ALL_HOLDERS_RESTARTED, write->holders == 0))
            ledger->counts.lost_in_restarts++;
        else if (exempt_if(EXEMPT_HOLDERS_GIVEN_UP, (write->holders & ~write->given_up) == 0))
            ledger->counts.lost_given_up++;
        else if (write->is_moved)
            report_loss(deep, number, "moved key");
        else if (exempt_if(EXEMPT_HOLDERS_OUTSIDE_SET, (write->holders & ~unawaited) == 0))
            ledger->counts.lost_in_restarts++;
        else
            report_loss(deep, number, write->state == WRITE_OLD ? "older key" : "confirmed write");
        break;
    }
}

static void audit_writes(struct deep *deep)
{
    struct ledger *ledger = deep->ledger;
    unsigned count = ledger_write_count(ledger);
    for (unsigned i = 0; i < count; i++)
        if (ledger_write_at(ledger, i)->found == 0) audit_missing(deep, i);
    for (unsigned i = 0; i < count; i++) {
        const struct write *write = ledger_write_at(ledger, i);
        if (!write->has_partner || (write[0].found == 0) == (write[1].found == 0)) continue;
        /* Half a transaction may be missing if its two keys were migrated one by one, and then
         * reloaded from files: a file saved between their arrivals has only the first key. */
        const struct write *missing = &write[write[0].found != 0];
        bool is_of_files = missing->state >= WRITE_OLD && missing->holders == 0;
        bool was_split = ledger->was_split[write->key / KEYS_A_GROUP];
        if (!exempt_if(EXEMPT_MOVE_BY_KEYS, is_of_files && was_split))
            deep_violate(deep, "half a transaction or script: of writes %u and %u to %s and %s", i,
                         i + 1, ledger->keys[write[0].key], ledger->keys[write[1].key]);
    }
}

/* Marks the writes that are on every node of their shard as old: later faults must not lose
 * them. */
static void close_period(struct deep *deep)
{
    /* A time longer than any delay of a simulated background job (job_later in node.c). */
    const time_ms slow_disk_ms = 2500;
    struct ledger *ledger = deep->ledger;
    for (unsigned i = 0; i < ledger_write_count(ledger); i++) {
        struct write *write = ledger_write_at(ledger, i);
        write->holders = write->found;
        write->given_up = 0;
        write->is_moved = false;
        /* Do not yet treat a recent, unanswered write as permanent, even if the audit found it on a
         * node. It may not have reached the AOF yet, so killing the node may still lose it. */
        bool is_unwritten = write->state == WRITE_SENT && deep->options.has_aof &&
                            deep->now_ms - write->sent_ms < slow_disk_ms;
        if (write->found != 0 && exempt_if(EXEMPT_UNANSWERED_WRITE_NOT_IN_AOF, is_unwritten))
            continue;
        if (write->found != 0)
            write->state = WRITE_OLD;
        else if (write->state != WRITE_REFUSED)
            write->state = WRITE_GONE;
    }
    ledger->failed = ledger->bounded = ledger->ended = 0;
    ledger->forced_group = GROUP_COUNT;
    ledger->moves_by_keys = ledger->is_rolling = false;
    ledger->has_void_leases = ledger->has_lost_voters = false;
    for (unsigned group = 0; group < GROUP_COUNT; group++) ledger->unawaited[group] = 0;
    buffer_clear(&ledger->reads);
    buffer_clear(&ledger->read_values);
}

void ledger_audit(struct deep *deep)
{
    struct ledger *ledger = deep->ledger;
    ensure(look_is_at_rest(deep));
    for (unsigned i = 0; i < ledger_write_count(ledger); i++) ledger_write_at(ledger, i)->found = 0;
    for (unsigned key = 0; key < KEY_COUNT; key++) audit_value(deep, key);
    if (deep_violation(deep) != NULL) return;
    audit_writes(deep);
    const struct read *reads = (const void *)ledger->reads.data;
    for (size_t i = 0; i < ledger->reads.size / sizeof(*reads); i++) audit_read(deep, &reads[i]);
    for (unsigned who = 0; who < deep->node_count; who++)
        if (deep->nodes[who].membership == MEMBER) audit_node(deep, who);
    close_period(deep);
}
