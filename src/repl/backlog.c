/* The stream's bytes in a chain of counted blocks, and the ids and offsets that name them.
 *
 * While the stream is started there is always a last block, so a cursor always has one to stand
 * in. Blocks leave at the front once the rest still fills the size limit, but never past a block
 * that a cursor pins: a replica that still loads keeps what it will need. Outputs hold references,
 * not pins: a block that they still send may leave the chain and is freed by the last of them.
 *
 * A record that is much longer than the size limit is not copied whole: one block links the buffer
 * that it was built in. Only its end, as long as the limit, goes into ordinary blocks. So the
 * linked block leaves as soon as the cursors have passed it. Linked whole, a value of 512 MB would
 * stay until later writes had filled the backlog. */
#include "repl/backlog.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "base/number.h"
#include "base/number_list.h"
#include "base/prng.h"
#include "base/shared_buffer.h"

/* Small at first, because a node with little traffic should stay cheap; at most 64 KiB, so that a
 * slice is worth its system call and the limit is kept with a precision of one part in sixteen.
 * The head is in it: a little more would take the allocator's next size, a quarter for nothing. */
#define BLOCK_SIZE_MIN (4 * KIB)
#define BLOCK_SIZE_MAX (64 * KIB)

struct backlog_block {
    struct shared shared; /* one reference is the chain's */
    struct backlog_block *next;
    int64_t first; /* offset of data[0] */
    uint32_t pins; /* cursors standing here */
    size_t size;
    size_t capacity;
    struct shared_buffer *linked; /* one reference, if its first bytes stand in for `data` */
    char data[];
};

struct backlog {
    struct lineage lineage;
    struct backlog_block *head; /* owned, as is the chain; NULL while not started */
    struct backlog_block *tail;
    size_t size_max;
    size_t held;
    size_t memory;
    size_t excess; /* of it, beyond size_max: kept for replicas, and told to memory_waits */
    uint64_t generation;
    struct prng prng;
    bool is_logged;
    bool is_replicated; /* another node may share this history; not so if only a log started it */
    bool is_idle;
    struct number_list gaps; /* from, to, from, to ... */
    size_t gaps_taken;
    struct backlog_gap left_out; /* the latest run of bytes of backlog_leave_out, on replicas too */
};

static size_t block_memory(const struct backlog_block *block)
{
    return sizeof(*block) +
           (block->linked != NULL ? block->linked->buffer.capacity : block->capacity);
}

static struct bytes block_bytes(const struct backlog_block *block, size_t at, size_t size)
{
    return bytes_of((block->linked != NULL ? block->linked->buffer.data : block->data) + at, size);
}

static void block_release(struct shared *shared)
{
    struct backlog_block *block = CONTAINER_OF(shared, struct backlog_block, shared);
    ensure(block->pins == 0);
    shared_freed(shared, MEMORY_STREAM, block_memory(block));
    if (block->linked != NULL) shared_drop(&block->linked->shared);
    memory_free(block);
}

static void memory_change(struct backlog *backlog, int64_t change)
{
    backlog->memory += (size_t)change;
    size_t excess = backlog->memory;
    if (!backlog->is_idle) excess -= MIN(excess, backlog->size_max);
    memory_waits_now(MEMORY_STREAM, &backlog->excess, excess);
}

/* How many of the stream's last bytes are kept. A stream that only the AOF has used needs none once
 * the AOF is off. It must go on counting all the same: its id and offset prove at the next start
 * that a later snapshot continues the AOF. */
static size_t size_kept(const struct backlog *backlog)
{
    return backlog->is_replicated || backlog->is_logged ? backlog->size_max : BACKLOG_SIZE_MIN;
}

/* A new last block of `size` bytes, its head included. */
static struct backlog_block *block_add_sized(struct backlog *backlog, size_t size)
{
    struct backlog_block *block = memory_alloc(size);
    *block = (struct backlog_block){ .shared = { .references = 1, .release = block_release },
                                     .first = backlog->lineage.offset + 1,
                                     .capacity = size - sizeof(*block) };
    if (backlog->tail == NULL)
        backlog->head = block;
    else
        backlog->tail->next = block;
    backlog->tail = block;
    memory_change(backlog, (int64_t)size);
    return block;
}

