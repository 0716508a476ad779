/* The names of eir-cli's verbs. */
#include "tools/client/verbs.h"

#include "base/ensure.h"
#include <stdio.h>

static_assert(CLI_VERB_COUNT <= OPTION_VERBS_MAX, "a row has one bit for each verb");

static const char *const names[CLI_VERB_COUNT] = {
    [CLI_VERB_NONE] = "",
    [CLI_VERB_COMMAND] = "a command",
    [CLI_VERB_SESSION] = "the prompt, or commands from standard input",
    [CLI_VERB_EVAL] = "--eval",
    [CLI_VERB_DEBUG] = "--eval --ldb",
    [CLI_VERB_PIPE] = "--pipe",
    [CLI_VERB_SCAN] = "--scan",
    [CLI_VERB_BIGKEYS] = "--bigkeys",
    [CLI_VERB_MEMKEYS] = "--memkeys",
    [CLI_VERB_HOTKEYS] = "--hotkeys",
    [CLI_VERB_STAT] = "--stat",
    [CLI_VERB_LATENCY] = "--latency",
    [CLI_VERB_LATENCY_HISTORY] = "--latency-history",
    [CLI_VERB_LATENCY_DIST] = "--latency-dist",
    [CLI_VERB_INTRINSIC_LATENCY] = "--intrinsic-latency",
    [CLI_VERB_LRU_TEST] = "--lru-test",
    [CLI_VERB_RDB] = "--rdb",
    [CLI_VERB_FUNCTIONS_RDB] = "--functions-rdb",
    [CLI_VERB_REPLICA] = "--replica",
    [CLI_VERB_HINT] = "--test_hint",
    [CLI_VERB_CREATE] = "--cluster create",
    [CLI_VERB_CHECK] = "--cluster check",
    [CLI_VERB_INFO] = "--cluster info",
    [CLI_VERB_EVENTS] = "--cluster events",
    [CLI_VERB_USAGE] = "--cluster usage",
    [CLI_VERB_FIX] = "--cluster fix",
    [CLI_VERB_RECOVER] = "--cluster recover",
    [CLI_VERB_RESHARD] = "--cluster reshard",
    [CLI_VERB_REBALANCE] = "--cluster rebalance",
    [CLI_VERB_SCALE] = "--cluster scale",
    [CLI_VERB_DRAIN] = "--cluster drain",
    [CLI_VERB_ADD_NODE] = "--cluster add-node",
    [CLI_VERB_DEL_NODE] = "--cluster del-node",
    [CLI_VERB_CALL] = "--cluster call",
    [CLI_VERB_SET_TIMEOUT] = "--cluster set-timeout",
    [CLI_VERB_IMPORT] = "--cluster import",
    [CLI_VERB_BACKUP] = "--cluster backup",
    [CLI_VERB_VERIFY] = "--cluster verify",
    [CLI_VERB_RESTORE] = "--cluster restore",
    [CLI_VERB_STANDBY_FOLLOW] = "--cluster standby follow",
    [CLI_VERB_STANDBY_STATUS] = "--cluster standby status",
    [CLI_VERB_STANDBY_SWITCH] = "--cluster standby switch",
    [CLI_VERB_STANDBY_PROMOTE] = "--cluster standby promote",
    [CLI_VERB_STANDBY_END] = "--cluster standby end",
    [CLI_VERB_LOCAL] = "--cluster local",
};

const char *cli_verb_name(enum cli_verb verb)
{
    ensure(names[verb] != NULL);
    return names[verb];
}

enum cli_verb cli_verb_of_subcommand(const char *subcommand, const char *word)
{
    char alone[64], with_word[64];
    snprintf(alone, sizeof(alone), "--cluster %s", subcommand);
    snprintf(with_word, sizeof(with_word), "--cluster %s %s", subcommand, word != NULL ? word : "");
    for (enum cli_verb verb = CLI_VERB_NONE; verb < CLI_VERB_COUNT; verb++)
        if (strcmp(names[verb], alone) == 0 || strcmp(names[verb], with_word) == 0) return verb;
    return CLI_VERB_NONE;
}
