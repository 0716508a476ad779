/* Queries by graphs, against the exact scan of a FLAT field with the same vectors: their recall
 * after each kind of change, their memory, and the cache file. */
#include "base/memory.h"
#include "lib/c/shell.h"
#include "node/search/graph_cache_file.h"
#include "node/search/search.h"
#include "search/catalog.h"

#include <math.h>
#include <stdlib.h>

#define DIMENSION     24
#define CLUSTER_COUNT 40
#define QUERY_COUNT   50
#define K             10
#define KEYS_MAX      400
#define CACHE         "dump.rdb.graphs"
/* Without it, these small indexes would often be scanned, which is cheaper. */
#define BY_GRAPH "HYBRID_POLICY BATCHES"

static const char *const metrics[] = { "L2", "COSINE", "IP" };

static struct memory_disk *disk;
static struct shell shell;
static struct prng prng;
static float centers[CLUSTER_COUNT][DIMENSION];
static struct buffer lines;

static const char *ask(const char *text)
{
    return shell_ask(&shell, 0, text);
}

/* Sends what has been appended to `lines`, and waits for the last reply. */
static const char *send_lines(void)
{
    buffer_append(&lines, bytes_of("ECHO end\r\n", 11));
    shell_say(&shell, 0, lines.data);
    buffer_clear(&lines);
    const struct buffer *heard = &shell.heard[0];
    for (int i = 0; heard->size < 5 || memcmp(heard->data + heard->size - 5, "end\r\n", 5) != 0;
         i++) {
        ck_assert_int_lt(i, 10000);
        shell_pass(&shell, 1);
    }
    return shell_heard(&shell, 0);
}

static void start_with(const char *metric, const char *options)
{
    log_set_level(LOG_LEVEL_NOTHING);
    disk = memory_disk_create();
    shell_start(&shell, disk, options);
    prng_init(&prng, 7);
    for (size_t i = 0; i < CLUSTER_COUNT; i++)
        for (size_t at = 0; at < DIMENSION; at++) centers[i][at] = (float)prng_unit(&prng) * 2 - 1;
    buffer_printf(&lines,
                  "FT.CREATE i SCHEMA n NUMERIC "
                  "v AS graph VECTOR HNSW 8 TYPE FLOAT32 DIM %d DISTANCE_METRIC %s EF_CONSTRUCTION "
                  "64 v AS flat VECTOR FLAT 6 TYPE FLOAT32 DIM %d DISTANCE_METRIC %s\r\n",
                  DIMENSION, metric, DIMENSION, metric);
    ck_assert_str_eq(send_lines(), "+OK\r\n$3\r\nend\r\n");
}

static void start(void)
{
    start_with("L2", "");
}

static void stop(void)
{
    shell_kill(&shell);
    memory_disk_destroy(disk);
    buffer_fini(&lines);
    ck_assert_uint_eq(memory_waiting(MEMORY_INDEXES), 0);
}

TEST_FIXTURE(NULL, stop);

static struct graph_totals totals(void)
{
    struct catalog_stats stats;
    catalog_totals_read(search_catalog_of(shell.node), &stats);
    return stats.index.graphs;
}

static void settle(void)
{
    const struct search_catalog *catalog = search_catalog_of(shell.node);
    for (int i = 0; i == 0 || graph_cache_file_has_work(shell.node) ||
                    catalog_has_work(catalog, shell.node->clock.wall_ms);
         i++) {
        ck_assert_int_lt(i, 5000);
        shell_pass(&shell, 20);
    }
}

static void restart(void)
{
    shell_kill(&shell);
    shell_start(&shell, disk, "");
    settle();
}

/* ---- Data ---- */

struct point {
    float at[DIMENSION];
};

static struct point random_point(void)
{
    struct point point;
    const float *center = centers[prng_below(&prng, CLUSTER_COUNT)];
    for (size_t i = 0; i < DIMENSION; i++) point.at[i] = center[i] + (float)prng_unit(&prng) - 0.5f;
    return point;
}

