/* The index of a large JSON object: a hash table from each member's name to the run (piece of the
 * object's text) that holds the member.
 *
 * The table stores only the hashes of the names, so a member costs one entry of eight bytes. */
#include "base/ensure.h"
#include "base/memory.h"
#include "types/json/internal.h"
#include "types/vacate.h"

#define SLOTS_MIN 16

struct slot {
    uint32_t hash;
    uint32_t id;
};

struct json_index {
    struct hash_key key;
    struct slot *slots; /* owned; a hash table with linear probing, at most three quarters full */
    uint32_t mask;
    uint32_t count;
};

static size_t slots_size(const struct json_index *index)
{
    return ((size_t)index->mask + 1) * sizeof(struct slot);
}

struct json_index *json_index_create(const struct hash_key *key)
{
    struct json_index *index = memory_alloc(sizeof(*index));
    *index = (struct json_index){ .key = *key, .mask = SLOTS_MIN - 1 };
    index->slots = memory_alloc_zero(slots_size(index));
    return index;
}

void json_index_destroy(struct json_index *index)
{
    memory_free(index->slots);
    memory_free(index);
}

struct json_index *json_index_copy(const struct json_index *index)
{
    struct json_index *copy = memory_alloc(sizeof(*copy));
    *copy = *index;
    copy->slots = memcpy(memory_alloc(slots_size(index)), index->slots, slots_size(index));
    return copy;
}

size_t json_index_memory(const struct json_index *index)
{
    /* Nothing is added for the allocator's rounding: the size of the hash table's array is a power
     * of two, which is allocated exactly. */
    return sizeof(*index) + slots_size(index);
}

struct json_index *json_index_vacate(struct json_index *index, struct vacate *vacate)
{
    index->slots = vacate_block(vacate, index->slots);
    return vacate_block(vacate, index);
}

/* ---- Slots ---- */

static void slot_put(struct json_index *index, struct slot slot)
{
    uint32_t at = slot.hash & index->mask;
    while (index->slots[at].id != NO_RUN) at = (at + 1) & index->mask;
    index->slots[at] = slot;
}

static void resize(struct json_index *index, uint32_t mask)
{
    struct json_index old = *index;
    index->mask = mask;
    index->slots = memory_alloc_zero(slots_size(index));
    for (uint32_t i = 0; i <= old.mask; i++)
        if (old.slots[i].id != NO_RUN) slot_put(index, old.slots[i]);
    memory_free(old.slots);
}

static void slot_add(struct json_index *index, struct slot slot)
{
    if (++index->count > index->mask / 4 * 3) resize(index, 2 * index->mask + 1);
    slot_put(index, slot);
}

/* Removes an entry from the hash table. Later entries move into the hole, unless that would put
 * them before the position that they hash to. */
static void slot_remove(struct json_index *index, struct slot slot)
{
    struct slot *slots = index->slots;
    uint32_t mask = index->mask;
    uint32_t hole = slot.hash & mask;
    for (; slots[hole].id != slot.id || slots[hole].hash != slot.hash; hole = (hole + 1) & mask)
        ensure(slots[hole].id != NO_RUN);
    for (uint32_t at = (hole + 1) & mask; slots[at].id != NO_RUN; at = (at + 1) & mask) {
        if (((at - slots[at].hash) & mask) < ((at - hole) & mask)) continue;
        slots[hole] = slots[at];
        hole = at;
    }
    slots[hole].id = NO_RUN;
    index->count--;
}

/* Halves the index's hash table while it is less than 5/16 full. A table that has just doubled is
 * 6/16 full, so the number of edits between two resizes is proportional to the table's size. */
void json_index_shrink(struct json_index *index)
{
    uint32_t mask = index->mask;
    while (mask >= SLOTS_MIN && index->count < mask / 16 * 5) mask /= 2;
    if (mask != index->mask) resize(index, mask);
}

/* ---- Runs ---- */

static void for_each_name(struct json_index *index, const struct json_run *run, uint32_t id,
                          void (*visit)(struct json_index *index, struct slot slot))
{
    const char *at = run->text;
    const char *end = at + run->text_size;
    for (uint32_t left = run->count; left > 0; left--) {
        const char *colon = json_skip(at, end);
        uint64_t hash = hash_bytes(&index->key, bytes_of(at, (size_t)(colon - at)));
        visit(index, (struct slot){ (uint32_t)hash, id });
        if (left > 1) at = json_skip(colon + 1, end) + 1;
    }
}

void json_index_add(struct json_index *index, const struct json_run *run, uint32_t id)
{
    for_each_name(index, run, id, slot_add);
}

void json_index_remove(struct json_index *index, const struct json_run *run, uint32_t id)
{
    for_each_name(index, run, id, slot_remove);
}

void json_index_renumber(struct json_index *index, const uint32_t *new_ids)
{
    ensure(new_ids[NO_RUN] == NO_RUN);
    for (uint32_t i = 0; i <= index->mask; i++) index->slots[i].id = new_ids[index->slots[i].id];
}

struct json_probe json_index_probe(const struct json_index *index, struct bytes name)
{
    uint32_t hash = (uint32_t)hash_bytes(&index->key, name);
    return (struct json_probe){ .hash = hash, .slot = hash };
}

bool json_index_next(const struct json_index *index, struct json_probe *probe, uint32_t *id)
{
    for (;;) {
        struct slot slot = index->slots[probe->slot++ & index->mask];
        if (slot.id == NO_RUN) return false;
        if (slot.hash != probe->hash) continue;
        *id = slot.id;
        return true;
    }
}
