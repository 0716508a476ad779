/* The path of a request on the Sentinel port: parse, look up, admit, run. */
#include "base/ensure.h"
#include "base/memory.h"
#include "node/sentinel/internal.h"
#include <ctype.h>
#include <stdio.h>

#define FULL_NAME_SIZE 64

void sentinel_client_init(struct sentinel *sentinel, struct sentinel_client *client,
                          const struct sentinel_reader *reader, struct output *output)
{
    *client = (struct sentinel_client){
        .id = ++sentinel->last_client_id,
        .reader = *reader,
        .writer = { .output = output, .protocol = 2 },
        .is_authenticated = sentinel->password.size == 0,
    };
    sentinel->counters.connections++;
}

void sentinel_client_fini(struct sentinel_client *client)
{
    buffer_fini(&client->input);
    request_parser_fini(&client->parser);
    memory_free(client->subscriptions);
}

bool sentinel_client_feed(struct sentinel *sentinel, struct sentinel_client *client,
                          struct bytes bytes)
{
    if (bytes.size > SENTINEL_INPUT_MAX - client->input.size) {
        sentinel->counters.dropped++;
        return false;
    }
    buffer_append(&client->input, bytes);
    return true;
}

static const struct sentinel_command *find_row(const struct sentinel_command *rows,
                                               struct bytes name)
{
    for (; rows->name != NULL; rows++)
        if (bytes_is_word(name, rows->name)) return rows;
    return NULL;
}

static void refuse_command(struct sentinel_call *call)
{
    struct buffer text = { 0 };
    buffer_printf(&text,
                  "ERR unknown command '%.*s', with args beginning with: ", SHOWN(call->argv[0]));
    size_t start = text.size;
    for (uint32_t i = 1; i < call->argc && text.size - start < SHOWN_MAX; i++) {
        size_t room = SHOWN_MAX - (text.size - start);
        buffer_printf(&text, "'%.*s' ", (int)MIN(call->argv[i].size, room), call->argv[i].data);
    }
    resp_error_bytes(call->writer, buffer_bytes(&text));
    buffer_fini(&text);
}

static void refuse_subcommand(struct sentinel_call *call, const char *parent)
{
    char upper[FULL_NAME_SIZE] = "";
    for (size_t i = 0; parent[i] != 0; i++) upper[i] = (char)toupper(parent[i]);
    resp_error_format(call->writer, "ERR unknown subcommand '%.*s'. Try %s HELP.",
                      SHOWN(call->argv[1]), upper);
}

/* Returns the command's row, or NULL after replying with an error. */
static const struct sentinel_command *look_up(struct sentinel_call *call, char name[FULL_NAME_SIZE])
{
    const struct sentinel_command *row = find_row(sentinel_commands, call->argv[0]);
    if (row == NULL) {
        refuse_command(call);
        return NULL;
    }
    call->command = row;
    snprintf(name, FULL_NAME_SIZE, "%s", row->name);
    if (row->subcommands != NULL && call->argc > 1) {
        const struct sentinel_command *parent = row;
        row = find_row(parent->subcommands, call->argv[1]);
        if (row == NULL) {
            refuse_subcommand(call, parent->name);
            return NULL;
        }
        snprintf(name, FULL_NAME_SIZE, "%s|%s", parent->name, row->name);
    }
    int64_t argc = call->argc;
    if (row->arity >= 0 ? argc == row->arity : argc >= -row->arity) return row;
    resp_error_format(call->writer, "ERR wrong number of arguments for '%s' command", name);
    return NULL;
}

static void run_request(struct sentinel_call *call)
{
    const struct sentinel *sentinel = call->sentinel;
    const struct sentinel_client *client = call->client;
    char name[FULL_NAME_SIZE];
    const struct sentinel_command *row = look_up(call, name);
    if (row == NULL) return;
    ensure(row->run != NULL);
    bool is_subscribed = client->subscription_count > 0 && client->writer.protocol == 2;
    if (!client->is_authenticated && !(row->flags & BEFORE_AUTH))
        resp_error(call->writer, "NOAUTH Authentication required.");
    else if (is_subscribed && !(row->flags & WHILE_SUBSCRIBED))
        resp_error_format(call->writer,
                          "ERR Can't execute '%s': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / "
                          "QUIT / RESET are allowed in this context",
                          name);
    else if ((row->flags & NEEDS_PRIMARY) && sentinel->monitor.is_in_doubt &&
             sentinel->now_ms < sentinel_wait_ends_ms(sentinel))
        call->state = CLIENT_WAITS;
    else
        row->run(call);
}

/* Runs the first request in the input `rest`, and removes it. Returns false if no request could
 * run. */
static bool run_next(struct sentinel_call *call, struct request *request, struct bytes *rest)
{
    struct request_limits limits = { .is_unauthenticated = !call->client->is_authenticated,
                                     .bulk_size_max = SENTINEL_INPUT_MAX };
    switch (request_parse(&call->client->parser, *rest, &limits, request)) {
    case REQUEST_MORE: return false;
    case REQUEST_SKIP: break;
    case REQUEST_HANGUP: call->state = CLIENT_IS_DROPPED; return false;
    case REQUEST_ERROR:
        resp_error(call->writer, request->error);
        call->state = CLIENT_CLOSES;
        return false;
    case REQUEST_READY:
        call->argv = request->argv;
        call->argc = request->argc;
        run_request(call);
        if (call->state == CLIENT_WAITS) return false;
        call->sentinel->counters.commands++;
        break;
    }
    *rest = bytes_from(*rest, request->consumed);
    return true;
}

enum client_state sentinel_client_run(struct sentinel *sentinel, struct sentinel_client *client)
{
    struct sentinel_call call = { .sentinel = sentinel,
                                  .client = client,
                                  .writer = &client->writer };
    struct bytes rest = buffer_bytes(&client->input);
    struct request request;
    request_init(&request);
    while (call.state == CLIENT_IDLE && rest.size > 0 && run_next(&call, &request, &rest)) {
        if (!client_is_over_output(client)) continue;
        sentinel->counters.dropped++;
        call.state = CLIENT_IS_DROPPED;
    }
    request_fini(&request);
    if (rest.size == 0)
        buffer_trim(&client->input, KIB);
    else
        buffer_consume(&client->input, client->input.size - rest.size);
    return call.state;
}
