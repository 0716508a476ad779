/* The checker of linearizability (linear.h). */
#include "linear.h"

#include "look.h"
#include "trace.h"
#include <stdarg.h>
#include <stdio.h>

struct queue {
    size_t popped;       /* the total bytes of the elements that are known to have left the queue */
    size_t pops;         /* pop commands that have removed an element, or still may */
    struct buffer taken; /* a flag byte per queue element; set once a pop has returned it */
};

struct linear {
    struct buffer shown[KEY_COUNT];
    struct queue queues[GROUP_COUNT];
    bool is_excused[GROUP_COUNT];
};

void linear_create(struct deep *deep)
{
    deep->linear = memory_alloc_zero(sizeof(*deep->linear));
}

void linear_destroy(struct deep *deep)
{
    struct linear *linear = deep->linear;
    if (linear == NULL) return;
    for (unsigned key = 0; key < KEY_COUNT; key++) buffer_fini(&linear->shown[key]);
    for (unsigned group = 0; group < GROUP_COUNT; group++)
        buffer_fini(&linear->queues[group].taken);
    memory_free(linear);
}

struct linear_floor linear_floor(const struct deep *deep, unsigned group)
{
    struct linear_floor floor = { .popped = deep->linear->queues[group].popped };
    for (unsigned i = 0; i < KEYS_A_GROUP; i++)
        floor.sizes[i] = deep->linear->shown[group * KEYS_A_GROUP + i].size;
    return floor;
}

bool linear_is_held(const struct deep *deep, unsigned key, struct bytes copy, size_t compared_max)
{
    if (deep->linear->is_excused[key / KEYS_A_GROUP]) return true;
    struct bytes shown = linear_shown(deep, key);
    if (copy.size < shown.size) return false;
    for (size_t at = shown.size - MIN(shown.size, compared_max); at < shown.size; at++)
        if (shown.data[at] != 0 && shown.data[at] != copy.data[at]) return false;
    return true;
}

struct bytes linear_shown(const struct deep *deep, unsigned key)
{
    return buffer_bytes(&deep->linear->shown[key]);
}

/* ---- values ---- */

__attribute__((format(printf, 3, 4))) static void refute(struct deep *deep,
                                                         const struct linear_reply *reply,
                                                         const char *format, ...)
{
    char text[200];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    deep_violate(deep, "not linearizable: %s at n%u, asked at %lld ms: %s",
                 deep->ledger->keys[reply->key], reply->who,
                 (long long)(reply->sent_ms - DEEP_START_MS), text);
}

static bool is_checked(const struct deep *deep, const struct linear_reply *reply)
{
    return !deep->linear->is_excused[reply->key / KEYS_A_GROUP];
}

static size_t floor_of(const struct linear_reply *reply)
{
    return reply->floor.sizes[reply->key % KEYS_A_GROUP];
}

static void extend_with_zeros(struct buffer *buffer, size_t size)
{
    while (buffer->size < size) buffer_append_byte(buffer, 0);
}

/* Records that a reply has `token`, the unique text of one write, at byte `at` of the key's value,
 * and checks that against other replies. */
static void show(struct deep *deep, const struct linear_reply *reply, struct bytes token, size_t at)
{
    struct buffer *shown = &deep->linear->shown[reply->key];
    extend_with_zeros(shown, at + TOKEN_SIZE);
    unsigned number = ledger_token(deep->ledger, reply->key, token, 0);
    if (number == UINT32_MAX || at % TOKEN_SIZE != 0) {
        refute(deep, reply, "byte %zu has what nobody wrote there", at);
        return;
    }
    if (memcmp(shown->data + at, token.data, TOKEN_SIZE) == 0) return;
    struct write *write = ledger_write_at(deep->ledger, number);
    if (shown->data[at] != 0)
        refute(deep, reply, "write %u is at byte %zu, where another reply had write %.6s", number,
               at, shown->data + at);
    else if (at < write->floor)
        refute(deep, reply, "write %u is at byte %zu, but was sent after a reply had shown %zu",
               number, at, write->floor);
    else if (write->is_shown)
        refute(deep, reply, "write %u is at byte %zu, and also at another", number, at);
    write->is_shown = true;
    memcpy(shown->data + at, token.data, TOKEN_SIZE);
}

