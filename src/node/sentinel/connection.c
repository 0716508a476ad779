/* The table of the Sentinel port's commands, and those that concern the connection itself. */
#include "base/compatible.h"
#include "base/number.h"
#include "engine/builtin/client.h"
#include "node/sentinel/internal.h"

static void run_ping(struct sentinel_call *call)
{
    if (call->argc > 2) {
        resp_error(call->writer, "ERR wrong number of arguments for 'ping' command");
    } else if (call->writer->protocol == 2 && call->client->subscription_count > 0) {
        resp_array(call->writer, 2);
        resp_bulk_text(call->writer, "pong");
        resp_bulk(call->writer, call->argc == 2 ? call->argv[1] : BYTES_EMPTY);
    } else if (call->argc == 2) {
        resp_bulk(call->writer, call->argv[1]);
    } else {
        resp_simple(call->writer, "PONG");
    }
}

/* Authenticates a client of the Sentinel port, where the only user is `default`. On failure,
 * replies with an error and returns false. */
static bool log_in(struct sentinel_call *call, struct bytes user, struct bytes password)
{
    struct sentinel_client *client = call->client;
    bool has_password = call->sentinel->password.size > 0;
    uint8_t given[SHA256_SIZE], wanted[SHA256_SIZE];
    sha256(password, given);
    sha256(has_password ? call->sentinel->password : password, wanted);
    if (!digest_equal(given, wanted, SHA256_SIZE) || !bytes_equal(user, BYTES("default"))) {
        call->sentinel->counters.wrong_passwords++;
        resp_error(call->writer, "WRONGPASS invalid username-password pair or user is disabled.");
        return false;
    }
    client->is_authenticated = true;
    client->has_given_password = has_password;
    memcpy(client->password_digest, given, SHA256_SIZE);
    return true;
}

static void run_auth(struct sentinel_call *call)
{
    if (call->argc > 3)
        resp_error(call->writer, "ERR syntax error");
    else if (call->argc == 2 && call->sentinel->password.size == 0)
        resp_error(call->writer, "ERR AUTH <password> called without any password configured for "
                                 "the default user. Are you sure your configuration is correct?");
    else if (log_in(call, call->argc == 3 ? call->argv[1] : BYTES("default"),
                    call->argv[call->argc - 1]))
        resp_ok(call->writer);
}

/* Sets the client's name, or replies with an error and returns false. A long name is cut: nothing
 * but GETNAME reads it. */
static bool set_name(struct sentinel_call *call, struct bytes name)
{
    if (!client_name_is_valid(name)) {
        resp_error(call->writer, client_name_error);
        return false;
    }
    bytes_to_text(name, call->client->name, sizeof(call->client->name));
    return true;
}

static void write_greeting(struct sentinel_call *call)
{
    struct resp_writer *writer = call->writer;
    resp_map(writer, 6);
    resp_bulk_text(writer, "server");
    resp_bulk_text(writer, "valkey");
    resp_bulk_text(writer, "version");
    resp_bulk_text(writer, VALKEY_VERSION);
    resp_bulk_text(writer, "proto");
    resp_integer(writer, writer->protocol);
    resp_bulk_text(writer, "id");
    resp_integer(writer, (int64_t)call->client->id);
    resp_bulk_text(writer, "mode");
    resp_bulk_text(writer, "sentinel");
    resp_bulk_text(writer, "modules");
    resp_array(writer, 0);
}

static void run_hello(struct sentinel_call *call)
{
    int64_t protocol = call->writer->protocol;
    if (call->argc > 1 && !number_parse(call->argv[1], &protocol)) {
        resp_error(call->writer, "ERR Protocol version is not an integer or out of range");
        return;
    }
    if (protocol < 2 || protocol > 3) {
        resp_error(call->writer, "NOPROTO unsupported protocol version");
        return;
    }
    const struct bytes *login = NULL, *name = NULL;
    for (uint32_t i = 2; i < call->argc; i++) {
        uint32_t left = call->argc - i - 1;
        if (bytes_is_word(call->argv[i], "auth") && left >= 2) {
            login = &call->argv[i + 1];
            i += 2;
        } else if (bytes_is_word(call->argv[i], "setname") && left >= 1) {
            name = &call->argv[++i];
        } else {
            resp_error_format(call->writer, "ERR Syntax error in HELLO option '%.*s'",
                              SHOWN(call->argv[i]));
            return;
        }
    }
    if (login != NULL && !log_in(call, login[0], login[1])) return;
    if (!call->client->is_authenticated) {
        resp_error(call->writer,
                   "NOAUTH HELLO must be called with the client already authenticated, otherwise "
                   "the HELLO <proto> AUTH <user> <pass> option can be used to authenticate the "
                   "client and select the RESP protocol version at the same time");
        return;
    }
    if (name != NULL && !set_name(call, *name)) return;
    call->writer->protocol = (int)protocol;
    write_greeting(call);
}

