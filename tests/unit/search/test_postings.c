/* Postings and pages against plain arrays, with ids as close and as far apart as they can be. */
#include "base/prng.h"
#include "search/index/doc_pages.h"
#include "search/index/postings_cursor.h"
#include <stdio.h>

#define DOC_COUNT 6000

static struct prng prng;
static struct doc_pages pages;
static struct postings postings;
static struct postings_reader reader;
static uint64_t version;
static int64_t work;
static size_t bytes;

static struct model_doc {
    uint64_t id;
    bool is_there, has_term;
    uint32_t count, field_count; /* of its occurrences */
    char key[24];
} docs[DOC_COUNT];

static uint32_t below(uint64_t limit)
{
    return (uint32_t)prng_below(&prng, limit);
}

static struct posting occurrence_of(const struct model_doc *doc, uint32_t at)
{
    if (!postings.has_places) return (struct posting){ doc->id, 0 };
    uint64_t position = doc->id % 7 == 0 ? (uint64_t)at << 28 : 3 * at + doc->id % 3;
    return (struct posting){ doc->id,
                             place_of(position, 40 * (at * doc->field_count / doc->count)) };
}

static void add_doc(struct model_doc *doc, uint64_t id)
{
    *doc = (struct model_doc){ id, true, below(3) > 0, 1, 1 + (below(4) == 0 ? below(3) : 0) };
    if (postings.has_places) doc->count += below(below(300) == 0 ? 2000 : 3);
    (void)snprintf(doc->key, sizeof(doc->key), "%s%u",
                   below(500) == 0 ? "ke" : "key:of:", below(100000));
    struct doc_row row = doc_pages_append(&pages, id, bytes_text(doc->key), &bytes);
    doc_row_set(row, COLUMN_DOC, (uintptr_t)doc, &bytes);
    doc_row_set(row, COLUMN_LENGTH, doc->count, &bytes);
    for (uint32_t i = 0; doc->has_term && i < doc->count; i++)
        postings_append(&postings, occurrence_of(doc, i), &bytes);
}

static void set_up(int seed)
{
    prng_init(&prng, (uint64_t)seed);
    pages = (struct doc_pages){ 0 };
    postings = (struct postings){ .has_places = seed % 2 };
    reader = (struct postings_reader){ index_loops_at(0), &version, .work = &work };
    uint64_t id = 0;
    for (size_t i = 0; i < DOC_COUNT; i++) {
        unsigned gap_bits = (unsigned[]){ 0, 5, 13, 34 }[seed / 2];
        id += 1 + (below(gap_bits > 13 ? 40 : 1) == 0
                       ? prng_below(&prng, (uint64_t)1 << below(gap_bits + 1))
                       : 0);
        add_doc(&docs[i], id);
    }
}

static void keep_doc(struct search_doc *doc, size_t *sum)
{
}

static void tear_down(void)
{
    postings_clear(&postings, &bytes);
    doc_pages_clear(&pages, keep_doc, &bytes);
    arena_fini(&reader.arena);
    ck_assert_uint_eq(bytes, 0);
}

TEST_FIXTURE(NULL, tear_down);

static void check_postings(void)
{
    struct postings_cursor cursor = { &postings };
    uint64_t count = 0, doc_count = 0;
    for (const struct model_doc *doc = docs; doc < docs + DOC_COUNT; doc++) {
        if (!doc->is_there || !doc->has_term) continue;
        count += doc->count;
        doc_count++;
        version += below(50) == 0;
        for (uint32_t i = below(4) == 0 ? below(doc->count + 1) : 0; i < doc->count; i++) {
            struct posting wanted = occurrence_of(doc, i);
            uint64_t from = i == 0 ? 0 : occurrence_of(doc, i - 1).place + 1;
            postings_seek(&cursor, (struct posting){ doc->id, from }, &reader);
            if (cursor.posting.id != wanted.id || cursor.posting.place != wanted.place)
                ck_abort_msg("occurrence %u of document %td is wrong", i, doc - docs);
        }
    }
    ck_assert_uint_eq(postings.count, count);
    ck_assert_uint_eq(postings.doc_count, doc_count);
}

static void check_batch(struct id_batch batch, const struct model_doc **doc)
{
    uint64_t lengths[BATCH_MAX];
    bool are_above[BATCH_MAX];
    struct bytes key = bytes_text(docs[below(DOC_COUNT)].key);
    doc_pages_gather(&pages, COLUMN_LENGTH, batch, lengths);
    doc_pages_compare_keys(&pages, batch, key, are_above);
    for (uint32_t i = 0; i < batch.count; i++, ++*doc) {
        while (!(*doc)->is_there) ++*doc;
        if (batch_id(batch, i) != (*doc)->id || lengths[i] != (*doc)->count ||
            (const void *)doc_pages_doc(&pages, (*doc)->id) != *doc)
            ck_abort_msg("the row of document %td is wrong", *doc - docs);
        struct bytes own = bytes_text((*doc)->key);
        if (are_above[i] && bytes_compare(own, key) <= 0) ck_abort_msg("a key is not above");
        if (!are_above[i] && own.size > key.size && key.size > 2 && own.data[2] > key.data[2])
            ck_abort_msg("a key that differs early is not told apart");
    }
}

static void check_pages(void)
{
    uint32_t offsets[BATCH_ROOM];
    const struct model_doc *doc = docs;
    struct id_batch batch = { .offsets = offsets };
    for (doc_pages_read(&pages, 0, &batch); batch.count > 0;
         doc_pages_read(&pages, batch_last(batch) + 1, &batch))
        check_batch(batch, &doc);
    for (; doc < docs + DOC_COUNT; doc++)
        if (doc->is_there) ck_abort_msg("document %td is missing", doc - docs);
}

static void change_some(void)
{
    for (struct model_doc *doc = docs; doc < docs + DOC_COUNT; doc++) {
        if (doc->is_there && below(3) == 0) {
            doc->is_there = false;
            doc_pages_remove(&pages, doc->id, &bytes);
        } else if (doc->is_there && !postings.has_places && below(2) == 0) {
            bool has_term = below(3) > 0;
            if (postings_set(&postings, doc->id, has_term, &bytes) != (has_term != doc->has_term))
                ck_abort_msg("document %td changes wrongly", doc - docs);
            doc->has_term = has_term;
        }
    }
}

TEST_LOOP(postings_and_rows_stay_whole_while_documents_change_and_go, 0, 8)
{
    set_up(_i);
    size_t first_bytes = bytes;
    for (int round = 0; round < 12; round++) {
        check_postings();
        check_pages();
        change_some();
        for (struct posting from = { 0 }; !postings_sweep(&postings, &pages, &from, &bytes, &work);)
            continue;
    }
    ck_assert_uint_lt(bytes, first_bytes / 5);
}
