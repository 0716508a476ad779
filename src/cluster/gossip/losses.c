/* Records of losses, and how they spread.
 *
 * They are not in the metadata: classic mode has none.
 * Nodes merge what they hear instead. A record only ever gains flags, so the order does not matter.
 *
 * A node sends its records in front of each PONG until the other end of that link confirms them. A
 * replica syncs only after a PONG of its primary (election/primary_check.c), so it knows by then
 * whether it was given up.
 *
 * A replica that discards writes which no record covers makes one itself. It names only that node,
 * as returned, and has an offset but no replication id, which no other record has.
 *
 * A loss is disproved when the last primary is among the nodes that the record names, and all of
 * them are back with nothing more. Each can only speak for itself, so the evidence is merged too,
 * in the high byte of `returned`.
 * The evidence is not saved. The result is, as an acknowledgement.
 *
 *   returned    | names the last primary 1 bit | has nothing more 7 bits | has returned 8 bits |
 *   EIR_LOSSES  | version 4 | records |      the confirmation: | version 4 |
 */
#include "cluster/gossip/losses.h"

#include "cluster/codec/cursor.h"
#include "cluster/state/rules.h"

#define SHOWN_MS ((time_ms)24 * 60 * 60 * 1000)

#define EVIDENCE_SHIFT     8
#define EVIDENCE_NODES_MAX 7 /* a record that names more nodes has no room for evidence */
#define NAMES_LAST_PRIMARY 0x8000

bool losses_is_shown(const struct cluster *cluster, const struct loss_record *record)
{
    return !record->is_acknowledged && cluster->wall_ms - record->wall_ms < SHOWN_MS;
}

/* Returns the node's bit in the mask `returned` of a record of lost data, or 0 if the record does
 * not list the node. */
static uint16_t bit_of(const struct loss_record *record, const struct node_id *node)
{
    for (uint32_t i = 0; i < record->given_up_count; i++)
        if (node_id_equal(&record->given_up[i], node)) return (uint16_t)(1u << i);
    return 0;
}

bool losses_awaits(const struct loss_record *record, const struct node_id *node)
{
    return (bit_of(record, node) & ~record->returned) != 0;
}

static uint16_t bits_of_all(const struct loss_record *record)
{
    return (uint16_t)((1u << record->given_up_count) - 1);
}

/* Without the last primary's word, writes that no named node has ever had may be lost. */
static bool can_be_disproved(const struct loss_record *record)
{
    return record->given_up_count > 0 && record->given_up_count <= EVIDENCE_NODES_MAX &&
           (record->returned & NAMES_LAST_PRIMARY);
}

bool losses_has_nothing_more(const struct loss_record *record, const struct node_id *node)
{
    return can_be_disproved(record) && (record->returned >> EVIDENCE_SHIFT & bit_of(record, node));
}

static bool is_disproved(const struct loss_record *record)
{
    return can_be_disproved(record) &&
           (bits_of_all(record) & ~(record->returned >> EVIDENCE_SHIFT)) == 0;
}

static void end_report(struct cluster *cluster, struct loss_record *record, const char *cause)
{
    if (losses_is_shown(cluster, record))
        cluster_emit(cluster, EVENT_LOSS_DISPROVED, .slots = event_slot_set(&record->slots),
                     .cause = cause);
    record->is_acknowledged = true;
}

static void add_flags(struct cluster *cluster, struct loss_record *record, uint16_t returned)
{
    record->returned |= returned;
    if (is_disproved(record))
        end_report(cluster, record, "every node that was given up is back with nothing more");
}

/* --- the set of records --- */

static int compare(const struct loss_record *a, const struct loss_record *b)
{
    if (a->wall_ms != b->wall_ms) return a->wall_ms < b->wall_ms ? -1 : 1;
    return node_id_compare(&a->shard_id, &b->shard_id);
}

static bool names_my_shard(const struct cluster *cluster, const struct loss_record *record)
{
    return record->given_up_count > 0 && node_id_equal(&record->shard_id, &cluster->me->shard_id);
}

