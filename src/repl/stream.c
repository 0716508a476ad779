/* Commands out of a primary's stream: see stream.h for the picture. */
#include "repl/stream.h"

#include "base/data_ping.h"
#include "base/ensure.h"
#include "base/number.h"

#define INPUT_KEEP_MAX     (256 * KIB) /* memory kept while nothing waits */
#define INPUT_COMPACT_FROM (64 * KIB)  /* applied bytes that are worth moving the rest for */

static const struct request_limits stream_limits = { .bulk_size_max = INT64_C(1) << 40 };

/* What was received and is not applied waits for us, not the other way round; but a replica that
 * keeps to maxmemory by itself must not evict for it either. */
static void tell_input(struct stream *stream)
{
    memory_waits_now(MEMORY_STREAM, &stream->input_told, stream->input.capacity);
}

void stream_init(struct stream *stream, struct backlog *backlog)
{
    *stream = (struct stream){ .backlog = backlog };
    request_parser_init(&stream->parser);
    request_parser_init(&stream->scan_parser);
    request_init(&stream->request);
}

void stream_fini(struct stream *stream)
{
    request_parser_fini(&stream->parser);
    request_parser_fini(&stream->scan_parser);
    request_fini(&stream->request);
    buffer_fini(&stream->input);
    tell_input(stream);
}

static void parser_reset(struct request_parser *parser)
{
    request_parser_fini(parser);
    request_parser_init(parser);
}

void stream_drop(struct stream *stream)
{
    parser_reset(&stream->parser);
    parser_reset(&stream->scan_parser);
    buffer_clear(&stream->input);
    buffer_trim(&stream->input, INPUT_KEEP_MAX);
    tell_input(stream);
    stream->start = stream->at = stream->scan_at = 0;
    stream->is_in_transaction = false;
    stream->has_item = false;
}

static void choose_database(struct stream *stream, int db)
{
    stream->lacks_db = (stream->db_count > 0 && db >= stream->db_count) ||
                       database_set_contains(&stream->lacked, (uint64_t)db);
    if (!stream->lacks_db) stream->db = db;
}

void stream_begin(struct stream *stream, int db)
{
    choose_database(stream, MAX(db, 0));
}

size_t stream_pending(const struct stream *stream)
{
    ensure(stream->start <= stream->input.size);
    return stream->input.size - stream->start;
}

/* Moves what is not applied to the front, when that is cheap for what it frees. */
static void stream_compact(struct stream *stream)
{
    size_t done = stream->start;
    if (done < stream->input.size && (done < INPUT_COMPACT_FROM || done < stream->input.size / 2))
        return;
    buffer_consume(&stream->input, done);
    stream->start = 0;
    stream->at -= done;
    stream->scan_at -= MIN(stream->scan_at, done);
    if (stream->input.size == 0) {
        buffer_trim(&stream->input, INPUT_KEEP_MAX);
        request_trim(&stream->request);
    }
}

void stream_feed(struct stream *stream, struct bytes bytes)
{
    stream_compact(stream);
    buffer_append(&stream->input, bytes);
    tell_input(stream);
    stream->has_item = false; /* its arguments may have moved: it is parsed again */
}

/* The applied bytes go on to those who follow us. */
static void stream_commit(struct stream *stream, size_t not_for_log)
{
    ensure(!stream->is_in_transaction);
    ensure(stream->at >= stream->start);
    struct bytes applied = bytes_of(stream->input.data + stream->start, stream->at - stream->start);
    if (stream->is_refused) {
        backlog_diverge(stream->backlog);
        not_for_log = applied.size;
    }
    backlog_append_applied(stream->backlog, applied, stream->db);
    if (not_for_log > 0) backlog_leave_out(stream->backlog, not_for_log);
    stream->is_refused = false;
    stream->start = stream->at;
}

