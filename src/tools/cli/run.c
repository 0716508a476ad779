/* One command from the words to the printed reply. */
#include "tools/cli/run.h"

#include "base/memory.h"
#include "base/number.h"
#include "os/terminal.h"
#include "tools/cli/help.h"
#include "tools/cli/listen.h"
#include "tools/cli/peers.h"
#include "tools/client/format.h"
#include <stdio.h>

#define REDIRECTS_MAX 16

/* Does this command answer with a text for people? */
static bool is_text(size_t argc, const struct bytes *argv)
{
    static const struct {
        const char *name;
        const char *subcommand; /* NULL: any */
    } rows[] = {
        { "info", NULL },        { "lolwut", NULL },
        { "cluster", "info" },   { "cluster", "nodes" },
        { "client", "list" },    { "client", "info" },
        { "latency", "doctor" }, { "latency", "graph" },
        { "memory", "doctor" },  { "memory", "malloc-stats" },
        { "debug", "htstats" },  { "debug", "htstats-key" },
    };
    for (size_t i = 0; i < COUNT_OF(rows); ++i) {
        if (!bytes_is_word(argv[0], rows[i].name)) continue;
        if (rows[i].subcommand == NULL) return true;
        if (argc > 1 && bytes_is_word(argv[1], rows[i].subcommand)) return true;
    }
    return false;
}

static void print_text(const struct cli_link *link, const struct resp_value *value)
{
    struct buffer text = { 0 };
    cli_format_text(link->options, value, &text);
    fwrite(text.data, 1, text.size, stdout);
    fflush(stdout);
    buffer_fini(&text);
}

static bool say_lost(struct cli_link *link, enum err err)
{
    fprintf(stderr, "Error: %s\n", cli_link_reason(link, err));
    cli_link_close(link);
    return false;
}

/* Other commands may follow: the words of the command line are not all there is to do. */
static bool is_session(const struct cli_link *link)
{
    return link->options->argc == 0 && link->options->mode == CLI_MODE_COMMAND;
}

static bool is_error(const struct resp_value *value)
{
    return value->type == RESP_ERROR || value->type == RESP_BULK_ERROR;
}

/* False: it is a failure. */
static bool print_value(struct cli_link *link, const struct resp_value *value)
{
    bool is_failure = is_error(value) && link->options->fails_on_error;
    if (is_failure)
        fprintf(stderr, "%s\n", value->text.data);
    else
        cli_format_print(link->options, value);
    return !is_failure;
}

/* --- Redirects --- */

/* "MOVED 866 127.0.0.1:7001": goes there, or says why not. */
static enum err follow(struct cli_link *link, const struct resp_value *error)
{
    char text[256];
    char place[200];
    int slot;
    if (!bytes_to_text(error->text, text, sizeof(text)) ||
        sscanf(text, "%*s %d %199s", &slot, place) != 2)
        return ERR_MALFORMED;
    char *colon = strrchr(place, ':');
    int64_t port;
    if (colon == NULL || !number_parse(bytes_text(colon + 1), &port) || port < 1 || port > 65535)
        return ERR_MALFORMED;
    *colon = '\0';
    const char *host = *place != '\0' ? place : link->host;
    if (is_session(link) && !cli_options_wants_json(link->options))
        printf("-> Redirected to slot [%d] located at %s:%d\n", slot, host, (int)port);
    char *copy = memory_copy_text(host);
    cli_link_move(link, copy, (uint16_t)port);
    memory_free(copy);
    return cli_link_open(link);
}

/* Queued commands, watched keys and subscriptions would stay behind with the connection. */
static bool is_redirect(const struct cli_link *link, const struct resp_value *value)
{
    return link->options->follows_redirects && link->queue.count == 0 && !link->is_watching &&
           !cli_listen_is_subscribed(link) &&
           (resp_value_is_error(value, "MOVED") || resp_value_is_error(value, "ASK"));
}

/* A command of one word that has to succeed before the redirected one is sent. */
static enum err prepare(struct cli_link *link, struct bytes command)
{
    struct resp_value *value;
    enum err err = cli_link_ask(link, 1, &command, &value);
    if (err) return err;
    link->is_refused = is_error(value);
    if (link->is_refused) fprintf(stderr, "%s failed: %s\n", command.data, value->text.data);
    resp_value_destroy(value);
    return link->is_refused ? ERR_REFUSED : ERR_NONE;
}

/* A transaction that is still empty moves along. */
static enum err redirect(struct cli_link *link, const struct resp_value *error)
{
    bool is_in_transaction = link->is_in_transaction;
    enum err err = follow(link, error);
    if (!err && resp_value_is_error(error, "ASK")) err = prepare(link, BYTES("ASKING"));
    if (!err && is_in_transaction) err = prepare(link, BYTES("MULTI"));
    if (err) return err;
    link->is_in_transaction = is_in_transaction;
    link->has_lost_transaction = false;
    return ERR_NONE;
}

/* In standalone client mode no error names the primary. Only commands with keys go there, as in any
 * cluster: FLUSHALL was meant for this node. True: the link has left this node. */
