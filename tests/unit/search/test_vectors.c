/* The store of vectors, against a model that remembers every document. */
#include "base/memory.h"
#include "base/prng.h"
#include "search/vector/vectors_internal.h"

#include <math.h>

#define DIMENSION_MAX 16384
#define VECTORS_MAX   3
#define KEYS          150
#define SCANS         3

/* Check reports each assertion that passes, which is too slow for the model. */
#define expect(condition) ((condition) ? (void)0 : ck_abort_msg("%s", #condition))

/* A vector is zero but for its last element, and the query is all zero. */
struct model_document {
    uint64_t id; /* 0: there is none */
    size_t count;
    float numbers[VECTORS_MAX];
};

struct model_scan {
    struct vector_scan *scan;
    struct model_document documents[KEYS]; /* as they were when it began */
    bool was_hit[KEYS];
};

static struct vector_store *store;
static uint32_t dimension;
static uint64_t last_id;
static struct model_document documents[KEYS];
static const float zeros[DIMENSION_MAX];

static void open_store(uint32_t wanted)
{
    dimension = wanted;
    last_id = 0;
    memset(documents, 0, sizeof(documents));
    store = vector_store_create(&(struct vector_options){ .dimension = dimension });
}

static const struct search_value *values_of(const struct model_document *document)
{
    static float elements[VECTORS_MAX][DIMENSION_MAX];
    static struct search_value values[VECTORS_MAX];
    for (size_t i = 0; i < document->count; i++) {
        elements[i][DIMENSION_MAX - 1] = document->numbers[i];
        values[i].text = bytes_of(&elements[i][DIMENSION_MAX - dimension], dimension * 4);
    }
    return values;
}

static void put(struct model_document *document)
{
    int64_t work = SEARCH_ANY_WORK;
    vector_store_put(store, document->id, ++last_id, values_of(document), document->count, &work);
    document->id = last_id;
}

static void add(size_t count)
{
    for (size_t i = 0; i < count; i++) put(&(struct model_document){ 0, 1, { (float)i } });
}

static int64_t tidy(int64_t allowed)
{
    int64_t work = allowed;
    vector_store_tidy(store, &work);
    return allowed - work;
}

static struct vector_scan *scan_create(void)
{
    return vector_scan_create(store, bytes_of(zeros, dimension * 4));
}

static double distance_of(const struct model_document *document)
{
    double least = INFINITY;
    for (size_t i = 0; i < document->count; i++)
        least = MIN(least, document->numbers[i] * document->numbers[i]);
    return least;
}

static void change(struct prng *prng, bool is_shrinking)
{
    struct model_document *document = &documents[prng_below(prng, KEYS)];
    expect(vector_store_holds(store, document->id, values_of(document), document->count));
    if (prng_below(prng, 10) < (is_shrinking ? 9 : 1)) {
        vector_store_kill(store, document->id);
        expect(vector_store_holds(store, document->id, NULL, 0));
        *document = (struct model_document){ 0 };
        return;
    }
    if (prng_below(prng, 2) == 0) {
        document->count = prng_below(prng, 4) > 0 ? 1 : prng_below(prng, VECTORS_MAX + 1);
        for (size_t i = 0; i < document->count; i++)
            document->numbers[i] = (float)prng_below(prng, 4000);
    }
    put(document);
}

static void check_one(struct model_scan *model, size_t key)
{
    const struct model_document *document = &model->documents[key];
    double distance;
    int64_t work = 1;
    bool is_found = vector_scan_distance(model->scan, document->id, &distance, &work);
    expect(is_found == (document->count > 0));
    expect(!is_found || distance == distance_of(document));
    if (documents[key].id != document->id)
        expect(!vector_scan_distance(model->scan, documents[key].id, &distance, &work));
}

static void step(struct model_scan *model, struct prng *prng)
{
    if (model->scan == NULL) {
        *model = (struct model_scan){ .scan = scan_create() };
        memcpy(model->documents, documents, sizeof(documents));
    }
    check_one(model, prng_below(prng, KEYS));
    struct vector_hit hits[12];
    int64_t work = (int64_t)prng_below(prng, 40 + dimension / 4);
    size_t count = vector_scan_next(model->scan, hits, COUNT_OF(hits), &work);
    for (size_t i = 0; i < count; i++) {
        size_t key = 0;
        while (key < KEYS && model->documents[key].id != hits[i].id) key++;
        expect(key < KEYS && !model->was_hit[key]);
        expect(hits[i].distance == distance_of(&model->documents[key]));
        model->was_hit[key] = true;
    }
    if (!vector_scan_is_done(model->scan)) return;
    for (size_t key = 0; key < KEYS; key++)
        expect(model->was_hit[key] == (model->documents[key].count > 0));
    memset(model->was_hit, 0, sizeof(model->was_hit));
    vector_scan_destroy(model->scan);
    model->scan = NULL;
}

/* The largest vectors fill a segment with 16 of them. */
static const uint32_t dimensions[] = { 1, 37, 1000, DIMENSION_MAX };

