/* The parts of eir-cli --cluster local, from the bottom up.
 *
 * No daemon keeps a cluster: each run reads cluster.json in the cluster's directory, and a run that
 * changes it locks the directory. Only processes that are recorded there, or were until it was
 * deleted, are signalled. Only directories that are recorded there are removed. A function that
 * returns false has printed why, unless it answers a question. */
#ifndef EIR_TOOLS_LOCAL_INTERNAL_H
#define EIR_TOOLS_LOCAL_INTERNAL_H

#include "base/json.h"
#include "base/number_list.h"
#include "tools/client/link.h"
#include "tools/common/plural.h"
#include "tools/local/options.h"
#include "tools/local/state.h"

#define LOCAL_POLL_US 10000

struct local {
    struct local_options options;
    const struct cli_options *cli; /* borrowed: eir-cli's options given before --cluster */
    const char *command; /* the command that the user types to run this tool, as shown in hints */
    bool is_wrapped;     /* eir-cli was started by the wrapper tools/cluster, and not directly */
    char *directory;     /* owned; the absolute path of the local cluster's directory */
    int lock;            /* the descriptor of the directory's lock; -1: not held */
    /* The local cluster's state; it lists no nodes if there is no cluster. */
    struct local_state state;
    struct cli_options client; /* options for connecting to nodes; only the TLS setup is owned */
    bool has_open_line;        /* a progress line on the terminal has not been ended yet */
    bool has_lost_reader;      /* the reader of standard output has closed the pipe */
    bool is_quiet;             /* errors are not printed, because the caller has a fallback */
    char denial[160];  /* the last NOAUTH or NOPERM error that a node replied with, or empty */
    int *reservations; /* owned; sockets that hold ports, so other runs of the tool avoid them */
    size_t reservation_count;

    /* The remaining fields collect the result for --json. */
    struct number_list changed; /* the indexes of the nodes that the subcommand has acted on */
    struct json result;         /* JSON fields that only this subcommand prints */
    char *failure;              /* owned: the first message of local_fail; may be NULL */
    bool has_result;            /* the result has been printed */
};

/* A range of consecutive nodes. A name on the command line means either one node or all. */
struct node_range {
    struct local_node *first, *end;
};

static inline struct node_range local_nodes_from(const struct local *local, size_t first)
{
    if (local->state.nodes == NULL) return (struct node_range){ 0 };
    return (struct node_range){ local->state.nodes + first,
                                local->state.nodes + local->state.node_count };
}

static inline bool local_is_running(const struct local_node *node)
{
    return program_state(node->process) != PROGRAM_ENDED;
}

/* Can the node take part in the cluster: does it run, neither paused nor isolated? */
static inline bool local_is_present(const struct local_node *node)
{
    return !node->is_isolated && program_state(node->process) == PROGRAM_RUNNING;
}

/* --- output.c. With --json, only local_write_result writes to standard output. --- */

/* A line of progress output that says what the tool waits for, and then how long that took. */
struct local_step {
    char text[120];
    time_ms start_ms;
};

void local_say(struct local *local, const char *format, ...) __attribute__((format(printf, 2, 3)));
void local_write(struct local *local, struct bytes text);
void local_write_result(struct local *local, struct bytes text);
void local_note_change(struct local *local, const struct local_node *node);
bool local_has_changed(const struct local *local, int index);
/* Checks that a local cluster exists, and fails if there is none. */
bool local_has_nodes(struct local *local);
/* Prints to standard error, unless the run was interrupted. Returns false. */
bool local_fail(struct local *local, const char *format, ...) __attribute__((format(printf, 2, 3)));
struct local_step step_begin(const char *format, ...) __attribute__((format(printf, 1, 2)));
void step_show(struct local *local, const struct local_step *step, size_t done, size_t total);
void step_show_text(struct local *local, const struct local_step *step, const char *text);
void step_end(struct local *local, const struct local_step *step, const char *result);

/* --- store.c: the cluster's directory. The caller owns returned paths. --- */

char *store_absolute(const char *path);
char *store_path(const struct local *local, const char *name);
char *store_node_path(const struct local *local, int index);
bool store_node_has(const struct local *local, int index, const char *name);
/* Locks the directory, waiting at most `timeout_ms` for other runs of the tool. Prints nothing. */
NODISCARD enum err store_try_lock(struct local *local, time_ms timeout_ms);
/* Locks the cluster's directory. Succeeds without a lock if there is no directory. */
bool store_lock(struct local *local);
void store_unlock(struct local *local);
/* Reads cluster.json. Succeeds also if there is no cluster. Pointers to nodes become invalid. */
bool store_load(struct local *local);
bool store_save(struct local *local);
/* Fails if a path already exists where a directory would be created: for one of the `count` nodes
 * from `first` on or, if `with_tls`, for the certificates. */
