/* The command line of eir-cli --cluster local. */
#ifndef EIR_TOOLS_LOCAL_OPTIONS_H
#define EIR_TOOLS_LOCAL_OPTIONS_H

#include "tools/common/option_table.h"
#include "tools/local/words.h"

#define LOCAL_DIRECTORY "eir-cluster" /* the default of --dir */

enum local_verb {
    VERB_UP,
    VERB_STATUS,
    VERB_KILL,
    VERB_STOP,
    VERB_PAUSE,
    VERB_START,
    VERB_RESTART,
    VERB_ISOLATE,
    VERB_HEAL,
    VERB_WAIT,
    VERB_RESET,
    VERB_ANNOUNCE,
    VERB_ADD,
    VERB_LOGS,
    VERB_DOWN,
    VERB_DEMO,
    VERB_HELP,
    VERB_COUNT
};

/* The options of --cluster local. Their strings are borrowed from the command line. */
struct local_options {
    enum local_verb verb;
    /* The word after the verb: a node, the number of nodes for the verb `add`, or the host for the
     * verb `announce`. */
    const char *argument;
    /* The arguments after `announce HOST`: pairs of an inner and a published port, such as
     * 7000=32771, or "-". */
    struct word_list more;
    const char *host; /* the host given with --announce, or NULL */
    const char *directory;
    const char *server; /* the path of the server program; NULL: search for it */
    const char *form;
    const char *signal;
    struct word_list server_options; /* options for the servers: see server_option_name */
    int64_t shards, replicas; /* the requested numbers of shards and replicas; -1: not given */
    int64_t port, http_port, proxy_port;
    int64_t lines, keys;
    time_ms timeout_ms;
    bool has_tls;
    bool is_standalone;
    bool has_proxy;
    bool is_foreground;
    bool is_json;
    bool checks;
    struct given_options given;
};

void local_options_init(struct local_options *options);
/* Counts the options before --cluster as given, so that a verb refuses them in either place. */
void local_options_inherit(struct local_options *options, const struct given_options *general);
void local_options_fini(struct local_options *options);
/* Parses the command line. Returns NULL, or an error message that the caller owns. */
char *local_options_read(struct local_options *options, size_t argc, char **argv);
void local_options_append_help(struct buffer *into);

/* An option of the server is kept as "name=value", as --option takes it, or as a line of a
 * configuration: "name value...", with the quoting of that file. */
struct bytes server_option_name(const char *option);
/* Whether the option is a valid requirepass. If so, its value replaces that of `password`. */
bool server_option_read_password(const char *option, struct buffer *password);
/* The same for a list of options, of which the last requirepass counts. */
bool server_options_find_password(const struct word_list *options, struct buffer *password);
/* Appends the line of a configuration that sets this password. */
void server_option_print_password(struct bytes password, struct buffer *into);

#endif