static void pass_item(struct stream *stream, bool is_for_log)
{
    ensure(stream->has_item);
    stream->has_item = false;
    stream->at += stream->request.consumed;
    ensure(stream->at <= stream->input.size);
    if (stream->is_in_transaction) return;
    stream_commit(stream, is_for_log ? 0 : stream->request.consumed);
}

static bool changes_no_data(struct bytes name)
{
    return bytes_is_word(name, "ping") || bytes_is_word(name, "replconf") ||
           bytes_is_word(name, "publish") || bytes_is_word(name, "spublish");
}

static bool is_heartbeat(const struct request *request)
{
    return request->argc == 3 && bytes_equal(request->argv[0], BYTES("REPLCONF")) &&
           bytes_equal(request->argv[1], BYTES(PAIR_HEARTBEAT_WORD));
}

static bool is_read_answer(const struct request *request)
{
    return request->argc == READ_ANSWER_WORDS &&
           bytes_equal(request->argv[1], BYTES(READ_INDEX_WORD));
}

static void pass_uncounted(struct stream *stream)
{
    ensure(stream->start == stream->at);
    stream->start = stream->at += stream->request.consumed;
    stream->has_item = false;
}

/* A heartbeat does not describe data that have skipped a write. */
static void pass_heartbeat(struct stream *stream)
{
    struct pair_heartbeat heartbeat = pair_heartbeat_parse(stream->request.argv[2]);
    if (!backlog_has_diverged(stream->backlog)) backlog_set_heartbeat(stream->backlog, &heartbeat);
    pass_uncounted(stream);
}

void stream_done(struct stream *stream)
{
    ensure(stream->has_item);
    if (is_heartbeat(&stream->request)) {
        pass_heartbeat(stream);
        return;
    }
    const struct bytes *argv = stream->request.argv;
    bool sets_slot = stream->request.argc > 1 && bytes_is_word(argv[0], "cluster") &&
                     bytes_is_word(argv[1], "setslot");
    bool has_data = ping_carries_data(argv, stream->request.argc);
    pass_item(stream, has_data || (!sets_slot && !changes_no_data(argv[0])));
}

/* Behind MULTI: is EXEC there? Remembers how far it looked. */
static enum request_result transaction_scan(struct stream *stream)
{
    stream->scan_at = MAX(stream->scan_at, stream->at + stream->request.consumed);
    if (stream->input.size - stream->at > STREAM_TRANSACTION_MAX) return REQUEST_ERROR;
    for (;;) {
        struct bytes rest = bytes_from(buffer_bytes(&stream->input), stream->scan_at);
        enum request_result result =
            request_parse(&stream->scan_parser, rest, &stream_limits, &stream->request);
        if (result != REQUEST_READY && result != REQUEST_SKIP) return result;
        if (result == REQUEST_READY && bytes_is_word(stream->request.argv[0], "exec")) {
            stream->scan_at = 0;
            return REQUEST_READY;
        }
        stream->scan_at += stream->request.consumed;
    }
}

static enum stream_item begin_transaction(struct stream *stream)
{
    size_t multi_size = stream->request.consumed;
    enum request_result result =
        stream->is_in_transaction ? REQUEST_ERROR : transaction_scan(stream);
    if (result == REQUEST_MORE) return STREAM_NONE;
    if (result != REQUEST_READY) return STREAM_BROKEN;
    stream->is_in_transaction = true;
    stream->at += multi_size;
    stream->has_item = false;
    return STREAM_NONE;
}

static bool select_database(struct stream *stream)
{
    int64_t db;
    if (stream->request.argc != 2 || !number_parse(stream->request.argv[1], &db)) return false;
    if (db < 0 || db > INT32_MAX) return false;
    choose_database(stream, (int)db);
    return true;
}

/* Our own replicas get these bytes too, and cannot tell them from an epoch of their primary. So the
 * word is changed into one that means nothing. Its length stays, and so do all offsets. */
