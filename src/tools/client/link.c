/* Connecting, authenticating, sending requests, reading replies: one at a time. */
#include "tools/client/link.h"

#include "base/memory.h"
#include "base/number.h"
#include "os/channel.h"
#include "os/terminal.h"
#include "resp/reply.h"
#include "tools/common/resp_client.h"
#include <ctype.h>
#include <stdio.h>

#define RETRY_US  1000000

void cli_link_init(struct cli_link *link, const struct cli_options *options)
{
    *link = (struct cli_link){ .options = options,
                               .channel.fd = -1,
                               .host = memory_copy_text(options->host),
                               .port = options->port,
                               .socket_path = options->socket_path,
                               .database = options->database,
                               .protocol = options->protocol,
                               .timeout_ms = options->timeout_ms };
    cli_link_set_login(link, NULL);
}

static void write_login(const struct cli_login *login, struct buffer *request)
{
    struct bytes argv[3] = { BYTES("AUTH") };
    size_t argc = 1;
    if (login->has_user) argv[argc++] = login->user;
    argv[argc++] = login->password;
    resp_write_command(request, argc, argv);
}

void cli_link_set_login(struct cli_link *link, const struct cli_login *login)
{
    const struct cli_options *options = link->options;
    buffer_clear(&link->login);
    if (login != NULL) {
        write_login(login, &link->login);
    } else if (options->password != NULL) {
        struct cli_login named = { .has_user = options->user != NULL,
                                   .password = bytes_text(options->password) };
        if (named.has_user) named.user = bytes_text(options->user);
        write_login(&named, &link->login);
    }
}

void cli_link_close(struct cli_link *link)
{
    if (link->channel.fd < 0) return;
    resp_client_close(&link->channel, &link->reader);
    link->has_lost_transaction |= link->is_in_transaction || link->is_watching;
    link->is_in_transaction = false;
    link->is_watching = false;
    cli_queue_clear(&link->queue);
    memset(link->subscribed, 0, sizeof(link->subscribed));
    link->is_debugging = false;
    link->has_asked_for_view = false;
}

void cli_link_fini(struct cli_link *link)
{
    cli_link_close(link);
    memory_free(link->host);
    buffer_fini(&link->login);
    members_fini(&link->peers);
}

void cli_link_move(struct cli_link *link, const char *host, uint16_t port)
{
    cli_link_close(link);
    char *copy = memory_copy_text(host);
    memory_free(link->host);
    link->host = copy;
    link->port = port;
    link->socket_path = NULL;
}

static void say_unreachable(struct cli_link *link, enum err err)
{
    char reason[100];
    if (link->is_quiet) return;
    bool is_path = link->socket_path != NULL;
    const char *unknown = is_path ? "No such file or directory" : "Name or service not known";
    /* The chart's hooks take an unknown name for a cluster that does not run. */
    if (err == ERR_BUSY) unknown = "Temporary failure in name resolution";
    bool has_no_address = err == ERR_NOT_FOUND || (err == ERR_BUSY && !is_path);
    snprintf(reason, sizeof(reason), "%s", has_no_address ? unknown : cli_link_reason(link, err));
    reason[0] = (char)toupper((unsigned char)reason[0]);
    /* Scripts match the words of valkey-cli; a person should not look for a Valkey. */
    const char *server = terminal_is_attached(TERMINAL_ERROR) ? "the server" : "Valkey";
    if (is_path)
        fprintf(stderr, "Could not connect to %s at %s: %s\n", server, link->socket_path, reason);
    else
        fprintf(stderr, "Could not connect to %s at %s:%u: %s\n", server, link->host, link->port,
                reason);
    const char *colon = is_path ? NULL : strchr(link->host, ':');
    if (has_no_address && colon != NULL && strchr(colon + 1, ':') == NULL)
        fprintf(stderr, "-h takes only the host, and -p the port.\n");
}

