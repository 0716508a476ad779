/* Help from COMMAND DOCS: the server at hand describes the commands that it really has. */
#include "tools/cli/help.h"

#include "os/terminal.h"
#include "tools/cli/hint.h"
#include "tools/cli/modes.h"
#include "tools/cli/syntax.h"
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

/* Of two pairs of name and facts. */
static int compare_names(const void *left, const void *right)
{
    return bytes_compare(((const struct resp_value *)left)->text,
                         ((const struct resp_value *)right)->text);
}

struct resp_value *cli_help_fetch(struct cli_link *link)
{
    struct bytes argv[] = { BYTES("COMMAND"), BYTES("DOCS") };
    struct resp_value *docs;
    if (link->channel.fd < 0 || cli_link_ask(link, 2, argv, &docs)) return NULL;
    if (resp_value_is_aggregate(docs)) {
        /* Servers list them in the order of a hash table. */
        qsort(docs->items, docs->count / 2, 2 * sizeof(*docs->items), compare_names);
        return docs;
    }
    resp_value_destroy(docs);
    return NULL;
}

/* "config|set" as "CONFIG SET". */
static void append_name(struct bytes name, struct buffer *into)
{
    for (size_t i = 0; i < name.size; ++i)
        buffer_append_byte(into,
                           name.data[i] == '|' ? ' ' : (char)toupper((unsigned char)name.data[i]));
}

static void print_command(FILE *to, struct bytes name, const struct resp_value *facts)
{
    bool is_terminal = terminal_is_attached(TERMINAL_OUT);
    const char *bold = is_terminal ? "\x1b[1m" : "";
    const char *yellow = is_terminal ? "\x1b[33m" : "";
    const char *plain = is_terminal ? "\x1b[0m" : "";
    const struct resp_value *arguments = resp_value_find(facts, "arguments");
    struct buffer title = { 0 };
    struct buffer syntax = { 0 };
    append_name(name, &title);
    if (arguments != NULL) cli_syntax_append_all(arguments, " ", &syntax);
    buffer_append_byte(&title, '\0');
    buffer_append_byte(&syntax, '\0');
    fprintf(to, "\n  %s%s%s %s\n", bold, title.data, plain, syntax.data);
    fprintf(to, "  %ssummary:%s %s\n", yellow, plain, cli_syntax_text(facts, "summary"));
    fprintf(to, "  %ssince:%s %s\n", yellow, plain, cli_syntax_text(facts, "since"));
    fprintf(to, "  %sgroup:%s %s\n", yellow, plain, cli_syntax_text(facts, "group"));
    buffer_fini(&title);
    buffer_fini(&syntax);
}

static void print_introduction(FILE *to)
{
    fprintf(to,
            "eir-cli %s\n"
            "      \"help @<group>\" lists the commands of a group\n"
            "      \"help <command>\" explains a command\n"
            "      <tab> completes the name of a command or a group\n"
            "      \"connect <host> <port>\" connects to another server\n"
            "      \":set nohints\" and \":set hints\" hide and show hints (also in ~/.eirclirc)\n"
            "      \"quit\" exits\n",
            EIR_VERSION);
}

/* Does the name match the words? "config set" also finds "config|set". */
static bool matches(struct bytes name, size_t argc, const struct bytes *argv)
{
    for (size_t i = 0; i < argc; ++i) {
        if (name.size < argv[i].size ||
            !bytes_equal_nocase(bytes_of(name.data, argv[i].size), argv[i]))
            return false;
        name = bytes_from(name, argv[i].size);
        if (name.size == 0) return i + 1 == argc;
        if (name.data[0] != '|') return false;
        name = bytes_from(name, 1);
    }
    return true;
}

static size_t print_matches(FILE *to, const struct resp_value *docs, size_t argc,
                            const struct bytes *argv)
{
    size_t found = 0;
    bool is_group = argv[0].size > 0 && argv[0].data[0] == '@';
    for (size_t i = 0; i + 1 < docs->count; i += 2) {
        struct bytes name = docs->items[i].text;
        const struct resp_value *facts = &docs->items[i + 1];
        const struct resp_value *group = resp_value_find(facts, "group");
        bool is_wanted =
            is_group ? group != NULL && bytes_equal_nocase(bytes_from(argv[0], 1), group->text)
                     : matches(name, argc, argv);
        if (is_wanted) {
            print_command(to, name, facts);
            ++found;
        }
        const struct resp_value *children = resp_value_find(facts, "subcommands");
        if (children != NULL && !is_group) found += print_matches(to, children, argc, argv);
    }
    return found;
}

bool cli_help_print(struct cli_link *link, size_t argc, const struct bytes *argv)
{
    FILE *to = cli_options_notes(link->options);
    if (argc < 2) {
        print_introduction(to);
        return true;
    }
    if (link->channel.fd < 0 && cli_link_open(link)) return false;
    struct resp_value *docs = cli_help_fetch(link);
    if (docs == NULL) {
        fprintf(stderr, "The server does not support COMMAND DOCS.\n");
        return false;
    }
    print_matches(to, docs, argc - 1, argv + 1);
    fprintf(to, "\n");
    resp_value_destroy(docs);
    return true;
}

int cli_print_hint(struct cli_link *link)
{
    struct buffer hint = { 0 };
    if (cli_link_open(link)) return 1;
    struct resp_value *docs = cli_help_fetch(link);
    if (docs != NULL) cli_hint(docs, bytes_text(link->options->line), &hint);
    printf("%.*s\n", (int)hint.size, hint.data != NULL ? hint.data : "");
    buffer_fini(&hint);
    resp_value_destroy(docs);
    return 0;
}
