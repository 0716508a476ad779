/* Parsing the options of --cluster, with one table row per option. The older names with "master"
 * are accepted, because scripts use them. */
#include "tools/client/cluster_options.h"

#include "base/number.h"

enum option_kind {
    OPTION_FLAG,
    OPTION_TEXT,
    OPTION_INTEGER,
    OPTION_NUMBER,
    OPTION_WEIGHTS, /* all arguments up to the next option */
};

struct cluster_row {
    const char *name;
    enum option_kind kind;
    size_t offset;       /* of the field */
    int64_t least, most; /* OPTION_INTEGER */
};

#define FIELD(name) offsetof(struct cluster_options, name)

/* clang-format off */
static const struct cluster_row rows[] = {
    { "--cluster-shards", OPTION_INTEGER, FIELD(shards), 1, INT32_MAX },
    { "--cluster-replicas", OPTION_INTEGER, FIELD(replicas), 0, 1000 },
    { "--cluster-from", OPTION_TEXT, FIELD(from), 0, 0 },
    { "--cluster-from-user", OPTION_TEXT, FIELD(from_user), 0, 0 },
    { "--cluster-from-pass", OPTION_TEXT, FIELD(from_password), 0, 0 },
    { "--cluster-from-askpass", OPTION_FLAG, FIELD(asks_from_password), 0, 0 },
    { "--cluster-to", OPTION_TEXT, FIELD(to), 0, 0 },
    { "--cluster-slots", OPTION_INTEGER, FIELD(slots), 0, INT32_MAX },
    { "--follow", OPTION_FLAG, FIELD(follows), 0, 0 },
    { "--since", OPTION_TEXT, FIELD(since), 0, 0 },
    { "--level", OPTION_TEXT, FIELD(level), 0, 0 },
    { "--cluster-yes", OPTION_FLAG, FIELD(says_yes), 0, 0 },
    { "--cluster-timeout", OPTION_INTEGER, FIELD(timeout_ms), 1, INT32_MAX },
    { "--cluster-pipeline", OPTION_INTEGER, FIELD(pipeline), 1, 100000 },
    { "--cluster-keep", OPTION_INTEGER, FIELD(keep), 1, INT32_MAX },
    { "--cluster-retries", OPTION_INTEGER, FIELD(retries), 0, 12 },
    { "--cluster-with-users", OPTION_FLAG, FIELD(with_users), 0, 0 },
    { "--cluster-no-record", OPTION_FLAG, FIELD(is_unrecorded), 0, 0 },
    { "--cluster-threshold", OPTION_NUMBER, FIELD(threshold), 0, 0 },
    { "--cluster-weight", OPTION_WEIGHTS, 0, 0, 0 },
    { "--cluster-replace", OPTION_FLAG, FIELD(replaces), 0, 0 },
    { "--cluster-flush", OPTION_TEXT, FIELD(flush), 0, 0 },
    { "--cluster-stopped", OPTION_TEXT, FIELD(stopped), 0, 0 },
    { "--cluster-abort", OPTION_FLAG, FIELD(aborts), 0, 0 },
    { "--cluster-copy", OPTION_FLAG, FIELD(copies), 0, 0 },
    { "--cluster-simulate", OPTION_FLAG, FIELD(simulates), 0, 0 },
    { "--cluster-replica", OPTION_FLAG, FIELD(is_replica), 0, 0 },
    { "--cluster-slave", OPTION_FLAG, FIELD(is_replica), 0, 0 },
    { "--cluster-primary-id", OPTION_TEXT, FIELD(primary_id), 0, 0 },
    /* As in valkey-cli's help. */
    { "--cluster-primaries-id", OPTION_TEXT, FIELD(primary_id), 0, 0 },
    { "--cluster-master-id", OPTION_TEXT, FIELD(primary_id), 0, 0 },
    { "--cluster-use-empty-primaries", OPTION_FLAG, FIELD(uses_empty_primaries), 0, 0 },
    { "--cluster-use-empty-masters", OPTION_FLAG, FIELD(uses_empty_primaries), 0, 0 },
    { "--cluster-search-multiple-owners", OPTION_FLAG, FIELD(searches_owners), 0, 0 },
    { "--cluster-fix-with-unreachable-primaries", OPTION_FLAG, FIELD(fixes_with_unreachable),
      0, 0 },
    { "--cluster-fix-with-unreachable-masters", OPTION_FLAG, FIELD(fixes_with_unreachable), 0, 0 },
    { "--cluster-only-primaries", OPTION_FLAG, FIELD(only_primaries), 0, 0 },
    { "--cluster-only-masters", OPTION_FLAG, FIELD(only_primaries), 0, 0 },
    { "--cluster-only-replicas", OPTION_FLAG, FIELD(only_replicas), 0, 0 },
};
/* clang-format on */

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

static int take_integer(const struct cluster_row *row, const char *text, void *field)
{
    int64_t number;
    if (!number_parse(bytes_text(text), &number) || number < row->least || number > row->most)
        return -1;
    *(int64_t *)field = number;
    return 2;
}

static int take_number(const struct cluster_row *row, const char *text, void *field)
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
    for (size_t i = 0; i < COUNT_OF(rows); ++i) {
        const struct cluster_row *row = &rows[i];
        if (strcmp(row->name, argv[0]) != 0) continue;
        void *field = (char *)options + row->offset;
        if (row->kind == OPTION_FLAG) {
            *(bool *)field = true;
            return 1;
        }
        if (argc < 2) return 0;
        switch (row->kind) {
        case OPTION_INTEGER: return take_integer(row, argv[1], field);
        case OPTION_NUMBER: return take_number(row, argv[1], field);
        case OPTION_WEIGHTS: return take_weights(options, argc, argv);
        default: *(const char **)field = argv[1]; return 2;
        }
    }
    return 0;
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