/* One request of the greeting; an error reply is printed. */
static enum err greet(struct cli_link *link, const char *name, struct bytes request,
                      bool *is_refused)
{
    struct resp_value *value;
    enum err err = channel_send(&link->channel, request);
    if (!err) err = cli_link_read_reply(link, &value);
    if (err) return err;
    if (value->type == RESP_ERROR) fprintf(stderr, "%s failed: %s\n", name, value->text.data);
    *is_refused = cli_context_is_refused(value);
    resp_value_destroy(value);
    return ERR_NONE;
}

/* Nothing may run with another user's permissions, or in another database. The protocol changes
 * only how replies look, so commands go on without RESP3. */
static enum err greet_all(struct cli_link *link)
{
    enum err err = ERR_NONE;
    if (link->login.size > 0)
        err = greet(link, "AUTH", buffer_bytes(&link->login), &link->is_refused);
    if (!err && !link->is_refused && link->protocol == 3) {
        err = greet(link, "HELLO 3", BYTES("*2\r\n$5\r\nHELLO\r\n$1\r\n3\r\n"), &link->is_refused);
        if (link->options->mode == CLI_MODE_COMMAND) link->is_refused = false;
    }
    if (!err && !link->is_refused && link->database != 0) {
        char name[64];
        struct buffer request = { 0 };
        snprintf(name, sizeof(name), "SELECT %d", link->database);
        resp_write_words(&request, "SELECT", name + strlen("SELECT "), (char *)NULL);
        err = greet(link, name, buffer_bytes(&request), &link->is_refused);
        buffer_fini(&request);
    }
    return err;
}

enum err cli_link_open(struct cli_link *link)
{
    const struct cli_options *options = link->options;
    unsigned family = options->family | (options->is_multipath ? CONNECT_MULTIPATH : 0u);
    cli_link_close(link);
    link->is_refused = false;
    link->channel = (struct channel){ .patience_ms = link->patience_ms };
    struct resp_endpoint to = { .socket_path = link->socket_path, .host = link->host,
                                .port = link->port, .family = family, .tls = &options->tls,
                                .timeout_ms = link->timeout_ms };
    enum err err = resp_client_open(&link->channel, &link->reader, &to);
    if (!err) err = greet_all(link);
    if (err)
        say_unreachable(link, err);
    else if (link->is_refused)
        err = ERR_REFUSED;
    if (err) cli_link_close(link);
    return err;
}

bool cli_link_lacks_database(const struct cli_link *link, int64_t database)
{
    struct cli_link second = { .options = link->options,
                               .channel.fd = -1,
                               .host = memory_copy_text(link->host),
                               .port = link->port,
                               .socket_path = link->socket_path,
                               .timeout_ms = link->timeout_ms,
                               .is_quiet = true };
    buffer_append(&second.login, buffer_bytes(&link->login));
    char number[NUMBER_TEXT_MAX];
    struct bytes argv[] = { BYTES("SELECT"), bytes_of(number, number_print(database, number)) };
    struct resp_value *value = NULL;
    /* Other errors, as of a full server, say nothing about the database. */
    bool lacks = !cli_link_open(&second) && !cli_link_ask(&second, 2, argv, &value) &&
                 resp_value_is_error(value, "ERR") && strstr(value->text.data, "clients") == NULL;
    if (lacks) fprintf(stderr, "SELECT %lld failed: %s\n", (long long)database, value->text.data);
    resp_value_destroy(value);
    cli_link_fini(&second);
    return lacks;
}

const char *cli_link_reason(struct cli_link *link, enum err err)
{
    const char *broken = link->reader != NULL ? resp_reader_error(link->reader) : NULL;
    if (terminal_is_interrupted()) return "interrupted";
    if (link->is_refused) return "the command was not sent";
    if (link->channel.fault[0] != 0) return link->channel.fault;
    /* A server that hangs up with bytes unread resets the connection: no difference to a person. */
    if (err == ERR_CLOSED || err == ERR_IO) return "Server closed the connection";
    if (err != ERR_MALFORMED || broken == NULL) return err_text(err);
    snprintf(link->reason, sizeof(link->reason), "Protocol error, %s", broken);
    return link->reason;
}

