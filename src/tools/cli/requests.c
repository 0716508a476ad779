/* Splitting the input of --pipe with the server's own parser, so that both agree on where a request
 * ends and a value is never mistaken for a comment.
 *
 * Waiting for a request's reply before sending more (a barrier) costs a round trip. An AOF may
 * switch databases at every other command, so only the first SELECT of each database is a
 * barrier. */
#include "tools/cli/requests.h"

#include "base/ensure.h"
#include "base/text.h"

/* Accept arguments of almost any size: the server enforces the real limit. That is safe because
 * nothing here is allocated from a declared length. */
static const struct request_limits limits = { .bulk_size_max = INT64_C(1) << 40 };

void cli_requests_init(struct cli_requests *requests)
{
    *requests = (struct cli_requests){ 0 };
    request_parser_init(&requests->parser);
    request_init(&requests->request);
}

void cli_requests_fini(struct cli_requests *requests)
{
    buffer_fini(&requests->input);
    request_parser_fini(&requests->parser);
    request_fini(&requests->request);
    cli_queue_clear(&requests->queue);
}

static bool changes_reply_count(size_t argc, const struct bytes *argv)
{
    static const char *const names[] = { "subscribe",   "psubscribe",   "ssubscribe",
                                         "unsubscribe", "punsubscribe", "sunsubscribe",
                                         "monitor",     "replconf" };
    if (bytes_is_word(argv[0], "client")) return argc > 1 && bytes_is_word(argv[1], "reply");
    for (size_t i = 0; argv[0].size >= strlen("monitor") && i < COUNT_OF(names); ++i)
        if (bytes_is_word(argv[0], names[i])) return true;
    return false;
}

/* Returns a database's bit in the masks of databases whose SELECT the server has accepted.
 * Databases from 64 on have no bit, so --pipe waits for the reply to every SELECT of them. */
static uint64_t bit_of(int64_t database)
{
    return database >= 0 && database < 64 ? UINT64_C(1) << database : 0;
}

static void end_transaction(struct cli_requests *requests)
{
    requests->is_in_transaction = false;
    cli_queue_clear(&requests->queue);
}

static void note(struct cli_requests *requests, size_t argc, const struct bytes *argv)
{
    requests->is_uncounted |= changes_reply_count(argc, argv);
    if (requests->is_uncounted) return;
    bool is_select = cli_context_read_select(argc, argv, &requests->database);
    if (bytes_is_word(argv[0], "reset")) {
        end_transaction(requests);
        requests->selected = 0;
    } else if (requests->is_in_transaction) {
        bool is_exec = bytes_is_word(argv[0], "exec");
        if (is_exec && requests->queue.changes.count > 0)
            requests->barrier = CLI_BARRIER_EXEC;
        else if (is_exec || bytes_is_word(argv[0], "discard"))
            end_transaction(requests);
        else
            cli_queue_add(&requests->queue, argc, argv);
        if (is_select && (requests->existing & bit_of(requests->database)) == 0)
            requests->barrier = CLI_BARRIER_QUEUED;
    } else if (bytes_is_word(argv[0], "multi")) {
        requests->is_in_transaction = true;
    } else if (cli_context_is_changed_by(argc, argv)) {
        if (!is_select) { /* the command is a login, which may change the user */
            requests->selected = 0;
            requests->database = -1;
        }
        if ((requests->selected & bit_of(requests->database)) == 0)
            requests->barrier = CLI_BARRIER_CONTEXT;
    }
}

/* Returns how many bytes at the start of `rest` are not part of a request. */
static size_t noise_size(struct bytes rest)
{
    if (rest.data[0] == '*') return 0;
    if (bytes_starts_with(rest, TEXT_BOM)) return TEXT_BOM.size;
    ptrdiff_t end = bytes_index_of(rest, '\n');
    return end >= 0 && text_is_comment(bytes_of(rest.data, (size_t)end)) ? (size_t)end + 1 : 0;
}

/* Takes one request, or skips a comment or byte-order mark. Returns false if more input is
 * needed. */
static bool take_one(struct cli_requests *requests, struct bytes rest, struct buffer *into)
{
    size_t size = requests->is_broken ? 0 : noise_size(rest);
    if (size > 0) {
        /* The parser is reset, since it may have read the start of the bytes that are skipped. */
        request_parser_fini(&requests->parser);
        request_parser_init(&requests->parser);
        requests->taken += size;
        return true;
    }
    struct request *request = &requests->request;
    enum request_result result = requests->is_broken
                                     ? REQUEST_ERROR
                                     : request_parse(&requests->parser, rest, &limits, request);
    if (result == REQUEST_MORE) return false;
    requests->is_broken = result != REQUEST_READY && result != REQUEST_SKIP;
    size = requests->is_broken ? rest.size : request->consumed;
    buffer_append(into, bytes_of(rest.data, size));
    requests->taken += size;
    if (result != REQUEST_READY) return true;
    ++requests->count;
    note(requests, request->argc, request->argv);
    return true;
}

void cli_requests_take(struct cli_requests *requests, struct buffer *into)
{
    while (requests->barrier == CLI_BARRIER_NONE) {
        struct bytes rest = bytes_from(buffer_bytes(&requests->input), requests->taken);
        if (rest.size > 0 && take_one(requests, rest, into)) continue;
        buffer_consume(&requests->input, requests->taken);
        requests->taken = 0;
        return;
    }
}

bool cli_requests_pass_barrier(struct cli_requests *requests, const struct resp_value *reply)
{
    ensure(requests->barrier != CLI_BARRIER_NONE);
    if (requests->barrier == CLI_BARRIER_EXEC) {
        if (cli_queue_is_refused(&requests->queue, reply)) return false;
        end_transaction(requests);
        /* Forget for which databases SELECT is known to succeed: the transaction may have logged in
         * as a user with other permissions. */
        requests->selected = 0;
    } else {
        if (cli_context_is_refused(reply)) return false;
        bool is_queued = requests->barrier == CLI_BARRIER_QUEUED;
        *(is_queued ? &requests->existing : &requests->selected) |= bit_of(requests->database);
    }
    requests->barrier = CLI_BARRIER_NONE;
    return true;
}
