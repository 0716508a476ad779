/* Samples requests in proportion to their cost, as a profiler does. Exact counting (slot_counts.c)
 * turns the fast path off. Sampling takes a few instructions for each request, and so is always on.
 *
 * A request has two costs. The time that it runs is measured, unless it is plain. Receiving,
 * parsing and answering it are derived from its size and from how many requests arrived with it,
 * because a look at the clock is too expensive. When samples are read, the derived costs are scaled
 * to the CPU time that the measured ones leave unexplained.
 *
 * The interval between samples follows the load, so that each second has about as many of them on
 * a lightly loaded node as on a busy one. */
#include "engine/builtin/slot_samples.h"

#include "base/memory.h"
#include "engine/internal.h"
#include <stdlib.h>

/* That makes 2,000 samples in all. A slot with 5 % of the time has 100 of them, so its standard
 * error is a tenth. */
#define SAMPLES_PER_SECOND 200
/* A sample takes some 500 instructions. At this distance that is a third of a percent of those of
 * the requests, however few these are. From 4 % of a core on, a second has all its samples. */
#define INTERVAL_MIN ((int64_t)32 * COST_OF_READ)
/* The main thread also saves snapshots and expires keys. Beyond this factor, unexplained time is
 * taken for such work, or a single GET would be blamed for a whole BGSAVE. */
#define SCALE_MAX 8.0
/* Measured time includes what other processes took, so it may leave nothing unexplained. */
#define SCALE_MIN 0.25

/* ---- seconds ---- */

void slot_samples_init(struct slot_samples *samples)
{
    samples->until = samples->interval = INTERVAL_MIN;
    prng_init(&samples->prng, 0);
}

static struct sampled_second *second_at(struct slot_samples *samples, int64_t number)
{
    return &samples->seconds[(uint64_t)number % SAMPLED_SECONDS];
}

static void set_interval(struct slot_samples *samples, int64_t interval)
{
    samples->until =
        (int64_t)((double)samples->until / (double)samples->interval * (double)interval);
    samples->interval = interval;
}

/* A long script's clock stands still, so `now_ms` may lie before the latest second. */
static void advance(struct slot_samples *samples, time_ms now_ms)
{
    int64_t number = now_ms / 1000;
    if (number <= samples->second) return;
    const struct sampled_second *last = second_at(samples, samples->second);
    /* Each sample counts as one interval, or one slow command would thin out the next second. */
    set_interval(samples, MAX(samples->interval * last->count / SAMPLES_PER_SECOND, INTERVAL_MIN));
    samples->second = number;
    struct sampled_second *second = second_at(samples, number);
    second->number = number;
    second->cpu_us = 0;
    second->count = 0;
}

void engine_note_cpu(struct engine *engine, time_ms now_ms, time_us cpu_us)
{
    struct slot_samples *samples = &engine->batch.samples;
    struct sampled_second *second = second_at(samples, samples->cpu_second);
    if (samples->cpu_us > 0 && second->number == samples->cpu_second)
        second->cpu_us += cpu_us - samples->cpu_us;
    advance(samples, now_ms);
    samples->cpu_second = samples->second;
    samples->cpu_us = cpu_us;
}

/* ---- taking samples ---- */

/* Keeps one sample of each pair, chosen by weight, which then stands for both. */
static void halve(struct slot_samples *samples, struct sampled_second *second)
{
    second->count /= 2;
    for (size_t i = 0; i < second->count; i++) {
        const struct slot_sample *pair = &second->samples[2 * i];
        float weight = pair[0].weight + pair[1].weight;
        second->samples[i] = pair[prng_unit(&samples->prng) * weight >= pair[0].weight];
        second->samples[i].weight = weight;
    }
    set_interval(samples, 2 * samples->interval);
}

static void set_name(struct slot_sample *sample, enum usage_kind kind, struct bytes name)
{
    char scratch[USAGE_NAME_MAX];
    name = usage_shorten(kind, name, scratch);
    sample->name_size = (uint8_t)name.size;
    if (name.size > 0) memcpy(sample->name, name.data, name.size);
}