static void block_add(struct backlog *backlog)
{
    size_t size = MIN(backlog->held, size_kept(backlog) / 16);
    block_add_sized(backlog, memory_class(MIN(MAX(size, BLOCK_SIZE_MIN), BLOCK_SIZE_MAX)));
}

/* A new last block, full with the first `size` bytes of the record. */
static void block_add_linked(struct backlog *backlog, struct shared_buffer *record, size_t size)
{
    struct backlog_block *block = block_add_sized(backlog, sizeof(*block));
    shared_hold(&record->shared);
    block->linked = record;
    block->size = block->capacity = size;
    memory_change(backlog, (int64_t)record->buffer.capacity);
    backlog->held += size;
    backlog->lineage.offset += (int64_t)size;
}

/* The first block leaves the chain. */
static void block_unlink_first(struct backlog *backlog)
{
    struct backlog_block *block = backlog->head;
    ensure(block != NULL);
    ensure(backlog->held >= block->size);
    backlog->head = block->next;
    if (backlog->head == NULL) backlog->tail = NULL;
    backlog->held -= block->size;
    memory_change(backlog, -(int64_t)block_memory(block));
    block->next = NULL;
    shared_leave(&block->shared, MEMORY_STREAM, block_memory(block));
}

static void backlog_trim(struct backlog *backlog)
{
    while (backlog->head != backlog->tail && backlog->head->pins == 0 &&
           backlog->held - backlog->head->size >= size_kept(backlog))
        block_unlink_first(backlog);
}

static void backlog_drop_all(struct backlog *backlog)
{
    while (backlog->head != NULL) block_unlink_first(backlog);
    ensure(backlog->held == 0);
    ensure(backlog->memory == 0);
    backlog->generation++;
    backlog->left_out = (struct backlog_gap){ 0 };
}

static void lineage_forget_former(struct lineage *lineage)
{
    memset(lineage->former_id, '0', REPL_ID_SIZE);
    lineage->former_end = -1;
}

static void lineage_forget_redis(struct lineage *lineage)
{
    lineage->is_of_redis = false;
    lineage->redis_offset = 0;
}

struct backlog *backlog_create(size_t size_max, uint64_t seed)
{
    struct backlog *backlog = memory_alloc_zero(sizeof(*backlog));
    backlog->size_max = MAX(size_max, BACKLOG_SIZE_MIN);
    prng_init(&backlog->prng, seed);
    prng_hex(&backlog->prng, backlog->lineage.id, REPL_ID_SIZE);
    lineage_forget_former(&backlog->lineage);
    backlog->lineage.db = BACKLOG_DB_UNKNOWN;
    return backlog;
}

void backlog_destroy(struct backlog *backlog)
{
    if (backlog == NULL) return;
    backlog_drop_all(backlog);
    number_list_fini(&backlog->gaps);
    memory_free(backlog);
}

void backlog_resize(struct backlog *backlog, size_t size_max)
{
    backlog->size_max = MAX(size_max, BACKLOG_SIZE_MIN);
    memory_change(backlog, 0);
    backlog_trim(backlog);
}

const struct lineage *backlog_lineage(const struct backlog *backlog)
{
    return &backlog->lineage;
}

bool backlog_is_started(const struct backlog *backlog)
{
    ensure((backlog->head == NULL) == (backlog->tail == NULL));
    return backlog->tail != NULL;
}

void backlog_start(struct backlog *backlog)
{
    backlog->is_replicated = true;
    if (!backlog_is_started(backlog)) block_add(backlog);
}

void backlog_stop(struct backlog *backlog)
{
    backlog_drop_all(backlog);
    backlog->is_replicated = false;
    lineage_forget_redis(&backlog->lineage);
    prng_hex(&backlog->prng, backlog->lineage.id, REPL_ID_SIZE);
    lineage_forget_former(&backlog->lineage);
    backlog->lineage.db = BACKLOG_DB_UNKNOWN;
}

/* ---- identity ---- */