bool store_check_unused(struct local *local, size_t first, size_t count, bool with_tls);
/* Adds `count` nodes to the local cluster's state, and makes their directories. */
bool store_add_nodes(struct local *local, size_t count);
/* Removes the directories of the nodes, which must have ended, and forgets the nodes. */
bool store_remove_nodes(struct local *local);
/* Removes the directories that the local cluster's state file records, and then that file. */
bool store_remove(struct local *local);
/* Removes the cluster's directory, but only if it is empty. */
void store_remove_directory(const struct local *local);
/* Appends the last `lines` lines of a node's log. 0 means the whole log, and -N means all but the
 * first N lines. */
void store_read_log(const struct local *local, int index, int64_t lines, struct buffer *into);
/* Reads a node's id from its nodes.conf. The id is empty if that file cannot be read. */
void store_read_id(const struct local *local, int index, char id[MEMBER_ID_SIZE + 1]);
/* Creates the empty configuration file of a node, unless it exists. */
bool store_prepare_config(struct local *local, const char *path, bool *has_content);
/* Writes the cluster's password, if it has one, to this file in a node's directory. Every user of
 * the machine can read a command line. */
#define LOCAL_PASSWORD_FILE "password.conf"
bool store_write_password(struct local *local, const char *directory, bool *has_password);

/* --- ports.c --- */

/* Returns a port that is in use and that one of `count` nodes from `first` on needs, or 0. */
int ports_find_taken(const struct local_state *state, size_t first, size_t count);
/* Like ports_find_taken, but waits for ports that a node which has just ended may still have. */
int ports_await(const struct local_state *state, size_t first, size_t count);
/* Chooses free ports for `count` nodes, and stores the first in `plan`. No other run of this tool
 * chooses them until ports_release. */
bool ports_choose(struct local *local, struct local_state *plan, size_t count);
void ports_release(struct local *local);

/* --- certificates.c --- */

bool certificates_create(struct local *local);
/* Appends three options to `words`, with the paths of the CA's certificate, the certificate that
 * all nodes share, and its key. `ca`, `certificate` and `key` are the options' names. */
void certificates_add_options(const struct local *local, const char *ca, const char *certificate,
                              const char *key, struct word_list *words);
/* Adds the TLS options that eir-cli and valkey-cli need to connect, if any. */
void certificates_add_cli_options(const struct local *local, struct word_list *words);

/* --- arguments.c --- */

struct node_place {
    const char *directory;
    const char *config_file; /* the path of the node's configuration file; NULL: it has none */
    bool is_rewritten;       /* CONFIG REWRITE has filled config_file */
    bool has_password_file;  /* `directory` has LOCAL_PASSWORD_FILE */
};

struct word_list arguments_list(const struct local *local, const struct local_state *state,
                                const struct local_node *node, const struct node_place *place);
/* The arguments_add functions add names and values of options, as CONFIG SET takes them. */
void arguments_add_addresses(const struct local_state *state, const struct local_node *node,
                             struct word_list *pairs);
void arguments_add_isolation(const struct local_state *state, const struct local_node *node,
                             struct word_list *pairs);

/* --- ask.c --- */

enum local_role { ROLE_UNKNOWN, ROLE_PRIMARY, ROLE_REPLICA };

/* A node's parsed reply to the ROLE command. */
struct role_reply {
    enum local_role role;
    int64_t offset;
    size_t replica_count;
    int64_t primary_port;
    char link[16];
};

/* Prepares connections to nodes. Call it once `local` has its settings, before any request. */
bool ask_prepare(struct local *local);
void ask_link_init(struct local *local, const struct local_node *node, struct cli_link *link);
/* Sends a request, connecting and logging in if needed. Returns any reply, even an error, or
 * NULL. */
struct resp_value *ask_link(struct local *local, struct cli_link *link, const char *request);
/* Sends a request of space-separated words. Returns the reply, or NULL for an error or no
 * answer. */
struct resp_value *ask_node(struct local *local, const struct local_node *node, const char *format,
                            ...) __attribute__((format(printf, 3, 4)));
/* Sends a list of words as a request. Returns any reply, even an error, or NULL. */
struct resp_value *ask_words(struct local *local, const struct local_node *node,
                             const struct word_list *request);
