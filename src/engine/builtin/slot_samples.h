/* How busy the slots are, estimated from a sample of the requests. */
#ifndef EIR_ENGINE_BUILTIN_SLOT_SAMPLES_H
#define EIR_ENGINE_BUILTIN_SLOT_SAMPLES_H

#include "base/units.h"

struct engine;

#define SLOT_SAMPLE_COUNT 1024

struct slot_samples {
    uint32_t skips; /* how many requests to skip before the next one is sampled */
    uint64_t count; /* all samples ever taken; the ring buffers keep only the latest */
    uint16_t slots[SLOT_SAMPLE_COUNT];
    time_ms times_ms[SLOT_SAMPLE_COUNT];
};

/* The estimated rates of requests with keys, over the last seconds. */
struct request_rates {
    uint32_t per_s;
    uint32_t busiest_per_s; /* the rate of the busiest slot; 0: too few requests to tell */
    uint16_t busiest_slot;
};

struct request_rates engine_request_rates(const struct engine *engine, time_ms now_ms);

/* ---- for the engine ---- */

/* Samples slots from the batch of requests just run. Its size must exceed slot_samples.skips. */
void slot_samples_take(struct engine *engine);

#endif
