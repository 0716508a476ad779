/* The simulated backup tool (backup.h). It misbehaves on purpose: sometimes it delays its next
 * command, contacts the nodes that were primaries in an earlier attempt, or dies. */
#include "backup.h"

#include "ledger.h"
#include "look.h"
#include "persist/snapshot.h"
#include "resp/read.h"
#include "trace.h"

#define ATTEMPT_MS 2000
#define SLOW_MS    300

enum step { STEP_NONE, STEP_HOLD, STEP_RELEASE, STEP_READ };

struct shard {
    uint64_t wire; /* the backup tool's connection to the node; 0: the node takes no part */
    struct resp_reader *reader;
    time_ms send_ms; /* when to send this node its next backup command; TIME_NEVER: already sent */
    bool is_done;    /* this shard has finished the backup's current step */
    int64_t key_count;
    struct buffer file;
};

/* A write that is missing from a backup, although the backup claims to show all shards at one
 * moment and contains a later write. */
struct gap {
    unsigned missing, later;
    time_ms cut_ms;
};

struct backup_tool {
    enum step step;
    time_ms since_ms;
    node_set asked;
    struct shard shards[DEEP_NODES_MAX];
    /* For each slot, 1 + the number of the node that has claimed it in the current backup attempt;
     * 0: none has. */
    uint8_t named_by[SLOT_COUNT];
    unsigned named_count;
    struct buffer gaps; /* writes found missing from backups since the last check of all data */
};

void backup_tool_create(struct deep *deep)
{
    deep->backup_tool = memory_alloc_zero(sizeof(*deep->backup_tool));
    deep_schedule(deep, 1, DEEP_BACKUP_TURN);
}

static void forget_shards(struct backup_tool *tool)
{
    for (unsigned who = 0; who < DEEP_NODES_MAX; who++) {
        if (tool->shards[who].reader != NULL) resp_reader_destroy(tool->shards[who].reader);
        buffer_fini(&tool->shards[who].file);
        tool->shards[who] = (struct shard){ 0 };
    }
    tool->step = STEP_NONE;
}

void backup_tool_destroy(struct deep *deep)
{
    if (deep->backup_tool == NULL) return;
    forget_shards(deep->backup_tool);
    buffer_fini(&deep->backup_tool->gaps);
    memory_free(deep->backup_tool);
}

static void end_attempt(struct deep *deep)
{
    for (unsigned who = 0; who < DEEP_NODES_MAX; who++) {
        struct wire *wire = wire_find(deep, deep->backup_tool->shards[who].wire);
        if (wire != NULL && wire->ends[0].is_open) wire_close(deep, wire, 0, CLOSE_BY_PEER);
    }
    forget_shards(deep->backup_tool);
}

/* ---- checking a valid cut ---- */

struct check {
    struct deep *deep;
    unsigned who;
    int64_t key_count;
    bool *has; /* whether the backup contains each write, indexed by the write's number */
};

static void see_record(void *context, const struct snapshot_sighting *sighting)
{
    if (sighting->sight != SNAPSHOT_SEES_RECORD) return;
    struct check *check = context;
    const struct ledger *ledger = check->deep->ledger;
    const struct snapshot_record *record = sighting->record;
    struct bytes value =
        record->type == VALUE_JSON ? look_in_document(record->object) : record->text;
    check->key_count++;
    if (check->deep->backup_tool->named_by[record->slot] != check->who + 1)
        deep_violate(check->deep, "wrong snapshot: n%u has a key of another's slot", check->who);
    for (unsigned key = 0; key < KEY_COUNT; key++) {
        if (!bytes_equal(record->key, bytes_text(ledger->keys[key]))) continue;
        for (size_t at = 0; at < value.size; at += TOKEN_SIZE) {
            unsigned number = ledger_token(ledger, key, value, at);
            if (number == UINT32_MAX)
                deep_violate(check->deep, "wrong snapshot: %s is damaged", ledger->keys[key]);
            else
                check->has[number] = true;
        }
    }
}

