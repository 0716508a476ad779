/* Reads a data set, and finds its true neighbours by comparing every query with every vector.
 *
 * The distances share no code with the server, so that a fault there shows as a loss of recall.
 * The true neighbours are cached beside the vectors, in a file whose name has a checksum of
 * everything that they depend on. */
#include "tools/benchmark/vector_set.h"

#include "base/crc32c.h"
#include "base/ensure.h"
#include "base/memory.h"
#include "os/disk.h"
#include "os/process.h"
#include <math.h>
#include <stdio.h>

#define QUERIES_DEFAULT 1000
/* The queries pass over so many bytes of vectors at a time, which stay in the processor's cache. */
#define BLOCK_BYTES (256 * KIB)
#define TILE        4 /* vectors that are compared with one query at once */

static const char *const metric_names[] = { "L2", "IP", "COSINE" };

const char *vector_set_metric_name(const struct vector_set *set)
{
    return metric_names[set->metric];
}

/* --- Distances --- */

typedef float float_lanes __attribute__((vector_size(16), aligned(4), may_alias));

/* Sums the squared differences, or else the products, of a query and each of four vectors. */
static void sum_tile(const float *query, const float *const *vectors, size_t dimension, bool is_l2,
                     float *sums)
{
    float_lanes a = { 0 }, b = { 0 }, c = { 0 }, d = { 0 };
    size_t at = 0;
    for (; at + 4 <= dimension; at += 4) {
        float_lanes q = *(const float_lanes *)(query + at);
        float_lanes w = *(const float_lanes *)(vectors[0] + at);
        float_lanes x = *(const float_lanes *)(vectors[1] + at);
        float_lanes y = *(const float_lanes *)(vectors[2] + at);
        float_lanes z = *(const float_lanes *)(vectors[3] + at);
        a += is_l2 ? (q - w) * (q - w) : q * w;
        b += is_l2 ? (q - x) * (q - x) : q * x;
        c += is_l2 ? (q - y) * (q - y) : q * y;
        d += is_l2 ? (q - z) * (q - z) : q * z;
    }
    float lanes[TILE][4];
    memcpy(lanes, (const float_lanes[TILE]){ a, b, c, d }, sizeof(lanes));
    for (size_t i = 0; i < TILE; i++) {
        sums[i] = lanes[i][0] + lanes[i][1] + lanes[i][2] + lanes[i][3];
        for (size_t j = at; j < dimension; j++) {
            float difference = query[j] - vectors[i][j];
            sums[i] += is_l2 ? difference * difference : query[j] * vectors[i][j];
        }
    }
}

static float sum_pair(const float *query, const float *vector, size_t dimension, bool is_l2)
{
    float sums[TILE];
    sum_tile(query, (const float *[TILE]){ vector, vector, vector, vector }, dimension, is_l2,
             sums);
    return sums[0];
}

/* Returns the factor that turns a vector's sum into a rank: the smaller, the nearer. The length
 * of the query changes no order, and is left out. */
static float scale_of(const struct vector_set *set, size_t index)
{
    if (set->metric != VECTOR_SET_COSINE) return set->metric == VECTOR_SET_L2 ? 1 : -1;
    const float *vector = vector_file_at(&set->base, index);
    float square = sum_pair(vector, vector, set->base.dimension, false);
    return square > 0 ? -1 / sqrtf(square) : 0;
}

static float rank_of(const struct vector_set *set, size_t query, size_t vector)
{
    return scale_of(set, vector) * sum_pair(vector_file_at(&set->queries, query),
                                            vector_file_at(&set->base, vector), set->base.dimension,
                                            set->metric == VECTOR_SET_L2);
}

bool vector_set_is_neighbour(const struct vector_set *set, size_t query, size_t vector)
{
    const uint32_t *truth = vector_file_at(&set->truth, query);
    for (size_t i = 0; i < VECTOR_SET_NEIGHBOURS; i++)
        if (truth[i] == vector) return true;
    float last = rank_of(set, query, truth[VECTOR_SET_NEIGHBOURS - 1]);
    return rank_of(set, query, vector) <= last + 1e-6f * fabsf(last); /* for rounding */
}

