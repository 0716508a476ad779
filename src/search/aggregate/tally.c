/* The tally marks the matches in a bitmap, and then reads the postings of all tags. Terms stay
 * allocated while the snapshot of the matches is open. */
#include "search/aggregate/tally.h"

#include "base/ensure.h"
#include "base/memory.h"

/* Reading a key costs as much as reading about so many postings, or passing one term. */
#define POSTINGS_PER_KEY 32

struct tag_tally {
    struct aggregation *aggregation;            /* borrowed */
    struct search_matches *matches;             /* borrowed */
    const struct search_dictionary *dictionary; /* borrowed */
    bool is_lowered;                            /* Only for 0.6 */
    struct id_bitmap marked;                    /* its words are owned */
    bool takes_all_ids;  /* of the index, which are then copied in place of the matches */
    size_t copied_count; /* of the words */
    bool has_marked_all;
    uint64_t match_count, tagged_count;

    const struct search_term *term; /* NULL before the first */
    struct postings_cursor cursor;  /* in the term's postings */
    uint64_t next_id;               /* to be looked at there; ID_END: the term is done */
    uint64_t term_count;            /* of the term's matches so far */
};

/* Whether each document's value is exactly the spelling of its one tag. */
static bool has_plain_tags(const struct search_index *index, const struct pipeline_load *load)
{
    if (load->kind != LOAD_INDEXED && load->kind != LOAD_HASH_FIELD) return false;
    if (load->index < 0) return false;
    const struct search_field *field = &index->definition->fields[load->index];
    const struct field_index *tags = &index->fields[load->index];
    if (field->type != FIELD_TAG || (field->flags & FIELD_NOINDEX)) return false;
    return !tags->has_cut_values && (load->is_lowered || !tags->has_other_spellings);
}

/* Whether each id up to the snapshot's last one is a match. That stays so, since a document that
 * dies later keeps its id as a tombstone. No document has to be read then, which is most of the
 * cost. */
static bool matches_all_ids(const struct search_matches *matches)
{
    const struct search_index *index = matches->index;
    const uint8_t *slots = matches->scope.slots;
    if (!plan_matches_all(&matches->plan) || index->expiry_min_ms < matches->scope.wall_ms)
        return false;
    if (index->docs.tombstone_count > 0 || index->docs.dropped_count > 0) return false;
    return slots == NULL ||
           search_index_count_in_slots(index, slots) == table_count(index->docs.by_key);
}

static size_t bitmap_size(const struct id_bitmap *bitmap)
{
    return (bitmap->count + 63) / 64 * sizeof(uint64_t);
}

static void mark(struct tag_tally *tally, uint64_t id)
{
    uint64_t offset = id - tally->marked.first;
    ensure(offset < tally->marked.count);
    tally->marked.words[offset / 64] |= (uint64_t)1 << offset % 64;
    tally->match_count++;
}

struct tag_tally *tag_tally_create(struct aggregation *aggregation, struct search_matches *matches,
                                   const struct search_doc *first)
{
    const struct pipeline_load *load = aggregation_counted_load(aggregation);
    if (load == NULL || !has_plain_tags(matches->index, load)) return NULL;
    const struct search_dictionary *dictionary = &matches->index->fields[load->index].tags;
    struct id_bitmap marked = { .first = first->id - first->id % 64 };
    marked.count = matches->snapshot.last_id - marked.first + 1;
    uint64_t estimate = matches->plan.root->estimate;
    if (marked.count / POSTINGS_PER_KEY + table_count(dictionary->table) > estimate) return NULL;
    if (!workspace_take(aggregation_workspace(aggregation), bitmap_size(&marked))) return NULL;

    marked.words = memory_alloc_zero(bitmap_size(&marked));
    struct tag_tally *tally = memory_alloc(sizeof(*tally));
    *tally = (struct tag_tally){ aggregation,      matches, dictionary,
                                 load->is_lowered, marked,  .next_id = ID_END };
    tally->takes_all_ids = matches_all_ids(matches);
    if (!tally->takes_all_ids) mark(tally, first->id);
    return tally;
}

