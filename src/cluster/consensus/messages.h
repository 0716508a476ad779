/* The messages of the consensus protocol, as plain structs and as bytes. */
#ifndef EIR_CLUSTER_CONSENSUS_MESSAGES_H
#define EIR_CLUSTER_CONSENSUS_MESSAGES_H

#include "base/err.h"
#include "cluster/consensus/value.h"

enum consensus_message_type {
    CONSENSUS_PREVOTE = 1, /* would the receiver vote for the sender in the next term? */
    /* Grants a pre-vote. `asked_term` repeats the term of the pre-vote request. */
    CONSENSUS_PREVOTE_GRANT,
    CONSENSUS_VOTE, /* a candidate for leader asks for the receiver's vote in the sender's term */
    CONSENSUS_VOTE_GRANT,
    /* The leader proposes `value`. That field is left out if the receiver has already accepted the
     * proposal. */
    CONSENSUS_PROPOSAL,
    CONSENSUS_STATUS,   /* answers a proposal, or tells a node that its term is over */
    CONSENSUS_RELAY,    /* announces that `value` is committed; any node may send it */
    CONSENSUS_HANDOVER, /* the leader asks the receiver to start an election at once */
    CONSENSUS_MESSAGE_END
};

struct consensus_message {
    enum consensus_message_type type;
    struct voter_identity sender;
    uint64_t term; /* the sender's term; a CONSENSUS_RELAY has 0 here and in the next two fields */
    struct stamp accepted;  /* the term and version of the metadata that the sender has accepted */
    struct stamp committed; /* the term and version of the sender's committed metadata */
    uint64_t asked_term;
    bool is_handover; /* in a pre-vote request: the leader itself has asked for this election */
    /* In a proposal: the term and version of the metadata that the receiver last acknowledged to
     * the leader, and the random id that the receiver's saved consensus state had then. */
    uint64_t acknowledged_store_id;
    struct stamp acknowledged;
    struct consensus_value *value; /* owned; the metadata in a PROPOSAL or RELAY, otherwise NULL */
};

void consensus_message_fini(struct consensus_message *message);
void consensus_message_write(const struct consensus_message *message, struct buffer *into);
/* Decodes a consensus message. After an error, `message` has nothing to free. */
NODISCARD enum err consensus_message_read(struct bytes bytes, struct consensus_message *message);

#endif
