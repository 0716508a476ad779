/* The record of a cluster's role in a pair, the rule that changes it, and the slot map that a
 * standby reproduces. */
#include "cluster/consensus/pair.h"

#include "base/memory.h"
#include "base/number.h"
#include "cluster/consensus/shape.h"
#include <inttypes.h>

const char *pair_role_text(enum pair_role role)
{
    static const char *const texts[] = { "none", "active", "yielding", "standby" };
    ensure(role < COUNT_OF(texts));
    return texts[role];
}

/* ---- the record ---- */

void pair_print(const struct pair_record *pair, struct buffer *into)
{
    if (pair->revision == 0) return;
    buffer_printf(into, "%s:%" PRIu64 ":%.40s:%" PRIu64 ":%" PRIu64 ":%u:%s",
                  pair_role_text(pair->role), pair->revision, pair->id.hex, pair->generation,
                  pair->mark, pair->port, pair->host);
}

static struct bytes take_field(struct bytes *text, char separator)
{
    struct bytes field = BYTES("");
    if (text->size > 0) (void)bytes_next_part(text, separator, &field);
    return field;
}

static bool take_up_to(struct bytes *text, char separator, uint64_t max, uint64_t *number)
{
    return number_parse_unsigned(take_field(text, separator), number) && *number <= max;
}

/* The host appears in nodes.conf, INFO and errors, so it has only the characters of names and
 * addresses. */
bool pair_parse_address(struct bytes host, struct bytes port, struct pair_record *pair)
{
    uint64_t number;
    if (!number_parse_unsigned(port, &number) || number == 0 || number > UINT16_MAX) return false;
    if (host.size == 0 || host.size >= sizeof(pair->host)) return false;
    for (size_t i = 0; i < host.size; i++) {
        char lower = (char)(host.data[i] | 0x20);
        if ((lower < 'a' || lower > 'z') &&
            bytes_index_of(BYTES("0123456789.-_:"), host.data[i]) < 0)
            return false;
    }
    pair->port = (uint16_t)number;
    return bytes_to_text(host, pair->host, sizeof(pair->host));
}

bool pair_parse(struct bytes text, struct pair_record *pair)
{
    struct pair_record read = { .role = PAIR_NONE };
    struct bytes role = take_field(&text, ':');
    while (read.role < PAIR_ROLE_COUNT && !bytes_equal(role, bytes_text(pair_role_text(read.role))))
        read.role++;
    if (read.role == PAIR_ROLE_COUNT || !take_up_to(&text, ':', INT64_MAX, &read.revision) ||
        read.revision == 0 || !node_id_parse(take_field(&text, ':'), &read.id) ||
        !take_up_to(&text, ':', INT64_MAX, &read.generation) || read.generation == 0 ||
        !take_up_to(&text, ':', UINT64_MAX, &read.mark))
        return false;
    struct bytes port = take_field(&text, ':');
    if (!pair_parse_address(text, port, &read)) return false;
    *pair = read;
    return true;
}

struct pair_record shared_pair(const struct shared_items *items)
{
    const struct shared_item *item = shared_items_find(items, SHARED_OPTION, BYTES(SHARED_PAIR));
    struct pair_record pair = { .role = PAIR_NONE };
    if (item != NULL) (void)pair_parse(item->value, &pair);
    return pair;
}

bool shared_is_standby(const struct shared_items *items)
{
    const struct shared_item *item = shared_items_find(items, SHARED_OPTION, BYTES(SHARED_PAIR));
    return item != NULL && bytes_starts_with(item->value, BYTES("standby:"));
}

/* ---- the role ---- */

/* If both clusters were promoted to the same generation, their marks break the tie. A standby takes
 * any mark, since an active cluster that was restored from old disks resumes with its old one. */
static bool is_later(const struct pair_record *other, const struct pair_record *own)
{
    if (other->generation != own->generation) return other->generation > own->generation;
    return pair_is_copied(own) ? other->mark > own->mark : other->mark != own->mark;
}

/* Only the standby decides how a switch ends, by one conditional commit. The yielding cluster has
 * no timeout, because the standby may have taken over without its knowledge. */
