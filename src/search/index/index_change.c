/* Comparing the entries of two records, field by field. An *entry* is a pair of a field's tree of
 * numbers, or a pair whose pointer is a tag's term. */
#include "search/index/index_change.h"

#include "base/ensure.h"
#include "search/index/index_terms.h"
#include "search/words.h"
#include <math.h>

/* Each byte of a value can end a tag. */
#define ENTRIES_MAX TAG_VALUE_SIZE_MAX
static_assert(CHANGED_NUMBERS_MAX <= ENTRIES_MAX, "a field's numbers are entries");

/* A tag that comes or goes has a block packed anew, which costs as much as appending so many
 * occurrences. A new document costs as much as so many such tags, besides its occurrences. */
#define OCCURRENCES_PER_TAG 6
#define TAGS_PER_DOCUMENT   6

struct entries {
    struct tree_pair items[ENTRIES_MAX];
    size_t count;
};

/* One field of one document. */
struct field_change {
    const struct search_index *index;
    struct search_index *changed; /* the same, if tags may be added to it; otherwise NULL */
    uint32_t field;
    uint64_t id;
    int64_t *work;
};

static size_t find_entry(const struct entries *entries, struct tree_pair entry)
{
    size_t at = 0;
    while (at < entries->count &&
           (entries->items[at].key != entry.key || entries->items[at].number != entry.number))
        at++;
    return at;
}

static void add_entry(struct entries *entries, struct tree_pair entry)
{
    if (find_entry(entries, entry) < entries->count) return;
    ensure(entries->count < ENTRIES_MAX);
    entries->items[entries->count++] = entry;
}

static void list_tags(struct field_change change, const struct tag_pieces *pieces,
                      struct entries *entries)
{
    const struct search_field *field = &change.index->definition->fields[change.field];
    const struct search_dictionary *tags = &change.index->fields[change.field].tags;
    struct buffer tag = { 0 };
    for (size_t i = 0; i < pieces->count; i++) {
        struct bytes rest = pieces->items[i];
        while (words_next_tag(field->separator, field->flags & FIELD_CASESENSITIVE, &rest, &tag)) {
            struct bytes text = buffer_bytes(&tag);
            if (!index_takes_tag(field, text)) continue;
            struct search_term *term =
                change.changed != NULL
                    ? index_find_or_add_tag(change.changed, change.field, text, change.work)
                    : dictionary_find(tags, dictionary_hash(tags, text), text);
            ensure(term != NULL);
            add_entry(entries, (struct tree_pair){ .pointer = term });
        }
    }
    buffer_fini(&tag);
}

/* False: the field's value is one that never changes in place. */
static bool list_entries(struct field_change change, struct doc_numbers numbers,
                         struct entries *entries)
{
    entries->count = 0;
    *change.work -= 5;
    if (change.index->definition->fields[change.field].type == FIELD_TAG) {
        struct tag_pieces pieces;
        if (!doc_columns_read_tags(&change.index->docs.columns, numbers, change.field, &pieces))
            return false;
        list_tags(change, &pieces, entries);
        return true;
    }
    struct numeric number;
    for (size_t count = 0; !isnan((number = doc_numbers_next(&numbers, change.field)).real);) {
        if (++count > CHANGED_NUMBERS_MAX) return false;
        add_entry(entries, index_number_pair(number, change.id));
    }
    return true;
}

/* Takes from both up to the next indexed field in which they differ, and leaves its numbers in
 * `own`. False: there is none. */
static bool next_difference(struct field_change *change, struct doc_numbers rests[2],
                            struct doc_numbers own[2])
{
    for (;;) {
        change->field = MIN(doc_numbers_field(rests[0]), doc_numbers_field(rests[1]));
        if (change->field >= DOC_SCORE_FIELD) return false;
        for (size_t i = 0; i < 2; i++) own[i] = doc_numbers_take(&rests[i], change->field);
        if (!doc_numbers_equal(own[0], own[1]) &&
            !(change->index->definition->fields[change->field].flags & FIELD_NOINDEX))
            return true;
    }
}

static void insert_entry(struct search_index *index, struct field_change change,
                         struct tree_pair entry)
{
    struct field_index *field = &index->fields[change.field];
    bool is_tag = index->definition->fields[change.field].type == FIELD_TAG;
    index->record_count +=
        is_tag ? postings_set(&((struct search_term *)entry.pointer)->postings, change.id, true,
                              &index->record_bytes)
               : pair_tree_insert(&field->numbers, NULL, entry, &index->record_bytes);
    index->version += is_tag;
    *change.work -= is_tag ? 100 : 40;
}

static void remove_entry(struct search_index *index, struct field_change change,
                         struct tree_pair entry)
{
    struct field_index *field = &index->fields[change.field];
    index->record_count--;
    if (index->definition->fields[change.field].type != FIELD_TAG) {
        pair_tree_remove(&field->numbers, NULL, entry, &index->record_bytes);
        *change.work -= 40;
        return;
    }
    struct search_term *term = entry.pointer;
    bool was_there = postings_set(&term->postings, change.id, false, &index->record_bytes);
    ensure(was_there);
    index->version++;
    *change.work -= 100;
    if (term->postings.count == 0 && term != index->sweep.term)
        index_retire_term(index, &field->tags, term);
}

