/* The encoding of statistics. Both messages are light ones.
 *
 *   header  | RCmb | length 4 | version 2 | 0 0 | c573 | 0 0 |
 *   question  | known event id 8 |
 *   answer  | used 8 | maxmemory 8 | keys 8 | commands 8 | clients 4 | uptime 4 | evicts 1 |
 *           | loading 1 | stream 1 | synced keys 8 | n 4 | problem | n 4 | n x replica |
 *           | n 4 | n x move | details |
 *   details | n 4 | version | errors 8 | command ns 8 | backup 8 | AOF 1 | save points 1 |
 *           | n 4 | events, as in node/core/events_codec.h | page port 2, unless 0 and last |
 *           | standby, or nothing | indexes, or nothing |
 *   indexes | ff | n 4 | shares, as in index_format/share.h |
 *   reads   | fd | served 8 | returned 8 | n 4 | why |
 *   standby | state 1 | has age 1 | age 8 | n 4 | obstacle | n 4 | contact error |
 *   replica | id 40 | lag 8 | age 4 |
 *   move    | target 40 | phase 1 | copied 8 | total 8 | slots 2 | n 4 | n x (first 2, last 2) |
 *
 * Usage has two more messages of the same type. A node of 0.6 drops their question, and so is never
 * sent their answer.
 *
 *   question  | fe |
 *   answer  | fe | amounts | n 4 | n x (kind 1 | db 4 | n 4 | name | amounts) |
 *   amounts | bytes 8 | unevictable bytes 8 | keys 8 | CPU 8 | */
#include "cluster/codec/stats.h"

#include "cluster/codec/cursor.h"

#define HEADER_SIZE 16
/* The constant last 8 bytes of the bus header, after its length field: protocol version and message
 * type. */
#define HEADER_TAIL 0x00010000c5730000
/* Counts are capped at 2^53, up to which JavaScript represents every integer exactly. */
#define COUNT_MAX ((uint64_t)1 << 53)
/* The indexes begin with a byte that no state of a standby has. */
#define INDEXES_MARK 0xff
/* So do the reads, which come last. There are none in a cluster with a node of 0.6. */
#define READS_MARK 0xfd
/* No amount begins with this byte. */
#define USAGE_MARK 0xfe

void move_stats_add_slots(struct move_stats *move, unsigned first, unsigned last)
{
    ensure(first <= last);
    ensure(move->slot_count + (last - first) < SLOT_COUNT);
    move->slot_count = (uint16_t)(move->slot_count + last - first + 1);
    if (move->range_count == STATS_RANGES_MAX) return;
    move->ranges[move->range_count].first = (uint16_t)first;
    move->ranges[move->range_count++].last = (uint16_t)last;
}

/* ---- writing ---- */

static void put_header(struct buffer *into, size_t body_size)
{
    buffer_append_text(into, "RCmb");
    put_number(into, HEADER_SIZE + body_size, 4);
    put_number(into, HEADER_TAIL, 8);
}

void stats_write_question(const struct stats_question *question, struct buffer *into)
{
    put_header(into, 8);
    put_number(into, question->known_event_id, 8);
}

static void put_text(struct buffer *into, struct bytes text)
{
    put_number(into, text.size, 4);
    if (text.size > 0) buffer_append(into, text);
}

static void put_amount(struct buffer *into, uint64_t amount)
{
    put_number(into, MIN(amount, COUNT_MAX), 8);
}

static void put_move(struct buffer *into, const struct move_stats *move)
{
    put_id(into, &move->target);
    put_number(into, move->phase, 1);
    put_amount(into, move->keys_copied);
    put_amount(into, move->keys_total);
    put_number(into, move->slot_count, 2);
    put_number(into, move->range_count, 4);
    for (unsigned i = 0; i < move->range_count; i++) {
        put_number(into, move->ranges[i].first, 2);
        put_number(into, move->ranges[i].last, 2);
    }
}