static void lineage_shift(struct lineage *lineage)
{
    memcpy(lineage->former_id, lineage->id, REPL_ID_SIZE);
    lineage->former_end = lineage->offset + 1;
    lineage->former_db = lineage->db;
}

void backlog_fork_id(struct backlog *backlog)
{
    lineage_shift(&backlog->lineage);
    prng_hex(&backlog->prng, backlog->lineage.id, REPL_ID_SIZE);
    backlog->lineage.db = BACKLOG_DB_UNKNOWN;
}

/* Stored in files, so it never changes. A random id begins like this once in 2^64 times. */
static const char diverged_prefix[] = "dddddddddddddddd";

void backlog_diverge(struct backlog *backlog)
{
    if (backlog_has_diverged(backlog)) return;
    int db = backlog->lineage.db; /* the primary's stream goes on, without a SELECT */
    backlog_fork_id(backlog);
    memcpy(backlog->lineage.id, diverged_prefix, sizeof(diverged_prefix) - 1);
    backlog->lineage.db = db;
}

bool backlog_id_has_diverged(const char id[REPL_ID_SIZE])
{
    return memcmp(id, diverged_prefix, sizeof(diverged_prefix) - 1) == 0;
}

bool backlog_has_diverged(const struct backlog *backlog)
{
    return backlog_id_has_diverged(backlog->lineage.id);
}

void backlog_unfork_id(struct backlog *backlog)
{
    struct lineage *lineage = &backlog->lineage;
    if (lineage->former_end != lineage->offset + 1) return;
    memcpy(lineage->id, lineage->former_id, REPL_ID_SIZE);
    lineage_forget_former(lineage);
}

void backlog_adopt_id(struct backlog *backlog, const char *id)
{
    if (memcmp(backlog->lineage.id, id, REPL_ID_SIZE) == 0) return;
    lineage_shift(&backlog->lineage);
    memcpy(backlog->lineage.id, id, REPL_ID_SIZE);
}

void backlog_restart(struct backlog *backlog, const char *id, int64_t offset, int db)
{
    ensure(offset >= 0);
    backlog_drop_all(backlog);
    memcpy(backlog->lineage.id, id, REPL_ID_SIZE);
    lineage_forget_former(&backlog->lineage);
    lineage_forget_redis(&backlog->lineage);
    backlog->lineage.offset = offset;
    backlog->lineage.db = db;
    backlog_start(backlog);
}

void backlog_set_epoch(struct backlog *backlog, const struct data_epoch *epoch)
{
    backlog->lineage.epoch = *epoch;
}

void backlog_set_heartbeat(struct backlog *backlog, const struct pair_heartbeat *heartbeat)
{
    backlog->lineage.heartbeat = *heartbeat;
}

uint64_t backlog_generation(const struct backlog *backlog)
{
    return backlog->generation;
}

/* ---- a history that Redis has written ---- */

void backlog_note_redis_data(struct backlog *backlog)
{
    backlog->lineage.is_of_redis = true;
}

void backlog_note_redis_write(struct backlog *backlog)
{
    backlog->lineage.is_of_redis = true;
    backlog->lineage.redis_offset = backlog->lineage.offset + 1;
}

void backlog_end_redis(struct backlog *backlog)
{
    backlog->lineage.is_of_redis = false;
    backlog->lineage.redis_offset = backlog->lineage.offset;
}

/* ---- appending ---- */

/* Copies into the tail and into new blocks behind it. */
static void backlog_write(struct backlog *backlog, struct bytes bytes)
{
    while (bytes.size > 0) {
        struct backlog_block *tail = backlog->tail;
        if (tail->size == tail->capacity) {
            block_add(backlog);
            tail = backlog->tail;
        }
        size_t part = MIN(bytes.size, tail->capacity - tail->size);
        memcpy(tail->data + tail->size, bytes.data, part);
        tail->size += part;
        backlog->held += part;
        backlog->lineage.offset += (int64_t)part;
        bytes = bytes_from(bytes, part);
    }
}

/* "*3\r\n" and "$11\r\n". */
static void backlog_write_head(struct backlog *backlog, char type, size_t count)
{
    char head[NUMBER_TEXT_MAX + 3];
    head[0] = type;
    size_t size = 1 + number_print_unsigned(count, head + 1);
    head[size++] = '\r';
    head[size++] = '\n';
    backlog_write(backlog, bytes_of(head, size));
}

