/* A world with two sites: an active cluster and its standby. The other checkers assume one cluster,
 * so all nodes are foreigners to them. The invariants here:
 *
 *   two writers     without a promotion, the site that runs writes changes only once per switch
 *   write lost      the active site has what the other had at a switch, or all had at an audit
 *   rolled back     a switch does not end with less than the standby had when it began
 *   no past state   a slot's primary holds a state that writes have made, with whole transactions
 *   not in a file   what a standby drops after a recorded loss or a promotion, it has saved
 *   copy given up   a standby drops no write that the active site has lost with its files, until
 *                   the operator decides
 *   needless stop   it does not stop for what a failover or a crashed process loses
 *   standby counts  WAIT counts no node of the other site, and a frozen standby delays nothing
 *   no catch-up     after healing, one site is active, and every copy of a slot is equal
 *   no failover     a replica of the standby replaces its dead primary, and a promoted site serves
 */
#ifndef EIR_TESTS_DEEP_SITES_H
#define EIR_TESTS_DEEP_SITES_H

#include "internal.h"
#include "node/standby/standby.h"

#define SITES_GROUPS  8    /* groups of keys, each in one slot */
#define SITES_SKEW_MS 4000 /* the most by which two wall clocks differ (deep_add_node) */

#define NODES_EACH(set, who)                                                                       \
    for (unsigned who = 0, who##_set = (set); who < DEEP_NODES_MAX; who++)                         \
        if (who##_set & NODE_BIT(who))

enum sites_key { SITES_LOG, SITES_TRANSACTIONS, SITES_EXPIRING, SITES_KEY_COUNT };

/* The state of a group is named by the number of its last write; 0: it has no keys. */
struct sites_group {
    char keys[SITES_KEY_COUNT][16];
    unsigned slot;
    unsigned required;  /* the state that the active site must not fall behind */
    unsigned served[2]; /* the last state of each site's serving primary */
    bool may_be_empty;  /* the standby has not synced yet, or a shard has lost its data */
    bool must_be_kept;  /* the active shard has restarted without files that have every write */
    bool is_confirmed;  /* set whenever WAIT counts a replica at the active site */
    struct {
        uint32_t incarnation;
        unsigned state;
    } seen[DEEP_NODES_MAX];
};

struct sites_client {
    uint64_t wire;
    unsigned group, write; /* `write` is 0 until the request is sent */
    bool waits;
    time_ms since_ms;
    struct buffer replies;
};

struct sites {
    struct deep *deep;
    node_set nodes[2];
    time_ms latency_ms; /* of the link between the sites */
    size_t bytes_per_ms;
    bool is_paired, is_paused;
    unsigned pair_count; /* how often the sites have been paired */
    unsigned active;     /* the site that may run writes */
    /* What has happened since the last audit. */
    bool is_switching, is_promoted;
    bool has_lost_shard[2];
    bool has_moved_slots;        /* slots may have moved at the active site */
    bool is_crash_only;          /* the active site has lost only processes, whose AOFs are whole */
    bool is_told_to_follow;      /* the operator has ended a stop in favour of the active site */
    time_ms stopped_ms;          /* since when a standby's shard has been stopped; 0: none is */
    bool has_old_disks;          /* the active site has forgotten its last switches */
    bool has_loss_in_switch;     /* the site that yields has lost a shard after its commit */
    unsigned dropped_write;      /* one that a primary of the standby has dropped since; 0: none */
    unsigned writes_before_loss; /* how many writes were sent before the active site lost a shard */
    size_t old_losses;           /* how many records of losses it had then */
    /* As of the last audit: each node's process, and its number of records of losses. */
    struct {
        uint32_t incarnation, loss_count;
    } audited[DEEP_NODES_MAX];
    enum { FOLLOWS_AT_ONCE, FOLLOWS_LATER, PROMOTES_LATER, CHOICE_COUNT } choice; /* after a stop */

    struct sites_group groups[SITES_GROUPS];
    struct sites_client clients[DEEP_CLIENTS];
    struct buffer writes; /* see sites_data.c */
    unsigned write_count;
};

/* ---- the sites (sites.c) ---- */

unsigned sites_which(const struct sites *sites, unsigned who);
const char *sites_address(unsigned site);
/* Like node_by_ip, but a site's address leads to any of its live nodes, as a load balancer does. */
unsigned sites_route(struct sites *sites, const char *ip);
/* The nodes of a site that are up, and have loaded their files. */
node_set sites_live(const struct sites *sites, unsigned site);
/* The live nodes of a site that own the group's slot in their own view. */
node_set sites_claimants(const struct sites *sites, unsigned site, unsigned group);
/* Whether the node has a lease, and is not handing slots over. */
bool sites_serves(const struct sites *sites, unsigned who);
/* The claimant that serves, or DEEP_NOBODY. */
unsigned sites_primary(const struct sites *sites, unsigned site, unsigned group);
struct standby_view sites_view(const struct sites *sites, unsigned who);
bool sites_has_role(const struct sites *sites, unsigned who, const char *role);
/* The primary at the standby that has stopped with the group's slot, or DEEP_NOBODY. */
unsigned sites_stopped_primary(const struct sites *sites, unsigned group);
/* Starts the nodes that are down, and lets shards without data serve. */
void sites_restart(struct sites *sites);
/* Ends all faults, waits until the standby has caught up, and compares all copies. */
void sites_heal_and_audit(struct sites *sites);

/* ---- the clients and their data (sites_data.c) ---- */

void sites_data_init(struct sites *sites);
void sites_data_fini(struct sites *sites);
void sites_client_turn(struct sites *sites, unsigned index);
void sites_client_received(struct sites *sites, unsigned index, struct bytes bytes);
/* Checks the data of a node. Call it after each of the node's turns. */
void sites_observe(struct sites *sites, unsigned who);

#endif