static void append_point(const struct point *point)
{
    char text[4 * sizeof(*point) + 3] = " \"";
    for (size_t i = 0; i < sizeof(*point); i++) {
        memcpy(text + 2 + 4 * i, "\\x", 2);
        text[4 + 4 * i] = "0123456789abcdef"[((const uint8_t *)point)[i] >> 4];
        text[5 + 4 * i] = "0123456789abcdef"[((const uint8_t *)point)[i] & 15];
    }
    text[sizeof(text) - 1] = '"';
    buffer_append(&lines, bytes_of(text, sizeof(text)));
    buffer_append_text(&lines, "\r\n");
}

/* Writes the keys from `first` on. NULL: each gets a point of its own. */
static void put(int first, int count, const struct point *shared)
{
    for (int i = first; i < first + count; i++) {
        struct point point = shared != NULL ? *shared : random_point();
        buffer_printf(&lines, "HSET k%d n %d v", i, i);
        append_point(&point);
        if (i % 250 == 0) send_lines();
    }
    send_lines();
}

static void delete_all_but_each(int count, int step)
{
    for (int i = 0; i < count; i++)
        if (i % step != 0) buffer_printf(&lines, "DEL k%d\r\n", i);
    send_lines();
}

/* ---- Queries ---- */

struct found_keys {
    int numbers[KEYS_MAX];
    size_t count;
};

static struct found_keys find(const char *query, const struct point *point)
{
    buffer_printf(&lines, "FT.SEARCH i \"%s\" NOCONTENT LIMIT 0 %d DIALECT 2 PARAMS 2 p", query,
                  KEYS_MAX);
    append_point(point);
    const char *reply = send_lines();
    ck_assert_msg(reply[0] == '*', "%s", reply);
    struct found_keys keys = { .count = 0 };
    while ((reply = strstr(reply, "\nk")) != NULL)
        keys.numbers[keys.count++] = (int)strtol(reply += 2, NULL, 10);
    return keys;
}

static struct found_keys find_nearest(const char *filter, int k, const char *field,
                                      const char *options, const struct point *point)
{
    char query[200];
    (void)snprintf(query, sizeof(query), "(%s)=>[KNN %d @%s $p %s]", filter, k, field, options);
    return find(query, point);
}

static size_t count_common(const struct found_keys *a, const struct found_keys *b)
{
    size_t count = 0;
    for (size_t i = 0; i < a->count; i++)
        for (size_t j = 0; j < b->count; j++) count += a->numbers[i] == b->numbers[j];
    return count;
}

/* Each query must also have as many rows as the exact scan. */
static double recall_of(const char *filter, const char *options)
{
    size_t common = 0, wanted = 0;
    for (int i = 0; i < QUERY_COUNT; i++) {
        struct point point = random_point();
        struct found_keys exact = find_nearest(filter, K, "flat", "", &point);
        struct found_keys found = find_nearest(filter, K, "graph", options, &point);
        ck_assert_uint_eq(found.count, exact.count);
        common += count_common(&found, &exact);
        wanted += exact.count;
    }
    return (double)common / (double)wanted;
}

static double graph_recall(void)
{
    uint64_t before = totals().search_count;
    double recall = recall_of("*", "EF_RUNTIME 30 " BY_GRAPH);
    ck_assert_uint_ge(totals().search_count, before + QUERY_COUNT);
    return recall;
}

/* ---- Recall ---- */

TEST_LOOP(a_loaded_graph_finds_the_nearest_by_each_metric, 0, 3)
{
    start_with(metrics[_i], "");
    put(0, 3000, NULL);
    settle();
    ck_assert_uint_eq(totals().node_count, 3000);
    ck_assert_uint_eq(totals().unlinked_count, 0);
    ck_assert_double_ge(graph_recall(), 0.97);
}