static void read_file(struct check *check, const struct shard *shard)
{
    struct keyspace *unused = keyspace_create(&(struct keyspace_options){ .database_count = 16 });
    struct snapshot_reader_options options = {
        .keyspace = unused, .visit = see_record, .visit_context = check, .keeps_expired = true
    };
    struct snapshot_reader *reader = snapshot_reader_create(&options);
    size_t consumed;
    check->key_count = 0;
    if (snapshot_reader_feed(reader, buffer_bytes(&shard->file), &consumed) ||
        snapshot_reader_end(reader) || check->key_count != shard->key_count)
        deep_violate(check->deep, "wrong snapshot: that of n%u has %lld of %lld keys", check->who,
                     (long long)check->key_count, (long long)shard->key_count);
    snapshot_reader_destroy(reader);
    keyspace_destroy(unused);
}

static void check_cut(struct deep *deep)
{
    struct backup_tool *tool = deep->backup_tool;
    unsigned count = ledger_write_count(deep->ledger);
    struct check check = { .deep = deep, .has = memory_alloc_zero(count + 1) };
    for (check.who = 0; check.who < DEEP_NODES_MAX; check.who++)
        if (tool->shards[check.who].wire != 0) read_file(&check, &tool->shards[check.who]);
    /* Find the last-sent write that the backup contains. Writes are numbered in the order in which
     * they were sent. */
    unsigned end = count;
    while (end > 0 && !check.has[end - 1]) end--;
    for (unsigned number = 0; number < end; number++) {
        const struct write *write = ledger_write_at(deep->ledger, number);
        if (write->has_partner && check.has[number] != check.has[number + 1])
            deep_violate(deep, "wrong snapshot: it has half of the transaction %u", number);
        if (check.has[number] || write->end == 0 || write->state == WRITE_GONE) continue;
        struct gap gap = { .missing = number, .later = end - 1, .cut_ms = tool->since_ms };
        if (write->acknowledged_ms < ledger_write_at(deep->ledger, gap.later)->sent_ms)
            buffer_append(&tool->gaps, bytes_of(&gap, sizeof(gap)));
    }
    memory_free(check.has);
    deep->ledger->counts.cuts++;
}

void backup_tool_audit(struct deep *deep)
{
    if (deep->backup_tool == NULL) return;
    struct buffer *all = &deep->backup_tool->gaps;
    const struct gap *gaps = (const void *)all->data;
    for (size_t i = 0; i < all->size / sizeof(*gaps); i++)
        if (ledger_write_at(deep->ledger, gaps[i].missing)->state == WRITE_OLD)
            deep_violate(deep, "gap in a cut: that of %lld ms has write %u, but not %u",
                         (long long)(gaps[i].cut_ms - DEEP_START_MS), gaps[i].later,
                         gaps[i].missing);
    buffer_clear(all);
}

/* ---- the steps ---- */

static void begin_step(struct deep *deep, enum step step)
{
    struct backup_tool *tool = deep->backup_tool;
    time_ms spread_ms = prng_chance(&deep->prng, 1, 8) ? SLOW_MS : 10;
    tool->step = step;
    for (unsigned who = 0; who < DEEP_NODES_MAX; who++) {
        if (tool->shards[who].wire == 0) continue;
        tool->shards[who].is_done = false;
        tool->shards[who].send_ms = deep->now_ms + prng_between(&deep->prng, 0, spread_ms);
    }
}

static void begin_attempt(struct deep *deep)
{
    struct backup_tool *tool = deep->backup_tool;
    if (tool->asked == 0 || prng_chance(&deep->prng, 1, 2)) tool->asked = look_owners(deep);
    if (tool->asked == 0) return;
    memset(tool->named_by, 0, sizeof(tool->named_by));
    tool->named_count = 0;
    tool->since_ms = deep->now_ms;
    for (unsigned who = 0; who < deep->node_count; who++) {
        if (!(tool->asked & NODE_BIT(who))) continue;
        tool->shards[who].wire =
            wire_open(deep, DEEP_CLIENT(DEEP_BACKUP_TOOL), 1, deep->nodes[who].ip, 7000)->number;
        tool->shards[who].reader = resp_reader_create(&RESP_LIMITS_DEFAULT);
    }
    deep->ledger->counts.cut_attempts++;
    begin_step(deep, STEP_HOLD);
}

