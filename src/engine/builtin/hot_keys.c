/* HOTKEYS. The sampled keys of a window are counted by the algorithm of Misra and Gries: when all
 * counters are taken, a new key lowers each of them by one. That bounds the memory, costs O(1) for
 * a sample on average, and never makes a key look hotter than its samples say. A count is too low
 * by at most the number of samples divided by the number of counters.
 *
 * It observes calls, so it also sees what scripts and transactions do, and no refused request.
 * Like every observer it turns the fast path off while it is on, and costs nothing otherwise. */
#include "engine/builtin/hot_keys.h"

#include "base/memory.h"
#include "base/number_map.h"
#include "engine/internal.h"
#include <stdlib.h>

/* So that a key with a thousandth of the samples is found, however few keys are reported. */
#define COUNTERS_SPARE 1024

struct counter {
    uint64_t id; /* from the key's secret hash, and its database */
    uint64_t count;
    uint32_t db;
    uint32_t name_size;
    char name[];
};

struct hot_keys {
    struct hot_keys_options options;
    struct prng prng;
    time_ms end_ms;            /* of the current window; 0: none has begun */
    struct counter **counters; /* owned, with their items */
    uint32_t count, capacity;
    struct number_map by_id;
    struct hot_key *report; /* owned, with the names; of the last window */
    size_t report_count;
};

/* --- windows ----------------------------------------------------------------------------- */

static void counters_clear(struct hot_keys *hot)
{
    while (hot->count > 0) memory_free(hot->counters[--hot->count]);
    number_map_fini(&hot->by_id);
    hot->by_id = (struct number_map){ 0 };
}

static void report_clear(struct hot_keys *hot)
{
    while (hot->report_count > 0) memory_free((char *)hot->report[--hot->report_count].name.data);
}

static int by_count(const void *a, const void *b)
{
    const struct counter *left = *(struct counter *const *)a, *right = *(struct counter *const *)b;
    if (left->count != right->count) return left->count > right->count ? -1 : 1;
    return bytes_compare(bytes_of(left->name, left->name_size),
                         bytes_of(right->name, right->name_size));
}

static void report_counters(struct hot_keys *hot)
{
    ensure(hot->report_count == 0);
    qsort((void *)hot->counters, hot->count, sizeof(void *), by_count);
    uint64_t divisor = hot->options.sampling_percent * (uint64_t)hot->options.window_ms;
    for (uint32_t i = 0; i < MIN(hot->count, hot->options.top_count); i++) {
        const struct counter *counter = hot->counters[i];
        char *name =
            memcpy(memory_alloc(counter->name_size + 1), counter->name, counter->name_size);
        hot->report[hot->report_count++] = (struct hot_key){
            .name = bytes_of(name, counter->name_size),
            .db = counter->db,
            .per_s = (counter->count * 100 * 1000 + divisor / 2) / divisor,
        };
    }
}

/* No timer ends a window: whoever comes first after its end does. */
static void advance(struct hot_keys *hot, time_ms now_ms)
{
    time_ms window_ms = hot->options.window_ms;
    if (hot->end_ms == 0) hot->end_ms = now_ms + window_ms;
    if (now_ms < hot->end_ms) return;
    time_ms idle_windows = (now_ms - hot->end_ms) / window_ms;
    report_clear(hot);
    if (idle_windows == 0) report_counters(hot);
    counters_clear(hot);
    hot->end_ms += (idle_windows + 1) * window_ms;
}

/* --- counting ---------------------------------------------------------------------------- */

static void counters_lower(struct hot_keys *hot)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < hot->count; i++) {
        struct counter *counter = hot->counters[i];
        if (--counter->count > 0) {
            hot->counters[kept++] = counter;
            continue;
        }
        number_map_remove(&hot->by_id, counter->id);
        memory_free(counter);
    }
    hot->count = kept;
}

static void count_key(struct hot_keys *hot, const struct key *key)
{
    uint64_t id = key->hash + key->db * 0x9e3779b97f4a7c15u;
    struct counter *counter = number_map_find(&hot->by_id, id);
    if (counter != NULL) {
        counter->count++;
    } else if (hot->count == hot->capacity) {
        counters_lower(hot);
    } else {
        size_t size = MIN(key->bytes.size, (size_t)HOT_KEY_NAME_MAX);
        counter = hot->counters[hot->count++] = memory_alloc(sizeof(*counter) + size);
        *counter = (struct counter){ .id = id, .count = 1, .db = key->db, .name_size = size };
        if (size > 0) memcpy(counter->name, key->bytes.data, size);
        number_map_put(&hot->by_id, id, counter);
    }
}

