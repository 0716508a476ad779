/* What a command line of eir-cli can ask for. Each option's row names the verbs that take it. */
#ifndef EIR_TOOLS_CLIENT_VERBS_H
#define EIR_TOOLS_CLIENT_VERBS_H

#include "tools/common/option_table.h"

enum cli_verb {
    CLI_VERB_NONE, /* the help, the version, or an unknown subcommand: no option is refused */
    CLI_VERB_COMMAND,
    CLI_VERB_SESSION,
    CLI_VERB_EVAL,
    CLI_VERB_DEBUG,
    CLI_VERB_PIPE,
    CLI_VERB_SCAN,
    CLI_VERB_BIGKEYS,
    CLI_VERB_MEMKEYS,
    CLI_VERB_HOTKEYS,
    CLI_VERB_STAT,
    CLI_VERB_LATENCY,
    CLI_VERB_LATENCY_HISTORY,
    CLI_VERB_LATENCY_DIST,
    CLI_VERB_INTRINSIC_LATENCY,
    CLI_VERB_LRU_TEST,
    CLI_VERB_RDB,
    CLI_VERB_FUNCTIONS_RDB,
    CLI_VERB_REPLICA,
    CLI_VERB_HINT,
    CLI_VERB_CREATE,
    CLI_VERB_CHECK,
    CLI_VERB_INFO,
    CLI_VERB_EVENTS,
    CLI_VERB_USAGE,
    CLI_VERB_FIX,
    CLI_VERB_RECOVER,
    CLI_VERB_RESHARD,
    CLI_VERB_REBALANCE,
    CLI_VERB_SCALE,
    CLI_VERB_DRAIN,
    CLI_VERB_ADD_NODE,
    CLI_VERB_DEL_NODE,
    CLI_VERB_CALL,
    CLI_VERB_SET_TIMEOUT,
    CLI_VERB_IMPORT,
    CLI_VERB_BACKUP,
    CLI_VERB_VERIFY,
    CLI_VERB_RESTORE,
    CLI_VERB_STANDBY_FOLLOW,
    CLI_VERB_STANDBY_STATUS,
    CLI_VERB_STANDBY_SWITCH,
    CLI_VERB_STANDBY_PROMOTE,
    CLI_VERB_STANDBY_END,
    CLI_VERB_LOCAL, /* it has verbs of its own, in local/options.h */
    CLI_VERB_COUNT
};

#define CLI_FOR(verb) OPTION_VERB(CLI_VERB_##verb)

/* Returns the verb as messages name it, such as "--scan" or "--cluster standby end". */
const char *cli_verb_name(enum cli_verb verb);
/* Returns the verb of a subcommand of --cluster. `word` is its first argument, or NULL. */
enum cli_verb cli_verb_of_subcommand(const char *subcommand, const char *word);

#endif
