/* HOTKEYS. The sampled keys of a window are counted in a summary of heavy hitters. That bounds the
 * memory, and never makes a key look hotter than its samples say.
 *
 * The samples of slot_samples.c cannot serve here: they are drawn by cost, and have only the first
 * key of a request, while Valkey's options ask for a share of all accesses in a window.
 *
 * It observes calls, so it also sees what scripts and transactions do, and no refused request.
 * Like every observer it turns the fast path off while it is on, and costs nothing otherwise. */
#include "engine/builtin/hot_keys.h"

#include "base/heavy_hitters.h"
#include "base/memory.h"
#include "engine/internal.h"

/* How many keys are counted beyond the number of hot keys to report. This many are enough to find
 * any key that has a thousandth of the samples, however few keys are reported. */
#define COUNTERS_SPARE 2048

struct hot_keys {
    struct hot_keys_options options;
    struct prng prng;
    time_ms end_ms; /* when the current sampling window ends; 0: none has begun */
    struct heavy_hitters counters;
    struct hot_key *report; /* the last sampling window's hot keys; owned, with their names */
    size_t report_count;
    uint64_t samples; /* the number of samples taken in the current sampling window */
    struct hot_keys_window last;
};

/* --- windows ----------------------------------------------------------------------------- */

static void counters_clear(struct hot_keys *hot)
{
    heavy_hitters_fini(&hot->counters);
    hot->samples = 0;
}

static void report_truncate(struct hot_keys *hot, size_t count)
{
    while (hot->report_count > count)
        memory_free((char *)hot->report[--hot->report_count].name.data);
}

static void report_counters(struct hot_keys *hot)
{
    ensure(hot->report_count == 0);
    heavy_hitters_sort(&hot->counters);
    uint64_t divisor = hot->options.sampling_percent * (uint64_t)hot->options.window_ms;
    for (uint32_t i = 0; i < MIN(hot->counters.count, hot->options.top_count); i++) {
        const struct heavy_hitter *counter = hot->counters.items[i];
        char *name =
            memcpy(memory_alloc(counter->name_size + 1), counter->name, counter->name_size);
        hot->report[hot->report_count++] = (struct hot_key){
            .name = bytes_of(name, counter->name_size),
            .db = counter->db,
            .per_s = (counter->count * 100 * 1000 + divisor / 2) / divisor,
        };
    }
}

/* No timer ends a sampling window: the first sample or query after its end closes it. */
static void advance(struct hot_keys *hot, time_ms now_ms)
{
    time_ms window_ms = hot->options.window_ms;
    if (hot->end_ms == 0) hot->end_ms = now_ms + window_ms;
    if (now_ms < hot->end_ms) return;
    time_ms idle_windows = (now_ms - hot->end_ms) / window_ms;
    report_truncate(hot, 0);
    if (idle_windows == 0) report_counters(hot);
    hot->last = (struct hot_keys_window){ idle_windows == 0 ? hot->samples : 0, window_ms };
    counters_clear(hot);
    hot->end_ms += (idle_windows + 1) * window_ms;
}

/* --- counting ---------------------------------------------------------------------------- */

static void count_key(struct hot_keys *hot, const struct key *key)
{
    struct bytes name = bytes_of(key->bytes.data, MIN(key->bytes.size, (size_t)HOT_KEY_NAME_MAX));
    heavy_hitters_add(&hot->counters, &(struct weighted_name){ key->hash, key->db, name, 1 });
    hot->samples++;
}

/* Whether each key of the command counts as an access in the hot-key statistics. For DEL and UNLINK
 * only the keys that they remove count. OBJECT and MEMORY USAGE only describe a key. */
static bool looks_up_keys(const struct command_entry *entry)
{
    static const char *const others[] = { "del", "unlink", "object", "memory" };
    const char *name = (entry->parent != NULL ? entry->parent : entry)->command->name;
    for (size_t i = 0; i < COUNT_OF(others); i++)
        if (strcmp(name, others[i]) == 0) return false;
    return true;
}