static bool moves_to_primary(struct cli_link *link, size_t argc, const struct bytes *argv,
                             const struct resp_value *value)
{
    if (!link->options->follows_redirects || link->is_in_transaction || link->is_watching ||
        cli_listen_is_subscribed(link))
        return false;
    if (!resp_value_is_error(value, "READONLY") && !resp_value_is_error(value, "MASTERDOWN"))
        return false;
    const struct member *primary = cli_peers_find_primary(link);
    if (primary == NULL || !cli_peers_is_routed(link, argc, argv)) return false;
    if (is_session(link) && !cli_options_wants_json(link->options))
        printf("-> Redirected to the primary at %s:%u\n", primary->host, primary->port);
    cli_link_move(link, primary->host, primary->port);
    return true;
}

/* The reply to one request; pushes before it are printed. */
static enum err read_reply(struct cli_link *link, struct resp_value **value)
{
    for (;;) {
        enum err err = cli_link_read(link, value);
        if (err) return err;
        if ((*value)->type != RESP_PUSH && !cli_listen_is_message(link, *value)) return ERR_NONE;
        bool is_wanted = link->options->shows_pushes || cli_listen_is_subscribed(link);
        cli_listen_note(link, *value);
        if (is_wanted) cli_format_print(link->options, *value);
        resp_value_destroy(*value);
    }
}

/* Sends the request where it belongs, and takes the first value that `take` returns there. */
static enum err ask(struct cli_link *link, size_t argc, const struct bytes *argv,
                    enum err (*take)(struct cli_link *link, struct resp_value **value),
                    struct resp_value **value)
{
    for (int redirects = 0;; ++redirects) {
        enum err err = cli_link_send(link, argc, argv);
        if (!err) err = take(link, value);
        if (err || redirects == REDIRECTS_MAX) return err;
        if (is_redirect(link, *value))
            err = redirect(link, *value);
        else if (moves_to_primary(link, argc, argv, *value))
            err = cli_link_open(link);
        else if (!bytes_is_word(argv[0], "cluster") || !cli_link_asks_for_view(link, *value))
            return ERR_NONE;
        resp_value_destroy(*value);
        if (err) return err;
    }
}

/* --- Commands with more than one answer --- */

/* MONITOR has no end, but a person at the prompt can go on behind it: on a connection of its own,
 * for this one stays a monitor. */
static bool monitor(struct cli_link *link, size_t argc, const struct bytes *argv)
{
    enum err err = cli_link_send(link, argc, argv);
    if (err) return say_lost(link, err);
    if (link->is_at_prompt) terminal_catch_interrupt();
    bool is_good = true;
    for (bool is_refused = false; !is_refused;) {
        struct resp_value *value;
        err = cli_link_read(link, &value);
        if (err) break;
        is_refused = is_error(value);
        is_good = print_value(link, value);
        resp_value_destroy(value);
    }
    bool is_interrupted = terminal_is_interrupted();
    if (link->is_at_prompt) terminal_release_interrupt();
    if (is_interrupted) return cli_link_open(link) == ERR_NONE;
    return err ? say_lost(link, err) : is_good;
}

/* A session goes on behind the answers; the command line's command stays for the messages. */
static bool subscribe(struct cli_link *link, size_t argc, const struct bytes *argv)
{
    uint64_t missing = cli_listen_answer_count(link, argc, argv);
    struct resp_value *value;
    enum err err = ask(link, argc, argv, cli_link_read, &value);
    while (!err) {
        if (cli_listen_note(link, value) && missing > 0) --missing;
        bool is_over = is_error(value) || (missing == 0 && is_session(link));
        bool is_good = print_value(link, value);
        resp_value_destroy(value);
        if (is_over) return is_good;
        err = cli_link_read(link, &value);
    }
    return say_lost(link, err);
}

/* --- What a command changes about the connection --- */

static void end_transaction(struct cli_link *link)
{
    link->is_in_transaction = false;
    link->is_watching = false;
    cli_queue_clear(&link->queue);
}

static void forget_state(struct cli_link *link)
{
    link->database = 0;
    link->protocol = 2;
    buffer_clear(&link->login);
    end_transaction(link);
    memset(link->subscribed, 0, sizeof(link->subscribed));
}

static void note_database(size_t argc, const struct bytes *argv, int *database)
{
    int64_t number;
    if (cli_context_read_select(argc, argv, &number) && number >= 0) *database = (int)number;
}

/* Later connections are set up as this command has left the present one. */
static void note_context(struct cli_link *link, size_t argc, const struct bytes *argv)
{
    struct cli_login login;
    if (cli_context_read_login(argc, argv, &login)) cli_link_set_login(link, &login);
    note_database(argc, argv, &link->database);
}

static void note_exec(struct cli_link *link, const struct resp_value *value)
{
    if (cli_queue_is_refused(&link->queue, value))
        link->must_stop = true;
    else if (link->queue.changes.count > 0)
        link->database = link->database_after_exec;
    end_transaction(link);
}