TEST(a_wider_search_finds_more)
{
    start();
    put(0, 3000, NULL);
    settle();
    ck_assert_double_lt(recall_of("*", "EF_RUNTIME 1 " BY_GRAPH), 1);
    ck_assert_double_eq(recall_of("*", "EF_RUNTIME 500 " BY_GRAPH), 1);
    uint64_t before = totals().search_count;
    ck_assert_double_eq(recall_of("*", "EF_RUNTIME 1 HYBRID_POLICY ADHOC_BF"), 1);
    ck_assert_uint_eq(totals().search_count, before);
}

TEST(vectors_that_are_not_linked_yet_are_found)
{
    start();
    put(0, 2000, NULL);
    settle();
    search_fix_work(shell.node, 0);
    /* A query reads the stale keys, so that their writer need not wait. */
    for (int first = 2000; first < 3000; first += 100) {
        put(first, 100, NULL);
        ask("FT.SEARCH i * LIMIT 0 0\r\n");
    }
    ck_assert_double_ge(graph_recall(), 0.97);
    ck_assert_uint_eq(totals().unlinked_count, 1000);
}

TEST(replacing_every_vector_three_times_costs_neither_recall_nor_memory)
{
    start();
    put(0, 3000, NULL);
    settle();
    size_t bytes = totals().bytes;
    for (int part = 0; part < 3 * 12; part++) {
        put(part % 12 * 250, 250, NULL);
        settle();
        if (part % 12 == 11) ck_assert_double_ge(graph_recall(), 0.97);
    }
    ck_assert_uint_le(totals().node_count, 3000 * 8 / 7);
    ck_assert_uint_le(totals().bytes, bytes * 3 / 2);
}

/* All at once the graph is built anew, and bit by bit it is repaired. */
TEST_LOOP(deleting_nine_of_ten_keeps_the_recall_and_frees_the_memory, 0, 2)
{
    start();
    search_set_graph_minimum(shell.node, 100);
    put(0, 5000, NULL);
    settle();
    size_t bytes = totals().bytes;
    for (int rest = 1; _i == 1 && rest < 10; rest++) {
        for (int i = rest; i < 5000; i += 10) buffer_printf(&lines, "DEL k%d\r\n", i);
        send_lines();
        settle();
    }
    delete_all_but_each(5000, 10);
    ck_assert_double_ge(recall_of("*", "EF_RUNTIME 30 " BY_GRAPH), 0.97);
    settle();
    ck_assert_double_ge(graph_recall(), 0.97);
    ck_assert_uint_le(totals().node_count, 500 * 8 / 7);
    ck_assert_uint_le(totals().bytes, bytes / 4);
}

TEST(a_filter_costs_no_results)
{
    start();
    put(0, 10000, NULL);
    settle();
    const char *const filters[] = { "@n:[0 4999]", "@n:[0 99]", "@n:[77 77]", "-@n:[0 9989]" };
    for (size_t i = 0; i < 4; i++) {
        ck_assert_double_ge(recall_of(filters[i], "EF_RUNTIME 30"), 0.97);
        ck_assert_double_ge(recall_of(filters[i], "EF_RUNTIME 30 " BY_GRAPH), 0.97);
    }
}

/* The estimate says that half of the documents match, but none near the query does. */
TEST(a_filter_that_excludes_the_neighbourhood_costs_no_results)
{
    start();
    put(0, 2000, NULL);
    struct point point = random_point();
    for (size_t i = 0; i < CLUSTER_COUNT; i++) centers[i][0] += 100;
    put(2000, 2000, NULL);
    settle();
    struct found_keys exact = find_nearest("@n:[2000 +inf]", K, "flat", "", &point);
    struct found_keys found = find_nearest("@n:[2000 +inf]", K, "graph", BY_GRAPH, &point);
    ck_assert_uint_eq(found.count, K);
    ck_assert_uint_ge(count_common(&found, &exact), K - 1);
}

