/* Fuzzes the steps and expressions of FT.AGGREGATE, the clauses of FT.HYBRID, and the parts of
 * shards. A request is refused with a reason, or three shards give the result of one. A garbled
 * part does no harm. */
#include "base/digest.h"
#include "search/aggregate/aggregation.h"
#include "search_lines.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define SCHEMA                                                                                     \
    "i SCHEMA t TEXT g TAG SORTABLE n NUMERIC at GEO "                                             \
    "v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2"
#define ROW_COUNT   12
#define SHARD_COUNT 3

struct trial {
    struct search_definition *definition;
    struct lines lines;
    struct memory_quota quota;
    bool has_older_member; /* Only for 0.6 */
    struct search_error error;
};

static struct aggregation *create(struct trial *trial)
{
    struct search_request *request;
    bool is_hybrid = bytes_is_word(trial->lines.argv[0], "SEARCH");
    struct aggregation_options options = { .quota = &trial->quota,
                                           .is_hybrid = is_hybrid,
                                           .has_older_member = trial->has_older_member };
    struct aggregation *aggregation = aggregation_create(
        trial->definition, trial->lines.argv, trial->lines.argc, &options, &request, &trial->error);
    if (aggregation == NULL) {
        check_error(&trial->error);
        return NULL;
    }
    time_ms timeout_ms = -1;
    bool takes_some_shards = false;
    (is_hybrid ? hybrid_pipeline_peek : aggregate_pipeline_peek)(
        trial->lines.argv, trial->lines.argc, &timeout_ms, &takes_some_shards);
    ensure(request->timeout_ms == timeout_ms);
    search_request_destroy(request);
    return aggregation;
}

/* Some numbers are neighbours that share one double, and some come in lists. */
static struct datum make_number(struct workspace *space, uint64_t choice, bool may_be_list)
{
    __int128 base = choice % 3 == 0 && !space->has_older_member ? INT64_MAX : 0;
    struct datum number = datum_exact(numeric_of_integer(base + choice % 5 - 1));
    if (!may_be_list || choice % 7 != 0) return number;
    space->unfinished.size = 0;
    datum_write(space, number, &space->unfinished);
    datum_write(space, datum_number(2.5), &space->unfinished);
    return (struct datum){ .kind = DATUM_LIST,
                           .bytes = workspace_keep(space, buffer_bytes(&space->unfinished)) };
}

static void load(struct aggregation *aggregation, unsigned row, enum load_time time,
                 struct datum *values)
{
    static const char *const texts[] = { "a", "b, a", "", "7", "2.35,48.85", "Ärger", "A" };
    const struct aggregate_pipeline *pipeline = aggregation_pipeline(aggregation);
    for (size_t i = 0; i < pipeline->load_count; i++) {
        const struct pipeline_load *one = &pipeline->loads[i];
        uint64_t choice = hash_integer(1000 * row + i + 1);
        if (one->time != time || one->kind == LOAD_ALL_FIELDS || choice % 8 == 0) continue;
        values[one->slot] =
            one->kind >= LOAD_INDEXED
                ? datum_text(bytes_text(texts[choice % COUNT_OF(texts)]))
                : make_number(aggregation_workspace(aggregation), choice, one->kind == LOAD_NUMBER);
    }
    if (!pipeline->is_hybrid) return;
    /* Even rows are those of the text search. Some keys are found by both searches. */
    values[HYBRID_SLOT_KEY] = datum_text(bytes_of(&"abcdefg"[row % 7], 1));
    values[row % 2 == 0 ? HYBRID_SLOT_DISTANCE : HYBRID_SLOT_SCORE] = (struct datum){ 0 };
}

/* A row's number is its slot too. */
static void add_row(struct aggregation *aggregation, unsigned row)
{
    struct bytes key = bytes_of(&"abcdefghijklmnop"[row], 1);
    struct datum *values = aggregation_begin_row(aggregation);
    load(aggregation, row, LOAD_EARLY, values);
    if (aggregation_add_row(aggregation, key, row)) {
        load(aggregation, row, LOAD_LATE, values);
        aggregation_keep_row(aggregation, key);
    }
    workspace_end_row(aggregation_workspace(aggregation), &(int64_t){ 0 });
}

/* With `part`, it merges that. Each slice is as short as can be. False: it has failed. */
static bool run(struct trial *trial, struct aggregation *aggregation, struct bytes *part)
{
    enum scan_state state = SCAN_MORE;
    while (state == SCAN_MORE)
        state = part != NULL ? aggregation_merge(aggregation, part, &(int64_t){ 1 }, &trial->error)
                             : aggregation_finish(aggregation, &(int64_t){ 1 }, &trial->error);
    if (state == SCAN_FAILED) check_error(&trial->error);
    return state == SCAN_DONE;
}

