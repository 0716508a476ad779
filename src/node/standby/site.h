/* What a node tells the other site of itself and its cluster, as the reply to `REPLCONF
 * eir-standby`: a bulk string of "name:value" lines. The first question on a connection
 * reveals nothing, so the asking side makes all comparisons. */
#ifndef EIR_NODE_STANDBY_SITE_H
#define EIR_NODE_STANDBY_SITE_H

#include "cluster/consensus/pair.h"
#include "repl/pair_copy.h"

/* A slot map takes up to 8 bytes for each slot. */
#define SITE_REPLY_MAX   (192 * KIB)
#define SITE_REASON_SIZE 256

/* The texts are borrowed. */
struct site {
    uint64_t release; /* as in base/release.h; 0: one before 0.6 */
    struct node_id node;
    struct pair_record pair;
    time_ms wall_ms;
    struct bytes databases; /* with the client mode; they must be alike at both sites */
    struct bytes unfit;     /* why the cluster cannot begin a pair; empty: it can */
    struct bytes slot_map;  /* see struct pair_slots; empty unless the node has a quorum */
    uint64_t used_bytes;
    bool accepts_loss;       /* the cluster has cluster-accept-loss yes */
    bool is_unsettled;       /* the node does not serve, so its data may not be its shard's */
    struct active_data data; /* its heartbeat has the digest of the node's slots, in any role */
};

void site_print(const struct site *site, struct buffer *into);

enum site_read { SITE_INCOMPLETE, SITE_READ, SITE_REFUSED };
/* Reads the replies to the relay's greeting (if `is_greeted`), to AUTH, and to the question. After
 * SITE_REFUSED, `why` has a clause of printable ASCII. */
enum site_read site_read(struct bytes input, bool is_greeted, struct site *site,
                         char why[SITE_REASON_SIZE]);

#define SITE_OTHER_DATABASES "the clusters differ in their databases or in cluster-client-mode"
/* Return why the other cluster is not the partner of this one, and why this primary must not copy
 * the other node; or NULL. */
const char *site_why_no_partner(const struct pair_record *own, const struct pair_record *other);
const char *site_why_not_copied(const struct site *own, const struct site *other);

#endif