TEST(many_equal_vectors_hide_nothing)
{
    start();
    struct point equal = random_point();
    for (int first = 0; first < 6000; first += 200) {
        put(first, 100, &equal);
        put(first + 100, 100, NULL);
    }
    settle();
    /* Which of the equal ones a query returns is open, so these leave them out. */
    for (int i = 0; i < QUERY_COUNT; i++) {
        struct point point = random_point();
        struct found_keys exact = find_nearest("*", 1, "flat", "", &point);
        if (exact.numbers[0] % 200 < 100) continue;
        struct found_keys found = find_nearest("*", 1, "graph", "EF_RUNTIME 50 " BY_GRAPH, &point);
        ck_assert_int_eq(found.numbers[0], exact.numbers[0]);
    }
    for (int step = 1; step <= 4; step *= 2) {
        delete_all_but_each(6000, step);
        settle();
        struct found_keys found = find_nearest("*", 300, "graph", BY_GRAPH, &equal);
        ck_assert_uint_eq(found.count, 300);
        for (size_t i = 0; i < found.count; i++) ck_assert_int_lt(found.numbers[i] % 200, 100);
    }
}

TEST(a_radius_is_searched_by_the_graph)
{
    start();
    put(0, 20000, NULL);
    settle();
    size_t common = 0, wanted = 0;
    for (int i = 0; i < QUERY_COUNT; i++) {
        struct point point = random_point();
        struct found_keys exact = find("@flat:[VECTOR_RANGE 2.2 $p]", &point);
        struct found_keys found = find("@graph:[VECTOR_RANGE 2.2 $p]", &point);
        ck_assert_uint_eq(count_common(&found, &exact), found.count);
        common += found.count;
        wanted += exact.count;
    }
    ck_assert_uint_ge(totals().search_count, QUERY_COUNT);
    ck_assert_uint_gt(wanted, 5 * QUERY_COUNT);
    ck_assert_double_ge((double)common / (double)wanted, 0.97);
}

/* One far vector stretches no other's code, and codes that are too coarse are not trusted. */
TEST(tight_clusters_far_apart_keep_their_recall)
{
    start();
    for (size_t i = 0; i < CLUSTER_COUNT; i++)
        for (size_t at = 0; at < DIMENSION; at++) centers[i][at] *= 1000;
    put(0, 3000, NULL);
    settle();
    ck_assert_double_ge(recall_of("*", "EF_RUNTIME 100 " BY_GRAPH), 0.95);
}

/* Few nodes of the first cluster lead to the second one, and the descent has to find one of them.
 */
TEST_LOOP(a_distant_cluster_that_comes_later_is_found, 40, 46)
{
    start();
    prng_init(&prng, (uint64_t)_i);
    memset(centers, 0, sizeof(centers));
    put(0, 4000, NULL);
    settle();
    for (size_t at = 0; at < DIMENSION; at++) {
        float shift = (float)prng_unit(&prng) * 600 - 300;
        for (size_t i = 0; i < CLUSTER_COUNT; i++) centers[i][at] += shift;
    }
    put(4000, 500, NULL);
    settle();
    ck_assert_double_ge(recall_of("*", BY_GRAPH), 0.6);
}

static void move_centers(float to)
{
    for (size_t i = 0; i < CLUSTER_COUNT; i++)
        for (size_t at = 0; at < DIMENSION; at++) centers[i][at] = to;
}

TEST_LOOP(deleting_a_cluster_between_others_hides_none_of_them, 14, 19)
{
    start();
    prng_init(&prng, (uint64_t)_i);
    for (int i = 0; i < 6; i++) {
        move_centers(300 * (float)i);
        put(1000 * i, 1000, NULL);
    }
    settle();
    for (int i = 1000; i < 2000; i++) buffer_printf(&lines, "DEL k%d\r\n", i);
    send_lines();
    settle();
    for (int i = 0; i < 6; i++) {
        move_centers(300 * (float)i);
        if (i != 1) ck_assert_double_ge(recall_of("*", BY_GRAPH), 0.6);
    }
}