static void put_details(struct buffer *into, const struct node_details *details)
{
    put_text(into, bytes_text(details->version));
    put_amount(into, details->errors_per_s);
    put_amount(into, details->command_ns);
    put_amount(into, details->last_backup_s);
    put_number(into, details->has_aof, 1);
    put_number(into, details->has_save_points, 1);
}

static void put_standby(struct buffer *into, const struct standby_stats *standby)
{
    put_number(into, standby->state, 1);
    put_number(into, standby->has_age, 1);
    put_amount(into, standby->age_ms);
    put_text(into, bytes_text(standby->obstacle));
    put_text(into, bytes_text(standby->contact_error));
}

static void put_reads(struct buffer *into, const struct read_stats *reads)
{
    put_number(into, READS_MARK, 1);
    put_amount(into, reads->served_per_s);
    put_amount(into, reads->returned_per_s);
    put_text(into, bytes_text(reads->why_returned));
}

void stats_write_answer(const struct node_stats *stats, struct bytes events, struct buffer *into)
{
    struct buffer body = { 0 };
    put_amount(&body, stats->used_bytes);
    put_amount(&body, stats->maxmemory_bytes);
    put_amount(&body, stats->key_count);
    put_amount(&body, stats->commands_per_s);
    put_number(&body, stats->client_count, 4);
    put_number(&body, stats->uptime_s, 4);
    put_number(&body, stats->evicts, 1);
    put_number(&body, stats->is_loading, 1);
    put_number(&body, stats->stream, 1);
    put_amount(&body, stats->synced_key_count);
    put_text(&body, bytes_text(stats->problem));
    put_number(&body, stats->replica_count, 4);
    for (unsigned i = 0; i < stats->replica_count; i++) {
        put_id(&body, &stats->replicas[i].id);
        put_amount(&body, stats->replicas[i].lag_bytes);
        put_number(&body, stats->replicas[i].ack_age_ms, 4);
    }
    put_number(&body, stats->move_count, 4);
    for (unsigned i = 0; i < stats->move_count; i++) put_move(&body, &stats->moves[i]);
    put_details(&body, &stats->details);
    put_text(&body, events);
    bool has_reads = stats->reads.served_per_s > 0 || stats->reads.returned_per_s > 0;
    if (stats->details.page_port != 0 || stats->has_standby || stats->indexes.size > 0 || has_reads)
        put_number(&body, stats->details.page_port, 2);
    if (stats->has_standby) put_standby(&body, &stats->standby);
    if (stats->indexes.size > 0) put_number(&body, INDEXES_MARK, 1);
    if (stats->indexes.size > 0) put_text(&body, stats->indexes);
    if (has_reads) put_reads(&body, &stats->reads);
    put_header(into, body.size);
    buffer_append(into, buffer_bytes(&body));
    buffer_fini(&body);
}

/* ---- reading ---- */

static void take_header(struct cursor *cursor)
{
    size_t size = cursor->left.size;
    bool is_signed = bytes_starts_with(cursor->left, BYTES("RCmb"));
    (void)take(cursor, 4);
    bool is_whole = take_number(cursor, 4) == size;
    if (take_number(cursor, 8) != HEADER_TAIL || !is_signed || !is_whole) cursor->failed = true;
}

enum err stats_read_question(struct bytes message, struct stats_question *question)
{
    struct cursor cursor = { .left = message };
    take_header(&cursor);
    question->known_event_id = take_number(&cursor, 8);
    return cursor_end(&cursor);
}

static uint64_t take_up_to(struct cursor *cursor, size_t size, uint64_t max)
{
    uint64_t value = take_number(cursor, size);
    if (value > max) cursor->failed = true;
    return cursor->failed ? 0 : value;
}

static uint64_t take_amount(struct cursor *cursor)
{
    return take_up_to(cursor, 8, COUNT_MAX);
}

/* Reads a length-prefixed text into `into`. The caller must have zeroed `into`, because no
 * terminator is written. */