static void backlog_write_bulk(struct backlog *backlog, struct bytes value)
{
    backlog_write_head(backlog, '$', value.size);
    backlog_write(backlog, value);
    backlog_write(backlog, BYTES("\r\n"));
}

static void backlog_write_select(struct backlog *backlog, int db)
{
    if (db == BACKLOG_DB_ANY || db == backlog->lineage.db) return;
    ensure(db >= 0);
    char text[NUMBER_TEXT_MAX];
    size_t size = number_print(db, text);
    backlog_write(backlog, BYTES("*2\r\n$6\r\nSELECT\r\n"));
    backlog_write_bulk(backlog, bytes_of(text, size));
    backlog->lineage.db = db;
}

/* The head of a bulk string: "$", digits, line end; with the line end behind the value. */
#define BULK_EXTRA (NUMBER_TEXT_MAX + 5)

static char *print_head(char *at, char type, size_t count)
{
    *at++ = type;
    if (count < 10)
        *at++ = (char)('0' + count);
    else
        at += number_print_unsigned(count, at);
    *at++ = '\r';
    *at++ = '\n';
    return at;
}

/* The usual case: all of the command surely fits into the last block. */
static bool append_in_place(struct backlog *backlog, size_t argc, const struct bytes *argv)
{
    struct backlog_block *tail = backlog->tail;
    size_t room = tail->capacity - tail->size;
    size_t bound = BULK_EXTRA * (argc + 1);
    if (argc > tail->capacity / BULK_EXTRA) return false;
    for (size_t i = 0; i < argc && bound <= room; i++) bound += MIN(argv[i].size, room);
    if (bound > room) return false;

    char *start = tail->data + tail->size;
    char *at = print_head(start, '*', argc);
    for (size_t i = 0; i < argc; i++) {
        at = print_head(at, '$', argv[i].size);
        if (argv[i].size > 0) memcpy(at, argv[i].data, argv[i].size);
        at += argv[i].size;
        *at++ = '\r';
        *at++ = '\n';
    }
    size_t size = (size_t)(at - start);
    ensure(size <= room);
    tail->size += size;
    backlog->held += size;
    backlog->lineage.offset += (int64_t)size;
    return true;
}

void backlog_append_command(struct backlog *backlog, int db, size_t argc, const struct bytes *argv)
{
    ensure(argc > 0);
    if (!backlog_is_started(backlog)) return;
    backlog_write_select(backlog, db);
    if (append_in_place(backlog, argc, argv)) return;
    backlog_write_head(backlog, '*', argc);
    for (size_t i = 0; i < argc; i++) backlog_write_bulk(backlog, argv[i]);
    backlog_trim(backlog);
}

void backlog_append_record(struct backlog *backlog, int db, struct bytes record)
{
    if (!backlog_is_started(backlog)) return;
    backlog_write_select(backlog, db);
    backlog_write(backlog, record);
    backlog_trim(backlog);
}

void backlog_append_shared(struct backlog *backlog, int db, struct shared_buffer *record)
{
    if (!backlog_is_started(backlog)) return;
    struct bytes bytes = buffer_bytes(&record->buffer);
    size_t linked_size = bytes.size - MIN(bytes.size, size_kept(backlog));
    /* A slow replica keeps the whole buffer, but its output limit counts only the linked part. */
    if (record->buffer.capacity - linked_size > linked_size / 4) linked_size = 0;
    backlog_write_select(backlog, db);
    if (linked_size > 0) block_add_linked(backlog, record, linked_size);
    backlog_write(backlog, bytes_from(bytes, linked_size));
    backlog_trim(backlog);
}

void backlog_append_control(struct backlog *backlog, size_t argc, const struct bytes *argv)
{
    int64_t before = backlog->lineage.offset;
    backlog_append_command(backlog, BACKLOG_DB_ANY, argc, argv);
    backlog_leave_out(backlog, (size_t)(backlog->lineage.offset - before));
}