/* Evicts the oldest record of a data loss, and returns its index. Half of the table is reserved for
 * records that a returning node of this shard needs. The records' flags do not affect the choice: a
 * record evicted because of a flag would be gossiped back by a node that has it without that
 * flag. */
static uint32_t evict(struct cluster *cluster)
{
    struct loss_records *records = &cluster->losses.records;
    uint32_t own_count = 0, at = 0;
    for (uint32_t i = 0; i < records->count; i++)
        own_count += names_my_shard(cluster, &records->items[i]);
    bool evicts_own = own_count > LOSS_RECORDS_MAX / 2;
    while (names_my_shard(cluster, &records->items[at]) != evicts_own) at++;
    ensure(at < records->count);
    records->count--;
    memmove(&records->items[at], &records->items[at + 1],
            (records->count - at) * sizeof(*records->items));
    return at;
}

enum merge { MERGE_NOTHING, MERGE_FLAGS, MERGE_RECORD };

static enum merge merge(struct cluster *cluster, const struct loss_record *record)
{
    struct loss_records *records = &cluster->losses.records;
    uint32_t at = 0;
    while (at < records->count && compare(&records->items[at], record) < 0) at++;
    if (at < records->count && compare(&records->items[at], record) == 0) {
        struct loss_record *known = &records->items[at];
        bool is_news = (record->is_acknowledged && !known->is_acknowledged) ||
                       (record->returned & ~known->returned) != 0;
        add_flags(cluster, known, record->returned);
        known->is_acknowledged |= record->is_acknowledged;
        return is_news ? MERGE_FLAGS : MERGE_NOTHING;
    }
    records->items = memory_realloc(records->items, (records->count + 1) * sizeof(*record));
    memmove(&records->items[at + 1], &records->items[at], (records->count - at) * sizeof(*record));
    records->items[at] = *record;
    records->count++;
    return records->count > LOSS_RECORDS_MAX && evict(cluster) == at ? MERGE_NOTHING : MERGE_RECORD;
}

static void emit(struct cluster *cluster, const struct loss_record *record)
{
    struct event_slots slots = event_slot_set(&record->slots);
    if (record->given_up_count == 0 || loss_record_is_rollback(record)) {
        cluster_emit(cluster, EVENT_SHARD_DATA_LOST, .slots = slots);
        return;
    }
    for (uint32_t i = 0; i < record->given_up_count; i++) {
        struct event_node node = event_peer(peers_find(cluster, &record->given_up[i]));
        node.id = record->given_up[i].hex;
        cluster_emit(cluster, EVENT_SHARD_DATA_GIVEN_UP, .slots = slots, .node = node);
    }
}

void losses_clear(struct cluster *cluster)
{
    memory_free(cluster->losses.records.items);
    cluster->losses = (struct losses){ .version = cluster->losses.version };
}

/* --- on the bus --- */

/* Sends a peer the records of possible data loss, with their `version`. If `records` is NULL, the
 * message instead confirms that the peer's records of that version have arrived. */
static void send_message(struct cluster *cluster, struct link *link, uint32_t version,
                         const struct loss_records *records)
{
    struct buffer payload = { 0 };
    put_number(&payload, version, 4);
    if (records != NULL) loss_records_write(records, &payload);
    send_eir_on_link(cluster, link, EIR_LOSSES, buffer_bytes(&payload));
    buffer_fini(&payload);
}

static void send_records(struct cluster *cluster, struct link *link)
{
    const struct losses *losses = &cluster->losses;
    if (losses->records.count == 0 || link->losses_version == losses->version) return;
    if (IS_CLASSIC(cluster)) return;
    send_message(cluster, link, losses->version, &losses->records);
}

/* Sends the loss records to the sender of a PING. A loss record says that a shard has resumed
 * without nodes that may have had more data. An unknown sender gets the records too if they name
 * it: it may have been removed while it was away, and must learn that its data were given up before
 * it syncs from a primary. */
