/* --ldb: a client for Valkey's Lua debugger.
 *
 * After SCRIPT DEBUG, the next EVAL returns an array of lines that show the script's position,
 * instead of its result. Every line sent after that is a debugger command, and is answered the same
 * way. The line "<endsession>" means that the connection is back to normal and the script's result
 * follows. */
#include "tools/cli/debug.h"

#include "os/terminal.h"
#include "tools/cli/script.h"
#include "tools/client/format.h"
#include <stdio.h>

static const char *colour_of(struct bytes line)
{
    static const struct {
        const char *beginning;
        const char *colour;
    } rows[] = {
        { "->", "0;33" },      { "  #", "1;37" },       { "<debug>", "1;37" },
        { "<error>", "0;31" }, { "<command>", "0;32" }, { "<reply>", "0;36" },
        { "<value>", "0;35" }, { "<retval>", "0;35" },
    };
    for (size_t i = 0; i < COUNT_OF(rows); ++i)
        if (bytes_starts_with(line, bytes_text(rows[i].beginning))) return rows[i].colour;
    return "0;37";
}

static void print_line(struct bytes line)
{
    if (terminal_is_attached(TERMINAL_OUT))
        printf("\x1b[%s;49m%.*s\x1b[0m\n", colour_of(line), (int)line.size, line.data);
    else
        printf("%.*s\n", (int)line.size, line.data);
}

static void print_value(const struct cli_link *link, const struct resp_value *value)
{
    struct cli_options options = *link->options;
    struct buffer text = { 0 };
    options.format = CLI_FORMAT_TERMINAL;
    cli_format_reply(&options, value, &text);
    fwrite(text.data, 1, text.size, stdout);
    buffer_fini(&text);
}

static enum err print_result(struct cli_link *link, bool has_started)
{
    struct resp_value *value;
    enum err err = cli_link_read_reply(link, &value);
    if (err) return err;
    printf(has_started ? "\n" : "\nEval debugging session can't start:\n");
    print_value(link, value);
    resp_value_destroy(value);
    if (has_started)
        printf("\n(Lua debugging session ended%s)\n\n",
               link->options->blocks_debugged ? "" : " -- dataset changes rolled back");
    return ERR_NONE;
}

/* Prints the debugger's reply to a command, or to the initial EVAL if `has_started` is false. */
static enum err read_lines(struct cli_link *link, bool has_started)
{
    struct resp_value *value;
    enum err err = cli_link_read_reply(link, &value);
    if (err) return err;
    bool has_ended = !resp_value_is_aggregate(value);
    if (has_ended) print_value(link, value);
    for (size_t i = 0; !err && i < value->count; ++i) {
        struct bytes line = value->items[i].text;
        if (bytes_equal(line, BYTES("<endsession>"))) {
            has_ended = true;
            err = print_result(link, has_started);
        } else if (line.data != NULL) {
            print_line(line);
        }
    }
    link->is_debugging = !has_ended;
    resp_value_destroy(value);
    fflush(stdout);
    return err;
}

static bool fail(struct cli_link *link, enum err err)
{
    fprintf(stderr, "Error: %s\n", cli_link_reason(link, err));
    cli_link_close(link);
    return false;
}

static enum err switch_on(struct cli_link *link, bool *is_refused)
{
    struct bytes argv[] = { BYTES("SCRIPT"), BYTES("DEBUG"),
                            link->options->blocks_debugged ? BYTES("SYNC") : BYTES("YES") };
    struct resp_value *value;
    enum err err = cli_link_ask(link, 3, argv, &value);
    if (err) return err;
    *is_refused = value->type == RESP_ERROR;
    if (*is_refused) fprintf(stderr, "%s\n", value->text.data);
    resp_value_destroy(value);
    return ERR_NONE;
}

bool cli_debug_start(struct cli_link *link)
{
    struct cli_script script;
    bool is_refused = false;
    if (cli_link_open(link)) return false;
    enum err err = switch_on(link, &is_refused);
    if (err) return fail(link, err);
    if (is_refused) return false;
    printf("Lua debugging session started, please use:\n"
           "quit    -- End the session.\n"
           "restart -- Restart the script in debug mode again.\n"
           "help    -- Show Lua script debugging commands.\n\n");
    bool is_good = cli_script_read(&script, link->options);
    if (is_good) err = cli_link_send(link, script.argc, script.argv);
    cli_script_fini(&script);
    if (is_good && !err) err = read_lines(link, false);
    return !err ? is_good && link->is_debugging : fail(link, err);
}

bool cli_debug_run(struct cli_link *link, size_t argc, const struct bytes *argv)
{
    enum err err = cli_link_send(link, argc, argv);
    if (!err) err = read_lines(link, true);
    return !err || fail(link, err);
}
