/* The lease: a stale primary stops before its successor can start (docs/internals/design.md, 9). */
#ifndef EIR_CLUSTER_LIVENESS_LEASE_H
#define EIR_CLUSTER_LIVENESS_LEASE_H

#include "cluster/codec/message.h"
#include "cluster/state/status.h"

struct cluster;
struct peer;

struct lease {
    time_ms until_ms; /* writes may run before this moment */
    time_ms floor_ms; /* answers to PINGs sent before this count for nothing */
    time_ms resumed_ms; /* when I last ended a pause: see lease_is_renewable */
    time_ms released_ms; /* when I last named a successor: long promises before that are void */
    time_ms shortest_ms; /* the shortest promise of a voter without heartbeats; 0: none yet */
    time_ms carried_until_ms; /* of a lease from the voters of a group that has ended */
    time_ms pinged_ms; /* when voters were last pinged for their promises */
    enum cluster_guarantee guarantee;
    bool is_dirty; /* answers, links or voters changed: look again before the step ends */
    unsigned missing; /* promises, when it was last looked at, less those that came since */
    unsigned voters;   /* how many there are, see count_voters in lease.c */
    unsigned assigned; /* slots that had an owner then */
};

/* What the lease keeps about each node. A simulation holds a million of these: keep it small. */
struct lease_peer {
    time_ms answered_ping_ms; /* when the newest PING that it answered was sent; 0: none */
    time_ms promise_ms;        /* how long that answer binds it */
    time_ms usual_ms;          /* the same of the last answer that did bind it */
    time_ms confirmed_ms;      /* when I last asked its loop, and got a promise */
    time_ms round_trip_ms;     /* of its last answer */
    struct lease_grant *grant;         /* owned, shared: where my desk answers it; NULL: nowhere */
    time_ms promised_until_ms; /* until when I shall not vote against it */
    time_ms withheld_until_ms; /* it gets no new promise before that */
    time_ms long_asked_ms;     /* when I last asked and got a long promise (promise.c); 0: none */
    time_ms long_ms;           /* how long that binds it */
    time_ms granted_ms;        /* what seats of it that are closed by now have recorded, */
    struct heartbeat_offsets named; /* see lease_grant_granted_ms */
    uint64_t tenure_token;     /* the tenure of it that this voter grants leases to; 0: none */
    time_ms granted_until_ms;  /* its grant to my tenure, by my clock and with the margin */
    bool is_paused;  /* shows itself paused for a hand-over */
    bool is_opposed; /* I voted against it, or later than it won: that election may still win */
};

/* What decides about writes, as plain facts. */
struct lease_facts {
    unsigned voters;            /* this node included */
    unsigned eir_voters;        /* other voters that promise and have not failed */
    unsigned classic_voters;    /* other voters that cannot promise */
    unsigned connected_voters;  /* other voters with an open link */
};
/* How many other voters must have promised: voters - quorum. */
unsigned lease_needed(unsigned voters);
/* Until when `needed` of these grants run; 0: there are too few. Sorts them. */
time_ms lease_nth_latest_ms(time_ms *ends, unsigned count, unsigned needed);
enum cluster_guarantee lease_guarantee_of(const struct lease_facts *facts);

void lease_init(struct cluster *cluster);
/* A PONG of `peer` answers the PING that I sent at `ping_sent_ms`, and binds it for so long (its
 * own timeout, which may be another than mine); 0: it promises nothing. */
void lease_on_pong(struct cluster *cluster, struct peer *peer, time_ms ping_sent_ms,
                   time_ms promise_ms);
/* The same for an answer of its desk. */
void lease_on_heartbeat(struct cluster *cluster, struct peer *peer, const struct heartbeat *answer);
/* A heartbeat that names a successor is about to leave. */
void lease_release_long(struct cluster *cluster);
/* Promises of its desk count. */
bool lease_is_renewable(const struct cluster *cluster, const struct peer *peer);
/* Asks on the ordinary link, unless a question waits there; if that is late, on the link that
 * `peer` has opened to me. */
void lease_ask(struct cluster *cluster, struct peer *peer);
/* CLUSTER_SUSPENDED: the process stood still. */
void lease_on_suspended(struct cluster *cluster);
/* Writes were stopped for a hand-over that did not come: only promises from now on count. */
void lease_restart(struct cluster *cluster);
/* A node restarted under the same id: its promises died with the old process. */
void lease_on_new_incarnation(struct cluster *cluster, struct peer *peer);
void lease_on_deadline(struct cluster *cluster); /* DEADLINE_LEASE is due */
/* Roles, slots or health changed: the voters may be others. */
void lease_on_voters_changed(struct cluster *cluster);
/* The lease of classic mode (struct mode). */
void lease_renew_by_promises(struct cluster *cluster);
/* Before every step ends: looks again where something changed. */
void lease_refresh(struct cluster *cluster);
/* Mine holds at this moment. */
bool lease_holds(struct cluster *cluster);
/* A replica of mine could be elected, as far as I can know. */
bool lease_may_be_succeeded(const struct cluster *cluster);
/* No replica of mine can have taken over unheard, so a new epoch would outbid no successor. */
bool epochs_may_rise(struct cluster *cluster);
/* Votes that elect, by the number of voters that the lease reckons with. */
unsigned lease_quorum(const struct cluster *cluster);
/* For cluster_status: until when writes may run. */
time_ms lease_until_ms(const struct cluster *cluster);

#endif