void losses_on_ping(struct cluster *cluster, struct link *link, const struct peer *sender,
                    const struct cluster_message *ping)
{
    const struct loss_records *records = &cluster->losses.records;
    bool is_concerned = sender != NULL;
    for (uint32_t i = 0; i < records->count && !is_concerned; i++)
        is_concerned = losses_awaits(&records->items[i], &ping->sender);
    if (is_concerned && ping->eir.is_present) send_records(cluster, link);
}

static void note_change(struct cluster *cluster)
{
    cluster->losses.version++;
    cluster_save_later(cluster);
    cluster_changed(cluster);
}

/* Sends the records of data losses to all Eir peers. Only the node that changes a record does this.
 * The others pass it on with their PONGs. */
static void broadcast(struct cluster *cluster)
{
    PEERS_EACH(cluster, peer)
    {
        struct link *link = peer->inbound != NULL ? peer->inbound : peer->outbound;
        if (link != NULL && peer->is_eir) send_records(cluster, link);
    }
}

void losses_on_eir(struct cluster *cluster, struct link *link,
                   const struct cluster_message *message)
{
    struct cursor cursor = { .left = message->payload };
    uint32_t version = (uint32_t)take_number(&cursor, 4);
    if (cursor.failed) return;
    if (cursor.left.size == 0) {
        link->losses_version = version;
        return;
    }
    struct loss_records heard;
    if (loss_records_read(cursor.left, &heard)) return;
    for (uint32_t i = 0; i < heard.count; i++) {
        const struct loss_record *record = &heard.items[i];
        enum merge news = merge(cluster, record);
        if (news != MERGE_NOTHING) note_change(cluster);
        if (news == MERGE_RECORD && losses_is_shown(cluster, record)) emit(cluster, record);
    }
    memory_free(heard.items);
    if (!lineage_is_mute(cluster)) send_message(cluster, link, version, NULL);
}

/* --- changes that this node makes --- */

static void add_record(struct cluster *cluster, struct peer *primary,
                       const struct node_id *last_primary, const struct node_id *given_up,
                       size_t count, bool is_acknowledged)
{
    ensure(count <= LOSS_NODES_MAX);
    ensure(peer_is_primary(primary));
    const struct cluster_facts *facts = &cluster->facts;
    struct loss_record record = { .shard_id = primary->shard_id,
                                  .is_acknowledged = is_acknowledged,
                                  .wall_ms = cluster->wall_ms,
                                  .slots = *peer_slots(cluster, primary),
                                  .given_up_count = (uint32_t)count };
    for (size_t i = 0; i < count; i++) record.given_up[i] = given_up[i];
    if (count > 0 && count <= EVIDENCE_NODES_MAX && node_id_equal(given_up, last_primary))
        record.returned = NAMES_LAST_PRIMARY;
    struct bytes history_id = bytes_of(facts->history_id, sizeof(facts->history_id));
    if (position_exists(cluster) && !facts->has_diverged &&
        node_id_parse(history_id, &record.history_id))
        record.offset = facts->offset;
    merge(cluster, &record);
    if (!is_acknowledged) emit(cluster, &record);
    note_change(cluster);
    /* Save the record of which nodes' data were given up before accepting any new write. New writes
     * make this node's data look newest. So after a crash, only that record shows that another node
     * still holds lost writes that could be rescued. */
    if (count > 0) cluster_save_first(cluster);
    broadcast(cluster);
}

void losses_record_shard(struct cluster *cluster, struct peer *primary,
                         const struct node_id *given_up, size_t count, bool is_acknowledged)
{
    add_record(cluster, primary, &primary->id, given_up, count, is_acknowledged);
}

void losses_record(struct cluster *cluster, const struct node_id *last_primary,
                   const struct node_id *given_up, size_t count)
{
    add_record(cluster, cluster->me, last_primary, given_up, count, false);
}