static void void_epoch(struct stream *stream, struct bytes word)
{
    uintptr_t at = (uintptr_t)word.data - (uintptr_t)stream->input.data;
    if (at < stream->input.size) stream->input.data[at] = '#'; /* no Eir node sends it inline */
}

/* The stream names no shard: the data stay those of the shard that they were. */
static void take_epoch(struct stream *stream, struct bytes word)
{
    struct bytes prefix = BYTES(STREAM_EPOCH_PREFIX);
    struct data_epoch epoch;
    if (!bytes_starts_with(word, prefix)) return;
    if (stream->is_foreign) {
        void_epoch(stream, word);
        return;
    }
    if (!data_epoch_parse(bytes_from(word, prefix.size), &epoch)) return;
    memcpy(epoch.shard_id, backlog_lineage(stream->backlog)->epoch.shard_id, DATA_EPOCH_SHARD_SIZE);
    backlog_set_epoch(stream->backlog, &epoch);
}

static bool names_other_slots(const struct stream *stream)
{
    const struct request *request = &stream->request;
    struct bytes prefix = BYTES(STREAM_SLOTS_PREFIX);
    uint64_t slots;
    if (stream->slots == 0) return false;
    if (is_heartbeat(request)) return pair_heartbeat_parse(request->argv[2]).slots != stream->slots;
    if (request->argc != 2 || !bytes_starts_with(request->argv[1], prefix)) return false;
    return !number_parse_unsigned(bytes_from(request->argv[1], prefix.size), &slots) ||
           slots != stream->slots;
}

/* What is not for the engine; STREAM_NONE: dealt with, look at the next. */
static enum stream_item take_own(struct stream *stream, bool *is_own)
{
    const struct request *request = &stream->request;
    struct bytes name = request->argv[0];
    *is_own = true;
    if (bytes_is_word(name, "ping")) {
        *is_own = !ping_carries_data(request->argv, request->argc);
        if (!*is_own) return STREAM_COMMAND;
        if (names_other_slots(stream)) return STREAM_OTHER_SLOTS;
        if (request->argc == 2) take_epoch(stream, request->argv[1]);
        if (request->argc == 2 && bytes_starts_with(request->argv[1], BYTES(STREAM_SLOTS_PREFIX)))
            stream->read_index.void_count++;
        bool is_end = request->argc == 2 && bytes_equal(request->argv[1], BYTES(STREAM_REDIS_END));
        stream_done(stream);
        if (is_end) backlog_end_redis(stream->backlog);
        return STREAM_NONE;
    }
    if (bytes_is_word(name, "select")) {
        if (!select_database(stream)) return STREAM_BROKEN;
        *is_own = !stream->lacks_db; /* else the engine has the error for it */
        if (!*is_own) return STREAM_COMMAND;
        stream_done(stream);
        return STREAM_NONE;
    }
    if (bytes_is_word(name, "exec")) {
        if (!stream->is_in_transaction) return STREAM_BROKEN;
        stream->is_in_transaction = false;
        stream_done(stream);
        return STREAM_NONE;
    }
    if (bytes_is_word(name, "replconf")) {
        if (request->argc >= 2 && bytes_is_word(request->argv[1], "getack")) return STREAM_GETACK;
        if (is_read_answer(request)) {
            if (stream->is_in_transaction) return STREAM_BROKEN;
            read_index_take(&stream->read_index, request->argv);
            pass_uncounted(stream);
            return STREAM_NONE;
        }
        if (names_other_slots(stream)) return STREAM_OTHER_SLOTS;
        if (is_heartbeat(request))
            return stream->is_in_transaction ? STREAM_BROKEN : STREAM_HEARTBEAT;
        stream_done(stream);
        return STREAM_NONE;
    }
    if (stream->lacks_db) {
        stream->is_refused = true;
        stream_done(stream);
        return STREAM_NONE;
    }
    *is_own = false;
    return STREAM_COMMAND;
}