static void note_effect(struct cli_link *link, size_t argc, const struct bytes *argv,
                        const struct resp_value *value)
{
    int64_t number;
    if (link->is_in_transaction && bytes_is_word(argv[0], "exec")) {
        note_exec(link, value);
    } else if (is_error(value)) {
        link->must_stop |= cli_context_is_changed_by(argc, argv) && cli_context_is_refused(value);
        /* It makes EXEC fail, which a redirect must not undo. */
        if (link->is_in_transaction) ++link->queue.count;
    } else if (bytes_is_word(argv[0], "discard")) {
        end_transaction(link);
    } else if (bytes_is_word(argv[0], "reset")) {
        forget_state(link);
    } else if (link->is_in_transaction) {
        cli_queue_add(&link->queue, argc, argv);
        note_database(argc, argv, &link->database_after_exec);
        if (cli_context_read_select(argc, argv, &number) && cli_link_lacks_database(link, number))
            link->must_stop = true;
    } else if (bytes_is_word(argv[0], "multi")) {
        link->is_in_transaction = true;
        link->database_after_exec = link->database;
    } else if (bytes_is_word(argv[0], "watch") || bytes_is_word(argv[0], "unwatch")) {
        link->is_watching = bytes_is_word(argv[0], "watch");
    } else {
        if (bytes_is_word(argv[0], "hello") && argc > 1 && number_parse(argv[1], &number))
            link->protocol = (int)number;
        note_context(link, argc, argv);
    }
}

/* --- One command --- */

static bool print_outcome(struct cli_link *link, size_t argc, const struct bytes *argv,
                          const struct resp_value *value)
{
    bool fails_on_error = link->options->fails_on_error;
    if (is_text(argc, argv) && !cli_options_wants_json(link->options) &&
        !(is_error(value) && fails_on_error)) {
        print_text(link, value);
        return true;
    }
    bool is_good = print_value(link, value);
    for (size_t i = 0; fails_on_error && bytes_is_word(argv[0], "exec") && i < value->count; ++i)
        is_good = is_good && !is_error(&value->items[i]);
    return is_good;
}

/* Has a connection for the command, as the commands before have left it; else says why not. */
static bool connect_for(struct cli_link *link, size_t argc, const struct bytes *argv)
{
    /* The way out of a refused setup is to replace the part that was refused. */
    if (link->is_refused) note_context(link, argc, argv);
    if (cli_link_refresh(link)) {
        if (link->is_refused) link->must_stop = true;
        if (link->is_refused || !cli_peers_switch(link)) return false;
        if (!cli_peers_is_routed(link, argc, argv)) {
            fprintf(stderr, "Error: the command was meant for the other node, and was not sent\n");
            link->must_stop = true;
            return false;
        }
    }
    if (!link->has_lost_transaction) return true;
    fprintf(stderr, "Error: the connection was lost, and MULTI or WATCH with it; the command was "
                    "not sent\n");
    link->has_lost_transaction = false;
    link->must_stop = true;
    return false;
}

static bool exchange(struct cli_link *link, size_t argc, const struct bytes *argv)
{
    if (!link->is_in_transaction && bytes_is_word(argv[0], "monitor"))
        return monitor(link, argc, argv);
    if (!link->is_in_transaction && cli_listen_is_wanted(argv[0]))
        return subscribe(link, argc, argv);
    struct resp_value *value;
    enum err err = ask(link, argc, argv, read_reply, &value);
    if (err) {
        if (!bytes_is_word(argv[0], "shutdown")) return say_lost(link, err);
        cli_link_close(link);
        return true;
    }
    note_effect(link, argc, argv, value);
    bool is_good = print_outcome(link, argc, argv, value);
    resp_value_destroy(value);
    return is_good;
}

static bool run_once(struct cli_link *link, size_t argc, const struct bytes *argv)
{
    bool is_connected = connect_for(link, argc, argv);
    if (is_connected && exchange(link, argc, argv)) return true;
    if (is_connected && link->channel.fd >= 0) return false; /* an error reply */
    link->has_lost_command = true;
    /* The next command may find the server again, and would rely on this one. */
    link->must_stop |= link->is_refused || cli_context_is_changed_by(argc, argv) ||
                       bytes_is_word(argv[0], "multi") || bytes_is_word(argv[0], "watch");
    return false;
}

bool cli_run(struct cli_link *link, int64_t repeat, size_t argc, const struct bytes *argv)
{
    if (bytes_is_word(argv[0], "help") || bytes_is_word(argv[0], "?"))
        return cli_help_print(link, argc, argv);
    for (int64_t i = 0; repeat < 0 || i < repeat; ++i) {
        if (i > 0 && link->options->interval_us > 0) terminal_pause(link->options->interval_us);
        if (!run_once(link, argc, argv)) return false;
    }
    return true;
}

struct resp_value *cli_run_quietly(struct cli_link *link, size_t argc, const struct bytes *argv)
{
    if (!connect_for(link, argc, argv)) return NULL;
    struct resp_value *value;
    enum err err = ask(link, argc, argv, read_reply, &value);
    if (err) {
        say_lost(link, err);
        return NULL;
    }
    note_effect(link, argc, argv, value);
    return value;
}