void losses_record_rollback(struct cluster *cluster, uint64_t offset)
{
    ensure(offset > 0);
    struct peer *me = cluster->me;
    struct peer *primary = me->primary != NULL ? me->primary : me;
    struct loss_record record = { .shard_id = primary->shard_id,
                                  .wall_ms = cluster->wall_ms,
                                  .slots = *peer_slots(cluster, primary),
                                  .given_up = { me->id },
                                  .given_up_count = 1,
                                  .offset = offset,
                                  .returned = 1 };
    merge(cluster, &record);
    emit(cluster, &record);
    note_change(cluster);
    broadcast(cluster);
}

void losses_acknowledge(struct cluster *cluster)
{
    const struct loss_records *records = &cluster->losses.records;
    for (uint32_t i = 0; i < records->count; i++) {
        if (!records->items[i].is_acknowledged) note_change(cluster);
        records->items[i].is_acknowledged = true;
    }
    broadcast(cluster);
}

static bool are_all_mine(struct cluster *cluster, const struct slot_set *slots)
{
    const struct slot_set *mine = peer_slots(cluster, cluster->me);
    for (size_t at = 0; at < sizeof(slots->bits); at++)
        if (slots->bits[at] & ~mine->bits[at]) return false;
    return true;
}

void losses_on_copied(struct cluster *cluster, time_ms since_wall_ms)
{
    const struct loss_records *records = &cluster->losses.records;
    for (uint32_t i = 0; i < records->count; i++) {
        struct loss_record *record = &records->items[i];
        if (!losses_is_shown(cluster, record) || record->wall_ms < since_wall_ms) continue;
        if (!are_all_mine(cluster, &record->slots)) continue;
        end_report(cluster, record, "the data have been copied again from where they came");
        note_change(cluster);
        broadcast(cluster);
    }
}

/* --- a node that was given up returns --- */

/* Whether this node may have writes that its shard has lost. Offsets are comparable only within one
 * replication history. Data of any other history may hold such writes, even if their epoch is
 * older. PINGs do not count: a primary that hung or was cut off has gone on sending them, which
 * raises its offset but adds nothing worth saving. */
static bool may_have_more(const struct cluster_facts *facts, const struct loss_record *record)
{
    bool is_same_history = !node_id_is_none(&record->history_id) &&
                           memcmp(facts->history_id, record->history_id.hex, NODE_ID_SIZE) == 0;
    ensure(facts->control_size <= facts->offset);
    uint64_t written_offset = facts->offset - facts->control_size;
    return !is_same_history || written_offset > record->offset;
}

/* The restart check cannot answer for the files: it is skipped if the node learns of its successor
 * while it loads, and the lineage record is then cleared. */
void losses_init(struct cluster *cluster, uint64_t recorded_offset,
                 const struct data_epoch *recorded_epoch, bool is_in_doubt)
{
    cluster->losses.recorded_offset = recorded_offset;
    cluster->losses.recorded_epoch = *recorded_epoch;
    cluster->losses.has_own_writes = peer_is_owner(cluster->me) && !is_in_doubt;
}

void losses_on_loaded(struct cluster *cluster)
{
    const struct cluster_facts *facts = &cluster->facts;
    struct losses *losses = &cluster->losses;
    losses->has_loaded_less = facts->offset < losses->recorded_offset || facts->lost_lineage ||
                              data_epoch_compare(&facts->epoch, &losses->recorded_epoch) < 0 ||
                              (cluster->options.has_aof && facts->lacks_aof);
    if (losses->has_loaded_less) losses->has_own_writes = false;
}

/* What this process has written or synced itself is whole, whatever it started with. */
static void note_own_writes(struct cluster *cluster, bool is_complete)
{
    const struct cluster_facts *facts = &cluster->facts;
    struct losses *losses = &cluster->losses;
    if (!cluster->positions.has_facts) return;
    bool is_own_history = memcmp(facts->history_id, facts->replication_id, NODE_ID_SIZE) == 0;
    if (cluster->shown.is_data_lost)
        losses->has_own_writes &= is_complete;
    else if (peer_is_owner(cluster->me) && is_own_history)
        losses->has_own_writes = true;
    if (losses->has_own_writes || facts->link_is_up) losses->has_loaded_less = false;
}

