/* What the main thread spends its time on, estimated from a sample of the requests. */
#ifndef EIR_ENGINE_BUILTIN_SLOT_SAMPLES_H
#define EIR_ENGINE_BUILTIN_SLOT_SAMPLES_H

#include "base/digest.h"
#include "base/prng.h"
#include "base/usage_name.h"

struct command_entry;
struct engine;

/* "Lately", in this file, means in so many seconds, of which the last is still under way. */
#define SAMPLED_SECONDS 10

/* Adds the microseconds per second that requests for each slot have lately taken. */
void engine_slot_cpu(const struct engine *engine, time_ms now_ms, uint32_t us_per_s[SLOT_COUNT]);
/* The hash tag, or else the key, that has lately taken most of that slot's time; empty if none is
 * known. Borrowed. */
struct bytes engine_slot_busiest_name(const struct engine *engine, uint32_t slot);

/* One sample. Its names are borrowed until the engine runs again, and are those of usage_name.h. */
struct cpu_sample {
    double us_per_s;                   /* the time of all requests that the sample stands for */
    const struct command_entry *entry; /* NULL: an unknown command */
    uint32_t db;
    int32_t slot; /* -1: the request belongs to no slot */
    enum sample_subject { SAMPLE_OF_NOTHING, SAMPLE_OF_KEY, SAMPLE_OF_INDEX } subject;
    struct bytes name; /* of the request's first key, or of its search index */
};
void engine_visit_samples(const struct engine *engine, time_ms now_ms,
                          void (*visit)(void *context, const struct cpu_sample *sample),
                          void *context);

/* Tells the CPU time that the main thread has used since it started. Call it early in each second.
 * Without it, the time of reading and writing is what a typical machine takes. */
void engine_note_cpu(struct engine *engine, time_ms now_ms, time_us cpu_us);

/* ---- for the engine ---- */

/* Costs are in half nanoseconds, which is about what one byte of a request or reply takes. */
#define COSTS_PER_NS    2
#define COST_OF_REQUEST (150 * COSTS_PER_NS)  /* parsing it, and running it if it is plain */
#define COST_OF_READ    (6000 * COSTS_PER_NS) /* the system calls that receive and answer input */

#define SAMPLES_PER_SECOND_MAX 256

struct slot_sample {
    const struct command_entry *entry;
    float weight; /* the cost of all requests that the sample stands for */
    uint32_t db;
    int16_t slot;
    uint8_t subject : 2;
    bool is_measured : 1;
    uint8_t name_size;
    char name[USAGE_NAME_MAX];
};

struct sampled_second {
    int64_t number; /* now_ms / 1000 */
    time_us cpu_us; /* used by the main thread; 0: not known */
    uint32_t count;
    struct slot_sample samples[SAMPLES_PER_SECOND_MAX];
};

struct slot_samples {
    int64_t until;      /* the cost that may pass before the next sample is taken */
    uint64_t run_ticks; /* the running command's uncounted time is that since then */
    int64_t interval;   /* the mean cost between two samples */
    int64_t second;     /* the latest that has begun */
    int64_t cpu_second; /* when engine_note_cpu was last called, and with what */
    time_us cpu_us;
    struct prng prng;
    struct sampled_second seconds[SAMPLED_SECONDS];
};

struct sampled_request {
    const struct command_entry *entry;
    const struct bytes *argv;
    uint32_t argc;
    uint32_t db;
    uint64_t cost;
    bool is_measured; /* the cost was read from the clock, not derived from sizes */
};

void slot_samples_init(struct slot_samples *samples);

/* Counts a cost. True: the caller must pass its request to slot_samples_take. */
static inline bool slot_samples_count(struct slot_samples *samples, uint64_t cost)
{
    samples->until -= (int64_t)cost;
    return __builtin_expect(samples->until < 0, 0);
}

void slot_samples_take(struct engine *engine, const struct sampled_request *request);

#endif