/* --- True neighbours --- */

/* The nearest vectors of one query so far, the nearest first. */
struct nearest_so_far {
    float ranks[VECTOR_SET_NEIGHBOURS];
    uint32_t vectors[VECTOR_SET_NEIGHBOURS];
    size_t count;
};

static void offer(struct nearest_so_far *nearest, float rank, size_t vector)
{
    if (nearest->count < VECTOR_SET_NEIGHBOURS)
        nearest->count++;
    else if (!(rank < nearest->ranks[nearest->count - 1]))
        return;
    size_t at = nearest->count - 1;
    for (; at > 0 && rank < nearest->ranks[at - 1]; at--) {
        nearest->ranks[at] = nearest->ranks[at - 1];
        nearest->vectors[at] = nearest->vectors[at - 1];
    }
    nearest->ranks[at] = rank;
    nearest->vectors[at] = (uint32_t)vector;
}

static void scan_block(const struct vector_set *set, size_t first, size_t count,
                       struct nearest_so_far *nearest)
{
    float *scales = memory_alloc(count * sizeof(float));
    for (size_t i = 0; i < count; i++) scales[i] = scale_of(set, first + i);
    for (size_t query = 0; query < set->queries.count; query++)
        for (size_t at = 0; at < count; at += TILE) {
            const float *vectors[TILE];
            float sums[TILE];
            for (size_t i = 0; i < TILE; i++)
                vectors[i] = vector_file_at(&set->base, first + MIN(at + i, count - 1));
            sum_tile(vector_file_at(&set->queries, query), vectors, set->base.dimension,
                     set->metric == VECTOR_SET_L2, sums);
            for (size_t i = 0; i < TILE && at + i < count; i++)
                offer(&nearest[query], scales[at + i] * sums[i], first + at + i);
        }
    memory_free(scales);
}

static void compute_truth(struct vector_set *set)
{
    size_t count = set->base.count, block = BLOCK_BYTES / sizeof(float) / set->base.dimension;
    fprintf(stderr, "Finding the true neighbours among %zu vectors\n", count);
    struct nearest_so_far *nearest = memory_alloc_zero(set->queries.count * sizeof(*nearest));
    for (size_t first = 0; first < count; first += block)
        scan_block(set, first, MIN(block, count - first), nearest);
    vector_file_init(&set->truth, set->queries.count, VECTOR_SET_NEIGHBOURS);
    for (size_t i = 0; i < set->queries.count; i++) {
        ensure(nearest[i].count == VECTOR_SET_NEIGHBOURS);
        memcpy(vector_file_at(&set->truth, i), nearest[i].vectors, sizeof(nearest[i].vectors));
    }
    memory_free(nearest);
}

/* The servers need their copies of the vectors too. */
static enum err read_file(const char *path, size_t count_max, struct vector_file *into)
{
    struct disk *disk = os_disk_create();
    enum err err = vector_file_read(disk, path, count_max, process_memory_total() / 3, into);
    os_disk_destroy(disk);
    return err;
}

static bool is_truth_usable(const struct vector_set *set)
{
    if (set->truth.count != set->queries.count) return false;
    if (set->truth.dimension < VECTOR_SET_NEIGHBOURS) return false;
    for (size_t query = 0; query < set->truth.count; query++) {
        const uint32_t *vectors = vector_file_at(&set->truth, query);
        for (size_t i = 0; i < VECTOR_SET_NEIGHBOURS; i++)
            if (vectors[i] >= set->base.count) return false;
    }
    return true;
}

