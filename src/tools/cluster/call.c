/* The subcommands that send the same command to every node: call and set-timeout. */
#include "tools/client/command_words.h"
#include "tools/client/format.h"
#include "tools/cluster/run.h"

#include "base/memory.h"
#include "base/number.h"
#include <stdio.h>

#define TIMEOUT_MIN_MS 100

static bool is_asked(const struct cluster_options *options, const struct member *member)
{
    if (options->only_primaries) return !member->is_replica;
    return !options->only_replicas || member->is_replica;
}

static void print_reply(struct view *view, const struct remote_node *server,
                        const struct resp_value *value, bool is_first)
{
    struct buffer text = { 0 };
    struct cli_options options = view->options;
    if (view->console->is_json) {
        buffer_append_byte(&text, is_first ? '{' : ',');
        cli_format_json_text(&options, bytes_text(server->address), &text);
        buffer_append_byte(&text, ':');
        cli_format_reply(&options, value, &text);
        fwrite(text.data, 1, bytes_trim(buffer_bytes(&text)).size, stdout);
    } else {
        options.format = CLI_FORMAT_RAW;
        options.reply_delimiter = "\n";
        cli_format_reply(&options, value, &text);
        printf("%s: ", server->address);
        fwrite(text.data, 1, text.size, stdout);
    }
    buffer_fini(&text);
}

/* SELECT must succeed on every node first, so that the command only runs in the database of -n. */
static bool select_database(struct cluster_run *run)
{
    struct view *view = &run->view;
    char number[NUMBER_TEXT_MAX];
    snprintf(number, sizeof(number), "%d", view->database);
    for (size_t i = 0; view->database != 0 && i < view->count; ++i)
        if (is_asked(run->options, &view->servers[i]->self) &&
            !server_command(view->servers[i], "SELECT", number, NULL))
            return false;
    return true;
}

static int call_all(struct cluster_run *run, size_t argc, const struct bytes *argv)
{
    struct view *view = &run->view;
    console_print(view->console, CONSOLE_TITLE, ">>> Calling");
    for (size_t i = 1; i < run->options->word_count; ++i)
        console_print(view->console, CONSOLE_TITLE, " %s", run->options->words[i]);
    console_print(view->console, CONSOLE_TITLE, "\n");
    bool is_first = true;
    bool has_failed = false;
    bool has_missed = false;
    for (size_t i = 0; i < view->count; ++i) {
        struct remote_node *server = view->servers[i];
        if (!is_asked(run->options, &server->self)) continue;
        struct resp_value *value = server_try_long(server, argc, argv, run->options->timeout_ms);
        has_missed |= value == NULL && !bytes_is_word(argv[0], "shutdown");
        if (value == NULL) continue;
        has_failed |= value->type == RESP_ERROR;
        print_reply(view, server, value, is_first);
        is_first = false;
        resp_value_destroy(value);
    }
    if (view->console->is_json) printf("%s}\n", is_first ? "{" : "");
    view->console->has_document = true;
    for (size_t i = 0; i < view->absent.count; ++i) {
        const struct member *absent = &view->absent.items[i];
        if (!is_asked(run->options, absent)) continue;
        has_failed = true;
        has_missed |= view_reports_missed(view, absent, NEEDS_NOT_FAILED);
    }
    return has_missed || (has_failed && view->options.fails_on_error) ? 1 : 0;
}

int subcommand_call(struct cluster_run *run)
{
    struct command_words command;
    bool is_ready = command_words_init(&command, run->general, run->options->word_count - 1,
                                       run->options->words + 1) &&
                    view_load(&run->view, run->host, run->port) && select_database(run);
    int status = is_ready ? call_all(run, command.argc, command.argv) : 1;
    command_words_fini(&command);
    return status;
}

/* Sets cluster-node-timeout on one node, and runs CONFIG REWRITE there. Any error sets
 * `has_failed`, except the error that the node has no configuration file. */
static bool set_timeout(struct remote_node *server, const char *timeout, bool *has_failed)
{
    struct bytes requests[][4] = {
        { BYTES("CONFIG"), BYTES("SET"), BYTES("cluster-node-timeout"), bytes_text(timeout) },
        { BYTES("CONFIG"), BYTES("REWRITE") },
    };
    for (size_t i = 0; i < COUNT_OF(requests); ++i) {
        struct resp_value *value = server_try(server, i == 0 ? 4 : 2, requests[i]);
        bool is_good = value != NULL && value->type != RESP_ERROR;
        if (value != NULL && !is_good)
            console_print(server->console, CONSOLE_BAD, "ERR setting node-timeout for %s: %s\n",
                          server->address, value->text.data);
        if (!is_good && (value == NULL || strstr(value->text.data, "without a config") == NULL))
            *has_failed = true;
        resp_value_destroy(value);
        if (!is_good) return false;
    }
    console_print(server->console, CONSOLE_PLAIN, "*** New timeout set for %s\n", server->address);
    return true;
}

int subcommand_set_timeout(struct cluster_run *run)
{
    struct view *view = &run->view;
    const char *timeout = run->options->words[1];
    int64_t timeout_ms;
    if (!number_parse(bytes_text(timeout), &timeout_ms) || timeout_ms < TIMEOUT_MIN_MS) {
        console_fail(run->view.console,
                     "Setting a node timeout of less than %d milliseconds is a bad idea.\n",
                     TIMEOUT_MIN_MS);
        return 1;
    }
    if (!view_load(view, run->host, run->port)) return 1;
    console_print(view->console, CONSOLE_TITLE,
                  ">>> Reconfiguring node timeout in every cluster node...\n");
    size_t good_count = 0;
    bool has_failed = view->absent.count > 0;
    for (size_t i = 0; i < view->count; ++i)
        good_count += set_timeout(view->servers[i], timeout, &has_failed);
    (void)view_reports_any_missed(view, NEEDS_NOT_FAILED);
    console_print(view->console, CONSOLE_TITLE, ">>> New node timeout set. %zu OK, %zu ERR.\n",
                  good_count, view->count - good_count + view->absent.count);
    return has_failed ? 1 : 0;
}
