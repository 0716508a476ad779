/* Packing occurrences into a block, and reading all of a block or a tail. */
#include "search/index/postings_block.h"

#include "base/ensure.h"
#include "search/index/counted.h"

int block_compare(const void *a, const void *b)
{
    const struct postings_block *left = a, *right = b;
    return (left->bound_place > right->bound_place) - (left->bound_place < right->bound_place);
}

struct pair_run blocks_from(const struct postings *postings, struct posting from)
{
    if (from.place > PLACE_MAX) from = (struct posting){ from.id + 1, 0 };
    struct postings_block sought = { .bound_place = from.place };
    return pair_tree_from(&postings->blocks, block_compare,
                          (struct tree_pair){ .key = from.id, .pointer = &sought });
}

/* ---- Packing ---- */

struct bit_writer {
    uint8_t *at;
    uint64_t word;
    unsigned used; /* bits of `word` */
};

/* It clears up to eight bytes beyond what it has written. */
static inline void put_bits(struct bit_writer *writer, uint64_t value, unsigned bits)
{
    writer->word |= value << writer->used;
    uint64_t word = htole64(writer->word);
    memcpy(writer->at, &word, sizeof(word));
    writer->used += bits;
    writer->at += writer->used / 8;
    writer->word >>= writer->used & ~7u;
    writer->used %= 8;
}

static void pack(struct packed into, const uint32_t *values, size_t count)
{
    struct bit_writer writer = { (uint8_t *)(uintptr_t)into.data };
    for (size_t i = 0; into.bits > 0 && i < count; i++) put_bits(&writer, values[i], into.bits);
}

static uint8_t width_of(uint64_t bits)
{
    return bits == 0 ? 0 : (uint8_t)(64 - __builtin_clzll(bits));
}

static uint8_t width_of_all(const uint32_t *values, size_t count)
{
    uint32_t bits = 0;
    for (size_t i = 0; i < count; i++) bits |= values[i];
    return width_of(bits);
}

struct block_entries {
    uint32_t gaps[BATCH_MAX], counts[BATCH_MAX], fields[BATCH_MAX];
};

/* Fills in the entries and the header. False: there are too many. */
static bool find_entries(const struct posting *items, size_t count, struct block_entries *entries,
                         struct postings_block *header)
{
    uint16_t starts[BLOCK_OCCURRENCES_MAX + 1];
    size_t entry_count = 1;
    uint64_t places = items[0].place;
    starts[0] = 0;
    for (size_t i = 1; i < count; i++) {
        starts[entry_count] = (uint16_t)i;
        entry_count += ((items[i].id ^ items[i - 1].id) |
                        place_field(items[i].place ^ items[i - 1].place)) != 0;
        places |= items[i].place;
    }
    if (entry_count > BATCH_MAX) return false;
    starts[entry_count] = (uint16_t)count;

    unsigned first_field = place_field(items[0].place);
    uint64_t id = items[0].id;
    size_t doc_count = 1;
    for (size_t i = 0; i < entry_count; i++) {
        struct posting first = items[starts[i]];
        entries->gaps[i] = (uint32_t)(first.id - id);
        entries->counts[i] = (uint32_t)(starts[i + 1] - starts[i] - 1);
        entries->fields[i] = place_field(first.place);
        first_field = MIN(first_field, entries->fields[i]);
        doc_count += first.id != id;
        id = first.id;
    }
    for (size_t i = 0; i < entry_count; i++) entries->fields[i] -= first_field;
    *header = (struct postings_block){ .first_id = items[0].id,
                                       .has_repeats = doc_count < entry_count,
                                       .first_field = first_field,
                                       .occurrence_count = (uint16_t)count,
                                       .entry_count = (uint16_t)entry_count,
                                       .gap_bits = width_of_all(entries->gaps, entry_count),
                                       .count_bits = width_of_all(entries->counts, entry_count),
                                       .field_bits = width_of_all(entries->fields, entry_count),
                                       .position_bits = width_of(place_position(places)) };
    return true;
}

struct postings_block *block_create(const struct posting *items, size_t count, uint64_t bound_place,
                                    size_t *bytes)
{
    ensure(count > 0);
    struct block_entries entries;
    struct postings_block header;
    if (count > BLOCK_OCCURRENCES_MAX || items[count - 1].id - items[0].id >= BATCH_SPAN ||
        !find_entries(items, count, &entries, &header))
        return NULL;
    size_t size =
        packed_size(count, header.position_bits) +
        packed_size(header.entry_count, header.field_bits + header.count_bits + header.gap_bits);
    size = (size + alignof(struct postings_block) - 1) & ~(alignof(struct postings_block) - 1);
    header.data_size = size;
    header.bound_place = bound_place;

    uint8_t *data = memset(counted_alloc(bytes, size + sizeof(header)), 0, size);
    struct postings_block *block = (void *)(data + size);
    *block = header;
    struct packed fields = block_fields(block), counts = block_counts(block),
                  gaps = block_gaps(block);
    /* Each array is written after those before it, which run over into it. */
    struct bit_writer writer = { data };
    for (size_t i = 0; header.position_bits > 0 && i < count; i++)
        put_bits(&writer, place_position(items[i].place), header.position_bits);
    pack(fields, entries.fields, header.entry_count);
    pack(counts, entries.counts, header.entry_count);
    pack(gaps, entries.gaps, header.entry_count);
    *block = header;
    return block;
}

void block_destroy(void *pointer, size_t *bytes)
{
    struct postings_block *block = pointer;
    counted_free(bytes, (uint8_t *)pointer - block->data_size, block->data_size + sizeof(*block));
}

/* ---- Reading ---- */

size_t block_read(const struct postings_block *block, struct posting *items)
{
    struct packed gaps = block_gaps(block), counts = block_counts(block);
    struct packed fields = block_fields(block), positions = block_positions(block);
    uint64_t id = block->first_id;
    size_t count = 0;
    for (size_t entry = 0; entry < block->entry_count; entry++) {
        id += packed_at(gaps, entry);
        unsigned field = block->first_field + (unsigned)packed_at(fields, entry);
        for (size_t end = count + packed_at(counts, entry) + 1; count < end; count++)
            items[count] = (struct posting){ id, place_of(packed_at(positions, count), field) };
    }
    ensure(count == block->occurrence_count);
    return count;
}

size_t tail_read(const struct postings *postings, struct posting *items)
{
    uint64_t id = 0;
    unsigned field = 0;
    size_t count = 0;
    bool has_places = postings->has_places;
    for (const uint8_t *at = postings_tail(postings), *end = at + postings->tail_size; at < end;) {
        tail_read_head(&at, &id, &field);
        items[count++] = (struct posting){ id, place_of(has_places ? varint_read(&at) : 0, field) };
    }
    return count;
}