static void show_write(struct deep *deep, const struct linear_reply *reply, unsigned number,
                       size_t end)
{
    char token[16];
    snprintf(token, sizeof(token), TOKEN_FORMAT, number);
    if (end < TOKEN_SIZE)
        refute(deep, reply, "write %u leaves %zu bytes", number, end);
    else
        show(deep, reply, bytes_text(token), end - TOKEN_SIZE);
}

void linear_read(struct deep *deep, const struct linear_reply *reply, struct bytes value)
{
    deep->ledger->counts.sync_replies += is_checked(deep, reply);
    if (!is_checked(deep, reply)) return;
    if (value.size < floor_of(reply))
        refute(deep, reply, "it has %zu bytes, but an earlier reply had shown %zu", value.size,
               floor_of(reply));
    struct bytes shown = linear_shown(deep, reply->key);
    size_t same = 0;
    while (same < MIN(shown.size, value.size) && shown.data[same] == value.data[same]) same++;
    for (size_t at = same - same % TOKEN_SIZE; at < value.size; at += TOKEN_SIZE)
        show(deep, reply, bytes_from(value, at), at);
}

/* Returns a checksum of the transactions and scripts whose writes are in `value`. Each of them
 * writes to a pair of keys, so both keys give the same checksum if no write is missing. */
static uint64_t sum_of_pairs(const struct ledger *ledger, unsigned key, struct bytes value)
{
    uint64_t sum = 0;
    for (size_t at = 0; at < value.size; at += TOKEN_SIZE) {
        unsigned number = ledger_token(ledger, key, value, at);
        if (number == UINT32_MAX) continue;
        if (ledger_write_at(ledger, number)->has_partner) sum += number + 1;
        if (number > 0 && ledger_write_at(ledger, number - 1)->has_partner) sum += number;
    }
    return sum;
}

void linear_read_pair(struct deep *deep, const struct linear_reply *reply, struct bytes first,
                      struct bytes second)
{
    struct linear_reply other = *reply;
    other.key ^= 1;
    linear_read(deep, reply, first);
    linear_read(deep, &other, second);
    if (sum_of_pairs(deep->ledger, reply->key, first) !=
        sum_of_pairs(deep->ledger, other.key, second))
        refute(deep, reply, "it shows half a transaction or script");
}

void linear_wrote(struct deep *deep, const struct linear_reply *reply, unsigned number, size_t end)
{
    deep->ledger->counts.sync_replies += is_checked(deep, reply);
    if (!is_checked(deep, reply)) return;
    if (end <= floor_of(reply))
        refute(deep, reply, "write %u leaves %zu bytes, but an earlier reply had shown %zu", number,
               end, floor_of(reply));
    show_write(deep, reply, number, end);
}

/* ---- queues ---- */

void linear_pop_sent(struct deep *deep, unsigned group)
{
    deep->linear->queues[group].pops++;
}

void linear_pop_refused(struct deep *deep, unsigned group)
{
    ensure(deep->linear->queues[group].pops > 0);
    deep->linear->queues[group].pops--;
}

/* Records a reply that shows how far a queue has been popped. A separate key logs all pushed
 * elements, and `end` is a byte offset in that log. Reports a violation if more elements have left
 * the queue than there were pops. */
static void show_popped(struct deep *deep, const struct linear_reply *reply, size_t end)
{
    struct queue *queue = &deep->linear->queues[reply->key / KEYS_A_GROUP];
    deep->ledger->counts.sync_replies++;
    queue->popped = MAX(queue->popped, end);
    if (queue->popped / TOKEN_SIZE > queue->pops)
        refute(deep, reply, "%zu elements have left its queue by at most %zu pops",
               queue->popped / TOKEN_SIZE, queue->pops);
}

