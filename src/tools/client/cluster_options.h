/* The arguments and options of eir-cli --cluster. */
#ifndef EIR_TOOLS_CLIENT_CLUSTER_OPTIONS_H
#define EIR_TOOLS_CLIENT_CLUSTER_OPTIONS_H

#include "base/spelling.h"
#include "base/units.h"
#include "tools/common/option_table.h"

struct cluster_options {
    const char *subcommand; /* the word after --cluster; NULL: that option was not given */
    const char *program;    /* the name by which this program was started (argv[0]) */
    /* Borrowed: the arguments after the subcommand or, if there are none, after the options. */
    char **words;
    size_t word_count;
    char **weights; /* borrowed; the arguments of --cluster-weight, each as node=weight */
    size_t weight_count;
    int64_t shards;   /* the requested number of shards; -1: not given */
    int64_t replicas; /* the requested number of replicas for each primary; -1: not given */
    int64_t slots;
    int64_t timeout_ms;
    int64_t pipeline; /* the number of keys per MIGRATE; 0: the tool adapts the number itself */
    int64_t keep;     /* how many dated backups to keep; 0: back up into the directory itself */
    int64_t retries;
    int64_t database; /* the one database to restore; -1: not given */
    double threshold; /* rebalance only if a primary's slot count is off by over this percentage */
    const char *from;
    const char *from_user;
    const char *from_password;
    const char *to;
    const char *primary_id;
    const char *flush;
    const char *pattern;       /* restore only the keys that match it */
    const char *since, *level; /* filter the output of `--cluster events` by time and by level */
    const char *stopped; /* --cluster-stopped: a comma-separated list of node ids or addresses */
    bool aborts;
    bool adds_missing;
    bool asks_from_password;
    bool says_yes;
    bool follows;
    bool replaces;
    bool copies;
    bool simulates;
    bool is_replica;
    bool uses_empty_primaries;
    bool searches_owners;
    bool fixes_with_unreachable;
    bool only_primaries;
    bool only_replicas;
    bool with_users;
    bool repeats_selection; /* --cluster-database or --cluster-pattern was given twice */
    bool is_unrecorded; /* omit CLUSTER BACKUP-DONE; the user sends it after storing the backup */
};

extern const struct tool_option_table cluster_option_table;

void cluster_options_init(struct cluster_options *options);
/* The subcommand local has options of its own, so all that follows it counts as its arguments. */
bool cluster_options_is_local(const struct cluster_options *options);
/* Takes the subcommand's arguments, if it has none yet. Returns how many of `argv` it consumed. */
size_t cluster_options_take_words(struct cluster_options *options, size_t argc, char **argv);
/* Parses the option argv[0] with its values, and returns how many arguments it consumed. Returns 0
 * for an unknown option or a missing value, and -1 for an invalid value. */
int cluster_options_take(struct cluster_options *options, struct given_options *given, size_t argc,
                         char **argv);
/* Whether a restore is to bring back only some keys. */
bool cluster_options_select_keys(const struct cluster_options *options);
/* Returns a message if one option would make the subcommand ignore another, or else NULL. */
const char *cluster_options_find_conflict(const struct cluster_options *options);
/* Adds all cluster options to `guess` as possible corrections of a mistyped option. After
 * --cluster, an option is also suggested if the user has left out its prefix "--cluster-". */
void cluster_options_offer(const struct cluster_options *options, struct guess *guess);

#endif
