/* The turn: parse what arrived, look keys up ahead in stages, execute in the order of arrival.
 *
 * Received bytes are parsed where they lie; only what is left at the end (half a request, or what
 * must wait) is copied into the session (input.c). A session with something left over is fed from
 * its own buffer first. A request that must wait stays unexecuted in there, and everything behind
 * it.
 *
 * Each session has its slice, again and again, until nobody has anything left or the time is up.
 * Then the next turn begins where this one has ended: between two slices of a session each of the
 * others had one, and between two turns the cluster and the primary are heard. */
#include "base/ensure.h"
#include "base/memory.h"
#include "base/number.h"
#include "engine/input.h"
#include "engine/intercept.h"
#include "engine/internal.h"
#include "engine/words.h"
#include "resp/plain.h"
#include "engine/wait/yield.h"

/* --- timers ------------------------------------------------------------------------------ */

static void engine_wake_paused(struct engine *engine)
{
    bool is_changed = engine->permit_generation != engine->permit.generation;
    engine->permit_generation = engine->permit.generation;
    if (is_changed) blocking_permit_changed(engine);
    if (list_is_empty(&engine->paused)) return;
    if (!is_changed && engine_is_paused(engine)) return;
    /* Whoever must still wait is paused again when its command is looked at. */
    LIST_EACH(&engine->paused, struct session, session, blocked.link)
    {
        bool waits_for_slot = session->blocked.deadline.due_ms == TIME_NEVER;
        if (is_changed || !waits_for_slot) session_unblock(engine, session);
    }
}

static void handle_timeouts(struct engine *engine)
{
    struct heap_node *node;
    if (engine->clock.now_ms >= engine->waits.next_lift_ms) waits_lift_due(engine);
    while ((node = heap_take_due(&engine->deadlines, engine->clock.now_ms)) != NULL) {
        struct session *session = CONTAINER_OF(node, struct session, blocked.deadline);
        ensure(session->magic == SESSION_MAGIC);
        void (*timed_out)(struct engine *, struct session *) = session->blocked.timed_out;
        blocking_note_vain(engine, session);
        session_unblock(engine, session);
        if (timed_out != NULL) timed_out(engine, session);
        if (session->output.size > 0) session_has_output(engine, session);
    }
    engine_wake_paused(engine);
}

time_ms engine_deadline(const struct engine *engine)
{
    if (engine_is_busy(engine)) return engine->clock.now_ms;
    if (engine->room.is_evicting) return engine->clock.now_ms + 1;
    time_ms due_ms = heap_due_ms(&engine->deadlines);
    if (coroutine_is_unfinished(&engine->runner.coroutine)) return due_ms;
    due_ms = MIN(due_ms, MAX(yield_due_ms(&engine->waiting), engine->clock.now_ms));
    return engine->waiting.is_ready ? MIN(due_ms, engine->waiting.retry_ms) : due_ms;
}

bool engine_is_busy(const struct engine *engine)
{
    const struct coroutine_runner *runner = &engine->runner;
    if (!list_is_empty(&engine->work)) return true;
    if (runner->coroutine.state == COROUTINE_SUSPENDED) return !runner->coroutine.is_frozen;
    return !list_is_empty(&runner->waiting);
}

/* --- a batch ----------------------------------------------------------------------------- */

static void count_cost(struct engine *engine, const struct batch_item *item, size_t output_before)
{
    const struct feed *feed = item->feed;
    if (feed->session->kind != SESSION_CLIENT) return;
    size_t replied = MAX(feed->session->output.size, output_before) - output_before;
    uint64_t cost = feed_cost(feed, item->end - feed->executed, replied);
    if (slot_samples_count(&engine->batch.samples, cost)) batch_item_sample(engine, item, cost);
}

/* The long way, measured by itself. Out of line, so that it takes no registers from batch_run. */
static __attribute__((noinline)) void run_long(struct engine *engine, struct batch_item *item)
{
    struct feed *feed = item->feed;
    const struct keyspace *keyspace = engine->keyspace;
    const struct bytes *argv = engine->batch.argv + item->argv_at;
    size_t output_before = feed->session->output.size;
    engine->request_bytes = item->end - feed->executed;
    /* While a script is suspended no other script gets as far as its row (busy.c). */
    bool is_coroutine = request_runs_script(feed->session, item->entry) &&
                        !coroutine_is_unfinished(&engine->runner.coroutine);
    bool must_wait = is_coroutine ? !coroutine_start(engine, feed->session, item, argv)
                               : engine_run_request(engine, feed->session, item, argv) == MUST_WAIT;
    if (must_wait) {
        feed->is_halted = true;
    } else {
        count_cost(engine, item, output_before);
        feed->executed = item->end;
    }
    engine->plain.is_known = false;
    if (engine->keyspace == keyspace) return;
    for (uint32_t i = 0; i < engine->batch.key_count; i++) engine->batch.keys[i].proposed = NULL;
}

