/* Mass insertion. Behind the last request goes an ECHO of a random word: when that comes back,
 * every reply before it has come too, however many there are. */
#include "tools/cli/pipe.h"

#include "base/ensure.h"
#include "base/number.h"
#include "base/prng.h"
#include "base/text.h"
#include "os/channel.h"
#include "os/clock.h"
#include "os/terminal.h"
#include "resp/reply.h"
#include "tools/cli/requests.h"
#include "tools/cli/run.h"
#include <stdio.h>

#define MARK_SIZE   20
#define READ_SIZE   (64 * KIB)
#define PROGRESS_MS 200

struct pipe {
    struct cli_link *link;
    struct cli_requests requests;
    struct buffer pending; /* to be sent */
    char mark[MARK_SIZE];
    bool has_read_all;
    bool has_ended_input; /* the mark is on its way */
    bool is_done;
    int64_t replies;
    int64_t errors;
    uint64_t sent;
    time_ms shown_ms; /* when the line of progress was written; 0: there is none */
};

/* Whoever looks at it while a long file passes through. */
static void show_progress(struct pipe *pipe)
{
    char sent[NUMBER_TEXT_MAX];
    if (clock_now_ms() - pipe->shown_ms < PROGRESS_MS || !terminal_is_attached(TERMINAL_ERROR))
        return;
    pipe->shown_ms = clock_now_ms();
    number_print_human(pipe->sent, sent);
    fprintf(stderr, "\r\x1b[K%s sent, %lld replies", sent, (long long)pipe->replies);
}

static void hide_progress(struct pipe *pipe)
{
    if (pipe->shown_ms != 0) fprintf(stderr, "\r\x1b[K");
    pipe->shown_ms = 0;
}

static void append_mark(struct pipe *pipe)
{
    struct prng prng;
    prng_init(&prng, clock_entropy());
    prng_hex(&prng, pipe->mark, MARK_SIZE);
    struct bytes argv[] = { BYTES("ECHO"), bytes_of(pipe->mark, MARK_SIZE) };
    resp_write_command(&pipe->pending, 2, argv);
}

static void count_error(struct pipe *pipe, const struct resp_value *value)
{
    if (value->type != RESP_ERROR) return;
    hide_progress(pipe);
    fprintf(stderr, "%s\n", value->text.data);
    ++pipe->errors;
}

static void count_reply(struct pipe *pipe, const struct resp_value *value)
{
    if (value->type == RESP_PUSH) return;
    count_error(pipe, value);
    /* A command of a transaction fails inside the reply of EXEC. */
    for (size_t i = 0; value->type == RESP_ARRAY && i < value->count; ++i)
        count_error(pipe, &value->items[i]);
    struct bytes mark = bytes_of(pipe->mark, MARK_SIZE);
    if (pipe->has_ended_input && value->type == RESP_BULK && bytes_equal(value->text, mark)) {
        if (!cli_options_wants_json(pipe->link->options))
            printf("Last reply received from server.\n");
        pipe->is_done = true;
    } else {
        ++pipe->replies;
    }
    struct cli_requests *requests = &pipe->requests;
    if (requests->barrier == CLI_BARRIER_NONE || (uint64_t)pipe->replies != requests->count) return;
    bool lacks_database = requests->barrier == CLI_BARRIER_QUEUED &&
                          cli_link_lacks_database(pipe->link, requests->database);
    if (!lacks_database && cli_requests_pass_barrier(requests, value)) return;
    hide_progress(pipe);
    fprintf(stderr, "Stopped at request %lld: a SELECT or AUTH failed, so the rest was not sent\n",
            (long long)pipe->replies);
    pipe->errors += value->type != RESP_ERROR;
    pipe->is_done = true;
}

static enum err receive(struct pipe *pipe)
{
    char piece[READ_SIZE];
    size_t got;
    enum err err = channel_receive(&pipe->link->channel, piece, sizeof(piece), &got);
    if (err) return err;
    resp_reader_feed(pipe->link->reader, bytes_of(piece, got));
    for (;;) {
        struct resp_value *value;
        enum resp_result result = cli_link_take(pipe->link, &value);
        if (result == RESP_BROKEN) return ERR_MALFORMED;
        if (result == RESP_MORE) return ERR_NONE;
        count_reply(pipe, value);
        resp_value_destroy(value);
    }
}

static enum err send_pending(struct pipe *pipe)
{
    size_t sent;
    enum err err = channel_send_some(&pipe->link->channel, buffer_bytes(&pipe->pending), &sent);
    buffer_consume(&pipe->pending, sent);
    pipe->sent += sent;
    show_progress(pipe);
    if (!err && pipe->has_ended_input && pipe->pending.size == 0) {
        hide_progress(pipe);
        if (!cli_options_wants_json(pipe->link->options))
            printf("All data transferred. Waiting for the last reply...\n");
    }
    fflush(stdout);
    return err;
}

static void refuse_input(struct pipe *pipe, const char *reason)
{
    hide_progress(pipe);
    fprintf(stderr, "Standard input %s\n", reason);
    ++pipe->errors;
}

/* Some lines of a binary file could be taken for commands. */
static const char *why_unreadable(struct bytes start)
{
    if (text_is_utf16(start)) return TEXT_IS_UTF16;
    if (bytes_starts_with(start, BYTES("REDIS0")) || bytes_starts_with(start, BYTES("VALKEY0")))
        return "is an RDB snapshot, not a stream of requests";
    return NULL;
}