/* Such a cluster often has no node on an upper level, so only links of the lowest lead to it. */
static void put_small_cluster(int first)
{
    move_centers(600);
    put(first, K, NULL);
}

static double recall_in_small_cluster(void)
{
    settle();
    move_centers(600);
    return recall_of("*", "EF_RUNTIME 64 " BY_GRAPH);
}

TEST_LOOP(a_small_cluster_behind_a_deleted_one_is_found, 0, 8)
{
    start();
    prng_init(&prng, (uint64_t)_i);
    move_centers(0);
    put(0, 1200, NULL);
    move_centers(300);
    put(1200, 300, NULL);
    put_small_cluster(1500);
    settle();
    for (int i = 1200; i < 1500; i++) buffer_printf(&lines, "DEL k%d\r\n", i);
    send_lines();
    ck_assert_double_ge(recall_in_small_cluster(), 0.9);
}

TEST_LOOP(a_small_cluster_is_found_while_a_large_one_grows_and_is_replaced, 0, 4)
{
    start();
    prng_init(&prng, (uint64_t)_i);
    put_small_cluster(5000);
    for (int round = 0; round < 30; round++) {
        move_centers(0);
        put(round * 200 % 2000, 200, NULL);
        ck_assert_double_ge(recall_in_small_cluster(), 0.9);
    }
}

/* The error of a long vector's code exceeds its whole product with a short query. */
TEST(vectors_of_very_different_lengths_keep_their_recall_by_ip)
{
    start_with("IP", "");
    for (int key = 0; key < 3000; key++) {
        struct point point = random_point();
        for (size_t i = 0; key % 50 == 0 && i < DIMENSION; i++) point.at[i] *= 1000;
        put(key, 1, &point);
    }
    settle();
    ck_assert_double_ge(graph_recall(), 0.97);
}

/* All vectors are about equally far from such a query, and four bits cannot tell them apart. */
TEST(a_short_query_among_vectors_of_one_length_keeps_its_recall)
{
    start();
    size_t common = 0;
    for (int i = 0; i < 3000 + QUERY_COUNT; i++) {
        struct point point;
        float square = 0, length = i < 3000 ? 1 : 0.05f;
        for (size_t at = 0; at < DIMENSION; at++) {
            point.at[at] = (float)(1 + prng_unit(&prng)) * (prng_chance(&prng, 1, 2) ? 1 : -1);
            square += point.at[at] * point.at[at];
        }
        for (size_t at = 0; at < DIMENSION; at++) point.at[at] *= length / sqrtf(square);
        if (i < 3000) {
            put(i, 1, &point);
            continue;
        }
        settle();
        struct found_keys exact = find_nearest("*", K, "flat", "", &point);
        struct found_keys found = find_nearest("*", K, "graph", "EF_RUNTIME 40 " BY_GRAPH, &point);
        common += count_common(&found, &exact);
    }
    ck_assert_double_ge((double)common / (K * QUERY_COUNT), 0.9);
}

/* As floats, all their distances are infinite, or all are 0. */
TEST_LOOP(doubles_beyond_the_range_of_floats_are_scanned, 0, 2)
{
    start();
    search_set_graph_minimum(shell.node, 100);
    ask("FT.CREATE j SCHEMA w VECTOR HNSW 6 TYPE FLOAT64 DIM 12 DISTANCE_METRIC L2\r\n");
    struct point points[400];
    for (int key = 0; key < 400; key++) {
        for (size_t i = 0; i < 12; i++) {
            double element = prng_unit(&prng) * (_i == 0 ? 1e100 : 1e-100);
            memcpy(&points[key].at[2 * i], &element, sizeof(element));
        }
        buffer_printf(&lines, "HSET k%d w", key);
        append_point(&points[key]);
    }
    send_lines();
    settle();
    for (int key = 0; key < 400; key += 7) {
        buffer_append_text(&lines, "FT.SEARCH j \"*=>[KNN 1 @w $p " BY_GRAPH "]\" NOCONTENT "
                                   "DIALECT 2 PARAMS 2 p");
        append_point(&points[key]);
        ck_assert_int_eq(strtol(strstr(send_lines(), "\nk") + 2, NULL, 10), key);
    }
}