/* So many keys before it is needed, a long value is brought in as a whole: earlier, and those of
 * a batch push each other out of the nearest cache again (a GET of 512 bytes took a third more). */
#define KEYS_CLOSER 8

static void batch_run(struct engine *engine)
{
    struct batch *batch = &engine->batch;
    if (batch->count > 1 || batch->key_count > 1) {
        keyspace_look_ahead(engine->keyspace, batch->keys, batch->key_count);
        if (batch->has_members) members_look_ahead(engine->keyspace, batch);
    }

    uint32_t measured = 0;
    uint32_t closer = 0;
    for (uint32_t i = 0; i < batch->count; i++) {
        struct batch_item *item = &batch->items[i];
        for (; closer < batch->key_count && closer < item->key_at + KEYS_CLOSER; closer++)
            keyspace_look_closer(engine->keyspace, &batch->keys[closer]);
        struct feed *feed = item->feed;
        struct session *session = feed->session;
        if (feed->is_halted) continue;
        if (session->blocked.reason != BLOCK_NONE || session->close != SESSION_STAYS) {
            feed->is_halted = true;
        } else if (engine_run_plain(engine, session, item, batch->argv + item->argv_at)) {
            feed->executed = item->end;
        } else {
            engine_measure_plain(engine, batch->items + measured, i - measured);
            measured = i + 1;
            run_long(engine, item);
        }
        if (engine->waiting.is_ready) {
            engine_measure_plain(engine, batch->items + measured, i + 1 - measured);
            measured = i + 1;
            blocking_serve(engine);
        }
    }
    engine_measure_plain(engine, batch->items + measured, batch->count - measured);
    batch->count = 0;
    batch->argc = 0;
    batch->key_count = 0;
    batch->has_members = false;
}

/* Of the same connection, and mostly of the same collection: what is known of its key, and will be
 * found, is shared. Their last bytes differ first. */
static inline bool is_key_before(const struct batch *batch, const struct batch_item *item,
                                 struct bytes text)
{
    const struct batch_item *before = item - 1;
    if (item == batch->items || before->feed != item->feed || before->key_count != 1) return false;
    const struct key *key = &batch->keys[before->key_at];
    size_t size = key->bytes.size;
    return size == text.size && size > 0 && key->bytes.data[size - 1] == text.data[size - 1] &&
           key->db == (uint32_t)item->feed->session->db && bytes_equal_inline(key->bytes, text);
}

/* The keys that a script declares are brought into the cache with the others. Its calls look them
 * up for themselves, so the item names none. */
static void batch_add_declared(struct engine *engine, const struct batch_item *item,
                               const struct bytes *argv)
{
    struct batch *batch = &engine->batch;
    int64_t count;
    if (item->argc <= 3 || !number_parse(argv[2], &count)) return;
    uint32_t db = (uint32_t)item->feed->session->db;
    for (uint32_t i = 3; i < item->argc && i - 3 < count && batch->key_count < BATCH_KEYS; i++)
        batch->keys[batch->key_count++] = keyspace_key(engine->keyspace, db, argv[i]);
}

static void batch_add_keys(struct engine *engine, struct batch *batch, struct batch_item *item,
                           const struct bytes *argv)
{
    const struct command_entry *entry = item->entry;
    item->key_index = item->key_count = 0;
    item->key_at = batch->key_count;
    if (entry == NULL || entry->key_shape == KEYS_ABSENT || entry->key_first <= 0) {
        if (entry != NULL && entry->flags & CMD_RUNS) batch_add_declared(engine, item, argv);
        return;
    }
    uint32_t first = (uint32_t)entry->key_first;
    if (first >= item->argc || batch->key_count == BATCH_KEYS) return;

    uint32_t db = (uint32_t)item->feed->session->db;
    uint32_t last = entry->key_shape == KEYS_RANGE ? item->argc - 1 : first;
    item->key_index = first;
    if (entry->command->member > 0) batch->has_members = true;
    if (last == first && is_key_before(batch, item, argv[first])) {
        item->key_at = item[-1].key_at;
        item->key_count = 1;
        return;
    }
    for (uint32_t i = first; i <= last && batch->key_count < BATCH_KEYS;
         i += (uint32_t)entry->key_step)
        batch->keys[batch->key_count++] = keyspace_key(engine->keyspace, db, argv[i]);
    item->key_count = batch->key_count - item->key_at;
}