void linear_popped(struct deep *deep, const struct linear_reply *reply, unsigned number, size_t end)
{
    if (!is_checked(deep, reply)) return;
    struct buffer *taken = &deep->linear->queues[reply->key / KEYS_A_GROUP].taken;
    show_write(deep, reply, number, end);
    extend_with_zeros(taken, end / TOKEN_SIZE + 1);
    if (end <= reply->floor.popped || taken->data[end / TOKEN_SIZE])
        refute(deep, reply, "element %u is popped, but another reply had shown it gone", number);
    taken->data[end / TOKEN_SIZE] = true;
    show_popped(deep, reply, end);
}

void linear_found_empty(struct deep *deep, const struct linear_reply *reply)
{
    linear_pop_refused(deep, reply->key / KEYS_A_GROUP);
    if (is_checked(deep, reply))
        show_popped(deep, reply, MAX(floor_of(reply), reply->floor.popped));
}

/* ---- periods ---- */

void linear_excuse(struct deep *deep, unsigned group, enum exemption why)
{
    if (deep->linear == NULL || deep->linear->is_excused[group]) return;
    if (group == 0 || !deep->linear->is_excused[group - 1])
        trace_note(deep, "no promise for slot %u, and maybe later ones: %s",
                   deep->ledger->slots[group], exemption_name(why));
    exempt(why);
    deep->linear->is_excused[group] = true;
}

bool linear_is_excused(const struct deep *deep, unsigned group)
{
    return deep->linear->is_excused[group];
}

static void begin_anew(struct deep *deep, unsigned group)
{
    struct linear *linear = deep->linear;
    deep->ledger->counts.sync_excuses++;
    linear->is_excused[group] = false;
    linear->queues[group].popped = 0;
    buffer_clear(&linear->queues[group].taken);
    for (unsigned i = 0; i < KEYS_A_GROUP; i++)
        buffer_clear(&linear->shown[group * KEYS_A_GROUP + i]);
    for (unsigned number = 0; number < ledger_write_count(deep->ledger); number++) {
        struct write *write = ledger_write_at(deep->ledger, number);
        if (write->key / KEYS_A_GROUP != group) continue;
        write->floor = 0;
        write->is_shown = false;
    }
}

static void audit_queue(struct deep *deep, const struct linear_reply *reply)
{
    struct queue *queue = &deep->linear->queues[reply->key / KEYS_A_GROUP];
    const char *log = deep->ledger->keys[reply->key];
    size_t pushed = look_value(deep, reply->who, log).size / TOKEN_SIZE;
    char name[32];
    snprintf(name, sizeof(name), QUEUE_FORMAT, log);
    size_t gone = pushed - look_list_length(deep, reply->who, name);
    if (is_checked(deep, reply) && (gone < queue->popped / TOKEN_SIZE || gone > queue->pops))
        refute(deep, reply, "in the end %zu elements have left its queue, not %zu to %zu", gone,
               queue->popped / TOKEN_SIZE, queue->pops);
    /* The number of successful pops is now exact, since unanswered pops can no longer run. */
    queue->pops = gone;
}

void linear_audit(struct deep *deep)
{
    for (unsigned key = 0; key < KEY_COUNT; key++) {
        unsigned group = key / KEYS_A_GROUP;
        struct linear_reply reply = { .key = key,
                                      .who = look_owner(deep, deep->ledger->slots[group]),
                                      .sent_ms = deep->now_ms };
        struct bytes value = look_value(deep, reply.who, deep->ledger->keys[key]);
        if (!linear_is_held(deep, key, value, SIZE_MAX))
            refute(deep, &reply, "in the end its %zu bytes lack some of the %zu that were shown",
                   value.size, linear_shown(deep, key).size);
        if (key % KEYS_A_GROUP == LOG_KEY) audit_queue(deep, &reply);
    }
    for (unsigned group = 0; group < GROUP_COUNT; group++)
        if (deep->linear->is_excused[group]) begin_anew(deep, group);
}
