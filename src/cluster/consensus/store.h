/* The consensus store: what a node must remember over a restart, and the file that holds it. */
#ifndef EIR_CLUSTER_CONSENSUS_STORE_H
#define EIR_CLUSTER_CONSENSUS_STORE_H

#include "base/err.h"
#include "cluster/consensus/value.h"

/* The size limit of the metadata file. The file holds at most two versions of the metadata, one
 * accepted and one committed, and their headers. */
#define CONSENSUS_STORE_SIZE_MAX (2 * (size_t)CONSENSUS_DATA_MAX + 65536)

struct consensus_store {
    struct voter_identity me;
    uint64_t term;              /* this node's Raft term, which never decreases */
    struct voter_identity vote; /* the candidate that this node voted for in `term`; unset: none */
    struct consensus_value *accepted; /* owned; the last accepted proposal, or NULL if none yet */
    /* Owned; the newest metadata that this node knows to be committed. Never newer than
     * `accepted`. */
    struct consensus_value *committed;
};

void consensus_store_fini(struct consensus_store *store);
/* Encodes a node's saved consensus state as a whole metadata file, and appends that to `into`. */
void consensus_store_write(const struct consensus_store *store, struct buffer *into);
NODISCARD enum err consensus_store_read(struct bytes file, struct consensus_store *store);

/* Always fills in `store`. It is read from `file` if the file is valid and belongs to `expected`,
 * the identity that nodes.conf names. Otherwise the store is empty and has `fresh_store_id`, and
 * the result says why: ERR_NOT_FOUND for an empty file, ERR_STALE for a file of another identity,
 * or the read error for a damaged file. */
NODISCARD enum err consensus_store_open(struct bytes file, const struct voter_identity *expected,
                                        uint64_t fresh_store_id, struct consensus_store *store);

#endif