/* Room for a request of so many arguments behind those that wait. */
static void batch_make_room(struct engine *engine, uint32_t argc)
{
    struct batch *batch = &engine->batch;
    bool has_room = batch->argc + argc <= batch->argv_capacity &&
                    batch->key_count + argc <= BATCH_KEYS; /* all of them may be keys */
    if (batch->count < BATCH_COUNT && has_room) return;
    batch_run(engine);
    if (argc <= batch->argv_capacity) return;
    batch->argv_capacity = argc;
    batch->argv = memory_realloc(batch->argv, argc * sizeof(*batch->argv));
}

static inline struct command_entry *find_entry(struct engine *engine, const struct feed *feed,
                                               const struct bytes *argv, uint32_t argc)
{
    struct recent_command *recent = &engine->batch.recent;
    struct bytes name = argv[0];
    if (recent->size == name.size && recent->word == word_read(name.data, name.size))
        return recent->entry;
    struct command_entry *entry = session_is_stream(feed->session)
                                      ? engine_find_streamed(engine, argv, argc)
                                      : engine_find_entry(engine, argv, argc);
    *recent = (struct recent_command){ .size = 0 };
    if (entry != NULL && entry->is_found_by_name && name.size <= sizeof(recent->word))
        *recent = (struct recent_command){ word_read(name.data, name.size), name.size, entry };
    return entry;
}

/* The arguments stand in their place already. */
static void batch_add(struct engine *engine, struct feed *feed, uint32_t argc)
{
    struct batch *batch = &engine->batch;
    struct batch_item *item = &batch->items[batch->count++];
    const struct bytes *argv = batch->argv + batch->argc;
    item->entry = find_entry(engine, feed, argv, argc);
    item->feed = feed;
    item->argv_at = batch->argc;
    item->argc = argc;
    item->ran_plain = false;
    item->plain_size = 0;
    item->end = feed->parsed;
    batch->argc += argc;
    batch_add_keys(engine, batch, item, argv);
}

static void batch_add_request(struct engine *engine, struct feed *feed,
                              const struct request *request)
{
    batch_make_room(engine, request->argc);
    struct batch *batch = &engine->batch;
    memcpy(batch->argv + batch->argc, request->argv, request->argc * sizeof(*request->argv));
    batch_add(engine, feed, request->argc);
}

/* --- feeding ----------------------------------------------------------------------------- */

/* A protocol error is answered after what came before it. */
static void refuse_input(struct engine *engine, struct feed *feed, const struct request *request,
                         enum request_result result)
{
    struct session *session = feed->session;
    batch_run(engine);
    if (feed->is_halted) return;
    feed->is_halted = true;
    bool is_forwarding = session->intercept.forwarded_count > 0;
    if (is_forwarding) session_await_proxy(engine, session);
    if (session->is_suspended || is_forwarding) { /* it is read again behind their replies */
        request_parser_fini(&session->parser);
        request_parser_init(&session->parser);
        return;
    }
    feed->executed = feed->parsed = feed->view.size;
    if (result == REQUEST_ERROR) {
        engine_error(engine, &session->writer, request->error);
        session_close(engine, session, SESSION_CLOSES_FLUSHED);
    } else {
        session->fault = FAULT_BROWSER;
        session_close(engine, session, SESSION_CLOSES_NOW);
    }
}

/* Requests of the usual shape, straight into the batch; answers how many of `count`. */
static uint32_t feed_parse_plain(struct engine *engine, struct feed *feed, uint32_t count)
{
    struct batch *batch = &engine->batch;
    const struct session *session = feed->session;
    bool may_be_plain = session->is_authenticated && session->parser.needed == 0 &&
                        engine->settings.bulk_size_max >= REQUEST_PLAIN_BULK;
    if (!may_be_plain) return 0;
    for (uint32_t i = 0; i < count; i++) {
        batch_make_room(engine, REQUEST_PLAIN_ARGC);
        if (feed->is_halted) return i;
        uint32_t argc;
        struct bytes rest = bytes_from(feed->view, feed->parsed);
        size_t size = request_parse_plain(rest, batch->argv + batch->argc, &argc);
        if (size == 0) return i;
        feed->parsed += size;
        batch_add(engine, feed, argc);
        _Static_assert(REQUEST_PLAIN_ARGC * (REQUEST_PLAIN_BULK + 16) < UINT16_MAX, "plain_size");
        batch->items[batch->count - 1].plain_size = (uint16_t)size;
    }
    return count;
}