enum err cli_link_refresh(struct cli_link *link)
{
    struct connect_ready ready;
    if (link->channel.fd < 0 || channel_wait(&link->channel, false, 0, &ready))
        return cli_link_open(link);
    if (!ready.can_read) return ERR_NONE;
    if (resp_client_receive(&link->channel, link->reader)) return cli_link_open(link); /* pushes */
    return ERR_NONE;
}

enum err cli_link_send(struct cli_link *link, size_t argc, const struct bytes *argv)
{
    struct buffer request = { 0 };
    resp_write_command(&request, argc, argv);
    enum err err = channel_send(&link->channel, buffer_bytes(&request));
    buffer_fini(&request);
    return err;
}

/* Servers repeat in an error what they were sent. On a terminal that must not steer anything. */
static void make_harmless(struct resp_value *value)
{
    if (value->type == RESP_ERROR || value->type == RESP_BULK_ERROR || value->type == RESP_SIMPLE) {
        char *text = (char *)value->text.data; /* it is ours */
        for (size_t i = 0; i < value->text.size; ++i)
            if (iscntrl((unsigned char)text[i]) && text[i] != '\t' && text[i] != '\n')
                text[i] = '?';
    }
    for (size_t i = 0; i < value->count; ++i) make_harmless(&value->items[i]);
}

enum resp_result cli_link_take(struct cli_link *link, struct resp_value **value)
{
    enum resp_result result = resp_reader_next(link->reader, value);
    if (result != RESP_READY) return result;
    link->has_answered = true;
    make_harmless(*value);
    return result;
}

enum err cli_link_read(struct cli_link *link, struct resp_value **value)
{
    enum err err = resp_client_read(&link->channel, link->reader, value);
    if (err) return err;
    link->has_answered = true;
    make_harmless(*value);
    return ERR_NONE;
}

enum err cli_link_read_reply(struct cli_link *link, struct resp_value **value)
{
    for (;;) {
        enum err err = cli_link_read(link, value);
        if (err || (*value)->type != RESP_PUSH) return err;
        resp_value_destroy(*value);
    }
}

enum err cli_link_ask(struct cli_link *link, size_t argc, const struct bytes *argv,
                      struct resp_value **value)
{
    enum err err = cli_link_send(link, argc, argv);
    return err ? err : cli_link_read_reply(link, value);
}

enum err cli_link_ask_patiently(struct cli_link *link, size_t argc, const struct bytes *argv,
                                struct resp_value **value)
{
    bool is_watched = terminal_is_attached(TERMINAL_ERROR);
    enum err err = cli_link_ask(link, argc, argv, value);
    for (int attempt = 1; (err == ERR_CLOSED || err == ERR_IO) && link->has_answered; ++attempt) {
        if (is_watched)
            fprintf(stderr, "\r\x1b[KReconnecting... %d", attempt);
        else if (attempt == 1)
            fprintf(stderr, "Server closed the connection, reconnecting\n");
        terminal_pause(RETRY_US);
        link->is_quiet = true;
        bool is_there = cli_link_open(link) == ERR_NONE;
        link->is_quiet = false;
        if (is_there) err = cli_link_ask(link, argc, argv, value);
        if (!err && is_watched) fprintf(stderr, "\r\x1b[K");
    }
    return err;
}

bool cli_link_asks_for_view(struct cli_link *link, const struct resp_value *reply)
{
    if (link->has_asked_for_view || link->is_in_transaction || reply->type != RESP_ERROR ||
        !bytes_equal(reply->text, BYTES("ERR This instance has cluster support disabled")))
        return false;
    link->has_asked_for_view = true;
    struct bytes argv[] = { BYTES("CLIENT"), BYTES("CAPA"), BYTES("cluster-view") };
    struct resp_value *value = NULL;
    bool is_taken = !cli_link_ask(link, COUNT_OF(argv), argv, &value) && value->type != RESP_ERROR;
    resp_value_destroy(value);
    return is_taken;
}
