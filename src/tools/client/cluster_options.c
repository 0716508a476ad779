/* Parsing the options of --cluster, with one table row per option. The older names with "master"
 * are accepted, because scripts use them. */
#include "tools/client/cluster_options.h"

#include "base/number.h"
#include "tools/common/option_table.h"

enum {
    OPTION_PERCENT = OPTION_CUSTOM,
    OPTION_WEIGHTS, /* a list of node weights, made of all arguments up to the next option */
};

#define FIELD(name) offsetof(struct cluster_options, name)

/* clang-format off */
static const struct tool_option rows[] = {
    { "--cluster-shards", OPTION_NUMBER, FIELD(shards), "<number>", 1, INT32_MAX },
    { "--cluster-replicas", OPTION_NUMBER, FIELD(replicas), "<number>", 0, 1000 },
    { "--cluster-from", OPTION_TEXT, FIELD(from), "<value>" },
    { "--cluster-from-user", OPTION_TEXT, FIELD(from_user), "<value>" },
    { "--cluster-from-pass", OPTION_TEXT, FIELD(from_password), "<value>" },
    { "--cluster-from-askpass", OPTION_FLAG, FIELD(asks_from_password) },
    { "--cluster-to", OPTION_TEXT, FIELD(to), "<value>" },
    { "--cluster-slots", OPTION_NUMBER, FIELD(slots), "<number>", 0, INT32_MAX },
    { "--follow", OPTION_FLAG, FIELD(follows) },
    { "--since", OPTION_TEXT, FIELD(since), "<value>" },
    { "--level", OPTION_TEXT, FIELD(level), "<value>" },
    { "--cluster-yes", OPTION_FLAG, FIELD(says_yes) },
    { "--cluster-timeout", OPTION_NUMBER, FIELD(timeout_ms), "<number>", 1, INT32_MAX },
    { "--cluster-pipeline", OPTION_NUMBER, FIELD(pipeline), "<number>", 1, 100000 },
    { "--cluster-keep", OPTION_NUMBER, FIELD(keep), "<number>", 1, INT32_MAX },
    { "--cluster-retries", OPTION_NUMBER, FIELD(retries), "<number>", 0, 12 },
    { "--cluster-with-users", OPTION_FLAG, FIELD(with_users) },
    { "--cluster-no-record", OPTION_FLAG, FIELD(is_unrecorded) },
    { "--cluster-threshold", OPTION_PERCENT, FIELD(threshold), "<value>" },
    { "--cluster-weight", OPTION_WEIGHTS, 0, "<value>" },
    { "--cluster-replace", OPTION_FLAG, FIELD(replaces) },
    { "--cluster-flush", OPTION_TEXT, FIELD(flush), "<value>" },
    { "--cluster-stopped", OPTION_TEXT, FIELD(stopped), "<value>" },
    { "--cluster-abort", OPTION_FLAG, FIELD(aborts) },
    { "--cluster-copy", OPTION_FLAG, FIELD(copies) },
    { "--cluster-simulate", OPTION_FLAG, FIELD(simulates) },
    { "--cluster-replica", OPTION_FLAG, FIELD(is_replica) },
    { "--cluster-slave", OPTION_FLAG, FIELD(is_replica) },
    { "--cluster-primary-id", OPTION_TEXT, FIELD(primary_id), "<value>" },
    /* This alias exists because valkey-cli's help spells --cluster-primary-id as
     * --cluster-primaries-id. */
    { "--cluster-primaries-id", OPTION_TEXT, FIELD(primary_id), "<value>" },
    { "--cluster-master-id", OPTION_TEXT, FIELD(primary_id), "<value>" },
    { "--cluster-use-empty-primaries", OPTION_FLAG, FIELD(uses_empty_primaries) },
    { "--cluster-use-empty-masters", OPTION_FLAG, FIELD(uses_empty_primaries) },
    { "--cluster-search-multiple-owners", OPTION_FLAG, FIELD(searches_owners) },
    { "--cluster-fix-with-unreachable-primaries", OPTION_FLAG, FIELD(fixes_with_unreachable) },
    { "--cluster-fix-with-unreachable-masters", OPTION_FLAG, FIELD(fixes_with_unreachable) },
    { "--cluster-only-primaries", OPTION_FLAG, FIELD(only_primaries) },
    { "--cluster-only-masters", OPTION_FLAG, FIELD(only_primaries) },
    { "--cluster-only-replicas", OPTION_FLAG, FIELD(only_replicas) },
};
/* clang-format on */

static const struct tool_option_table table = { OPTION_ROWS(rows) };

void cluster_options_init(struct cluster_options *options)
{
    *options = (struct cluster_options){
        .shards = -1, .replicas = -1, .timeout_ms = 60000, .threshold = 2
    };
}

static size_t words_before_option(size_t argc, char **argv)
{
    size_t count = 0;
    while (count < argc && (argv[count][0] != '-' || argv[count][1] == '\0')) ++count;
    return count;
}

bool cluster_options_is_local(const struct cluster_options *options)
{
    return options->subcommand != NULL && strcmp(options->subcommand, "local") == 0;
}

size_t cluster_options_take_words(struct cluster_options *options, size_t argc, char **argv)
{
    if (options->subcommand == NULL || options->word_count > 0) return 0;
    options->words = argv;
    options->word_count =
        cluster_options_is_local(options) ? argc : words_before_option(argc, argv);
    return options->word_count;
}

static int take_percent(const char *text, void *field)
{
    double number;
    if (!number_parse_double(bytes_text(text), &number) || number < 0 || number > 1e9) return -1;
    *(double *)field = number;
    return 2;
}

static int take_weights(struct cluster_options *options, size_t argc, char **argv)
{
    options->weights = argv + 1;
    options->weight_count = words_before_option(argc - 1, argv + 1);
    if (options->weight_count > 0 && strchr(options->weights[0], ',') != NULL) return -1;
    return options->weight_count > 0 ? (int)options->weight_count + 1 : 0;
}

int cluster_options_take(struct cluster_options *options, size_t argc, char **argv)
{
    struct option_match match = option_table_read(&table, options, argc, argv);
    if (match.fault == OPTION_UNKNOWN || match.fault == OPTION_MISSING_VALUE) return 0;
    if (match.fault != OPTION_OK) return -1;
    const struct tool_option *row = match.row;
    if (row->kind == OPTION_PERCENT)
        return take_percent(match.value, (char *)options + row->offset);
    return row->kind == OPTION_WEIGHTS ? take_weights(options, argc, argv) : match.word_count;
}

void cluster_options_offer(const struct cluster_options *options, struct guess *guess)
{
    struct bytes prefix = BYTES("--cluster-");
    for (size_t i = 0; i < COUNT_OF(rows); ++i) {
        const char *name = rows[i].name;
        bool has_short = options->subcommand != NULL && bytes_starts_with(bytes_text(name), prefix);
        guess_offer(guess, name, has_short ? name + prefix.size : NULL);
    }
}
