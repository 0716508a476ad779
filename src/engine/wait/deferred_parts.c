/* Deferred parts: replies that the node supplies later, at any place in a transaction's reply.
 *
 * The transaction runs to its end as always, and each deferred command leaves a gap in the EXEC
 * reply. That reply is moved out of the session's output until every gap is filled, so that a push
 * message cannot land inside the array. Outside a transaction, a deferred command's whole reply is
 * one gap. */
#include "engine/wait/deferred.h"

#include "base/number.h"
#include "engine/internal.h"
#include "engine/wait/uncommitted.h"

struct deferred_part {
    uint64_t ticket;
    size_t at; /* the size of the session's output when the call ran */
    struct command_entry *entry;
    bool is_muted;
    char *line; /* owned; the text of the deferred reply, or NULL until it is known */
};

struct deferred_reply {
    /* The deferred parts of the reply, in the order of their commands; owned. */
    struct deferred_part *parts;
    size_t count, capacity;
    size_t answered_count; /* how many entries at the start of `parts` have their reply */

    bool is_withheld;   /* the request has run, and its reply waits in the fields below */
    size_t from;        /* the offset in the session's output at which the deferred reply begins */
    struct buffer rest; /* the transaction's reply, except for the commands answered later */
    uint64_t uncommitted_write; /* the last write that must be committed before the reply leaves */
};

void deferred_reply_drop(struct session *session)
{
    struct deferred_reply *reply = session->deferred;
    if (reply == NULL) return;
    for (size_t i = 0; i < reply->count; i++) memory_free(reply->parts[i].line);
    session->held_bytes -= reply->rest.size;
    memory_free(reply->parts);
    buffer_fini(&reply->rest);
    memory_free(reply);
    session->deferred = NULL;
}

void deferred_write_line(struct engine *engine, struct session *session, const char *line)
{
    int64_t number;
    if (line[0] == '-')
        engine_error(engine, &session->writer, line + 1);
    else if (line[0] == ':' && number_parse(bytes_text(line + 1), &number))
        resp_integer(&session->writer, number);
    else if (line[0] == '$')
        resp_bulk(&session->writer, bytes_text(line + 1));
    else
        resp_simple(&session->writer, line + 1);
}

static void write_whole(struct engine *engine, struct session *session)
{
    const struct deferred_reply *reply = session->deferred;
    ensure(reply->is_withheld);
    ensure(reply->answered_count == reply->count);
    size_t done = 0;
    for (size_t i = 0; i < reply->count; i++) {
        const struct deferred_part *part = &reply->parts[i];
        if (part->is_muted) continue;
        size_t at = part->at - reply->from;
        if (at > done)
            output_append(&session->output, bytes_of(reply->rest.data + done, at - done));
        done = at;
        deferred_write_line(engine, session, part->line);
    }
    if (reply->rest.size > done)
        output_append(&session->output, bytes_from(buffer_bytes(&reply->rest), done));
    session->uncommitted_write = reply->uncommitted_write;
    deferred_reply_drop(session);
}

void deferred_reply_withhold(struct engine *engine, struct session *session,
                             struct output_mark from)
{
    struct deferred_reply *reply = session->deferred;
    ensure(!reply->is_withheld);
    reply->is_withheld = true;
    reply->from = from.size;
    if (session->output.size > from.size) {
        output_copy(&session->output, &reply->rest);
        buffer_consume(&reply->rest, from.size);
        output_rewind(&session->output, from);
    }
    session->held_bytes += reply->rest.size;
    reply->uncommitted_write = session->uncommitted_write;
    if (reply->answered_count == reply->count)
        write_whole(engine, session);
    else
        session_block(engine, session, BLOCK_HOST, TIME_NEVER, NULL);
}

void call_defer_part(struct call *call, uint64_t ticket)
{
    struct session *session = call->session;
    ensure(session->kind == SESSION_CLIENT);
    if (session->deferred == NULL)
        session->deferred = memory_alloc_zero(sizeof(*session->deferred));
    struct deferred_reply *reply = session->deferred;
    ensure(!reply->is_withheld);
    if (reply->count == reply->capacity) {
        reply->capacity = 2 * reply->capacity + 1;
        reply->parts = memory_realloc(reply->parts, reply->capacity * sizeof(*reply->parts));
    }
    reply->parts[reply->count++] = (struct deferred_part){
        .ticket = ticket,
        .at = session->output.size,
        .entry = call->entry,
        .is_muted = call->writer != &session->writer,
    };
    if (!(session->flags & SESSION_EXECUTING))
        deferred_reply_withhold(call->engine, session, output_mark(&session->output));
}

/* Finds a deferred part of a reply by its ticket; NULL if its transaction was cancelled. */
static struct deferred_part *find_part(const struct deferred_reply *reply, uint64_t ticket)
{
    if (reply == NULL) return NULL;
    for (size_t i = reply->answered_count; i < reply->count; i++)
        if (reply->parts[i].ticket == ticket) return &reply->parts[i];
    return NULL;
}

void engine_answer_part(struct engine *engine, struct session *session, uint64_t ticket,
                        const char *line)
{
    struct deferred_reply *reply = session->deferred;
    struct deferred_part *part = find_part(reply, ticket);
    if (part == NULL) return;
    ensure(part->line == NULL);
    part->line = memory_copy_text(line);
    if (line[0] == '-') part->entry->statistics.failed++;
    while (reply->answered_count < reply->count && reply->parts[reply->answered_count].line != NULL)
        reply->answered_count++;
    if (!reply->is_withheld || reply->answered_count < reply->count) return;

    uint64_t from = session_output_end(session);
    write_whole(engine, session);
    session_unblock(engine, session);
    if (session_reply_may_wait(session)) uncommitted_note_reply(engine, session, from);
    session_has_output(engine, session);
}