int64_t backlog_written_offset(const struct backlog *backlog)
{
    int64_t offset = backlog->lineage.offset;
    return backlog->left_out.to == offset ? backlog->left_out.from : offset;
}

void backlog_forget_db(struct backlog *backlog)
{
    backlog->lineage.db = BACKLOG_DB_UNKNOWN;
}

void backlog_append_applied(struct backlog *backlog, struct bytes bytes, int db)
{
    ensure(backlog_is_started(backlog));
    /* Trimmed on the way, or a large value would be held once more only to be dropped. */
    for (; bytes.size > BLOCK_SIZE_MAX; bytes = bytes_from(bytes, BLOCK_SIZE_MAX)) {
        backlog_write(backlog, bytes_of(bytes.data, BLOCK_SIZE_MAX));
        backlog_trim(backlog);
    }
    backlog_write(backlog, bytes);
    backlog->lineage.db = db;
    backlog_trim(backlog);
}

/* ---- reading ---- */

int64_t backlog_first_offset(const struct backlog *backlog)
{
    if (backlog->head == NULL) return backlog->lineage.offset + 1;
    ensure(backlog->head->first == backlog->lineage.offset + 1 - (int64_t)backlog->held);
    return backlog->head->first;
}

size_t backlog_held(const struct backlog *backlog)
{
    return backlog->held;
}

size_t backlog_size_max(const struct backlog *backlog)
{
    return backlog->size_max;
}

size_t backlog_memory(const struct backlog *backlog)
{
    return backlog->memory;
}

enum backlog_verdict backlog_check(const struct backlog *backlog, struct bytes id, int64_t offset)
{
    const struct lineage *lineage = &backlog->lineage;
    bool is_former = bytes_equal_nocase(id, bytes_of(lineage->former_id, REPL_ID_SIZE)) &&
                     lineage->former_end >= 0;

    if (!backlog_is_started(backlog)) return BACKLOG_NOT_STARTED;
    if (!bytes_equal_nocase(id, bytes_of(lineage->id, REPL_ID_SIZE))) {
        if (!is_former) return BACKLOG_ID_UNKNOWN;
        if (offset > lineage->former_end) return BACKLOG_OFFSET_OF_ANOTHER_HISTORY;
    }
    if (offset < backlog_first_offset(backlog)) return BACKLOG_OFFSET_GONE;
    if (offset > lineage->offset + 1) return BACKLOG_OFFSET_AHEAD;
    return BACKLOG_CONTINUES;
}

const char *backlog_verdict_text(enum backlog_verdict verdict)
{
    switch (verdict) {
    case BACKLOG_CONTINUES: return "continues";
    case BACKLOG_NOT_STARTED: return "this node has no replication backlog";
    case BACKLOG_ID_UNKNOWN: return "its replication ID is unknown here";
    case BACKLOG_OFFSET_OF_ANOTHER_HISTORY:
        return "its offset is beyond the end of the secondary replication ID";
    case BACKLOG_OFFSET_GONE:
        return "its offset is no longer in the backlog (see repl-backlog-size)";
    case BACKLOG_OFFSET_AHEAD: return "its offset is ahead of this node's";
    }
    ensure_unreachable();
}

static void cursor_move(struct backlog_cursor *cursor, struct backlog_block *block, size_t at)
{
    if (cursor->block != block) {
        block->pins++;
        shared_hold(&block->shared);
        if (cursor->block != NULL) {
            ensure(cursor->block->pins > 0);
            cursor->block->pins--;
            shared_drop(&cursor->block->shared);
        }
        cursor->block = block;
    }
    cursor->at = at;
}

void backlog_cursor_set(struct backlog *backlog, struct backlog_cursor *cursor, int64_t offset)
{
    ensure(backlog_is_started(backlog));
    ensure(cursor->block == NULL);
    ensure(offset + 1 >= backlog_first_offset(backlog));
    ensure(offset <= backlog->lineage.offset);

    struct backlog_block *block = backlog->head;
    while (block->next != NULL && block->next->first <= offset + 1) block = block->next;
    cursor_move(cursor, block, (size_t)(offset + 1 - block->first));
    cursor->offset = offset;
    cursor->generation = backlog->generation;
}