static void take_text(struct cursor *cursor, char *into, size_t capacity)
{
    size_t size = take_count(cursor, capacity - 1, 1);
    const char *text = take(cursor, size);
    if (text == NULL) return;
    if (memchr(text, 0, size) != NULL) cursor->failed = true;
    memcpy(into, text, size);
}

static void take_move(struct cursor *cursor, struct move_stats *move)
{
    take_id(cursor, &move->target);
    move->phase = (enum move_phase)take_up_to(cursor, 1, MOVE_PHASE_COUNT - 1);
    move->keys_copied = take_amount(cursor);
    move->keys_total = take_amount(cursor);
    move->slot_count = (uint16_t)take_up_to(cursor, 2, SLOT_COUNT);
    move->range_count = (uint8_t)take_count(cursor, STATS_RANGES_MAX, 4);
    for (unsigned i = 0; i < move->range_count; i++) {
        move->ranges[i].first = (uint16_t)take_number(cursor, 2);
        move->ranges[i].last = (uint16_t)take_up_to(cursor, 2, SLOT_COUNT - 1);
        if (move->ranges[i].first > move->ranges[i].last) cursor->failed = true;
    }
}

static void take_details(struct cursor *cursor, struct node_details *details)
{
    take_text(cursor, details->version, sizeof(details->version));
    details->errors_per_s = take_amount(cursor);
    details->command_ns = take_amount(cursor);
    details->last_backup_s = take_amount(cursor);
    details->has_aof = take_bool(cursor);
    details->has_save_points = take_bool(cursor);
}

static void take_standby(struct cursor *cursor, struct standby_stats *standby)
{
    standby->state = (uint8_t)take_up_to(cursor, 1, STATS_STANDBY_STATES - 1);
    standby->has_age = take_bool(cursor);
    standby->age_ms = take_amount(cursor);
    take_text(cursor, standby->obstacle, sizeof(standby->obstacle));
    take_text(cursor, standby->contact_error, sizeof(standby->contact_error));
}

static struct bytes take_opaque(struct cursor *cursor)
{
    size_t size = take_count(cursor, UINT32_MAX, 1);
    struct bytes text = bytes_of(cursor->left.data, size);
    (void)take(cursor, size);
    return text;
}

static bool is_at(const struct cursor *cursor, uint8_t mark)
{
    return cursor->left.size > 0 && (uint8_t)cursor->left.data[0] == mark;
}

static void take_reads(struct cursor *cursor, struct read_stats *reads)
{
    (void)take(cursor, 1);
    reads->served_per_s = take_amount(cursor);
    reads->returned_per_s = take_amount(cursor);
    take_text(cursor, reads->why_returned, sizeof(reads->why_returned));
    if (reads->served_per_s == 0 && reads->returned_per_s == 0) cursor->failed = true;
}

enum err stats_read_answer(struct bytes message, struct node_stats *stats, struct bytes *events)
{
    struct cursor cursor = { .left = message };
    *stats = (struct node_stats){ 0 };
    take_header(&cursor);
    stats->used_bytes = take_amount(&cursor);
    stats->maxmemory_bytes = take_amount(&cursor);
    stats->key_count = take_amount(&cursor);
    stats->commands_per_s = take_amount(&cursor);
    stats->client_count = (uint32_t)take_number(&cursor, 4);
    stats->uptime_s = (uint32_t)take_number(&cursor, 4);
    stats->evicts = take_bool(&cursor);
    stats->is_loading = take_bool(&cursor);
    stats->stream = (enum stream_phase)take_up_to(&cursor, 1, STREAM_PHASE_COUNT - 1);
    stats->synced_key_count = take_amount(&cursor);
    take_text(&cursor, stats->problem, sizeof(stats->problem));
    stats->replica_count = (uint8_t)take_count(&cursor, STATS_REPLICAS_MAX, NODE_ID_SIZE);
    for (unsigned i = 0; i < stats->replica_count; i++) {
        take_id(&cursor, &stats->replicas[i].id);
        stats->replicas[i].lag_bytes = take_amount(&cursor);
        stats->replicas[i].ack_age_ms = (uint32_t)take_number(&cursor, 4);
    }
    stats->move_count = (uint8_t)take_count(&cursor, STATS_MOVES_MAX, NODE_ID_SIZE);
    for (unsigned i = 0; i < stats->move_count; i++) take_move(&cursor, &stats->moves[i]);
    take_details(&cursor, &stats->details);
    *events = take_opaque(&cursor);
    if (cursor.left.size > 0) {
        stats->details.page_port = (uint16_t)take_number(&cursor, 2);
        if (stats->details.page_port == 0 && cursor.left.size == 0) return ERR_MALFORMED;
    }
    stats->has_standby =
        cursor.left.size > 0 && !is_at(&cursor, INDEXES_MARK) && !is_at(&cursor, READS_MARK);
    if (stats->has_standby) take_standby(&cursor, &stats->standby);
    if (is_at(&cursor, INDEXES_MARK)) {
        (void)take(&cursor, 1);
        stats->indexes = take_opaque(&cursor);
        if (stats->indexes.size == 0) return ERR_MALFORMED;
    }
    if (is_at(&cursor, READS_MARK)) take_reads(&cursor, &stats->reads);
    return cursor_end(&cursor);
}

