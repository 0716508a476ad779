/* Notes which writes a replica holds while it has no stream, and looks for each in its files when a
 * full sync has replaced its data without it. */
#include "rollbacks.h"

#include "base/test_hooks.h"
#include "cluster/loss_view.h"
#include "cluster/view.h"
#include "ledger.h"
#include "look.h"
#include "node/core/events.h"
#include "node/core/state.h"
#include "node/repl/follow.h"
#include "persist/snapshot.h"
#include <stdio.h>

struct held_writes {
    uint32_t incarnation; /* of the process; 0: nothing is noted */
    uint64_t generation, dirty;
    uint64_t last_event;
    struct lineage lineage;
    struct buffer numbers; /* unsigned */
};

struct rollbacks {
    struct held_writes nodes[DEEP_NODES_MAX];
};

void rollbacks_destroy(struct deep *deep)
{
    for (unsigned who = 0; deep->rollbacks != NULL && who < DEEP_NODES_MAX; who++)
        buffer_fini(&deep->rollbacks->nodes[who].numbers);
    memory_free(deep->rollbacks);
}

static uint64_t last_event(const struct node *node)
{
    size_t count = events_count(node->events);
    return count > 0 ? events_at(node->events, count - 1)->id : 0;
}

void rollbacks_before_turn(struct deep *deep, unsigned who)
{
    if (deep->rollbacks == NULL) deep->rollbacks = memory_alloc_zero(sizeof(*deep->rollbacks));
    const struct deep_node *shell = &deep->nodes[who];
    const struct node *node = shell->node;
    struct held_writes *held = &deep->rollbacks->nodes[who];
    if (!shell->has_loaded || node->cluster == NULL || !node_is_replica(node) ||
        node->follow->is_from_source || look_is_attached(deep, who)) {
        held->incarnation = 0;
        return;
    }
    held->lineage = *backlog_lineage(node->backlog);
    if (held->incarnation == shell->incarnation && held->dirty == keyspace_dirty(node->keyspace))
        return;
    held->incarnation = shell->incarnation;
    held->generation = backlog_generation(node->backlog);
    held->dirty = keyspace_dirty(node->keyspace);
    held->last_event = last_event(node);
    buffer_clear(&held->numbers);
    for (unsigned key = 0; key < KEY_COUNT; key++) {
        struct bytes value = look_value(deep, who, deep->ledger->keys[key]);
        for (size_t at = 0; at < value.size; at += TOKEN_SIZE) {
            unsigned number = ledger_token(deep->ledger, key, value, at);
            if (number != UINT32_MAX)
                buffer_append(&held->numbers, bytes_of(&number, sizeof(number)));
        }
    }
}

/* ---- the files ---- */

struct search {
    struct memory_disk *disk;
    char token[TOKEN_SIZE + 8];
    bool is_found;
};

static bool has_token(struct bytes text, const struct search *search)
{
    for (size_t at = 0; at + TOKEN_SIZE <= text.size; at++)
        if (memcmp(text.data + at, search->token, TOKEN_SIZE) == 0) return true;
    return false;
}

static void search_record(void *context, const struct snapshot_sighting *sighting)
{
    struct search *search = context;
    if (sighting->sight != SNAPSHOT_SEES_RECORD) return;
    const struct snapshot_record *record = sighting->record;
    search->is_found |= has_token(
        record->type == VALUE_JSON ? look_in_document(record->object) : record->text, search);
}

static void search_file(void *context, const char *name)
{
    struct search *search = context;
    if (search->is_found || !bytes_starts_with(bytes_text(name), BYTES("removed-"))) return;
    struct bytes content = memory_disk_content(search->disk, name);
    if (strstr(name, ".aof") != NULL) {
        search->is_found = has_token(content, search);
        return;
    }
    struct keyspace *unused = keyspace_create(&(struct keyspace_options){ .database_count = 32 });
    struct snapshot_reader_options options = { .keyspace = unused,
                                               .visit = search_record,
                                               .visit_context = search };
    struct snapshot_reader *reader = snapshot_reader_create(&options);
    size_t consumed;
    if (snapshot_reader_feed(reader, content, &consumed) || snapshot_reader_end(reader))
        search->is_found = false;
    snapshot_reader_destroy(reader);
    keyspace_destroy(unused);
}

/* ---- the check ---- */

