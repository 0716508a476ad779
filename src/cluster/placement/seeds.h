/* Seeds: the addresses at which a node looks for its cluster, and what it has found there. */
#ifndef EIR_CLUSTER_PLACEMENT_SEEDS_H
#define EIR_CLUSTER_PLACEMENT_SEEDS_H

#include "cluster/state/inputs.h"

#define BUS_PORT_OFFSET 10000

struct peer;

enum seed_state {
    SEED_RESOLVING,
    SEED_UNRESOLVED,    /* the name server has answered that there is no such name */
    SEED_LOOKUP_FAILED, /* the name server has not answered, or has answered with an error */
    SEED_CONNECTING,
    SEED_UNREACHABLE,
    SEED_REFUSES,
    /* The seed node accepts connections on its client port, but not on its bus port. seeds_state
     * derives this state. */
    SEED_NO_BUS,
    SEED_SILENT,       /* the seed node has accepted this node's connection, but has not answered */
    SEED_OTHER_SECRET, /* no answer: authentication by password or cluster secret failed */
    /* The following states all mean that the seed node has answered this node. */
    SEED_OTHER_NAME,
    SEED_REMOVED,
    SEED_NOT_EIR,
    SEED_ANSWERED,
    SEED_STATE_COUNT
};

/* One address of a seed. A probe with an empty IP stands for a name that is not resolved, or whose
 * last look-up has failed. */
struct seed_probe {
    size_t seed_index;
    struct address address;
    enum seed_state state;
    /* For SEED_OTHER_SECRET, a static text that says which credential failed: the password or the
     * cluster secret. */
    const char *unproved;
    time_ms created_ms;
    time_ms accepted_ms; /* time of the first connect to the seed after its last answer; 0: none */
    bool is_guess;       /* the probe tries this node's own bus port at the seed, not the default */
    /* If the seed's bus port accepts no connection, this node probes its client port as well. */
    link_number check_link; /* the last link that probed the seed's client port; may be closed */
    bool is_checked;        /* a check of the seed's client port has had a result */
    time_ms listens_ms;     /* since when the seed's client port accepts connections, or 0 */
};

struct seeds {
    /* The state of each seed address that is being tried; owned, and kept only until the formation
     * ends. */
    struct seed_probe *probes;
    size_t probe_count;
    time_ms due_ms; /* when the seeds are tried next */
    unsigned tries;
    unsigned addressless_count; /* how many known nodes had no address at the last check */
    /* Until this time, a member keeps contacting its seed nodes even if it has peers. */
    time_ms search_until_ms;
    /* The IP address of the last node that connected to the bus and was not admitted. */
    char unproved_ip[ADDRESS_IP_SIZE];
    /* For the last node that was refused on the bus: the name of the credential with which it
     * failed to authenticate. A static string. */
    const char *unproved;
    time_ms unproved_ms;
};

/* In links.c: checks whether the port is open; seeds_on_link_event gets the result. */
link_number link_check_client_port(struct cluster *cluster, const struct address *address);

void seeds_fini(struct seeds *seeds);
/* Resolves and probes the seeds when that is due and this node needs them. */
void seeds_try(struct cluster *cluster);
void seeds_on_resolved(struct cluster *cluster, const struct cluster_event *event);
/* Starts a bus handshake with `address`, unless a known node already has that address. */
void seeds_probe(struct cluster *cluster, const struct address *address);
/* Handles CLUSTER_LINK_UP, CLUSTER_LINK_DOWN or CLUSTER_LINK_REFUSED. Call it while the link is
 * still known. */
void seeds_on_link_event(struct cluster *cluster, const struct cluster_event *event);
/* Handles a PONG on the outbound link of `peer`. Returns false if `peer` is only a placeholder for
 * a handshake, and the node that has answered must not be added to the known nodes. */
bool seeds_on_answer(struct cluster *cluster, const struct peer *peer,
                     const struct cluster_message *message);
/* Returns the state of the attempt to contact one address of a seed. Unlike `probe->state`, the
 * result takes into account whether the answer is overdue. */
enum seed_state seeds_state(const struct cluster *cluster, const struct seed_probe *probe);
/* Whether `probe`'s seed has answered over IPv6 while `probe` tries IPv4, or vice versa. */
bool seeds_is_other_family(const struct cluster *cluster, const struct seed_probe *probe);
/* Whether this node has a cluster-member-name, and an address of a seed has not answered. */
bool seeds_hold_named_node(const struct cluster *cluster);
/* Returns the last time at which this new node may have overlooked a running cluster. That is the
 * present time while its seeds neither answer nor refuse connections. Once the node has joined a
 * cluster, it is the time of joining. 0: there was no such time. */
time_ms seeds_unheard_ms(const struct cluster *cluster);
/* Whether some seed may be a member of a cluster and has not said so yet. */
bool seeds_may_hide_member(const struct cluster *cluster);

#endif
