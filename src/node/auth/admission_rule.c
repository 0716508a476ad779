/* Decides whose messages a node accepts on a bus link.
 *
 * A peer that can authenticate must do so. There are exceptions, so that clusters do not split if
 * some members have no credential: Valkey, and nodes that get their first
 * password one by one. Anybody can send a header with any node id. So each exception requires a
 * link that this node has opened itself, to an address that an operator or a member has named. */
#include "node/auth/admission_rule.h"

static enum admission_verdict decide_on_known(const struct admission_facts *facts)
{
    const struct acquaintance *peer = &facts->peer;
    if (!facts->has_key) return peer->is_dialed || peer->was_found ? ADMIT_MEMBER : HOLD_UNPROVED;
    return peer->is_dialed && !facts->is_eir ? ADMIT_DOWNGRADED : HOLD_UNPROVED;
}

static enum admission_verdict decide_on_stranger(const struct admission_facts *facts)
{
    bool can_prove = facts->protection == PROTECTION_BY_CREDENTIAL && facts->is_eir;
    if (facts->peer.is_dialed)
        return !can_prove || facts->joins_its_cluster ? ADMIT_INVITED : HOLD_UNPROVED;
    /* Valkey would admit an unknown node to the bus without proof. In protected mode Eir does not,
     * because as a member that node could replicate the data without a login. */
    if (facts->protection == PROTECTION_BY_HOST || can_prove) return HOLD_UNPROVED;
    return facts->is_open_as_valkey ? ADMIT_AS_BY_VALKEY : HOLD_UNPROVED;
}

enum admission_verdict admission_decide(const struct admission_facts *facts)
{
    if (facts->protection == PROTECTION_NONE) return ADMIT_UNPROTECTED;
    if (facts->protection == PROTECTION_BY_HOST && facts->is_from_member_host) return ADMIT_BY_HOST;
    /* A header of Valkey does not count under the id of a member that answers as Eir. */
    if (!facts->is_eir && facts->peer.runs_this_eir) return HOLD_IMPOSTOR;
    if (facts->is_proved) return ADMIT_PROVED;
    if (facts->is_proving) return HOLD_PROVING;
    return facts->peer.is_known ? decide_on_known(facts) : decide_on_stranger(facts);
}