/* Sends the backup requests that are due. Returns false if this attempt at a backup has failed. */
static bool send_due(struct deep *deep)
{
    static const char *const requests[] = { [STEP_HOLD] = "CLUSTER BACKUP-HOLD\r\n",
                                            [STEP_RELEASE] = "CLUSTER BACKUP-RELEASE\r\n",
                                            [STEP_READ] = "CLUSTER BACKUP-READ\r\n" };
    struct backup_tool *tool = deep->backup_tool;
    for (unsigned who = 0; who < DEEP_NODES_MAX; who++) {
        struct shard *shard = &tool->shards[who];
        if (shard->wire == 0 || shard->is_done) continue;
        struct wire *wire = wire_find(deep, shard->wire);
        if (wire == NULL || !wire->ends[0].is_open) return false;
        if (deep->now_ms < shard->send_ms || !wire->ends[1].is_open) continue;
        if (deep->nodes[wire->ends[1].who].membership == FOREIGNER) return false;
        shard->send_ms = TIME_NEVER;
        wire_send(deep, wire, 0, bytes_text(requests[tool->step]));
    }
    return deep->now_ms - tool->since_ms < ATTEMPT_MS && !prng_chance(&deep->prng, 1, 500);
}

void backup_tool_turn(struct deep *deep)
{
    struct backup_tool *tool = deep->backup_tool;
    if (tool->step == STEP_NONE)
        begin_attempt(deep);
    else if (!send_due(deep))
        end_attempt(deep);
    bool rests = tool->step == STEP_NONE;
    deep_schedule(deep, rests ? prng_between(&deep->prng, 1, 400) : 3, DEEP_BACKUP_TURN);
}

static bool take_hold(struct backup_tool *tool, unsigned who, const struct resp_value *reply)
{
    const struct resp_value *ranges = resp_value_find(reply, "slots");
    const struct resp_value *keys = resp_value_find(reply, "keys");
    for (size_t i = 0; i < keys->count; i++) tool->shards[who].key_count += keys->items[i].integer;
    for (size_t i = 0; i < ranges->count; i += 2) {
        for (int64_t slot = ranges->items[i].integer; slot <= ranges->items[i + 1].integer;
             slot++) {
            if (tool->named_by[slot] != 0) return false;
            tool->named_by[slot] = (uint8_t)(who + 1);
            tool->named_count++;
        }
    }
    return true;
}

/* Handles a node's reply to the backup tool. Returns false if this attempt at a backup is over. */
static bool take_reply(struct deep *deep, unsigned who, const struct resp_value *reply)
{
    struct backup_tool *tool = deep->backup_tool;
    struct shard *shard = &tool->shards[who];
    if (reply->type == RESP_ERROR) return false;
    if (tool->step == STEP_HOLD && !take_hold(tool, who, reply)) return false;
    if (tool->step == STEP_READ && reply->items[1].text.size > 0) {
        buffer_append(&shard->file, reply->items[1].text);
        shard->send_ms = deep->now_ms;
        return true;
    }
    shard->is_done = true;
    for (unsigned other = 0; other < DEEP_NODES_MAX; other++)
        if (tool->shards[other].wire != 0 && !tool->shards[other].is_done) return true;
    if (tool->named_count != SLOT_COUNT) return false;
    if (tool->step == STEP_READ) {
        check_cut(deep);
        return false;
    }
    if (tool->step == STEP_RELEASE)
        trace_note(deep, "the cut of %lld ms is valid",
                   (long long)(tool->since_ms - DEEP_START_MS));
    begin_step(deep, tool->step == STEP_HOLD ? STEP_RELEASE : STEP_READ);
    return true;
}

void backup_tool_received(struct deep *deep, const struct deep_event *event)
{
    for (unsigned who = 0; who < DEEP_NODES_MAX; who++) {
        struct shard *shard = &deep->backup_tool->shards[who];
        if (shard->wire != event->wire) continue;
        struct resp_value *reply;
        resp_reader_feed(shard->reader, buffer_bytes(&event->bytes));
        if (resp_reader_next(shard->reader, &reply) != RESP_READY) return;
        if (!take_reply(deep, who, reply)) end_attempt(deep);
        resp_value_destroy(reply);
    }
}
