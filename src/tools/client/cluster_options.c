/* Parsing the options of --cluster, with one table row per option. The older names with "master"
 * are accepted, because scripts use them. */
#include "tools/client/cluster_options.h"

#include "base/number.h"
#include "tools/client/verbs.h"

enum {
    OPTION_PERCENT = OPTION_CUSTOM,
    OPTION_WEIGHTS, /* a list of node weights, made of all arguments up to the next option */
};

#define FIELD(name) offsetof(struct cluster_options, name)

/* clang-format off */
#define FOR     CLI_FOR
#define MOVING  (FOR(FIX) | FOR(RESHARD) | FOR(REBALANCE))
#define SITE_CHANGES \
    (FOR(STANDBY_FOLLOW) | FOR(STANDBY_SWITCH) | FOR(STANDBY_PROMOTE) | FOR(STANDBY_END))
#define STANDBY (SITE_CHANGES | FOR(STANDBY_STATUS))
#define WAITING (MOVING | SITE_CHANGES | FOR(CREATE) | FOR(RECOVER) | FOR(SCALE) | FOR(DRAIN) | \
                 FOR(ADD_NODE) | FOR(CALL) | FOR(IMPORT) | FOR(RESTORE))

static const struct tool_option rows[] = {
    { "--cluster-shards", OPTION_NUMBER, FIELD(shards), "<number>", 1, INT32_MAX,
      .verbs = FOR(SCALE) | FOR(LOCAL) },
    { "--cluster-replicas", OPTION_NUMBER, FIELD(replicas), "<number>", 0, 1000,
      .verbs = FOR(CREATE) | FOR(SCALE) | FOR(LOCAL) },
    { "--cluster-from", OPTION_TEXT, FIELD(from), "<value>", .verbs = FOR(RESHARD) | FOR(IMPORT) },
    { "--cluster-from-user", OPTION_TEXT, FIELD(from_user), "<value>",
      .verbs = FOR(IMPORT) | STANDBY },
    { "--cluster-from-pass", OPTION_TEXT, FIELD(from_password), "<value>",
      .verbs = FOR(IMPORT) | STANDBY },
    { "--cluster-from-askpass", OPTION_FLAG, FIELD(asks_from_password),
      .verbs = FOR(IMPORT) | STANDBY },
    { "--cluster-to", OPTION_TEXT, FIELD(to), "<value>", .verbs = FOR(RESHARD) },
    { "--cluster-slots", OPTION_NUMBER, FIELD(slots), "<number>", 0, INT32_MAX,
      .verbs = FOR(RESHARD) },
    { "--follow", OPTION_FLAG, FIELD(follows), .verbs = FOR(EVENTS) },
    { "--since", OPTION_TEXT, FIELD(since), "<value>", .verbs = FOR(EVENTS) },
    { "--level", OPTION_TEXT, FIELD(level), "<value>", .verbs = FOR(EVENTS) },
    { "--cluster-yes", OPTION_FLAG, FIELD(says_yes), .verbs = ALL_VERBS },
    { "--cluster-timeout", OPTION_NUMBER, FIELD(timeout_ms), "<number>", 1, INT32_MAX,
      .verbs = WAITING },
    { "--cluster-pipeline", OPTION_NUMBER, FIELD(pipeline), "<number>", 1, 100000,
      .verbs = MOVING },
    { "--cluster-keep", OPTION_NUMBER, FIELD(keep), "<number>", 1, INT32_MAX,
      .verbs = FOR(BACKUP) },
    { "--cluster-retries", OPTION_NUMBER, FIELD(retries), "<number>", 0, 12, .verbs = FOR(BACKUP) },
    { "--cluster-with-users", OPTION_FLAG, FIELD(with_users), .verbs = FOR(BACKUP) },
    { "--cluster-no-record", OPTION_FLAG, FIELD(is_unrecorded), .verbs = FOR(BACKUP) },
    { "--cluster-threshold", OPTION_PERCENT, FIELD(threshold), "<value>", .verbs = FOR(REBALANCE) },
    { "--cluster-weight", OPTION_WEIGHTS, 0, "<value>", .verbs = FOR(REBALANCE) },
    { "--cluster-replace", OPTION_FLAG, FIELD(replaces),
      .verbs = MOVING | FOR(IMPORT) | FOR(RESTORE) },
    { "--cluster-database", OPTION_NUMBER, FIELD(database), "<number>", 0, INT32_MAX,
      .verbs = FOR(RESTORE) },
    { "--cluster-pattern", OPTION_TEXT, FIELD(pattern), "<value>", .verbs = FOR(RESTORE) },
    { "--cluster-missing", OPTION_FLAG, FIELD(adds_missing), .verbs = FOR(RESTORE) },
    { "--cluster-flush", OPTION_TEXT, FIELD(flush), "<value>",
      .verbs = FOR(RESTORE) | FOR(STANDBY_FOLLOW) },
    { "--cluster-stopped", OPTION_TEXT, FIELD(stopped), "<value>", .verbs = FOR(RECOVER) },
    { "--cluster-abort", OPTION_FLAG, FIELD(aborts), .verbs = FOR(RESTORE) },
    { "--cluster-copy", OPTION_FLAG, FIELD(copies), .verbs = FOR(IMPORT) },
    { "--cluster-simulate", OPTION_FLAG, FIELD(simulates), .verbs = FOR(REBALANCE) | FOR(RECOVER) },
    { "--cluster-replica", OPTION_FLAG, FIELD(is_replica), .verbs = FOR(ADD_NODE) },
    { "--cluster-slave", OPTION_FLAG, FIELD(is_replica), .verbs = FOR(ADD_NODE) },
    { "--cluster-primary-id", OPTION_TEXT, FIELD(primary_id), "<value>", .verbs = FOR(ADD_NODE) },
    /* This alias exists because valkey-cli's help spells --cluster-primary-id as
     * --cluster-primaries-id. */
    { "--cluster-primaries-id", OPTION_TEXT, FIELD(primary_id), "<value>", .verbs = FOR(ADD_NODE) },
    { "--cluster-master-id", OPTION_TEXT, FIELD(primary_id), "<value>", .verbs = FOR(ADD_NODE) },
    { "--cluster-use-empty-primaries", OPTION_FLAG, FIELD(uses_empty_primaries),
      .verbs = FOR(REBALANCE) },
    { "--cluster-use-empty-masters", OPTION_FLAG, FIELD(uses_empty_primaries),
      .verbs = FOR(REBALANCE) },
    { "--cluster-search-multiple-owners", OPTION_FLAG, FIELD(searches_owners),
      .verbs = FOR(CHECK) | FOR(FIX) },
    { "--cluster-fix-with-unreachable-primaries", OPTION_FLAG, FIELD(fixes_with_unreachable),
      .verbs = FOR(FIX) },
    { "--cluster-fix-with-unreachable-masters", OPTION_FLAG, FIELD(fixes_with_unreachable),
      .verbs = FOR(FIX) },
    { "--cluster-only-primaries", OPTION_FLAG, FIELD(only_primaries), .verbs = FOR(CALL) },
    { "--cluster-only-masters", OPTION_FLAG, FIELD(only_primaries), .verbs = FOR(CALL) },
    { "--cluster-only-replicas", OPTION_FLAG, FIELD(only_replicas), .verbs = FOR(CALL) },
};
/* clang-format on */

