/* What is known about a local cluster between two runs of the tool, and its file, cluster.json. */
#ifndef EIR_TOOLS_LOCAL_STATE_H
#define EIR_TOOLS_LOCAL_STATE_H

#include "os/program.h"
#include "tools/local/mapping.h"
#include "tools/local/words.h"

#define LOCAL_STATE_SIZE_MAX (16 * MIB)
/* The offsets from a node's client port to its other ports. */
/* Added to a node's client port to get its default primary-port or proxy-port. */
#define LOCAL_PLAIN_OFFSET    100
#define LOCAL_SENTINEL_OFFSET 200
#define LOCAL_BUS_OFFSET      10000
#define LOCAL_PORT_MAX        (UINT16_MAX - LOCAL_BUS_OFFSET)

enum local_form { FORM_AUTO, FORM_SEEDS, FORM_COMMANDS, FORM_VALKEY_CLI, FORM_COUNT };

struct local_node {
    int index;
    int port;
    struct program process;
    bool is_paused; /* `--cluster local pause` has suspended the node */
    bool is_isolated;
    bool stays_down; /* `kill` or `stop` ended the node, so a supervisor does not restart it */
};

struct local_state {
    int64_t shards, replicas;
    int64_t port;       /* node 0's client port; the other nodes have the next ports */
    int64_t http_port;  /* node 0's http-port; the other nodes have the next ports; 0: none */
    int64_t plain_port; /* primary-port or proxy-port of node 0, if the nodes have one */
    /* Identifies the machine's boot from which the start times of the node processes count; 0: not
     * known. */
    int64_t boot_id;
    char *server;     /* owned; the server program that the nodes run */
    char *first_node; /* owned: node 0's directory as recorded in cluster.json; may be NULL */
    enum local_form form;
    struct word_list options; /* the nodes' configuration options, each as NAME=VALUE */
    struct mapping mapping;
    bool is_standalone;
    bool has_proxy;
    /* With a proxy, database 0 is pinned. It is split in a cluster that was created before release
     * 0.7, whose keys would change their slots otherwise. */
    bool pins_database_0;
    bool has_tls;
    bool is_forming; /* the command `up` has not yet finished forming the cluster */
    struct program supervisor;
    struct local_node *nodes; /* owned; the nodes of the local cluster */
    size_t node_count;
};

/* Whether the local cluster has a port, `plain_port`, for clients without cluster support. */
static inline bool local_state_has_plain_port(const struct local_state *state)
{
    return state->is_standalone || state->has_proxy;
}

/* Finds a value of --form by its name. Returns FORM_COUNT for an unknown name. */
enum local_form local_form_find(struct bytes name);
bool local_state_has_isolated(const struct local_state *state);
void local_state_fini(struct local_state *state);
/* Appends a node to the state. Pointers to nodes become invalid. */
void local_state_add_node(struct local_state *state);
/* Parses cluster.json. Returns false if it is no file of this tool; nothing needs freeing then. */
bool local_state_parse(struct bytes text, struct local_state *state);
void local_state_print(const struct local_state *state, const char *directory, struct buffer *into);

#endif