/* As in a session, a CR ends lines only in a text that has no LF at all. */
static void end_lines_at_cr(struct buffer *text)
{
    if (bytes_index_of(buffer_bytes(text), '\n') >= 0) return;
    for (size_t i = 0; i < text->size && text->data[0] != '*'; ++i)
        if (text->data[i] == '\r') text->data[i] = '\n';
}

static enum err read_input(struct pipe *pipe)
{
    struct buffer *input = &pipe->requests.input;
    enum err err = terminal_read(input);
    const char *reason = pipe->sent == 0 ? why_unreadable(buffer_bytes(input)) : NULL;
    if (reason != NULL) refuse_input(pipe, reason);
    pipe->is_done = reason != NULL;
    if (err != ERR_CLOSED) return err;
    pipe->has_read_all = true;
    if (pipe->sent == 0) end_lines_at_cr(input);
    buffer_append_text(input, "\r\n"); /* finishes a last request that has no line end */
    return ERR_NONE;
}

static enum err refill(struct pipe *pipe)
{
    cli_requests_take(&pipe->requests, &pipe->pending);
    if (pipe->pending.size > 0) return ERR_NONE;
    if (!pipe->has_read_all) return read_input(pipe);
    /* Sent as it is, the mark would become part of its last value. */
    if (pipe->requests.input.size > 0)
        refuse_input(pipe, "ends in the middle of a request, which was not sent");
    pipe->has_ended_input = true;
    append_mark(pipe);
    return ERR_NONE;
}

/* One round: read ahead, then wait for the socket in both directions. */
static enum err step(struct pipe *pipe, bool *has_timed_out)
{
    enum err err = ERR_NONE;
    while (!err && !pipe->is_done && !pipe->has_ended_input && pipe->pending.size == 0 &&
           pipe->requests.barrier == CLI_BARRIER_NONE)
        err = refill(pipe);
    if (err || pipe->is_done) return err;
    bool wants_write = pipe->pending.size > 0;
    time_ms timeout_ms = wants_write ? TIME_NEVER : pipe->link->options->pipe_timeout_ms;
    struct connect_ready ready;
    err = channel_wait(&pipe->link->channel, wants_write, timeout_ms, &ready);
    *has_timed_out = !err && !ready.can_read && !ready.can_write;
    if (!err && ready.can_read) err = receive(pipe);
    if (!err && ready.can_write && wants_write) err = send_pending(pipe);
    return err;
}

/* ---- with -c, in a cluster ---- */

static bool is_cluster(struct cli_link *link)
{
    struct bytes argv[] = { BYTES("CLUSTER"), BYTES("MYID") };
    struct resp_value *value;
    if (cli_link_ask(link, COUNT_OF(argv), argv, &value)) return false;
    bool has_id = value->type == RESP_BULK;
    resp_value_destroy(value);
    return has_id;
}

/* A request that is redirected must run before the next, so each waits for its reply. */
static enum err step_with_redirects(struct pipe *pipe)
{
    static const struct request_limits limits = { .bulk_size_max = INT64_C(1) << 40 };
    enum err err = refill(pipe);
    if (pipe->requests.is_uncounted || pipe->requests.is_broken) {
        refuse_input(pipe, "has a request that is malformed or has no single reply, which -c "
                           "cannot send");
        pipe->is_done = true;
    }
    struct request_parser parser;
    struct request request;
    request_parser_init(&parser);
    request_init(&request);
    for (struct bytes rest = buffer_bytes(&pipe->pending); rest.size > 0 && !pipe->is_done;
         rest = bytes_from(rest, request.consumed)) {
        enum request_result result = request_parse(&parser, rest, &limits, &request);
        if (result == REQUEST_SKIP) continue;
        ensure(result == REQUEST_READY);
        struct resp_value *value = cli_run_quietly(pipe->link, request.argc, request.argv);
        pipe->errors += value == NULL;
        pipe->is_done = value == NULL;
        if (value != NULL) count_reply(pipe, value);
        resp_value_destroy(value);
    }
    request_fini(&request);
    request_parser_fini(&parser);
    pipe->sent += pipe->pending.size;
    buffer_clear(&pipe->pending);
    return err;
}

int cli_pipe(struct cli_link *link)
{
    struct pipe pipe = { .link = link };
    if (cli_link_open(link)) return 1;
    cli_requests_init(&pipe.requests);
    enum err err = ERR_NONE;
    bool has_timed_out = false;
    bool follows_redirects = link->options->follows_redirects && is_cluster(link);
    while (!err && !pipe.is_done && !has_timed_out)
        err = follows_redirects ? step_with_redirects(&pipe) : step(&pipe, &has_timed_out);
    hide_progress(&pipe);
    if (has_timed_out) {
        fprintf(stderr, "No replies for %lld seconds: exiting.\n",
                (long long)(link->options->pipe_timeout_ms / 1000));
        ++pipe.errors;
    }
    if (err) fprintf(stderr, "Error: %s\n", cli_link_reason(link, err));
    buffer_fini(&pipe.pending);
    cli_requests_fini(&pipe.requests);
    const char *summary = cli_options_wants_json(link->options)
                              ? "{\"errors\":%lld,\"replies\":%lld}\n"
                              : "errors: %lld, replies: %lld\n";
    /* NOLINTNEXTLINE(clang-diagnostic-format-nonliteral): one of the two above */
    printf(summary, (long long)pipe.errors, (long long)pipe.replies);
    return err || pipe.errors > 0 ? 1 : 0;
}
