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
#include "search/index/materialize.h"

struct tag_walk {
    struct iterator_context context; /* its cursor is in the term's postings */
    struct query_node node;          /* stands for the field */
    struct doc_snapshot snapshot;
    struct doc_filter filter;
    const struct search_term *term; /* NULL before the first */
    bool is_in_term;
    struct buffer found; /* pointers to terms */
};

struct tag_walk *tag_walk_create(struct search_index *index, uint32_t field,
                                 const struct search_scope *scope)
{
    ensure(index->definition->fields[field].type == FIELD_TAG);
    struct tag_walk *walk = memory_alloc(sizeof(*walk));
    *walk = (struct tag_walk){
        .context = { index, &walk->snapshot, { index->loops, &index->version } },
        .node = { .kind = QUERY_TAG, .field = field },
        .filter = doc_table_filter(&index->docs, scope->wall_ms, scope->slots),
    };
    doc_table_begin_snapshot(&index->docs, &walk->snapshot);
    return walk;
}

void tag_walk_destroy(struct tag_walk *walk)
{
    if (walk == NULL) return;
    doc_table_end_snapshot(&walk->snapshot);
    arena_fini(&walk->context.reader.arena);
    buffer_fini(&walk->found);
    memory_free(walk);
}

/* False: there is none. */
static bool begin_next_term(struct tag_walk *walk, int64_t *work)
{
    const struct search_dictionary *tags = &walk->context.index->fields[walk->node.field].tags;
    struct pair_run run =
        walk->term == NULL ? pair_tree_first(&tags->order) : dictionary_after(tags, walk->term);
    *work -= 15;
    if (run.count == 0) return false;
    walk->term = run.pairs[0].pointer;
    postings_cursor_reuse(&walk->context.materialize.cursor, &walk->term->postings);
    walk->context.materialize.from = (struct posting){ .id = 1 };
    return true;
}

/* Looks at the term's next block, and returns whether that has a document which counts. */
static bool next_block_counts(struct tag_walk *walk, int64_t *work)
{
    struct iterator_context *context = &walk->context;
    uint32_t offsets[BATCH_ROOM];
    uint8_t places[BATCH_MAX];
    struct id_batch batch = { .offsets = offsets };
    walk->is_in_term = materialize_read_block(context, &context->materialize.cursor, &walk->node,
                                              NULL, &context->materialize.from, &batch);
    return doc_table_keep_seen(&context->index->docs, &walk->snapshot, walk->filter, batch, places,
                               work) > 0;
}

enum scan_state tag_walk_step(struct tag_walk *walk, int64_t *work, struct search_error *error)
{
    walk->context.reader.work = work;
    do {
        if (!walk->is_in_term && !begin_next_term(walk, work)) return SCAN_DONE;
        if (!next_block_counts(walk, work)) continue;
        if (tag_walk_count(walk) == SEARCH_ROWS_MAX) {
            search_fail(error, "%s", error_too_many_tags);
            return SCAN_FAILED;
        }
        buffer_append(&walk->found, bytes_of((const char *)&walk->term, sizeof(void *)));
        walk->is_in_term = false;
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