/* Reads the members that a node lists, itself included. After false, nothing needs to be freed. */
bool ask_members(struct local *local, const struct local_node *node, struct members *members);
const struct member *ask_find_member(const struct members *members, const char *id);
/* Fails if a node has refused the login or a command, which no wait would change. */
bool ask_check_access(struct local *local);
/* Is there a reply, and does it contain the text? Destroys the reply. */
bool ask_has(struct resp_value *reply, const char *text);
struct role_reply ask_role(struct local *local, const struct local_node *node);
/* The node's slots as CLUSTER NODES lists them, owned by the caller; NULL: no answer. */
char *ask_slots(struct local *local, const struct local_node *node);
/* Does a node with this role call itself a primary only because no shard uses it? */
bool ask_is_spare(struct local *local, const struct local_node *node, struct role_reply role);
bool ask_answers(struct local *local, const struct local_node *node);
/* Does this reply to CLUSTER INFO, which may be NULL, show all slots served? */
bool ask_info_is_ok(const struct local *local, const struct resp_value *info);
/* Whether the node is ready: it sees all slots served, and is either a replica in sync with its
 * primary or a primary with all its replicas. */
bool ask_is_ready(struct local *local, const struct local_node *node);

/* --- nodes.c: the processes --- */

typedef bool node_condition(struct local *local, const struct local_node *node);

/* Finds the nodes that a name means: a number, a port, primary:N, replica:N or all. */
bool nodes_find(struct local *local, const char *name, struct node_range *range);
size_t nodes_count_running(const struct local *local);
/* Runs the server program to validate the options of the planned cluster, if the program can do
 * that without starting a node. */
bool nodes_check_options(struct local *local, const struct local_state *plan);
/* Starts a node's process. The caller must hold the lock of the cluster's directory. */
bool nodes_start(struct local *local, struct local_node *node);
/* Sends a signal, named without "SIG", to a node. Succeeds also if the node has ended. */
bool nodes_signal(struct local *local, const struct local_node *node, const char *name);
/* Waits until the nodes have ended; prints nothing. */
bool nodes_await_end(struct node_range range, time_ms timeout_ms);
/* Sends SIGTERM, and SIGKILL after `grace_ms`; with 0 only SIGKILL. Waits for the nodes to end. */
bool nodes_end(struct local *local, struct node_range range, time_ms grace_ms);
/* Kills the nodes that were started in this directory before it was deleted, and counts them. */
bool nodes_end_forgotten(struct local *local, size_t *count);
/* Fails if one of the nodes has exited. If that node exited by itself, the error shows the last
 * lines of its log. */
bool nodes_check_running(struct local *local, struct node_range range);
/* Repeats the request until the node has accepted it. A node that is down or paused is skipped. */
bool nodes_order(struct local *local, const struct local_node *node,
                 const struct word_list *request);
/* Repeats CONFIG SET until the node has accepted it. A node that is down or paused is skipped. */
bool nodes_configure(struct local *local, const struct local_node *node,
                     const struct word_list *pairs);
/* Waits until each node in `range` has met `condition`. Fails if the process of one of them
 * exits. */
bool nodes_await(struct local *local, const struct local_step *step, struct node_range range,
                 node_condition *condition, const char *what);

/* --- isolate.c and verbs.c. These need the lock. --- */

/* These functions simulate a partition: they tell one running node, or all of them, which other
 * nodes to treat as unreachable. */
bool isolation_tell(struct local *local, const struct local_node *node);
bool isolation_tell_all(struct local *local);
bool isolation_heal(struct local *local);
/* Starts or resumes each node in `range` that is not running, and adds it to `local->changed`. */
bool verbs_launch(struct local *local, struct node_range range);

/* --- The verbs --- */

/* Forms a cluster from the started nodes, which must already answer, unless they form it by
 * themselves. Waits until the cluster has settled. */
bool form_cluster(struct local *local);
/* Fails if the port of any node in this range has no published port to announce to clients. */
bool announce_check_ports(struct local *local, size_t first, size_t count);
/* Prints the result of a `--cluster local` subcommand as JSON. All subcommands but `status` use
 * it. */
void status_print_result(struct local *local, bool is_good);
bool local_status(struct local *local);
/* Restarts nodes that crash. Returns after SIGTERM or `down`, when the nodes have ended. */
bool local_supervise(struct local *local);
/* Returns the eir-cli command that connects to the cluster. The caller owns the line. */
char *local_connect_line(const struct local *local);
/* Starts the recorded nodes, which are new, and waits until their cluster has settled. */
bool up_start_and_form(struct local *local);
bool local_up(struct local *local);
bool local_add(struct local *local);
bool local_kill(struct local *local);
bool local_stop(struct local *local);
bool local_pause(struct local *local);
bool local_start(struct local *local);
bool local_restart(struct local *local);
bool local_announce(struct local *local);
bool local_wait(struct local *local);
bool local_reset(struct local *local);
bool local_isolate(struct local *local);
bool local_heal(struct local *local);
bool local_logs(struct local *local);
bool local_down(struct local *local);
bool local_demo(struct local *local);

#endif