void hot_keys_note(struct engine *engine, const struct call *call)
{
    struct hot_keys *hot = engine->hot_keys;
    uint32_t flags = call->entry->flags;
    if (!(flags & (CMD_READ | CMD_WRITE)) || flags & CMD_RUNS) return;
    if (call->session->kind != SESSION_CLIENT && call->session->kind != SESSION_SCRIPT) return;
    if (!prng_chance(&hot->prng, hot->options.sampling_percent, 100)) return;
    if (session_waits(call->session)) return; /* it will run again */
    if (!keys_find(call->entry, call->argv, call->argc, &engine->places)) return;
    advance(hot, call->now_ms);
    for (uint32_t i = 0; i < engine->places.count; i++) {
        struct bytes name = call_arg(call, engine->places.items[i].index);
        struct key key = keyspace_key(engine->keyspace, (uint32_t)call->session->db, name);
        count_key(hot, &key);
    }
}

/* --- switching and looking --------------------------------------------------------------- */

static void hot_keys_destroy(struct hot_keys *hot)
{
    counters_clear(hot);
    report_clear(hot);
    memory_free((void *)hot->counters);
    memory_free(hot->report);
    memory_free(hot);
}

void hot_keys_configure(struct engine *engine, struct hot_keys_options options)
{
    struct hot_keys *hot = engine->hot_keys;
    if (hot != NULL) {
        if (hot->options.top_count == options.top_count &&
            hot->options.sampling_percent == options.sampling_percent &&
            hot->options.window_ms == options.window_ms)
            return;
        hot_keys_destroy(hot);
    }
    engine->hot_keys = NULL;
    engine->observers &= ~(uint32_t)OBSERVER_HOT_KEYS;
    if (options.top_count == 0) return;

    ensure(options.sampling_percent > 0 && options.window_ms > 0);
    hot = engine->hot_keys = memory_alloc_zero(sizeof(*hot));
    hot->options = options;
    hot->capacity = COUNTERS_SPARE + 2 * options.top_count;
    hot->counters = memory_alloc(hot->capacity * sizeof(void *));
    hot->report = memory_alloc(options.top_count * sizeof(*hot->report));
    prng_init(&hot->prng, prng_next(&engine->prng));
    engine->observers |= OBSERVER_HOT_KEYS;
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

/* --- the command ------------------------------------------------------------------------- */

static void run_get(struct call *call)
{
    const struct hot_key *keys;
    size_t count = hot_keys_look(call->engine, call->now_ms, &keys);
    reply_array(call, count);
    for (size_t i = 0; i < count; i++) {
        reply_map(call, 3);
        reply_text(call, "key");
        reply_bytes(call, keys[i].name);
        reply_text(call, "db");
        reply_integer(call, keys[i].db);
        reply_text(call, "qps");
        reply_integer(call, (int64_t)keys[i].per_s);
    }
}

static void run_reset(struct call *call)
{
    struct hot_keys *hot = call->engine->hot_keys;
    if (hot != NULL) {
        counters_clear(hot);
        report_clear(hot);
        hot->end_ms = 0;
    }
    reply_ok(call);
}

static void run_help(struct call *call)
{
    static const char *const lines[] = {
        "GET",
        "    Return the most used keys of the last complete window. Set hotkeys-top-k first.",
        "RESET",
        "    Forget what was counted.",
        NULL,
    };
    reply_help(call, lines);
}

/* clang-format off */
static const struct command subcommands[] = {
    { .name = "get", .run = run_get, .arity = 2, .is_ours = true,
      .flags = CMD_ADMIN | CMD_NO_SCRIPT | CMD_LOADING | CMD_STALE, .group = GROUP_SERVER,
      .since = "9.2.0", .complexity = "O(N) where N is hotkeys-top-k",
      .summary = "Returns the most used keys of the last complete window, hottest first.",
      .more = "Each has `key`, cut after 1,024 bytes, `db`, and `qps`: the estimated commands per "
          "second. The list is empty while `hotkeys-top-k` is 0. It follows the description of "
          "Valkey 9.2.",
      .tips = "nondeterministic_output" },
    { .name = "help", .run = run_help, .arity = 2, .is_ours = true,
      .flags = CMD_LOADING | CMD_STALE, .group = GROUP_SERVER, .since = "9.2.0",
      .complexity = "O(1)", .summary = "Returns helpful text about the different subcommands." },
    { .name = "reset", .run = run_reset, .arity = 2, .is_ours = true,
      .flags = CMD_ADMIN | CMD_NO_SCRIPT | CMD_LOADING | CMD_STALE, .group = GROUP_SERVER,
      .since = "9.2.0", .complexity = "O(N) where N is hotkeys-top-k",
      .summary = "Forgets the keys that were counted, and begins a new window." },
    { 0 },
};

const struct command hot_key_commands[] = {
    { .name = "hotkeys", .arity = -2, .is_ours = true, .group = GROUP_SERVER, .since = "9.2.0",
      .complexity = "Depends on subcommand.",
      .summary = "A container for commands about the most used keys.", .subcommands = subcommands },
    { 0 },
};
/* clang-format on */