static uint64_t digest_result(struct aggregation *aggregation)
{
    const struct aggregate_pipeline *pipeline = aggregation_pipeline(aggregation);
    uint64_t digest = aggregation_total(aggregation);
    for (size_t i = 0; i < aggregation_row_count(aggregation); i++) {
        const struct datum *values = aggregation_row_at(aggregation, i);
        for (size_t j = 0; j < pipeline->column_count; j++) {
            struct datum value = values[pipeline->columns[j].slot];
            digest += value.kind + 8 * (uint64_t)value.remainder;
            digest = crc64(digest, bytes_of(&value.number, sizeof(double)));
            if (value.bytes.size > 0) digest = crc64(digest, value.bytes);
        }
    }
    return digest;
}

/* The order of lists and the rounding of sums depend on the order of the rows. */
static bool has_one_result(const struct aggregate_pipeline *pipeline)
{
    for (size_t i = 0; i < pipeline->step_count; i++) {
        for (size_t j = 0; j < pipeline->steps[i].reducer_count; j++) {
            enum reducer_kind kind = pipeline->steps[i].reducers[j].kind;
            if (kind == REDUCE_TOLIST || kind == REDUCE_RANDOM_SAMPLE || kind == REDUCE_SUM ||
                kind == REDUCE_AVG || kind == REDUCE_STDDEV)
                return false;
        }
    }
    return true;
}

/* The first two rows are moving, and every shard has them. With `garbler`, bytes are changed. */
static bool merge_shard(struct trial *trial, struct aggregation *merged, unsigned shard,
                        struct prng *garbler)
{
    static const uint8_t loose_slots[2] = { 3 };
    struct aggregation *own = create(trial);
    if (own == NULL) return false;
    aggregation_make_part(own, loose_slots);
    for (unsigned row = ROW_COUNT; row-- > 0;)
        if (row < 2 || row % SHARD_COUNT == shard) add_row(own, row);
    bool is_merged = run(trial, own, NULL);
    if (is_merged) {
        struct bytes part = aggregation_part(own);
        char *copy = memcpy(memory_alloc(part.size), part.data, part.size);
        if (garbler != NULL && prng_chance(garbler, 1, 2))
            copy[prng_below(garbler, part.size)] ^= (char)(1 << prng_below(garbler, 8));
        if (garbler != NULL && prng_chance(garbler, 1, 8))
            part.size = prng_below(garbler, part.size);
        is_merged = run(trial, merged, &(struct bytes){ copy, part.size });
        memory_free(copy);
    }
    aggregation_destroy(own);
    return is_merged;
}

/* False: it has failed. */
static bool run_shards(struct trial *trial, struct prng *garbler, uint64_t *digest)
{
    struct aggregation *merged = create(trial);
    bool is_done = merged != NULL;
    for (unsigned shard = 0; is_done && shard < SHARD_COUNT; shard++)
        is_done = merge_shard(trial, merged, shard, garbler);
    is_done = is_done && run(trial, merged, NULL);
    if (is_done) *digest = digest_result(merged);
    aggregation_destroy(merged);
    return is_done;
}

static void check_steps(struct trial *trial, struct prng *garbler)
{
    struct aggregation *alone = create(trial);
    if (alone == NULL) return;
    add_row(alone, 0);
    aggregation_rewind(alone);
    for (unsigned row = 0; row < ROW_COUNT; row++) add_row(alone, row);
    bool is_compared = run(trial, alone, NULL) && has_one_result(aggregation_pipeline(alone));
    uint64_t wanted = is_compared ? digest_result(alone) : 0, digest;
    aggregation_destroy(alone);
    if (run_shards(trial, NULL, &digest))
        ensure(!is_compared || digest == wanted);
    else
        ensure(!is_compared || strstr(trial->error.text, "memory") != NULL);
    run_shards(trial, garbler, &digest);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct trial trial = { .quota.bytes_max = MIB };
    lines_init(&trial.lines, BYTES(SCHEMA), ' ');
    trial.definition = search_definition_create(trial.lines.argv, trial.lines.argc, &trial.error);
    ensure(trial.definition != NULL);
    lines_fini(&trial.lines);

    struct prng garbler;
    prng_init(&garbler, crc64(0, bytes_of(data, size)));
    lines_init(&trial.lines, bytes_of(data, size), '\n');
    trial.has_older_member = prng_chance(&garbler, 1, 4);
    if (trial.lines.argc > 0) check_steps(&trial, &garbler);
    ensure(trial.quota.bytes == 0);
    lines_fini(&trial.lines);
    search_definition_destroy(trial.definition);
    return 0;
}