const struct tool_option_table cluster_option_table = { OPTION_ROWS(rows) };

void cluster_options_init(struct cluster_options *options)
{
    *options = (struct cluster_options){
        .shards = -1, .replicas = -1, .database = -1, .timeout_ms = 60000, .threshold = 2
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

int cluster_options_take(struct cluster_options *options, struct given_options *given, size_t argc,
                         char **argv)
{
    bool has_database = options->database >= 0, has_pattern = options->pattern != NULL;
    struct option_match match =
        option_table_read(&cluster_option_table, options, given, argc, argv);
    if (match.fault == OPTION_UNKNOWN || match.fault == OPTION_MISSING_VALUE) return 0;
    if (match.fault != OPTION_OK) return -1;
    const struct tool_option *row = match.row;
    options->repeats_selection |= (has_database && row->offset == FIELD(database)) ||
                                  (has_pattern && row->offset == FIELD(pattern));
    if (row->kind == OPTION_PERCENT)
        return take_percent(match.value, (char *)options + row->offset);
    return row->kind == OPTION_WEIGHTS ? take_weights(options, argc, argv) : match.word_count;
}

bool cluster_options_select_keys(const struct cluster_options *options)
{
    return options->database >= 0 || options->pattern != NULL || options->adds_missing;
}

const char *cluster_options_find_conflict(const struct cluster_options *options)
{
    if (options->only_primaries && options->only_replicas)
        return "Options --cluster-only-primaries and --cluster-only-replicas are mutually "
               "exclusive.";
    if (options->primary_id != NULL && !options->is_replica)
        return "Option --cluster-primary-id requires --cluster-replica.";
    if (options->repeats_selection)
        return "Options --cluster-database and --cluster-pattern may each be given once. Run one "
               "restore for each database or pattern.";
    if (options->adds_missing && options->replaces)
        return "Options --cluster-missing and --cluster-replace are mutually exclusive.";
    if (cluster_options_select_keys(options) && (options->flush != NULL || options->aborts))
        return "Options --cluster-flush and --cluster-abort are for all keys, so they exclude "
               "--cluster-database, --cluster-pattern and --cluster-missing.";
    return NULL;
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
