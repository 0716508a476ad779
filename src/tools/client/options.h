/* What the command line and the environment ask eir-cli to do. */
#ifndef EIR_TOOLS_CLIENT_OPTIONS_H
#define EIR_TOOLS_CLIENT_OPTIONS_H

#include "base/buffer.h"
#include "base/bytes.h"
#include "os/channel.h"
#include "tools/client/cluster_options.h"
#include <stdio.h>

enum cli_format {
    CLI_FORMAT_AUTO, /* terminal or raw: whatever standard output is */
    CLI_FORMAT_TERMINAL,
    CLI_FORMAT_RAW,
    CLI_FORMAT_CSV,
    CLI_FORMAT_JSON,
    CLI_FORMAT_QUOTED_JSON,
};

/* Of several, the first here counts. It refuses the options that chose the others. */
enum cli_mode {
    CLI_MODE_HELP,
    CLI_MODE_VERSION,
    CLI_MODE_CLUSTER,
    CLI_MODE_LATENCY_DIST,
    CLI_MODE_LATENCY_HISTORY,
    CLI_MODE_LATENCY,
    CLI_MODE_REPLICA,
    CLI_MODE_RDB,
    CLI_MODE_FUNCTIONS_RDB,
    CLI_MODE_PIPE,
    CLI_MODE_BIGKEYS,
    CLI_MODE_MEMKEYS,
    CLI_MODE_HOTKEYS,
    CLI_MODE_STAT,
    CLI_MODE_SCAN,
    CLI_MODE_LRU_TEST,
    CLI_MODE_INTRINSIC_LATENCY,
    CLI_MODE_HINT,
    CLI_MODE_EVAL,
    CLI_MODE_COMMAND, /* the words behind the options; without any: the prompt */
};

struct cli_options {
    enum cli_mode mode;
    char *host; /* owned, as all texts here that are not const */
    uint16_t port;
    bool names_server; /* by -h, -p or -u */
    const char *socket_path;
    char *user;
    char *password;
    bool asks_password;
    bool shows_password;       /* it was on the command line, for everybody to see */
    bool is_quiet_of_password; /* --no-auth-warning */
    int database;
    bool names_database; /* -n was given */
    int protocol; /* 0: not chosen */
    enum connect_family family;
    bool is_multipath;
    struct channel_tls tls;
    time_ms timeout_ms;
    int64_t repeat;
    time_us interval_us;
    enum cli_format format;
    const char *item_delimiter;
    const char *reply_delimiter;
    bool follows_redirects;
    bool fails_on_error;
    bool shows_pushes;
    bool has_quoted_input;
    bool reads_last_argument;
    const char *tag; /* the argument to be replaced by standard input, or NULL */
    time_ms pipe_timeout_ms;
    struct buffer pattern; /* what keys must look like; may hold any byte */
    bool has_pattern;
    const char *count;
    const char *script_path;
    bool debugs_script;   /* --ldb */
    bool blocks_debugged; /* --ldb-sync-mode: the server waits, and keeps what the script did */
    int64_t samples;      /* of elements that MEMORY USAGE looks at; -1: the server's default */
    size_t hotkeys_count;
    uint64_t lru_keys;
    time_us intrinsic_us;
    const char *path; /* where --rdb and --functions-rdb write to; "-": standard output */
    const char *line; /* --test_hint: what somebody has typed */
    struct cluster_options cluster;
    struct given_options given;
    size_t argc;
    char **argv;       /* borrowed: the words that are left */
    char refusal[512]; /* why cli_options_read has failed */
};

extern const struct tool_option_table cli_option_table;

/* False when the arguments are wrong: the reason was printed to standard error. */
bool cli_options_read(struct cli_options *options, int argc, char **argv);
void cli_options_fini(struct cli_options *options);
void cli_options_print_help(void);
/* One quoted word, without its quotes and escapes, at the end of `into`; false when it is none. */
bool cli_options_unquote(const char *text, struct buffer *into);
/* Does a program read the output, which expects JSON? */
bool cli_options_wants_json(const struct cli_options *options);
/* Where text for people goes: standard output, unless that is reserved for JSON. */
FILE *cli_options_notes(const struct cli_options *options);

#endif
