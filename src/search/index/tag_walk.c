/* Walking a field's dictionary of tags.
 *
 * The dictionary alone would not do: it keeps a tag until a sweep has found it dead, and has those
 * of expired keys and of other shards' slots. So each tag needs one document that counts. Terms
 * stay allocated while the snapshot is open, so the walk keeps pointers and no copies. */
#include "search/index/tag_walk.h"

#include "base/ensure.h"
#include "base/error_text.h"
#include "base/memory.h"
#include "search/arguments.h"
#include "search/index/matches.h"

struct tag_walk {
    const struct search_index *index;           /* borrowed */
    const struct search_dictionary *dictionary; /* borrowed */
    struct search_scope scope;
    struct doc_snapshot snapshot;
    const struct search_term *term; /* NULL before the first */
    struct postings_cursor cursor;  /* in the term's postings */
    uint64_t next_id;               /* to be looked at there; ID_END: the term is done */
    struct buffer found;            /* pointers to terms */
};

struct tag_walk *tag_walk_create(struct search_index *index, uint32_t field,
                                 const struct search_scope *scope)
{
    ensure(index->definition->fields[field].type == FIELD_TAG);
    struct tag_walk *walk = memory_alloc(sizeof(*walk));
    *walk = (struct tag_walk){
        .index = index, .dictionary = &index->fields[field].tags, .scope = *scope, .next_id = ID_END
    };
    doc_table_begin_snapshot(&index->docs, &walk->snapshot);
    index->last_scan_ms = MAX(index->last_scan_ms, scope->wall_ms);
    return walk;
}

void tag_walk_destroy(struct tag_walk *walk)
{
    if (walk == NULL) return;
    doc_table_end_snapshot(&walk->snapshot);
    buffer_fini(&walk->found);
    memory_free(walk);
}

/* False: there is none. */
static bool begin_next_term(struct tag_walk *walk, int64_t *work)
{
    struct pair_run run = walk->term == NULL ? pair_tree_first(&walk->dictionary->order)
                                             : dictionary_after(walk->dictionary, walk->term);
    *work -= 15;
    if (run.count == 0) return false;
    walk->term = run.pairs[0].pointer;
    walk->cursor = (struct postings_cursor){ .postings = &walk->term->postings };
    walk->next_id = 1;
    return true;
}

/* Looks at the term's next document, and returns whether that counts. */
static bool next_doc_counts(struct tag_walk *walk, int64_t *work)
{
    const struct doc_table *docs = &walk->index->docs;
    postings_seek(&walk->cursor, (struct posting){ .id = walk->next_id }, walk->index->version,
                  work);
    uint64_t id = walk->cursor.posting.id;
    walk->next_id = id > walk->snapshot.last_id ? ID_END : id + 1;
    *work -= 8;
    void *const *cell = walk->next_id == ID_END ? NULL : id_trie_find(&docs->ids, id);
    return cell != NULL && doc_table_sees(docs, &walk->snapshot, *cell) &&
           scope_has(&walk->scope, *cell);
}

enum scan_state tag_walk_step(struct tag_walk *walk, int64_t *work, struct search_error *error)
{
    do {
        if (walk->next_id == ID_END && !begin_next_term(walk, work)) return SCAN_DONE;
        if (!next_doc_counts(walk, work)) continue;
        if (tag_walk_count(walk) == SEARCH_ROWS_MAX) {
            search_fail(error, "%s", error_too_many_tags);
            return SCAN_FAILED;
        }
        buffer_append(&walk->found, bytes_of((const char *)&walk->term, sizeof(void *)));
        walk->next_id = ID_END;
    } while (*work > 0);
    return SCAN_MORE;
}

size_t tag_walk_count(const struct tag_walk *walk)
{
    return walk->found.size / sizeof(void *);
}

struct bytes tag_walk_at(const struct tag_walk *walk, size_t index)
{
    ensure(index < tag_walk_count(walk));
    return term_text(((const struct search_term *const *)(const void *)walk->found.data)[index]);
}