/* Parses up to `slice` requests of the feed into the batch. Answers true when there may be more. */
static bool feed_parse(struct engine *engine, struct feed *feed, uint32_t slice)
{
    struct session *session = feed->session;
    struct request *request = &engine->batch.request;
    if (session->close != SESSION_STAYS) feed->is_halted = true; /* by what its buffer held */
    if (feed->is_halted) return false;
    for (uint32_t i = 0; i < slice; i++) {
        i += feed_parse_plain(engine, feed, slice - i);
        if (feed->is_halted || feed->parsed == feed->view.size) return false;
        if (i == slice) return true;
        struct request_limits limits = request_limits_of(engine, session);
        enum request_result result =
            request_parse(&session->parser, bytes_from(feed->view, feed->parsed), &limits, request);
        if (result == REQUEST_MORE) {
            feed->wants_more = true;
            return false;
        }
        if (result == REQUEST_ERROR || result == REQUEST_HANGUP) {
            refuse_input(engine, feed, request, result);
            return false;
        }
        feed->parsed += request->consumed;
        if (result == REQUEST_SKIP) continue;
        batch_add_request(engine, feed, request);
        /* The arguments may lie in the request's own memory (quotes), or the next request may be
         * read under other limits (AUTH): then it runs at once. */
        if (request->unquoted.size > 0 || limits.is_unauthenticated) {
            batch_run(engine);
            buffer_clear(&request->unquoted);
        }
    }
    return true;
}

static struct feed *feed_add(struct engine *engine, struct session *session)
{
    struct batch *batch = &engine->batch;
    ensure(batch->feed_count < batch->feed_capacity);
    struct feed *feed = &batch->feeds[batch->feed_count++];
    *feed = (struct feed){ .session = session };
    return feed;
}

/* As in Valkey, the limit is on input that is not parsed yet, so the complete arguments of a
 * request do not count. They take memory all the same, which the limit's default bounds. */
static bool is_over_query_limit(const struct engine *engine, const struct feed *feed)
{
    const struct session *session = feed->session;
    size_t limit = engine->settings.query_buffer_max;
    /* Of a request that is under way its known size counts, so that chance has no part in it. */
    size_t size = MAX(session_unread(session), feed->wants_more ? session->parser.needed : 0);
    size_t parsed = MIN(session->parser.offset, size);
    return size - parsed > limit || size > MAX(limit, GIB);
}

/* What was not executed stays with the session, and the session in `work` if it can go on. */
static void feed_finish(struct engine *engine, struct feed *feed, struct list *work)
{
    struct session *session = feed->session;
    list_remove(&session->work_link);
    if (session->close != SESSION_STAYS) {
        input_clear(engine, session);
        return;
    }
    /* Nearly always it came whole and is done: nothing of it was kept, or will be. */
    bool is_done = !feed->is_halted && feed->parsed == feed->view.size;
    if (is_done && feed->is_direct && session->input.size == 0 && !session->is_full) return;
    /* Requests that were only skipped need no execution. */
    if (!feed->is_halted) feed->executed = feed->parsed;
    if (feed->parsed > feed->executed) {
        request_parser_fini(&session->parser);
        request_parser_init(&session->parser);
    }
    bool is_half = feed->wants_more && !feed->is_halted;
    if (feed->is_direct)
        input_append(session, bytes_from(feed->view, feed->executed), is_half);
    else
        input_drop(session, feed->executed, is_half);
    input_update_flow(engine, session);
    if (is_over_query_limit(engine, feed)) {
        engine->counters.queries_over_limit++;
        session->fault = FAULT_LENGTH;
        session_close(engine, session, SESSION_CLOSES_NOW);
        return;
    }
    bool can_go_on = feed->is_halted || !feed->wants_more;
    if (session->input.size > 0 && can_go_on && session->blocked.reason == BLOCK_NONE)
        list_append(work, &session->work_link);
}

/* A connection may bring several pieces in one turn: they go through its buffer. */
static void count_pieces(struct engine *engine, const struct engine_input *inputs, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct session *session = inputs[i].session;
        ensure(session->magic == SESSION_MAGIC);
        session->bytes_in += inputs[i].bytes.size;
        engine->counters.bytes_in += inputs[i].bytes.size;
        if (session->fed_turn != engine->turn) session->fed_pieces = 0;
        session->fed_turn = engine->turn;
        session->fed_pieces++;
    }
}