static enum pair_verdict find_verdict(const struct pair_record *own, const struct pair_facts *facts)
{
    const struct pair_record *other = &facts->other;
    /* A generation near the limit would leave no room for a promotion. */
    bool is_known = node_id_equal(&own->id, &other->id) && other->generation <= INT64_MAX / 2;
    if (own->role == PAIR_NONE) return PAIR_STAYS;
    if (is_known && other->role == PAIR_NONE) return PAIR_ENDS;
    if (is_known && pair_is_copied(other) && is_later(other, own)) return PAIR_FOLLOWS;
    if (own->role != PAIR_STANDBY)
        return is_known && other->generation > own->generation ? PAIR_RESUMES : PAIR_STAYS;
    if (facts->has_all_writes) return PAIR_TAKES_OVER;
    bool is_switching =
        is_known && other->role == PAIR_YIELDING && other->generation == own->generation;
    return is_switching && facts->yielding_ms >= PAIR_SWITCH_MS ? PAIR_CANCELS : PAIR_STAYS;
}

enum pair_verdict pair_decide(const struct pair_record *own, const struct pair_facts *facts,
                              struct pair_record *next)
{
    enum pair_verdict verdict = find_verdict(own, facts);
    *next = *own;
    next->revision += verdict != PAIR_STAYS;
    switch (verdict) {
    case PAIR_STAYS: break;
    case PAIR_ENDS: next->role = PAIR_NONE; break;
    case PAIR_FOLLOWS:
        next->role = PAIR_STANDBY;
        next->generation = facts->other.generation;
        next->mark = facts->other.mark;
        break;
    case PAIR_TAKES_OVER:
        next->role = PAIR_ACTIVE;
        next->generation++;
        next->mark = facts->unused_mark;
        break;
    case PAIR_CANCELS: next->generation++; break;
    case PAIR_RESUMES:
        next->role = PAIR_ACTIVE;
        next->generation = facts->other.generation;
        break;
    }
    ensure(next->generation >= own->generation);
    return verdict;
}

bool pair_is_outdated(const struct pair_record *own, const struct pair_record *other,
                      time_ms yielding_ms, struct pair_record *next)
{
    struct pair_facts facts = { .other = *other, .yielding_ms = yielding_ms };
    enum pair_verdict verdict = pair_decide(own, &facts, next);
    ensure(verdict != PAIR_TAKES_OVER);
    return verdict != PAIR_STAYS && verdict != PAIR_ENDS;
}

/* ---- the slot map ---- */

void pair_slots_print(const uint16_t owners[SLOT_COUNT], struct buffer *into)
{
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (owners[slot] >= SLOT_COUNT) return;
    /* For each owner, its number in the map plus one. */
    uint16_t *numbers = memory_alloc_zero(SLOT_COUNT * sizeof(*numbers));
    uint16_t shard_count = 0;
    for (unsigned first = 0, end = 0; first < SLOT_COUNT; first = end) {
        while (end < SLOT_COUNT && owners[end] == owners[first]) end++;
        if (numbers[owners[first]] == 0) numbers[owners[first]] = ++shard_count;
        buffer_printf(into, "%u:%u,", end - first, numbers[owners[first]] - 1u);
    }
    memory_free(numbers);
}

bool pair_slots_parse(struct bytes text, struct pair_slots *map)
{
    unsigned slot = 0;
    map->shard_count = 0;
    while (text.size > 0) {
        uint64_t count, shard;
        if (!take_up_to(&text, ':', SLOT_COUNT - slot, &count) || count == 0) return false;
        if (!take_up_to(&text, ',', map->shard_count, &shard)) return false;
        if (shard == map->shard_count) map->shard_count++;
        while (count-- > 0) map->shards[slot++] = (uint16_t)shard;
    }
    return slot == SLOT_COUNT && map->shard_count <= SHAPE_SHARDS_MAX;
}

struct pair_slots *shared_pair_slots_create(const struct shared_items *items)
{
    const struct shared_item *item =
        shared_items_find(items, SHARED_OPTION, BYTES(SHARED_PAIR_SLOTS));
    if (item == NULL) return NULL;
    struct pair_slots *map = memory_alloc(sizeof(*map));
    if (pair_slots_parse(item->value, map)) return map;
    memory_free(map);
    return NULL;
}

bool pair_slots_have_shard(const struct pair_slots *map, const struct slot_set *slots)
{
    unsigned next = 0, first, last;
    if (!slot_set_next_range(slots, &next, &first, &last)) return false;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (slot_set_has(slots, slot) != (map->shards[slot] == map->shards[first])) return false;
    return true;
}
