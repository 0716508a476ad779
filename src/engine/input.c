/* A session's query buffer: bytes that were received and not yet executed.
 *
 * Bytes are copied here only when they must wait. Executed bytes are removed only when they
 * outnumber the remaining ones, because a long pipeline is executed in many small slices. A partial
 * request starts at the beginning of the buffer and gets an allocation of its own size, which the
 * stored value can then take over. */
#include "engine/input.h"
#include "engine/internal.h"

/* Reading is suspended at UNREAD_FULL and resumed below UNREAD_LOW, so that the buffer does not run
 * empty before more input can arrive. */
#define UNREAD_FULL (64 * KIB)
#define UNREAD_LOW  (16 * KIB)
/* The capacity that a client's input buffer may keep while it is empty. */
#define INPUT_KEPT (16 * KIB)
/* Memory that a partial request may reserve before its bytes have arrived. */
#define AHEAD_MIN (256 * KIB)
/* To avoid copies as the query buffer grows, an incomplete request may reserve as many bytes as its
 * client has sent so far, up to this limit. A buffer above this size grows without a copy
 * anyway. */
#define AHEAD_EARNED_MAX (2 * MIB)

struct request_limits request_limits_of(const struct engine *engine, const struct session *session)
{
    return (struct request_limits){ .is_unauthenticated = !session->is_authenticated,
                                    .bulk_size_max = engine->settings.bulk_size_max };
}

/* Grows the query buffer of a partial request, if `coming` bytes do not fit. It reserves all
 * `wanted` bytes, but beyond AHEAD_MIN at most twice what has arrived, so that a client cannot take
 * memory by merely announcing a length. Up to AHEAD_EARNED_MAX, the client's earlier requests count
 * as arrived too, because each step of growth below that size copies the value. */
static void reserve_wanted(struct session *session, size_t wanted, size_t coming)
{
    struct buffer *input = &session->input;
    if (input->capacity - input->size >= coming) return;
    size_t earned = (size_t)MIN(session->bytes_in, (uint64_t)AHEAD_EARNED_MAX);
    size_t ahead = MAX(MAX((size_t)AHEAD_MIN, earned), input->size + coming);
    wanted = MAX(wanted, coming);
    buffer_reserve_towards(input, MAX(coming, MIN(wanted, ahead)), wanted);
}

void input_append(struct session *session, struct bytes bytes, bool is_partial)
{
    if (is_partial && session->input.size == 0)
        reserve_wanted(session, session->parser.needed, bytes.size);
    buffer_append(&session->input, bytes);
}

void input_drop(struct session *session, size_t count, bool is_partial)
{
    struct buffer *input = &session->input;
    /* The input buffer is gone if a stored value has taken ownership of it (batch_item_source). */
    if (input->size == 0) {
        session->input_start = 0;
        return;
    }
    session->input_start += count;
    if (session_unread(session) > session->input_start && !is_partial) return;
    buffer_consume(input, session->input_start);
    session->input_start = 0;
}

void input_clear(struct engine *engine, struct session *session)
{
    buffer_clear(&session->input);
    session->input_start = 0;
    input_update_flow(engine, session);
}

void input_update_flow(struct engine *engine, struct session *session)
{
    size_t unread = session_unread(session);
    if (unread == 0) buffer_trim(&session->input, INPUT_KEPT);
    size_t limit = session->is_full ? UNREAD_LOW : UNREAD_FULL;
    /* Keep reading from a blocked client: its disconnect is seen only after its input, and a dead
     * client would otherwise pop an element. */
    if (session->blocked.reason == BLOCK_KEYS || session->intercept.is_blocked)
        limit = MAX(limit, engine->settings.query_buffer_max / 2);
    bool is_full =
        unread >= limit && unread >= session->parser.needed; /* never stop reading in mid-request */
    if (is_full == session->is_full) return;
    session->is_full = is_full;
    if (!list_link_is_in(&session->flow_link)) list_append(&engine->flow, &session->flow_link);
}