void tag_tally_destroy(struct tag_tally *tally)
{
    if (tally == NULL) return;
    workspace_give(aggregation_workspace(tally->aggregation), bitmap_size(&tally->marked));
    memory_free(tally->marked.words);
    memory_free(tally);
}

uint64_t tag_tally_match_count(const struct tag_tally *tally)
{
    return tally->match_count;
}

/* Each of these two returns true at the end. */
static bool copy_some(struct tag_tally *tally, int64_t *work)
{
    struct id_bitmap *marked = &tally->marked;
    for (; 64 * tally->copied_count < marked->count; tally->copied_count++) {
        if (*work <= 0) return false;
        *work -= 2;
        uint64_t offset = 64 * tally->copied_count, left = marked->count - offset;
        uint64_t bits = id_trie_bits(&tally->matches->index->docs.ids, marked->first + offset);
        if (left < 64) bits &= ((uint64_t)1 << left) - 1;
        marked->words[tally->copied_count] = bits;
        tally->match_count += (uint64_t)__builtin_popcountll(bits);
    }
    return true;
}

static bool mark_some(struct tag_tally *tally, int64_t *work)
{
    struct search_match match;
    struct search_error error;
    enum match_result result;
    while ((result = matches_next(tally->matches, &match, work, &error)) == MATCH_FOUND) {
        mark(tally, match.doc->id);
        if (*work <= 0) return false;
    }
    if (result == MATCH_FAILED)
        workspace_fail(aggregation_workspace(tally->aggregation), "%s", error.text);
    return result == MATCH_END;
}

/* False: there is none. */
static bool begin_next_term(struct tag_tally *tally, int64_t *work)
{
    struct pair_run run = tally->term == NULL ? pair_tree_first(&tally->dictionary->order)
                                              : dictionary_after(tally->dictionary, tally->term);
    *work -= 15;
    if (run.count == 0) return false;
    tally->term = run.pairs[0].pointer;
    tally->cursor = (struct postings_cursor){ .postings = &tally->term->postings };
    tally->next_id = tally->marked.first;
    tally->term_count = 0;
    return true;
}

/* Counts in the rest of one block. */
static void count_some(struct tag_tally *tally, int64_t *work)
{
    struct postings_cursor *cursor = &tally->cursor;
    postings_seek(cursor, (struct posting){ .id = tally->next_id }, tally->matches->index->version,
                  work);
    tally->term_count += postings_count_bits(cursor, &tally->marked, work);
    bool is_done = cursor->posting.id - tally->marked.first >= tally->marked.count;
    tally->next_id = is_done ? ID_END : cursor->posting.id + 1;
}

static void add_count(struct tag_tally *tally, struct datum value, uint64_t count, int64_t *work)
{
    if (count > 0) aggregation_add_count(tally->aggregation, value, count);
    workspace_end_row(aggregation_workspace(tally->aggregation), work);
}

bool tag_tally_step(struct tag_tally *tally, int64_t *work)
{
    if (!tally->has_marked_all)
        tally->has_marked_all = (tally->takes_all_ids ? copy_some : mark_some)(tally, work);
    while (tally->has_marked_all && *work > 0) {
        if (tally->next_id == ID_END && !begin_next_term(tally, work)) {
            ensure(tally->tagged_count <= tally->match_count);
            add_count(tally, (struct datum){ .kind = DATUM_NULL },
                      tally->match_count - tally->tagged_count, work);
            return true;
        }
        count_some(tally, work);
        if (tally->next_id != ID_END) continue;
        struct bytes value = (tally->is_lowered ? term_text : term_spelling)(tally->term);
        add_count(tally, datum_text(value), tally->term_count, work);
        tally->tagged_count += tally->term_count;
    }
    return false;
}
