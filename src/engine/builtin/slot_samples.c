/* Finds the busiest slot by sampling requests. Exact counting (slot_counts.c) turns the fast path
 * off. Sampling costs only one comparison for each batch of requests, and so is always on. */
#include "engine/builtin/slot_samples.h"

#include "base/memory.h"
#include "engine/internal.h"

#define REQUESTS_PER_SAMPLE 64
#define WINDOW_MS           10000
/* The busiest slot is reported only when there are at least this many samples. A slot's share of
 * one third then has a standard error of 6 percentage points. */
#define SAMPLES_NEEDED 64

/* The distance between two sampled requests varies from 32 to 96, with a mean of 64. A fixed
 * distance would always meet the same request of a client's loop. */
static uint32_t distance_after(uint64_t sample)
{
    uint64_t scattered = (sample + 1) * 0x9e3779b97f4a7c15u;
    scattered = (scattered ^ scattered >> 32) * 0x9e3779b97f4a7c15u;
    return REQUESTS_PER_SAMPLE / 2 + (uint32_t)(scattered >> 40) % (REQUESTS_PER_SAMPLE + 1);
}

/* Whether a request of the batch names keys. A script's `key_count` is 0 even if it declares keys,
 * but those still take places in the batch's array of keys. */
static bool has_keys(const struct batch *batch, uint32_t at)
{
    uint32_t end = at + 1 < batch->count ? batch->items[at + 1].key_at : batch->key_count;
    return batch->items[at].key_count > 0 || batch->items[at].key_at < end;
}

void slot_samples_take(struct engine *engine)
{
    struct slot_samples *samples = &engine->batch.samples;
    const struct batch *batch = &engine->batch;
    ensure(samples->skips < batch->count);
    uint32_t at = samples->skips;
    for (; at < batch->count; at += distance_after(samples->count)) {
        const struct batch_item *item = &batch->items[at];
        if (!has_keys(batch, at)) continue;
        size_t place = samples->count++ % SLOT_SAMPLE_COUNT;
        samples->slots[place] = (uint16_t)batch->keys[item->key_at].slot;
        samples->times_ms[place] = engine->clock.now_ms;
    }
    samples->skips = at - batch->count;
}

static uint32_t rate_of(size_t sample_count, time_ms period_ms)
{
    uint64_t requests = (uint64_t)sample_count * REQUESTS_PER_SAMPLE;
    return (uint32_t)(requests * 1000 / (uint64_t)MAX(period_ms, 1));
}

struct request_rates engine_request_rates(const struct engine *engine, time_ms now_ms)
{
    const struct slot_samples *samples = &engine->batch.samples;
    uint16_t *hits = memory_alloc_zero(SLOT_COUNT * sizeof(*hits));
    uint16_t busiest = 0;
    size_t count = 0;
    time_ms oldest_ms = now_ms;
    for (size_t i = 0; i < MIN(samples->count, SLOT_SAMPLE_COUNT); i++) {
        if (now_ms - samples->times_ms[i] > WINDOW_MS) continue;
        count++;
        oldest_ms = MIN(oldest_ms, samples->times_ms[i]);
        if (++hits[samples->slots[i]] > hits[busiest]) busiest = samples->slots[i];
    }
    time_ms period_ms = count == SLOT_SAMPLE_COUNT ? now_ms - oldest_ms : WINDOW_MS;
    struct request_rates rates = { .per_s = rate_of(count, period_ms) };
    if (count >= SAMPLES_NEEDED) {
        rates.busiest_per_s = rate_of(hits[busiest], period_ms);
        rates.busiest_slot = busiest;
    }
    memory_free(hits);
    return rates;
}