static void subtract_entries(struct field_change change, struct entries *entries,
                             const struct search_doc *doc)
{
    struct entries others;
    list_entries(change, doc_numbers_of(doc), &others);
    for (size_t i = 0; i < others.count; i++) {
        size_t at = find_entry(entries, others.items[i]);
        if (at < entries->count) entries->items[at] = entries->items[--entries->count];
    }
}

void index_free_version(struct search_index *index, struct search_doc *version, int64_t *work)
{
    struct doc_table *docs = &index->docs;
    const struct search_doc *newest = doc_pages_doc(&docs->columns.pages, version->id);
    struct field_change change = { index, .id = version->id, .work = work };
    struct doc_numbers rests[] = { doc_numbers_of(version), doc_numbers_of(newest) }, own[2];
    while (next_difference(&change, rests, own)) {
        struct entries entries;
        list_entries(change, own[0], &entries);
        subtract_entries(change, &entries, newest);
        for (const struct search_doc *other = doc_table_next_version(docs, change.id, 0);
             other != NULL && other->id == change.id && entries.count > 0;
             other = doc_table_next_version(docs, change.id, other->death))
            subtract_entries(change, &entries, other);
        for (size_t i = 0; i < entries.count; i++) remove_entry(index, change, entries.items[i]);
    }
    doc_table_free_version(docs, version);
    *work -= 20;
}

static size_t count_lacking(const struct tag_ordinals *from, const struct tag_ordinals *in)
{
    size_t count = 0;
    for (size_t i = 0; i < from->count; i++) {
        size_t at = 0;
        while (at < in->count && in->items[at] != from->items[i]) at++;
        count += at == in->count;
    }
    return count;
}

bool index_change_is_cheap(const struct search_index *index, const struct search_doc *old,
                           const struct doc_facts *facts)
{
    struct field_change change = { index };
    struct doc_numbers rests[] = { doc_numbers_of(old), facts->numbers }, own[2];
    size_t count = 0;
    while (next_difference(&change, rests, own)) {
        if (doc_columns_tags(&index->docs.columns, change.field) == NULL) continue;
        struct tag_ordinals before, after;
        doc_columns_read_ordinals(own[0], change.field, &before);
        doc_columns_read_ordinals(own[1], change.field, &after);
        count += count_lacking(&before, &after) + count_lacking(&after, &before);
    }
    return count <= TAGS_PER_DOCUMENT + doc_record_count(old) / OCCURRENCES_PER_TAG;
}

void index_change(struct search_index *index, struct search_doc *old, struct doc_facts *facts,
                  int64_t *work)
{
    struct doc_table *docs = &index->docs;
    struct doc_numbers rests[] = { doc_numbers_of(old), facts->numbers }, own[2];
    if (doc_numbers_equal(rests[0], rests[1]) && doc_expiry_ms(old) == facts->expiry_ms) {
        doc_columns_release(&docs->columns, facts->numbers, &docs->bytes);
        return;
    }
    facts->size = doc_size_of(old);
    facts->record_count = doc_record_count(old);
    struct field_change change = { index, index, .id = old->id, .work = work };
    while (next_difference(&change, rests, own)) {
        struct entries before, after;
        bool may_change =
            list_entries(change, own[0], &before) && list_entries(change, own[1], &after);
        ensure(may_change);
        for (size_t i = 0; i < after.count; i++)
            if (find_entry(&before, after.items[i]) == before.count)
                insert_entry(index, change, after.items[i]);
        facts->record_count += after.count - before.count;
        index->fields[change.field].changed_at = docs->last_snapshot;
    }
    *work -= 20;
    if (doc_table_change(docs, facts, old)) index_free_version(index, old, work);
}

/* ---- For scans ---- */

static bool saw_entry(struct field_change change, const struct doc_snapshot *snapshot,
                      struct tree_pair entry)
{
    const struct search_doc *doc = doc_table_doc(&change.index->docs, snapshot, change.id);
    ensure(doc != NULL);
    struct entries entries;
    return !list_entries(change, doc_numbers_of(doc), &entries) ||
           find_entry(&entries, entry) < entries.count;
}

uint32_t index_keep_tagged(const struct search_index *index, const struct doc_snapshot *snapshot,
                           uint32_t field, const struct search_term *tag, struct id_batch batch,
                           uint8_t *places, uint32_t count, int64_t *work)
{
    struct tree_pair entry = { .pointer = (void *)(uintptr_t)tag };
    uint32_t kept = 0;
    uint64_t changed_id = 0;
    for (uint32_t i = 0; i < count; i++) {
        uint64_t id = batch_id(batch, places[i]);
        if (changed_id < id) {
            const struct search_doc *version = doc_table_next_version(&index->docs, id, 0);
            changed_id = version == NULL ? ID_END : version->id;
        }
        places[kept] = places[i];
        kept += changed_id > id ||
                saw_entry((struct field_change){ index, NULL, field, id, work }, snapshot, entry);
    }
    return kept;
}

bool index_saw_number(const struct search_index *index, const struct doc_snapshot *snapshot,
                      uint32_t field, struct tree_pair pair, int64_t *work)
{
    uint64_t id = index_id_of_pair(pair);
    const struct search_doc *version = doc_table_next_version(&index->docs, id, 0);
    *work -= 2;
    return version == NULL || version->id != id ||
           saw_entry((struct field_change){ index, NULL, field, id, work }, snapshot, pair);
}