/* The sessions that have something to parse: those of earlier turns first. */
static void collect_feeds(struct engine *engine, const struct engine_input *inputs, size_t count)
{
    struct batch *batch = &engine->batch;
    count_pieces(engine, inputs, count);
    size_t needed = count;
    for (size_t i = 0; i < count; i++) {
        struct session *session = inputs[i].session;
        session->fed_rest = BYTES_EMPTY;
        if (session->close == SESSION_STAYS)
            session->fed_rest = input_keep(engine, session, inputs[i].bytes);
        if (session->fed_rest.size == 0) session_tell_input(session); /* all of it waits */
    }
    LIST_EACH(&engine->work, struct session, working, work_link) needed++;
    batch->feed_count = 0;
    if (needed > batch->feed_capacity) {
        batch->feed_capacity = (uint32_t)(needed + needed / 2 + 16);
        memory_free(batch->feeds);
        batch->feeds = memory_alloc(batch->feed_capacity * sizeof(*batch->feeds));
    }
    LIST_EACH(&engine->work, struct session, waiting, work_link)
    {
        feed_set_view(feed_add(engine, waiting), input_unread(waiting));
    }
    for (size_t i = 0; i < count; i++) {
        struct session *session = inputs[i].session;
        if (session->fed_rest.size == 0) continue;
        struct feed *feed = feed_add(engine, session); /* behind that of its buffer */
        feed->is_direct = true;
        feed_set_view(feed, session->fed_rest);
    }
}

/* Runs what the feeds hold until all of it is done or the time is up; answers whose turn it would
 * be then. */
static uint32_t feeds_run(struct engine *engine)
{
    struct batch *batch = &engine->batch;
    uint64_t start = engine->ticks_last;
    uint32_t count = batch->feed_count;
    if (count == 0) return 0;
    bool has_more = true;
    while (has_more && engine->ticks_last - start <= TURN_BUDGET_NS) {
        has_more = false;
        for (uint32_t i = 0; i < count; i++) {
            if (feed_parse(engine, &batch->feeds[i], SLICE_COMMANDS)) has_more = true;
            if (engine->ticks_last - start <= TURN_LIMIT_NS) continue;
            batch_run(engine);
            return i + 1;
        }
        batch_run(engine);
    }
    return count;
}

/* Whose turn it was when the time was up comes first in the next turn. */
static void feeds_finish(struct engine *engine, uint32_t next)
{
    struct batch *batch = &engine->batch;
    struct list first;
    list_init(&first);
    for (uint32_t i = 0; i < batch->feed_count; i++) {
        feed_finish(engine, &batch->feeds[i], i < next ? &engine->work : &first);
        session_tell_input(batch->feeds[i].session);
    }
    list_prepend_all(&engine->work, &first);
}

void engine_turn(struct engine *engine, struct engine_clock clock,
                 const struct engine_input *inputs, size_t count)
{
    engine->turn++;
    engine_begin(engine, clock);
    engine->plain.is_known = false;
    coroutine_turn(engine);
    handle_timeouts(engine);
    if (yield_due_ms(&engine->waiting) <= clock.now_ms) yield_turn(engine);
    if (engine->waiting.is_ready) blocking_serve(engine);
    if (engine->settings.memory_max > 0)
        room_turn(engine);
    else if (engine->room.is_evicting || engine->room.is_lacking)
        room_forget(engine);
    collect_feeds(engine, inputs, count);
    feeds_finish(engine, feeds_run(engine));
    request_trim(&engine->batch.request);
}

bool engine_run_last(struct engine *engine)
{
    struct session *session = LIST_FIRST(&engine->last, struct session, blocked.link);
    if (session == NULL) return false;
    session_unblock(engine, session);
    engine->runs_last = true;
    engine->plain.is_known = false; /* the one before may have changed everything */
    engine->batch.feed_count = 0;
    struct feed *feed = feed_add(engine, session);
    feed_set_view(feed, input_unread(session));
    feed_parse(engine, feed, 1);
    batch_run(engine);
    engine->runs_last = false;
    feed_finish(engine, feed, &engine->work);
    session_tell_input(session);
    return true;
}

size_t engine_execute_run(struct engine *engine, struct session *session,
                          const struct request_run *run)
{
    struct batch *batch = &engine->batch;
    struct feed feed = { .session = session, .is_direct = true };
    const struct bytes *argv = run->argv;
    batch->recent.size = 0; /* a name may mean something else in the stream */
    session->db = run->db;
    for (uint32_t i = 0; i < run->count; i++) {
        batch_make_room(engine, run->argc[i]);
        memcpy(batch->argv + batch->argc, argv, run->argc[i] * sizeof(*argv));
        feed.parsed = run->end[i];
        batch_add(engine, &feed, run->argc[i]);
        argv += run->argc[i];
    }
    batch_run(engine);
    batch->recent.size = 0;
    engine->plain.is_known = false;
    return feed.executed;
}