static void find_truth(struct vector_set *set)
{
    uint32_t checksum = crc32c(set->metric, vector_file_bytes(&set->base));
    checksum = crc32c(checksum, vector_file_bytes(&set->queries));
    struct buffer name = { 0 };
    buffer_printf(&name, "%s.%zu-%08x.ivecs", set->path, set->base.count, checksum);
    buffer_append_byte(&name, '\0');
    if (read_file(name.data, set->queries.count, &set->truth) || !is_truth_usable(set)) {
        vector_file_fini(&set->truth);
        compute_truth(set);
        struct disk *disk = os_disk_create();
        enum err err = disk_replace(disk, name.data, vector_file_bytes(&set->truth));
        if (err) fprintf(stderr, "Can't keep them in %s: %s\n", name.data, err_text(err));
        os_disk_destroy(disk);
    }
    buffer_fini(&name);
}

void vector_set_shrink(struct vector_set *set, size_t count)
{
    ensure(count >= VECTOR_SET_NEIGHBOURS);
    ensure(count <= set->base.count);
    set->base.count = count;
    vector_file_fini(&set->truth);
    find_truth(set);
}

/* --- Reading --- */

static bool refuse(const char *subject, const char *reason)
{
    fprintf(stderr, "%s: %s\n", subject, reason);
    return false;
}

static bool read_or_refuse(const char *path, size_t count_max, struct vector_file *into)
{
    enum err err = read_file(path, count_max, into);
    if (err == ERR_TOO_LARGE) return refuse(path, "too large for this machine; -r takes a part");
    if (err == ERR_MALFORMED || err == ERR_TRUNCATED)
        return refuse(path, "not a whole fvecs or ivecs file");
    return !err || refuse(path, err_text(err));
}

static bool read_floats(const char *path, size_t count_max, struct vector_file *into)
{
    if (!read_or_refuse(path, count_max, into)) return false;
    for (size_t i = 0; i < into->count; i++) {
        const float *vector = vector_file_at(into, i);
        if (!isfinite(sum_pair(vector, vector, into->dimension, false)))
            return refuse(path, "the length of a vector is not finite");
    }
    return true;
}

static bool read_metric(const char *name, enum vector_set_metric *metric)
{
    for (size_t i = 0; i < COUNT_OF(metric_names); i++) {
        *metric = (enum vector_set_metric)i;
        if (bytes_equal_nocase(bytes_text(name), bytes_text(metric_names[i]))) return true;
    }
    return refuse("--metric", "expected L2, IP or COSINE");
}

bool vector_set_init(struct vector_set *set, const struct benchmark_options *options)
{
    const struct vector_scenario_options *wanted = &options->vectors;
    *set = (struct vector_set){ .path = wanted->base_path };
    if (wanted->base_path == NULL || wanted->query_path == NULL)
        return refuse("--scenario vectors", "needs --vectors and --queries, two fvecs files");
    if (!read_metric(wanted->metric != NULL ? wanted->metric : "L2", &set->metric)) return false;
    size_t count = options->keyspace > 0 ? (size_t)MIN(options->keyspace, INT32_MAX) : INT32_MAX;
    size_t query_count =
        options->request_count > 0 ? (size_t)options->request_count : QUERIES_DEFAULT;
    if (!read_floats(wanted->query_path, query_count, &set->queries)) return false;
    if (!read_floats(wanted->base_path, count, &set->base)) return false;
    if (set->queries.dimension != set->base.dimension)
        return refuse(wanted->query_path, "the queries have another dimension than the vectors");
    if (set->base.count < VECTOR_SET_COUNT_MIN)
        return refuse(wanted->base_path, "at least 100 vectors are needed");
    if (wanted->truth_path == NULL) {
        find_truth(set);
        return true;
    }
    if (!read_or_refuse(wanted->truth_path, set->queries.count, &set->truth)) return false;
    return is_truth_usable(set) ||
           refuse(wanted->truth_path, "each query needs ten neighbours among the loaded vectors");
}

void vector_set_fini(struct vector_set *set)
{
    vector_file_fini(&set->base);
    vector_file_fini(&set->queries);
    vector_file_fini(&set->truth);
}