static void set_subject(struct engine *engine, struct slot_sample *sample,
                        const struct sampled_request *request)
{
    const struct command_entry *entry = request->entry;
    if (entry == NULL || !command_takes(entry->command, request->argc)) return;
    if (entry->flags & (CMD_READ | CMD_WRITE) && keyspace_is_pinned(engine->keyspace, request->db))
        sample->slot = (int16_t)pinned_slot(request->db);
    if (entry->flags & CMD_NAMES_INDEX && command_index_place(entry) < request->argc) {
        sample->subject = SAMPLE_OF_INDEX;
        set_name(sample, USAGE_INDEX, request->argv[command_index_place(entry)]);
        return;
    }
    struct key_places *places = &engine->places;
    if (!keys_find(entry, request->argv, request->argc, places) || places->count == 0) return;
    struct bytes name = request->argv[places->items[0].index];
    if (places->items[0].flags & KEY_IS_CHANNEL) {
        sample->slot = (int16_t)key_slot(name);
        return;
    }
    sample->slot = (int16_t)keyspace_slot_of(engine->keyspace, request->db, name);
    sample->subject = SAMPLE_OF_KEY;
    set_name(sample, USAGE_KEY, name);
}

/* Returns how many intervals have ended. Their length varies by half either way, since a fixed one
 * would always meet the same request of a client's loop. */
static int64_t pass_intervals(struct slot_samples *samples)
{
    int64_t interval = samples->interval, count = -samples->until / interval;
    samples->until += count * interval;
    for (; samples->until < 0; count++)
        samples->until += prng_between(&samples->prng, interval / 2, interval + interval / 2);
    return count;
}

void slot_samples_take(struct engine *engine, const struct sampled_request *request)
{
    struct slot_samples *samples = &engine->batch.samples;
    ensure(samples->until < 0);
    float weight = (float)pass_intervals(samples) * (float)samples->interval;
    advance(samples, engine->clock.now_ms);
    struct sampled_second *second = second_at(samples, samples->second);
    if (second->count == SAMPLES_PER_SECOND_MAX) halve(samples, second);
    struct slot_sample *sample = &second->samples[second->count++];
    *sample = (struct slot_sample){ .entry = request->entry,
                                    .weight = weight,
                                    .db = request->db,
                                    .slot = -1,
                                    .is_measured = request->is_measured };
    set_subject(engine, sample, request);
}

/* Out of line, so that the fast path prepares nothing for it. */
__attribute__((noinline)) void batch_item_sample(struct engine *engine,
                                                 const struct batch_item *item, uint64_t cost)
{
    slot_samples_take(engine, &(struct sampled_request){ .entry = item->entry,
                                                         .argv = engine->batch.argv + item->argv_at,
                                                         .argc = item->argc,
                                                         .db = (uint32_t)item->feed->session->db,
                                                         .cost = cost });
}

/* ---- reading samples ---- */

static bool is_recent(const struct sampled_second *second, time_ms now_ms)
{
    return second->number > now_ms / 1000 - SAMPLED_SECONDS;
}

static double window_s(time_ms now_ms)
{
    return SAMPLED_SECONDS - 1 + (double)(now_ms % 1000) / 1000;
}

/* The factors that turn costs into CPU time, in the same unit. */
struct scales {
    double measured, derived;
};