/* ---- usage ---- */

void stats_write_usage_question(struct buffer *into)
{
    put_header(into, 1);
    put_number(into, USAGE_MARK, 1);
}

static void put_amounts(struct buffer *into, const struct usage_amounts *amounts)
{
    put_amount(into, amounts->bytes);
    put_amount(into, amounts->unevictable_bytes);
    put_amount(into, amounts->key_count);
    put_amount(into, amounts->cpu_us_per_s);
}

void stats_write_usage(const struct usage_report *usage, struct buffer *into)
{
    ensure(usage->count <= STATS_USAGE_ROWS_MAX);
    struct buffer body = { 0 };
    put_number(&body, USAGE_MARK, 1);
    put_amounts(&body, &usage->total);
    put_number(&body, usage->count, 4);
    for (size_t i = 0; i < usage->count; i++) {
        put_number(&body, usage->rows[i].kind, 1);
        put_number(&body, usage->rows[i].db, 4);
        put_text(&body, usage_row_name(&usage->rows[i]));
        put_amounts(&body, &usage->rows[i].amounts);
    }
    put_header(into, body.size);
    buffer_append(into, buffer_bytes(&body));
    buffer_fini(&body);
}

static struct cursor open_usage(struct bytes message)
{
    struct cursor cursor = { .left = message };
    take_header(&cursor);
    if (take_number(&cursor, 1) != USAGE_MARK) cursor.failed = true;
    return cursor;
}

bool stats_is_usage_question(struct bytes message)
{
    struct cursor cursor = open_usage(message);
    return cursor_end(&cursor) == ERR_NONE;
}

static struct usage_amounts take_amounts(struct cursor *cursor)
{
    struct usage_amounts amounts;
    amounts.bytes = take_amount(cursor);
    amounts.unevictable_bytes = take_amount(cursor);
    amounts.key_count = take_amount(cursor);
    amounts.cpu_us_per_s = take_amount(cursor);
    return amounts;
}

enum err stats_read_usage(struct bytes message, struct usage_report *usage)
{
    struct cursor cursor = open_usage(message);
    *usage = (struct usage_report){ .total = take_amounts(&cursor) };
    for (uint32_t count = take_count(&cursor, STATS_USAGE_ROWS_MAX, 1); count > 0; count--) {
        enum usage_kind kind = (enum usage_kind)take_up_to(&cursor, 1, USAGE_KIND_COUNT - 1);
        uint32_t db = (uint32_t)take_number(&cursor, 4);
        struct bytes name = take_opaque(&cursor);
        if (name.size > USAGE_NAME_MAX) cursor.failed = true;
        usage_add_row(usage, kind, db, name, take_amounts(&cursor));
    }
    enum err err = cursor_end(&cursor);
    if (err) usage_fini(usage);
    return err;
}