static void count_lookups(struct engine *engine, const struct call *call)
{
    if (!looks_up_keys(call->entry)) return;
    if (!keys_find(call->entry, call->argv, call->argc, &engine->places)) return;
    for (uint32_t i = 0; i < engine->places.count; i++) {
        struct bytes name = call_arg(call, engine->places.items[i].index);
        struct key key = keyspace_key(engine->keyspace, (uint32_t)call->session->db, name);
        count_key(engine->hot_keys, &key);
    }
}

static bool is_sampled(struct hot_keys *hot, const struct session *session)
{
    return session != NULL &&
           (session->kind == SESSION_CLIENT || session->kind == SESSION_SCRIPT) &&
           prng_chance(&hot->prng, hot->options.sampling_percent, 100);
}

void hot_keys_note(struct engine *engine, const struct call *call)
{
    uint32_t flags = call->entry->flags;
    if (!(flags & (CMD_READ | CMD_WRITE)) || flags & CMD_RUNS) return;
    if (!is_sampled(engine->hot_keys, call->session)) return;
    /* A blocked command's keys are not counted yet, because the command will run again. */
    if (session_waits(call->session)) return;
    advance(engine->hot_keys, call->now_ms);
    count_lookups(engine, call);
}

void hot_keys_note_changes(struct engine *engine)
{
    for (size_t i = 0; i < engine->changes.count; i++) {
        const struct change *change = &engine->changes.items[i];
        if (change->kind != CHANGE_DELETED || !is_sampled(engine->hot_keys, engine->running))
            continue;
        struct key key =
            keyspace_key(engine->keyspace, change->db, changes_key(&engine->changes, change));
        advance(engine->hot_keys, engine->clock.now_ms);
        count_key(engine->hot_keys, &key);
    }
}

/* --- configuration and queries ----------------------------------------------------------- */

static void hot_keys_destroy(struct hot_keys *hot)
{
    counters_clear(hot);
    report_truncate(hot, 0);
    memory_free(hot->report);
    memory_free(hot);
}

static void set_options(struct hot_keys *hot, struct hot_keys_options options)
{
    ensure(options.sampling_percent > 0 && options.window_ms > 0);
    counters_clear(hot);
    report_truncate(hot, options.top_count);
    hot->end_ms = 0;
    hot->options = options;
    hot->counters.capacity = COUNTERS_SPARE + 4 * options.top_count;
    hot->report = memory_realloc(hot->report, options.top_count * sizeof(*hot->report));
}

void hot_keys_configure(struct engine *engine, struct hot_keys_options options)
{
    struct hot_keys *hot = engine->hot_keys;
    if (options.top_count == 0) {
        if (hot == NULL) return;
        hot_keys_destroy(hot);
        engine->hot_keys = NULL;
        engine->observers &= ~(uint32_t)OBSERVER_HOT_KEYS;
    } else if (hot == NULL) {
        hot = engine->hot_keys = memory_alloc_zero(sizeof(*hot));
        set_options(hot, options);
        prng_init(&hot->prng, prng_next(&engine->prng));
        engine->observers |= OBSERVER_HOT_KEYS;
    } else if (hot->options.top_count != options.top_count ||
               hot->options.sampling_percent != options.sampling_percent ||
               hot->options.window_ms != options.window_ms) {
        advance(hot, engine->clock.now_ms);
        set_options(hot, options);
        /* Begin a sampling window now, or an idle node would keep reporting the old hot keys. */
        advance(hot, engine->clock.now_ms);
    }
    engine_tell_kinds(engine);
}

void hot_keys_reset(struct engine *engine)
{
    struct hot_keys *hot = engine->hot_keys;
    if (hot == NULL) return;
    counters_clear(hot);
    report_truncate(hot, 0);
    hot->last = (struct hot_keys_window){ 0 };
    hot->end_ms = 0;
}

struct hot_keys_window hot_keys_last_window(struct engine *engine, time_ms now_ms)
{
    if (engine->hot_keys == NULL) return (struct hot_keys_window){ 0 };
    advance(engine->hot_keys, now_ms);
    return engine->hot_keys->last;
}

size_t hot_keys_look(struct engine *engine, time_ms now_ms, const struct hot_key **keys)
{
    struct hot_keys *hot = engine->hot_keys;
    *keys = NULL;
    if (hot == NULL) return 0;
    advance(hot, now_ms);
    *keys = hot->report;
    return hot->report_count;
}
