/* Advice on what the author of a refused configuration line has probably meant.
 *
 * The advice is printed after the error, which keeps Valkey's wording because scripts may match it.
 * The advice never repeats a value, since the value of a misspelt option may be a password. */
#include "base/spelling.h"
#include "config/internal.h"
#include <ctype.h>

#define GUESSES_MAX 3

struct guesses {
    const char *names[GUESSES_MAX];
    size_t count;
    size_t rank;
};

static void guesses_add(struct guesses *guesses, const char *name, size_t rank)
{
    if (rank == SPELLING_UNLIKE || rank > guesses->rank) return;
    if (rank < guesses->rank) *guesses = (struct guesses){ .rank = rank };
    if (guesses->count < GUESSES_MAX) guesses->names[guesses->count++] = name;
}

static struct guesses guesses_for(struct bytes name)
{
    /* Names that users may type by mistake, each with the server option to suggest instead. Most of
     * these names are options of eir-cli. */
    static const char *const synonyms[][2] = {
        { "p", "port" },        { "h", "bind" },
        { "host", "bind" },     { "s", "unixsocket" },
        { "a", "requirepass" }, { "password", "requirepass" },
        { "d", "daemonize" },   { "cluster", "cluster-enabled" },
    };
    static const char *const directives[] = { "include", "rename-command", "user" };
    struct guesses guesses = { .rank = SPELLING_UNLIKE };
    for (size_t i = 0; i < COUNT_OF(synonyms); i++)
        if (spelling_rank(name, synonyms[i][0]) == 0) guesses_add(&guesses, synonyms[i][1], 0);
    for (size_t i = 0; i < COUNT_OF(directives); i++)
        guesses_add(&guesses, directives[i], spelling_rank(name, directives[i]));
    for (size_t i = 0; i < config_row_count(); i++) {
        const struct config_row *row = config_row_at(i);
        size_t by_name = spelling_rank(name, row->name);
        size_t by_alias = spelling_rank(name, row->alias);
        guesses_add(&guesses, row->name, MIN(by_name, by_alias));
    }
    return guesses;
}

static void advise_on_name(struct bytes word, bool is_argument, struct buffer *into)
{
    struct bytes name = config_name_in(word);
    if (name.size < word.size)
        buffer_printf(into, "A space stands between an option and its value, not '%c'.\n",
                      word.data[name.size]);
    if (is_argument && (bytes_is_word(name, "config") || bytes_is_word(name, "-c"))) {
        buffer_append_text(into, "The configuration file is the first argument, by itself.\n");
        return;
    }
    struct guesses guesses = guesses_for(name);
    if (guesses.count == 1 && bytes_is_word(name, guesses.names[0])) return;
    for (size_t i = 0; i < guesses.count; i++)
        buffer_printf(into, "%s%s%s", i == 0 ? "Did you mean " : " or ", is_argument ? "--" : "",
                      guesses.names[i]);
    if (guesses.count > 0) buffer_append_text(into, "?\n");
}

static const char *advice_on_value(const struct config_row *row, struct bytes value,
                                   bool is_argument)
{
    if (value.size == 0) return NULL;
    if (bytes_equal(value, BYTES("=")))
        return "A space stands between an option and its value, not '='.";
    if (row->kind->takes_many && row->kind != &config_database_set &&
        bytes_index_of(value, ',') >= 0)
        return "Values are separated by spaces, not by commas.";
    if (!is_argument) return value.data[0] == '#' ? "A comment needs a line of its own." : NULL;
    if (value.size > 1 && value.data[0] == '-' && isalpha((unsigned char)value.data[1]))
        return "Options begin with two dashes, and have no short forms.";
    if (value.size > 5 && bytes_equal(bytes_from(value, value.size - 5), BYTES(".conf")))
        return "The configuration file must be the first argument.";
    return NULL;
}

void config_error_advise(const struct config_error *error, struct buffer *into)
{
    if (error->kind != CONFIG_ERROR_LINE) return;
    if (error->is_argument)
        buffer_append_text(into, "This option is on the command line, not in a file.\n");
    struct config_line line;
    if (!config_line_init(&line, buffer_bytes(&error->text))) return;
    const struct config_row *row = line.count > 0 ? config_row_find(line.words[0]) : NULL;
    if (line.count > 0 && bytes_equal(buffer_bytes(&error->reason), BYTES(CONFIG_BAD_DIRECTIVE)))
        advise_on_name(line.words[0], error->is_argument, into);
    if (line.count > 0 && bytes_is_word(line.words[0], "sentinel"))
        buffer_append_text(into, "For clients of Sentinel, set sentinel-port on the nodes of a "
                                 "cluster (docs/standalone.md).\n");
    const char *advice = NULL;
    for (size_t i = 1; row != NULL && advice == NULL && i < line.count; i++)
        advice = advice_on_value(row, line.words[i], error->is_argument);
    if (advice != NULL) buffer_printf(into, "%s\n", advice);
    config_line_fini(&line);
}
