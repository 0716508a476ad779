/* The reply of FT.TAGVALS. Across shards, each tag travels as a row whose key is the tag, so the
 * merge of rows drops the tags that several shards have. */
#include "base/error_text.h"
#include "node/search/query.h"

static void write_head(struct call *call, size_t count, bool is_flat)
{
    (is_flat ? reply_array : reply_set)(call, count);
}

static void write_part(struct call *call, const struct tag_walk *tags, struct query_part *part)
{
    size_t count = tag_walk_count(tags);
    part->page = (struct part_page){ .limit = SEARCH_ROWS_MAX, .k = UINT64_MAX, .width = 1 };
    part->total = part->row_count = count;
    struct buffer text = { 0 };
    part_write(part, &text);
    for (size_t i = 0; i < count; i++) {
        struct search_row row = { .key = tag_walk_at(tags, i) };
        part_write_row(&row, row.key.size, &text);
    }
    for (size_t i = 0; i < count; i++) buffer_append(&text, tag_walk_at(tags, i));
    reply_bytes(call, buffer_bytes(&text));
    buffer_fini(&text);
}

void reply_tags(struct call *call, const struct search_run *run, bool is_flat,
                struct query_part *part)
{
    const struct tag_walk *tags = search_run_tags(run);
    size_t count = tag_walk_count(tags), size = 0;
    for (size_t i = 0; i < count; i++) size += tag_walk_at(tags, i).size;
    if (size > reply_size_max(call)) {
        reply_error(call, error_too_many_tags);
    } else if (part != NULL) {
        write_part(call, tags, part);
    } else {
        write_head(call, count, is_flat);
        for (size_t i = 0; i < count; i++) reply_bytes(call, tag_walk_at(tags, i));
    }
}

void reply_merged_tags(struct call *call, const struct merged_page *page, bool is_flat)
{
    size_t size = 0;
    for (size_t i = 0; i < page->count; i++) size += page->bodies[i].size;
    if (page->total > page->count || size > reply_size_max(call)) {
        reply_error(call, error_too_many_tags);
        return;
    }
    write_head(call, page->count, is_flat);
    for (size_t i = 0; i < page->count; i++) reply_bytes(call, page->bodies[i]);
}