/* A node speaks for itself only when it has connected to its new primary and not yet synced. Before
 * that it may still take writes, and afterwards its own data are gone. */
static void give_evidence(struct cluster *cluster)
{
    const struct losses *losses = &cluster->losses;
    const struct node_id *me = &cluster->me->id;
    if (cluster->facts.unchecked_connection == 0 || !peer_is_replica(cluster->me)) return;
    if (losses->has_loaded_less || !position_exists(cluster)) return;
    for (uint32_t i = 0; i < losses->records.count; i++) {
        struct loss_record *record = &losses->records.items[i];
        if (!can_be_disproved(record) || bit_of(record, me) == 0) continue;
        if (losses_has_nothing_more(record, me) || may_have_more(&cluster->facts, record)) continue;
        if (node_id_equal(&record->given_up[0], me) && !losses->has_own_writes) continue;
        add_flags(cluster, record, (uint16_t)(bit_of(record, me) << EVIDENCE_SHIFT));
        note_change(cluster);
        broadcast(cluster);
    }
}

/* A node has returned when a new link brings its primary's stream: by then it has saved what it had
 * to (repl/rollback.h). An older link proves nothing, since it may lead to a lost primary. */
static void note_return(struct cluster *cluster)
{
    struct losses *losses = &cluster->losses;
    losses->is_syncing |= cluster->facts.unchecked_connection != 0;
    if (!losses->is_syncing || !cluster->facts.link_is_up) return;
    losses->is_syncing = false;
    for (uint32_t i = 0; i < losses->records.count; i++) {
        struct loss_record *record = &losses->records.items[i];
        if (!losses_awaits(record, &cluster->me->id)) continue;
        record->returned |= bit_of(record, &cluster->me->id);
        note_change(cluster);
    }
}

void losses_review(struct cluster *cluster, bool is_complete)
{
    note_own_writes(cluster, is_complete);
    note_return(cluster);
    give_evidence(cluster);
}

/* --- nodes.conf --- */

void losses_write(const struct cluster *cluster, struct buffer *into)
{
    const struct loss_records *known = &cluster->losses.records;
    if (known->count == 0) return;
    struct loss_records saved = { memory_alloc(known->count * sizeof(*saved.items)), known->count };
    for (uint32_t i = 0; i < saved.count; i++) {
        saved.items[i] = known->items[i];
        saved.items[i].returned &= bits_of_all(&known->items[i]);
    }
    struct buffer encoded = { 0 };
    loss_records_write(&saved, &encoded);
    memory_free(saved.items);
    for (size_t i = 0; i < encoded.size; i++) buffer_printf(into, "%02x", (uint8_t)encoded.data[i]);
    buffer_fini(&encoded);
}

static bool decode_hex(struct bytes text, struct buffer *into)
{
    struct bytes digits = BYTES("0123456789abcdef");
    for (; text.size >= 2; text = bytes_from(text, 2)) {
        ptrdiff_t high = bytes_index_of(digits, text.data[0]);
        ptrdiff_t low = bytes_index_of(digits, text.data[1]);
        if (high < 0 || low < 0) return false;
        buffer_append_byte(into, (char)(high << 4 | low));
    }
    return text.size == 0;
}

bool losses_read(struct cluster *cluster, struct bytes text)
{
    struct buffer encoded = { 0 };
    struct loss_records saved = { 0 };
    bool is_valid =
        decode_hex(text, &encoded) && !loss_records_read(buffer_bytes(&encoded), &saved);
    for (uint32_t i = 0; i < saved.count; i++) merge(cluster, &saved.items[i]);
    cluster->losses.version++;
    memory_free(saved.items);
    buffer_fini(&encoded);
    return is_valid;
}