static bool has_said_it_could_not(const struct node *node, uint64_t after_event)
{
    for (size_t i = 0; i < events_count(node->events); i++) {
        const struct event_record *event = events_at(node->events, i);
        if (event->id > after_event && strcmp(event->kind, "given-up-data-dropped") == 0)
            return true;
    }
    return false;
}

static bool is_named_in_record(const struct node *node)
{
    const struct loss_records *records = cluster_all_losses(node->cluster);
    for (uint32_t i = 0; i < records->count; i++)
        for (uint32_t k = 0; k < records->items[i].given_up_count; k++)
            if (node_id_equal(&records->items[i].given_up[k], cluster_peer_id(node->cluster, 0)))
                return true;
    return false;
}

static bool share_an_id(const struct lineage *a, const struct lineage *b)
{
    const char *of_a[] = { a->id, a->former_end > 0 ? a->former_id : a->id };
    for (size_t i = 0; i < COUNT_OF(of_a); i++)
        if (memcmp(of_a[i], b->id, REPL_ID_SIZE) == 0 ||
            memcmp(of_a[i], b->former_id, REPL_ID_SIZE) == 0)
            return true;
    return false;
}

/* A write whose key has moved to another shard is dropped too, but not lost. */
static bool is_lost(struct deep *deep, unsigned primary, const struct write *write,
                    const struct search *search)
{
    unsigned group = write->key / KEYS_A_GROUP;
    return write->state != WRITE_SENT && write->state != WRITE_REFUSED && !write->is_moved &&
           !deep->ledger->was_split[group] && group != deep->ledger->forced_group &&
           look_owner(deep, deep->ledger->slots[group]) == primary &&
           !has_token(look_value(deep, primary, deep->ledger->keys[write->key]), search);
}

static void check_write(struct deep *deep, unsigned who, unsigned primary, unsigned number)
{
    const struct held_writes *held = &deep->rollbacks->nodes[who];
    const struct node *node = deep->nodes[who].node;
    const struct write *write = ledger_write_at(deep->ledger, number);
    struct search search = { .disk = deep_disk(deep, who) };
    snprintf(search.token, sizeof(search.token), TOKEN_FORMAT, number);
    if (has_token(look_value(deep, who, deep->ledger->keys[write->key]), &search)) return;
    if (!is_lost(deep, primary, write, &search)) return;
    enum err err = disk_list(memory_disk_disk(search.disk), ".", search_file, &search);
    ensure(!err);
    COVERAGE_MARK("rollback-is-saved", search.is_found);
    if (search.is_found || has_said_it_could_not(node, held->last_event)) {
        /* After a restart the write may be of the AOF's last batch, which makes no record. */
        bool is_due = node->follow->has_been_primary && node->follow->loaded_offset == 0;
        if (is_due && !cluster_accepts_loss(node->cluster) && !is_named_in_record(node))
            deep_violate(deep, "silent rollback: n%u drops write %u without a record", who, number);
        return;
    }
    /* The shard has changed its replication id twice since, so no node knows the fork. */
    bool is_unknown =
        !share_an_id(&held->lineage, backlog_lineage(deep->nodes[primary].node->backlog));
    if (exempt_if(EXEMPT_UNCONFIRMED_WRITE, is_unknown && write->state != WRITE_CONFIRMED)) return;
    deep_violate(deep, "silent rollback: n%u drops write %u in a full sync from n%u, unsaved", who,
                 number, primary);
}

void rollbacks_after_turn(struct deep *deep, unsigned who)
{
    struct held_writes *held = &deep->rollbacks->nodes[who];
    const struct node *node = deep->nodes[who].node;
    if (held->incarnation == 0 || held->generation == backlog_generation(node->backlog)) return;
    held->incarnation = 0;
    unsigned primary = look_primary_of(deep, who);
    if (primary == DEEP_NOBODY || !deep->nodes[primary].has_loaded) return;
    /* A node that could not keep its old data has dropped them before it has any others. */
    const struct node *synced = offload_has_given_up(node) ? deep->nodes[primary].node : node;
    const struct data_epoch *epoch = &backlog_lineage(synced->backlog)->epoch;
    if (memcmp(epoch->shard_id, held->lineage.epoch.shard_id, NODE_ID_SIZE) != 0) return;
    const unsigned *numbers = (const unsigned *)(const void *)held->numbers.data;
    for (size_t i = 0; i < held->numbers.size / sizeof(*numbers); i++)
        check_write(deep, who, primary, numbers[i]);
}