static struct scales find_scales(const struct slot_samples *samples, time_ms now_ms)
{
    double cpu = 0, measured = 0, derived = 0;
    for (size_t i = 0; i < SAMPLED_SECONDS; i++) {
        const struct sampled_second *second = &samples->seconds[i];
        if (!is_recent(second, now_ms) || second->cpu_us <= 0 || second->count == 0) continue;
        cpu += (double)second->cpu_us * 1000 * COSTS_PER_NS;
        for (size_t j = 0; j < second->count; j++)
            *(second->samples[j].is_measured ? &measured : &derived) += second->samples[j].weight;
    }
    if (cpu == 0) return (struct scales){ 1, 1 };
    double scale = derived == 0 ? 1 : MIN(MAX((cpu - measured) / derived, SCALE_MIN), SCALE_MAX);
    double shrink = MIN(cpu / (measured + derived * scale), 1.0);
    return (struct scales){ shrink, shrink * scale };
}

void engine_visit_samples(const struct engine *engine, time_ms now_ms,
                          void (*visit)(void *context, const struct cpu_sample *sample),
                          void *context)
{
    const struct slot_samples *samples = &engine->batch.samples;
    struct scales scales = find_scales(samples, now_ms);
    double divisor = window_s(now_ms) * 1000 * COSTS_PER_NS;
    for (size_t i = 0; i < SAMPLED_SECONDS; i++) {
        const struct sampled_second *second = &samples->seconds[i];
        for (size_t j = 0; is_recent(second, now_ms) && j < second->count; j++) {
            const struct slot_sample *sample = &second->samples[j];
            double scale = sample->is_measured ? scales.measured : scales.derived;
            visit(context,
                  &(struct cpu_sample){ .us_per_s = sample->weight * scale / divisor,
                                        .entry = sample->entry,
                                        .db = sample->db,
                                        .slot = sample->slot,
                                        .subject = sample->subject,
                                        .name = bytes_of(sample->name, sample->name_size) });
        }
    }
}

struct slot_sums {
    uint32_t *us_per_s;
    double rest; /* carried from sample to sample, since one may be worth less than 1 */
};

static void add_to_slot(void *context, const struct cpu_sample *sample)
{
    struct slot_sums *sums = context;
    if (sample->slot < 0) return;
    double us_per_s = sums->rest + sample->us_per_s;
    uint32_t whole = (uint32_t)MIN(us_per_s, 1e6);
    sums->us_per_s[sample->slot] += whole;
    sums->rest = MIN(us_per_s - whole, 1.0);
}

void engine_slot_cpu(const struct engine *engine, time_ms now_ms, uint32_t us_per_s[SLOT_COUNT])
{
    engine_visit_samples(engine, now_ms, add_to_slot, &(struct slot_sums){ .us_per_s = us_per_s });
}

struct slot_names {
    int32_t slot;
    size_t count;
    struct timed_name {
        struct bytes name;
        double us_per_s;
    } items[SAMPLED_SECONDS * SAMPLES_PER_SECOND_MAX];
};

static void add_name(void *context, const struct cpu_sample *sample)
{
    struct slot_names *names = context;
    if (sample->slot != names->slot || sample->subject != SAMPLE_OF_KEY) return;
    struct bytes tag = key_hash_tag(sample->name);
    names->items[names->count++] =
        (struct timed_name){ tag.size > 0 ? tag : sample->name, sample->us_per_s };
}

static int by_name(const void *a, const void *b)
{
    const struct timed_name *left = a, *right = b;
    return bytes_compare(left->name, right->name);
}

struct bytes engine_slot_busiest_name(const struct engine *engine, uint32_t slot)
{
    ensure(slot < SLOT_COUNT);
    struct slot_names *names = memory_alloc(sizeof(*names));
    names->slot = (int32_t)slot;
    names->count = 0;
    engine_visit_samples(engine, engine->batch.samples.second * 1000, add_name, names);
    qsort(names->items, names->count, sizeof(*names->items), by_name);
    struct timed_name busiest = { .name = BYTES_EMPTY };
    for (size_t i = 0; i < names->count; i++) {
        struct timed_name *item = &names->items[i];
        if (i > 0 && by_name(item, item - 1) == 0) item->us_per_s += item[-1].us_per_s;
        if (item->us_per_s > busiest.us_per_s) busiest = *item;
    }
    memory_free(names);
    return busiest.name;
}