TEST_LOOP(a_scan_sees_the_documents_of_its_start_whatever_happens, 0, COUNT_OF(dimensions))
{
    size_t used_before = memory_used();
    open_store(dimensions[_i]);
    size_t empty_bytes = vector_store_bytes(store);
    struct prng prng;
    prng_init(&prng, (uint64_t)_i);
    struct model_scan scans[SCANS] = { 0 };
    size_t steps_beside_merge = 0;
    for (size_t round = 0; round < (dimension < DIMENSION_MAX ? 30000 : 4000); round++) {
        change(&prng, round / 500 % 4 == 3);
        if (prng_below(&prng, 3) == 0) tidy((int64_t)prng_below(&prng, 100 + 4 * dimension));
        struct model_scan *scan = &scans[prng_below(&prng, SCANS)];
        if (scan->scan == NULL && prng_below(&prng, 40) > 0) continue;
        step(scan, &prng);
        steps_beside_merge += store->merge.target != NULL;
        expect(vector_store_dead_bytes(store) <= vector_store_bytes(store));
    }
    ck_assert_uint_gt(steps_beside_merge, 0);
    for (size_t i = 0; i < SCANS; i++) vector_scan_destroy(scans[i].scan);
    for (size_t key = 0; key < KEYS; key++) vector_store_kill(store, documents[key].id);
    tidy(SEARCH_ANY_WORK);
    ck_assert_uint_le(vector_store_bytes(store), empty_bytes + 64);
    vector_store_destroy(store);
    ck_assert_uint_eq(memory_used(), used_before);
}

TEST(an_unchanged_vector_keeps_its_place)
{
    open_store(256);
    struct model_document document = { 0, 2, { 3, 4 } };
    put(&document);
    for (int i = 0; i < 100; i++) put(&document);
    ck_assert_uint_eq(vector_store_dead_bytes(store), 0);
    ck_assert_uint_lt(vector_store_bytes(store), 3000);
    ck_assert(vector_store_holds(store, document.id - 1, NULL, 0));
    ck_assert(!vector_store_holds(store, document.id, values_of(&document), 1));
    document.numbers[1] = 5;
    ck_assert(!vector_store_holds(store, document.id, values_of(&document), 2));
    vector_store_destroy(store);
}

TEST(memory_follows_the_live_vectors)
{
    open_store(768);
    size_t used_before = memory_used();
    for (size_t count = 1; count <= 4096; count *= 2) {
        add(count - last_id);
        ck_assert_uint_lt(vector_store_bytes(store),
                          1000 + count * 3072 * (count < 500 ? 20 : 12) / 10);
    }
    ck_assert_double_eq_tol(memory_used() - used_before, vector_store_bytes(store), 1000);
    for (uint64_t id = 1; id <= last_id; id++)
        if (id % 10 > 0) vector_store_kill(store, id);
    ck_assert_uint_gt(vector_store_dead_bytes(store), 3600 * 3072);
    while (vector_store_is_untidy(store)) expect(tidy(1000) < 2000);
    ck_assert_uint_eq(vector_store_dead_bytes(store), 0);
    ck_assert_uint_lt(vector_store_bytes(store), 410 * 3072 * 13 / 10);
    ck_assert_uint_le(store->segment_count, 4);
    vector_store_destroy(store);
}

TEST(dead_vectors_wait_only_for_the_scans_that_see_them)
{
    open_store(64);
    add(100);
    struct vector_scan *early = scan_create();
    for (uint64_t id = 1; id <= 50; id++) vector_store_kill(store, id);
    struct vector_scan *late = scan_create();
    ck_assert(!vector_store_is_untidy(store));
    vector_scan_destroy(early);
    vector_store_kill(store, 51);
    tidy(SEARCH_ANY_WORK);
    ck_assert_uint_lt(vector_store_dead_bytes(store), 2 * 256);
    double distance;
    int64_t work = 1;
    ck_assert(vector_scan_distance(late, 51, &distance, &work));
    ck_assert_double_eq(distance, 50 * 50);
    vector_scan_destroy(late);
    vector_store_destroy(store);
}

TEST(updates_of_one_key_copy_few_other_vectors)
{
    open_store(768);
    add(600);
    struct model_document hot = { .count = 1 };
    int64_t work = 0;
    for (int i = 0; i < 2000; i++) {
        hot.numbers[0] = (float)i;
        put(&hot);
        work += tidy(SEARCH_ANY_WORK);
    }
    ck_assert_int_lt(work / 2000, 10 * 3072 / VECTOR_COPY_BYTES_PER_WORK);
    ck_assert_uint_le(store->segment_count, 4);
    vector_store_destroy(store);
}

TEST(a_document_may_be_larger_than_a_segment_and_a_store_may_end_in_a_merge)
{
    size_t used_before = memory_used();
    open_store(DIMENSION_MAX);
    add(2);
    struct search_value values[40];
    for (size_t i = 0; i < COUNT_OF(values); i++) values[i].text = bytes_of(zeros, sizeof(zeros));
    int64_t work = SEARCH_ANY_WORK;
    vector_store_put(store, 0, ++last_id, values, COUNT_OF(values), &work);
    add(1);
    ck_assert(vector_store_holds(store, 3, values, COUNT_OF(values)));
    vector_store_kill(store, 1);
    tidy(1);
    ck_assert_ptr_nonnull(store->merge.target);
    vector_store_destroy(store);
    ck_assert_uint_eq(memory_used(), used_before);
}