/* Parses what stands at `at`; STREAM_COMMAND: a whole request is in stream->request. */
static enum stream_item stream_parse(struct stream *stream)
{
    for (;;) {
        struct bytes rest = bytes_from(buffer_bytes(&stream->input), stream->at);
        if (rest.size == 0) return STREAM_NONE;
        switch (request_parse(&stream->parser, rest, &stream_limits, &stream->request)) {
        case REQUEST_READY: stream->has_item = true; return STREAM_COMMAND;
        case REQUEST_MORE: return STREAM_NONE;
        case REQUEST_SKIP: /* an empty line counts in the offset as any byte does */
            stream->has_item = true;
            pass_item(stream, false);
            break;
        case REQUEST_ERROR:
        case REQUEST_HANGUP: return STREAM_BROKEN;
        }
    }
}

enum stream_item stream_next(struct stream *stream)
{
    for (;;) {
        if (!stream->has_item) {
            enum stream_item item = stream_parse(stream);
            if (item != STREAM_COMMAND) return item;
        }
        if (bytes_is_word(stream->request.argv[0], "multi")) {
            enum stream_item item = begin_transaction(stream);
            if (item == STREAM_BROKEN) return item;
            if (stream->is_in_transaction) continue;
            stream->has_item = false; /* MULTI is parsed again when more has come */
            return STREAM_NONE;
        }
        bool is_own;
        enum stream_item item = take_own(stream, &is_own);
        if (!is_own || item != STREAM_NONE) return item;
    }
}

/* PING, SELECT, EXEC, MULTI and REPLCONF are ours, PUBLISH and CLUSTER SETSLOT are kept from the
 * log; by their length most others are told apart. */
static inline bool may_be_own(struct bytes name)
{
    switch (name.size) {
    case 4: return bytes_is_word(name, "ping") || bytes_is_word(name, "exec");
    case 5: return bytes_is_word(name, "multi");
    case 6: return bytes_is_word(name, "select");
    case 7: return bytes_is_word(name, "cluster") || changes_no_data(name);
    case 8: return changes_no_data(name);
    default: return false;
    }
}

bool stream_take_run(struct stream *stream)
{
    struct request_run *run = &stream->run;
    run->count = 0;
    run->db = stream->db;
    if (stream->is_in_transaction || stream->lacks_db || stream->parser.needed > 0) return false;
    struct bytes rest = bytes_from(buffer_bytes(&stream->input), stream->at);
    size_t end = 0;
    for (uint32_t at = 0; run->count < RUN_REQUESTS && at + REQUEST_PLAIN_ARGC <= RUN_ARGV;) {
        uint32_t argc;
        size_t size = request_parse_plain(bytes_from(rest, end), run->argv + at, &argc);
        if (size == 0 || may_be_own(run->argv[at])) break;
        end += size;
        at += argc;
        run->argc[run->count] = argc;
        run->end[run->count++] = end;
    }
    return run->count > 0;
}

static void commit_until(struct stream *stream, size_t at)
{
    ensure(at <= stream->input.size);
    stream->at = at;
    stream_commit(stream, 0);
}

void stream_ran(struct stream *stream, size_t size)
{
    size_t first = stream->at;
    stream->has_item = false; /* it may be the run's first */
    if (stream->is_refused) {
        for (uint32_t i = 0; i < stream->run.count && stream->run.end[i] <= size; i++) {
            stream->is_refused = stream->refused_in_run[i];
            commit_until(stream, first + stream->run.end[i]);
        }
        memset(stream->refused_in_run, 0, sizeof(stream->refused_in_run));
    }
    commit_until(stream, first + size);
    stream->run.count = 0;
}

void stream_refuse(struct stream *stream, struct bytes name)
{
    stream->is_refused = true;
    const struct request_run *run = &stream->run;
    if (run->count == 0) return;
    /* Arguments point into the input, in order. */
    uint32_t index = 0;
    while (index + 1 < run->count && name.data >= stream->input.data + stream->at + run->end[index])
        index++;
    stream->refused_in_run[index] = true;
}