void backlog_cursor_clear(struct backlog *backlog, struct backlog_cursor *cursor)
{
    if (cursor->block != NULL) {
        ensure(cursor->block->pins > 0);
        cursor->block->pins--;
        shared_drop(&cursor->block->shared);
    }
    *cursor = (struct backlog_cursor){ 0 };
    backlog_trim(backlog);
}

struct bytes backlog_cursor_read(struct backlog *backlog, struct backlog_cursor *cursor)
{
    /* A linked block comes in parts, so that its reader can spread the work over turns. */
    int64_t until = MIN(backlog->lineage.offset, cursor->offset + (int64_t)BLOCK_SIZE_MAX);
    struct shared *shared;
    return backlog_cursor_next(backlog, cursor, until, &shared);
}

size_t backlog_cursor_hand_out(struct backlog *backlog, struct backlog_cursor *cursor,
                               struct output *output)
{
    ensure(cursor->block != NULL);
    ensure(cursor->generation == backlog->generation);

    size_t total = 0;
    for (;;) {
        struct backlog_block *block = cursor->block;
        ensure(cursor->at <= block->size);
        size_t size = block->size - cursor->at;
        output_append_shared(output, &block->shared, block_bytes(block, cursor->at, size));
        total += size;
        if (block->next == NULL) {
            cursor->at = block->size;
            break;
        }
        cursor_move(cursor, block->next, 0);
    }
    cursor->offset += (int64_t)total;
    ensure(cursor->offset == backlog->lineage.offset);
    backlog_trim(backlog);
    return total;
}

struct bytes backlog_cursor_next(struct backlog *backlog, struct backlog_cursor *cursor,
                                 int64_t offset, struct shared **shared)
{
    ensure(cursor->generation == backlog->generation);
    ensure(cursor->offset < offset && offset <= backlog->lineage.offset);
    if (cursor->at == cursor->block->size) {
        cursor_move(cursor, cursor->block->next, 0);
        backlog_trim(backlog);
    }
    struct backlog_block *block = cursor->block;
    size_t size = MIN(block->size - cursor->at, (size_t)(offset - cursor->offset));
    struct bytes bytes = block_bytes(block, cursor->at, size);
    cursor->at += size;
    cursor->offset += (int64_t)size;
    *shared = &block->shared;
    return bytes;
}

/* ---- for the append log ---- */

void backlog_set_logged(struct backlog *backlog, bool is_logged)
{
    if (is_logged && !backlog_is_started(backlog)) block_add(backlog);
    backlog->is_logged = is_logged;
    backlog->gaps.count = backlog->gaps_taken = 0;
    backlog_trim(backlog);
}

bool backlog_is_logged(const struct backlog *backlog)
{
    return backlog->is_logged;
}

void backlog_set_idle(struct backlog *backlog, bool is_idle)
{
    backlog->is_idle = is_idle;
    memory_change(backlog, 0);
}

size_t backlog_growth_left(const struct backlog *backlog, size_t size_max)
{
    size_t held = backlog_is_started(backlog) && !backlog->is_idle ? backlog_held(backlog) : 0;
    size_max = MIN(size_max, backlog->size_max);
    return size_max - MIN(size_max, held);
}

void backlog_leave_out(struct backlog *backlog, size_t size)
{
    int64_t from = backlog->lineage.offset - (int64_t)size;
    if (backlog->left_out.to != from) backlog->left_out.from = from;
    backlog->left_out.to = backlog->lineage.offset;
    if (!backlog->is_logged) return;
    ensure((int64_t)size <= backlog->lineage.offset);
    number_list_add(&backlog->gaps, (uint64_t)backlog->lineage.offset - size);
    number_list_add(&backlog->gaps, (uint64_t)backlog->lineage.offset);
}

bool backlog_take_gap(struct backlog *backlog, struct backlog_gap *gap)
{
    if (backlog->gaps_taken == backlog->gaps.count) {
        backlog->gaps.count = backlog->gaps_taken = 0;
        return false;
    }
    gap->from = (int64_t)backlog->gaps.items[backlog->gaps_taken++];
    gap->to = (int64_t)backlog->gaps.items[backlog->gaps_taken++];
    return true;
}