/* A replica ignores maxmemory, but needs that room once it is promoted. */
TEST_LOOP(a_graph_leaves_the_last_room_to_writes, 0, 2)
{
    start();
    search_set_graph_minimum(shell.node, 100000);
    put(0, 4000, NULL);
    settle();
    if (_i == 1) ck_assert_str_eq(ask("REPLICAOF 127.0.0.1 1\r\n"), "+OK\r\n");
    char line[64];
    (void)snprintf(line, sizeof(line), "CONFIG SET maxmemory %zu\r\n", memory_lasting() / 96 * 100);
    ck_assert_str_eq(ask(line), "+OK\r\n");
    search_set_graph_minimum(shell.node, 100);
    settle();
    ck_assert_uint_eq(totals().node_count, 0);
    ck_assert_str_eq(ask("REPLICAOF NO ONE\r\nSET a b\r\n"), "+OK\r\n+OK\r\n");
}

TEST(a_full_node_builds_no_graph_and_answers_exactly)
{
    start();
    search_set_graph_minimum(shell.node, 100000);
    put(0, 2000, NULL);
    settle();
    ck_assert_str_eq(ask("CONFIG SET maxmemory 1\r\n"), "+OK\r\n");
    search_set_graph_minimum(shell.node, 100);
    settle();
    ck_assert_uint_eq(totals().node_count, 0);
    ck_assert_double_eq(recall_of("*", BY_GRAPH), 1);
    ck_assert_str_eq(ask("CONFIG SET maxmemory 0\r\n"), "+OK\r\n");
    settle();
    ck_assert_uint_eq(totals().node_count, 2000);
}

/* ---- The cache file ---- */

TEST(a_restart_takes_the_graph_from_the_file)
{
    start();
    struct point equal = random_point();
    put(0, 2900, NULL);
    put(2900, 100, &equal);
    settle();
    restart();
    ck_assert_uint_eq(totals().cached_count, 3000);
    ck_assert_uint_eq(totals().node_count, 3000);
    ck_assert_uint_eq(find_nearest("@n:[2900 +inf]", 100, "graph", BY_GRAPH, &equal).count, 100);
    ck_assert_str_eq(ask("DEL k0\r\nFT.ALTER i SCHEMA ADD t TAG\r\n"), ":1\r\n+OK\r\n");
    settle();
    ck_assert_uint_eq(totals().cached_count, 3000); /* FT.ALTER has kept the graph */
    ck_assert_uint_eq(totals().unlinked_count, 0);
    ck_assert_str_eq(ask("CONFIG RESETSTAT\r\n"), "+OK\r\n");
    ck_assert_uint_eq(totals().cached_count, 0);
}

TEST(the_file_follows_a_swap_of_databases)
{
    start();
    put(0, 1500, NULL);
    settle();
    ck_assert_str_eq(ask("SWAPDB 0 1\r\n"), "+OK\r\n");
    settle();
    restart();
    ck_assert_uint_eq(totals().cached_count, 1500);
}

TEST(an_old_file_serves_for_the_vectors_that_it_has)
{
    start();
    put(0, 3000, NULL);
    settle();
    struct buffer old = { 0 };
    buffer_append(&old, memory_disk_content(disk, CACHE));
    put(2000, 1500, NULL);
    settle();
    memory_disk_put(disk, CACHE, buffer_bytes(&old));
    restart();
    ck_assert_uint_eq(totals().cached_count, 2000);
    ck_assert_uint_eq(totals().node_count, 3500);
    ck_assert_double_ge(graph_recall(), 0.97);

    put(0, 3500, NULL);
    settle();
    memory_disk_put(disk, CACHE, buffer_bytes(&old));
    restart();
    ck_assert_uint_eq(totals().cached_count, 0);
    ck_assert_uint_eq(totals().node_count, 3500);
    ck_assert_double_ge(graph_recall(), 0.97);
    restart();
    ck_assert_uint_eq(totals().cached_count, 3500);
    buffer_fini(&old);
}