static void run_role(struct sentinel_call *call)
{
    resp_array(call->writer, 2);
    resp_bulk_text(call->writer, "sentinel");
    resp_array(call->writer, 1);
    resp_bulk_text(call->writer, call->sentinel->name);
}

static void run_publish(struct sentinel_call *call)
{
    resp_error(call->writer, "ERR Only HELLO messages are accepted by Sentinel instances.");
}

static void run_whoami(struct sentinel_call *call)
{
    resp_bulk_text(call->writer, "default");
}

static void run_client_id(struct sentinel_call *call)
{
    resp_integer(call->writer, (int64_t)call->client->id);
}

static void run_client_setname(struct sentinel_call *call)
{
    if (set_name(call, call->argv[2])) resp_ok(call->writer);
}

static void run_client_getname(struct sentinel_call *call)
{
    if (call->client->name[0] == 0)
        resp_null(call->writer);
    else
        resp_bulk_text(call->writer, call->client->name);
}

/* Replies OK and does nothing. Client libraries send CLIENT SETINFO, TRACKING or NO-EVICT on every
 * connection, but the Sentinel port has no client list, no keys to track, and no eviction. */
static void run_without_effect(struct sentinel_call *call)
{
    resp_ok(call->writer);
}

static size_t count_rows(const struct sentinel_command *rows)
{
    size_t count = 0;
    while (rows[count].name != NULL) count++;
    return count;
}

static void run_command(struct sentinel_call *call)
{
    resp_array(call->writer, count_rows(sentinel_commands));
    for (const struct sentinel_command *row = sentinel_commands; row->name != NULL; row++) {
        resp_array(call->writer, 10);
        resp_bulk_text(call->writer, row->name);
        resp_integer(call->writer, row->arity);
        /* COMMAND shows no flags, key positions, ACL categories, tips, key specs or subcommands. */
        resp_set(call->writer, 0);
        for (int i = 0; i < 3; i++) resp_integer(call->writer, 0);
        for (int i = 0; i < 4; i++) resp_set(call->writer, 0);
    }
}

static void run_command_count(struct sentinel_call *call)
{
    resp_integer(call->writer, (int64_t)count_rows(sentinel_commands));
}

static void run_command_list(struct sentinel_call *call)
{
    resp_array(call->writer, count_rows(sentinel_commands));
    for (const struct sentinel_command *row = sentinel_commands; row->name != NULL; row++)
        resp_bulk_text(call->writer, row->name);
}

/* clang-format off */
static const struct sentinel_command acl_subcommands[] = {
    { "help",   .run = sentinel_run_help, .arity = 2 },
    { "whoami", .run = run_whoami, .arity = 2 },
    { 0 },
};

static const struct sentinel_command client_subcommands[] = {
    { "getname",  .run = run_client_getname, .arity = 2 },
    { "help",     .run = sentinel_run_help, .arity = 2 },
    { "id",       .run = run_client_id, .arity = 2 },
    { "no-evict", .run = run_without_effect, .arity = 3 },
    { "setinfo",  .run = run_without_effect, .arity = 4 },
    { "setname",  .run = run_client_setname, .arity = 3 },
    { "tracking", .run = run_without_effect, .arity = -3 },
    { 0 },
};

static const struct sentinel_command command_subcommands[] = {
    { "count", .run = run_command_count, .arity = 2 },
    { "help",  .run = sentinel_run_help, .arity = 2 },
    { "list",  .run = run_command_list, .arity = 2 },
    { 0 },
};

const struct sentinel_command sentinel_commands[] = {
    { "acl",          .arity = -2, .subcommands = acl_subcommands },
    { "auth",         .run = run_auth, .arity = -2, .flags = BEFORE_AUTH },
    { "client",       .arity = -2, .subcommands = client_subcommands },
    { "command",      .run = run_command, .arity = -1, .subcommands = command_subcommands },
    { "hello",        .run = run_hello, .arity = -1, .flags = BEFORE_AUTH },
    { "info",         .run = sentinel_run_info, .arity = -1 },
    { "ping",         .run = run_ping, .arity = -1, .flags = WHILE_SUBSCRIBED },
    { "psubscribe",   .run = sentinel_run_psubscribe, .arity = -2, .flags = WHILE_SUBSCRIBED },
    { "publish",      .run = run_publish, .arity = 3 },
    { "punsubscribe", .run = sentinel_run_punsubscribe, .arity = -1, .flags = WHILE_SUBSCRIBED },
    { "role",         .run = run_role, .arity = 1 },
    { "sentinel",     .arity = -2, .subcommands = sentinel_subcommands },
    { "shutdown",     .run = sentinel_refuse_change, .arity = -1 },
    { "subscribe",    .run = sentinel_run_subscribe, .arity = -2, .flags = WHILE_SUBSCRIBED },
    { "unsubscribe",  .run = sentinel_run_unsubscribe, .arity = -1, .flags = WHILE_SUBSCRIBED },
    { 0 },
};
/* clang-format on */