struct session *engine_take_flow(struct engine *engine)
{
    struct session *session = LIST_FIRST(&engine->flow, struct session, flow_link);
    if (session != NULL) list_remove(&session->flow_link);
    return session;
}

/* Whether the session has no buffered input and no unfinished request, so that a new request can
 * run at once. */
static bool is_idle(const struct session *session)
{
    return session->input.size == 0 && session->blocked.reason == BLOCK_NONE &&
           !list_link_is_in(&session->work_link);
}

/* True if the buffer holds a partial request and nothing else. */
static bool has_partial_request(const struct session *session)
{
    return session->parser.needed > session->input.size && session->input.size > 0 &&
           session->blocked.reason == BLOCK_NONE;
}

/* A partly received request is completed by copying new input to its buffer in steps. This is the
 * smallest step, in bytes, if it fits. If the missing length is unknown (an unterminated line),
 * each step doubles the buffer instead: each parse restarts at the beginning of the line, and a
 * line whose end has already arrived must not be rejected as too long. */
#define PARTIAL_STEP 64

/* Appends only the bytes that complete the partial request, so that the following ones need not be
 * copied. Returns their number. */
static size_t complete_partial(struct engine *engine, struct session *session, struct bytes bytes)
{
    struct request *request = &engine->batch.request;
    struct request_limits limits = request_limits_of(engine, session);
    struct buffer *input = &session->input;
    size_t joined = 0;
    enum request_result result = REQUEST_MORE;
    while (result == REQUEST_MORE && joined < bytes.size) {
        bool is_known = session->parser.needed > input->size + 1;
        size_t wanted = is_known ? session->parser.needed - input->size : input->size;
        reserve_wanted(session, wanted, MIN(wanted, bytes.size - joined));
        wanted = MAX(wanted, MIN((size_t)PARTIAL_STEP, input->capacity - input->size));
        size_t taken = MIN(wanted, bytes.size - joined);
        buffer_append(input, bytes_of(bytes.data + joined, taken));
        joined += taken;
        result = request_parse(&session->parser, buffer_bytes(input), &limits, request);
    }
    if (result == REQUEST_READY || result == REQUEST_SKIP) {
        ensure(request->consumed <= input->size);
        joined -= input->size - request->consumed;
        input->size = request->consumed;
    }
    buffer_clear(&request->unquoted);
    return joined;
}

/* If the first of several reads in a turn is a partial request, buffers it and returns its size;
 * otherwise returns 0. The parser then knows the request's size, so the following reads go into a
 * block that fits it. */
static size_t begin_partial(struct engine *engine, struct session *session, struct bytes bytes)
{
    struct request *request = &engine->batch.request;
    struct request_limits limits = request_limits_of(engine, session);
    enum request_result result = request_parse(&session->parser, bytes, &limits, request);
    buffer_clear(&request->unquoted);
    if (result != REQUEST_MORE) return 0;
    input_append(session, bytes, true);
    return bytes.size;
}

struct bytes input_keep(struct engine *engine, struct session *session, struct bytes bytes)
{
    if (is_idle(session) && session->fed_pieces == 1) return bytes;
    size_t kept = 0;
    if (has_partial_request(session))
        kept = complete_partial(engine, session, bytes);
    else if (is_idle(session))
        kept = begin_partial(engine, session, bytes);
    /* The rest of the received bytes can be parsed without a copy only if the session had a single
     * read in this turn. After several reads they go to the query buffer, so that requests stay in
     * order. */
    if (kept == 0 || session->fed_pieces > 1) {
        buffer_append(&session->input, bytes_from(bytes, kept));
        kept = bytes.size;
    }
    input_update_flow(engine, session);
    if (session->blocked.reason == BLOCK_NONE && !list_link_is_in(&session->work_link))
        list_append(&engine->work, &session->work_link);
    return bytes_from(bytes, kept);
}