TEST_LOOP(a_damaged_file_is_ignored_and_replaced, 0, 4)
{
    start();
    put(0, 1500, NULL);
    settle();
    struct buffer file = { 0 };
    buffer_append(&file, memory_disk_content(disk, CACHE));
    if (_i == 0) file.size = 0;
    if (_i == 1) file.size--;
    if (_i == 2) file.data[file.size / 2] ^= 1;
    if (_i == 3) memset(file.data + 4096, 0, 4096);
    memory_disk_put(disk, CACHE, buffer_bytes(&file));
    buffer_fini(&file);
    restart();
    ck_assert_uint_eq(totals().cached_count, 0);
    ck_assert_double_ge(graph_recall(), 0.97);
    restart();
    ck_assert_uint_eq(totals().cached_count, 1500);
}

TEST(the_file_goes_with_the_last_graph)
{
    start();
    put(0, 1500, NULL);
    settle();
    ck_assert(memory_disk_exists(disk, CACHE));
    ck_assert_str_eq(ask("FLUSHALL\r\n"), "+OK\r\n");
    settle();
    ck_assert(!memory_disk_exists(disk, CACHE));
}

TEST(a_node_that_keeps_no_files_writes_none)
{
    start_with("L2", "appendonly no");
    put(0, 1500, NULL);
    settle();
    shell_pass(&shell, 5000);
    ck_assert(!memory_disk_exists(disk, CACHE));
    ck_assert_str_eq(ask("SAVE\r\n"), "+OK\r\n");
    settle();
    ck_assert(memory_disk_exists(disk, CACHE));
}

TEST(a_stalled_disk_holds_the_graphs_for_a_bounded_time)
{
    start_with("L2", "appendonly no\nsave 100000 1");
    memory_disk_set_stalled(disk, true);
    put(0, 1500, NULL);
    shell_pass(&shell, 3000);
    put(1500, 500, NULL);
    shell_pass(&shell, 3000);
    ck_assert_uint_eq(totals().unlinked_count, 500);
    shell_pass(&shell, 10000);
    ck_assert_uint_eq(totals().unlinked_count, 0);
    memory_disk_set_stalled(disk, false);
    shell_pass(&shell, 1000);
    ck_assert(!memory_disk_exists(disk, CACHE) && !memory_disk_exists(disk, CACHE ".tmp"));
    shell_pass(&shell, 61000);
    ck_assert(memory_disk_exists(disk, CACHE));
}

TEST(an_index_may_be_dropped_while_its_graph_is_written)
{
    start_with("L2", "appendonly no\nsave 100000 1");
    memory_disk_set_stalled(disk, true);
    put(0, 1500, NULL);
    shell_pass(&shell, 3000);
    ck_assert(shell_step(&shell));
    ck_assert(memory_disk_exists(disk, CACHE ".tmp"));
    ck_assert_str_eq(ask("FT.DROPINDEX i\r\n"), "+OK\r\n");
    memory_disk_set_stalled(disk, false);
    settle();
    ck_assert(!memory_disk_exists(disk, CACHE) && !memory_disk_exists(disk, CACHE ".tmp"));
}

TEST(a_full_disk_gets_the_room_of_the_file_back)
{
    start_with("L2", "appendonly no\nsave 100000 1");
    put(0, 1500, NULL);
    settle();
    memory_disk_set_capacity(disk, memory_disk_content(disk, CACHE).size * 3 / 2);
    put(1500, 500, NULL);
    settle();
    ck_assert(!memory_disk_exists(disk, CACHE) && !memory_disk_exists(disk, CACHE ".tmp"));
    ck_assert_double_ge(graph_recall(), 0.97);
}
