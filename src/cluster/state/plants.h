/* Bugs planted on purpose: tests prove with them that the simulator would catch such a bug. Only a
 * test can switch one on; no option does. */
#ifndef EIR_CLUSTER_STATE_PLANTS_H
#define EIR_CLUSTER_STATE_PLANTS_H

enum cluster_plant {
    PLANT_NONE,
    PLANT_VOTE_NOT_SYNCED,  /* test bug: a node sends its vote before saving it to disk */
    PLANT_EPOCH_NOT_RAISED, /* test bug: an elected replica keeps its old primary's config epoch */
    PLANT_RANK_IGNORED,     /* test bug: replicas start elections at once, whatever their offsets */
    PLANT_LEASE_NEVER_EXPIRES,     /* test bug: a cut-off primary goes on accepting writes */
    PLANT_FORMATION_WITHOUT_LOCKS, /* test bug: a cluster forms before all members have agreed */
    PLANT_EMPTY_RESTART_ALLOWED,   /* test bug: a primary that has lost its data serves anyway */
    PLANT_ELECTION_LATE,           /* test bug: a replica starts its election two seconds late */
    PLANT_PROMISE_TOO_SHORT,  /* test bug: a voter honours a lease grant for half of its time */
    PLANT_BUSY_RENEWS_LEASE,  /* test bug: a lease does not run down during a long command */
    PLANT_VOTE_AFTER_RESTART, /* test bug: a restarted voter ignores its earlier lease grants */
    PLANT_WRITES_UNANSWERED,  /* test bug: a cut-off primary writes until its lease ends */

    /* Deliberate bugs, for tests only, in the primaries' leases in consensus mode. */
    /* Test bug: a restarted voter confirms at once that an old primary's lease has run out. */
    PLANT_FENCE_AFTER_START,
    /* Test bug: right after the voters change, a voter confirms that a former primary's lease has
     * ended. */
    PLANT_FENCE_AFTER_CONFIG,
    /* Test bug: lease grants, and confirmations that leases have ended (fences), still count after
     * the set of voters has changed. */
    PLANT_GRANT_ACROSS_CONFIGS,

    /* Planted bugs in the slot moves and restarts of consensus mode. */
    /* Test bug: the source of a slot move resumes writes after a timeout, although it does not know
     * whether the move was committed. */
    PLANT_SOURCE_RESUMES,
    /* Test bug: the target of a slot move drops the imported keys after a timeout, while the move's
     * outcome is still unknown. */
    PLANT_TARGET_DISCARDS,
    /* Test bug: slots move although the source shard's metadata have changed meanwhile. */
    PLANT_SOURCE_REVISION,
    /* Test bug: slots move although the target shard's metadata have changed meanwhile. */
    PLANT_TARGET_REVISION,
    PLANT_NO_MINIMUM, /* test bug: a replica is promoted without the keys migrated to its shard */
    PLANT_UNSTARTED_SOURCE, /* test bug: slots leave a shard while its old primary may serve */
    PLANT_RESTARTED_SERVES, /* test bug: a restarted primary serves without a new promotion */

    /* Deliberate bugs, for tests only, in switching consensus mode on and off. */
    /* Test bug: while switching to consensus mode, a primary relies on its classic lease alone,
     * instead of needing the leases of both modes. */
    PLANT_PREPARED_ONE_LEASE,
    PLANT_RELEASE_BY_TIMEOUT, /* test bug: a node gives up the switch to consensus by itself */
    /* Test bug: a node that has lost its metadata file can veto consensus mode. */
    PLANT_REFUSAL_BY_NEW_STORE,
    PLANT_LOST_STORE_IS_CLASSIC, /* test bug: losing the metadata file leads to classic mode */
    /* Test bug: after consensus mode ends, a node votes without waiting for leases to expire. */
    PLANT_NO_WAIT_AFTER_OFF,

    /* Planted bugs in the planner. */
    PLANT_FIRST_SLOTS_FILL,    /* test bug: a new shard counts as complete after its first slots */
    PLANT_LEAVING_CHANGES,     /* test bug: scaling in empties whichever shard has most slots now */
    PLANT_LEADER_FORGETS_REST, /* test bug: a new leader moves recently moved slots again */
    PLANT_ADDED_SHARD_UNWANTED, /* test bug: adding a shard by hand keeps the wanted shard count */
    PLANT_PINS_IGNORED,
    PLANT_PAUSE_IGNORED,
    PLANT_REPLICAS_ROOM_IGNORED, /* test bug: the planner ignores replicas' memory limits */
    PLANT_SYNC_NOT_AWAITED,      /* test bug: the planner does not wait for a new replica to sync */
    /* Test bug: the planner moves a primary between hosts whose numbers of primaries differ by only
     * one. */
    PLANT_PRIMARIES_SWING,

    /* Deliberate test bugs in the rescue, the procedure by which a cluster goes on after losing
     * most of its voters. */
    PLANT_RESCUE_BY_SOME,   /* test bug: a rescuer does not wait for members that it cannot reach */
    PLANT_HEARING_THE_GONE, /* test bug: a node takes older metadata after voting for a rescue */

    /* Deliberate bugs, for tests only, that affect nodes with a cluster-member-name. */
    PLANT_NAMED_FORMS_EARLY, /* test bug: a cluster forms although a seed has not answered */

    /* Deliberate bugs, for tests only, in the handling of seed addresses, the choice of voters, and
     * planned failovers. */
    PLANT_FAILED_LOOKUP_IS_ABSENCE, /* test bug: a seed counts as absent if DNS fails */
    PLANT_SOLE_VOTER_STAYS, /* test bug: a sole voter adds no voter until three are healthy */
    /* Test bug: a disk error starts a failover that cannot be committed. */
    PLANT_HAND_OVER_WITHOUT_COMMIT,

    /* Planted bugs in recovery: one for each row of the table of recovery rules. */
    /* Test bug in recovery rule 1: a shard waits for ever for a node that is gone. */
    PLANT_RECOVERY_IGNORES_GONE,
    /* A bug that tests can enable, against recovery rule 2: a shard without data files waits,
     * instead of serving with no keys. */
    PLANT_EMPTY_SHARD_WAITS,
    /* Test bug in recovery rule 3: a primary with all data waits for a replica. */
    PLANT_COMPLETE_COPY_WAITS,
    /* Test bug in recovery rule 4: an up-to-date replica waits for an absent node. */
    PLANT_CURRENT_REPLICA_WAITS,
    PLANT_OLD_COPY_WAITS, /* test bug in recovery rule 5: the shard waits for ever */
    /* Test bug in recovery rule 6: a restarted replica does not wait for its absent primary. */
    PLANT_RESTARTED_REPLICA_WINS,

    /* Planted bugs in recovery: in the voters' records of nodes, and after crashes in loading. */
    PLANT_FAILED_PRIMARY_AWAITED, /* test bug: recovery waits for ever for a failed primary */
    PLANT_STOP_IS_FAILURE, /* test bug: voters ignore a primary's notice that it is shutting down */
    PLANT_STOPPED_VOTER_CRASHED, /* test bug: a voter's clean stop is recorded as a crash */
    PLANT_AGE_NOT_COUNTED,  /* test bug: voters never notice that a replica has missed writes */
    PLANT_AGE_BY_OWN_CLOCK, /* test bug: a replica ignores that the voters call its data recent */
    /* A test bug: a shard keeps waiting for a node that crashes each time it loads its data. */
    PLANT_CRASHING_LOAD_AWAITED,
    PLANT_SET_BEATS_PRIMARY, /* test bug: a lagging in-sync replica replaces a restarted primary */

    /* Planted bugs in the in-sync sets. */
    PLANT_OUTSIDER_ELECTED,  /* test bug: a replica outside the in-sync set is promoted */
    PLANT_MEMBER_BY_NODE_ID, /* test bug: a restarted node still counts as in the in-sync set */
    /* Test bug: synchronous replies stop waiting for a replica before its removal from the in-sync
     * set is committed. */
    PLANT_REMOVAL_BEFORE_COMMIT,
    /* Test bug: synchronous replies do not wait for a replica that is joining the in-sync set until
     * its addition is committed. */
    PLANT_ADDITION_AFTER_COMMIT,
    /* Test bug: shard recovery ranks nodes by replication offset alone, ignoring the epochs of
     * their data. */
    PLANT_RECOVERY_BY_OFFSET,

    /* Planted bugs in how node/ uses the in-sync sets, for the deep simulator. */
    /* Test bug: a synchronous write accepts an acknowledgement from the right node id, but not from
     * the process that is in the in-sync set. */
    PLANT_ACK_BY_NODE_ID,
    /* Test bug: a synchronous read is answered without waiting for the in-sync set's
     * acknowledgement. */
    PLANT_READ_WITHOUT_BARRIER,
    PLANT_SYNC_FROM_LOWER_EPOCH, /* test bug: a replica syncs from a primary whose data are older */

    /* Planted bugs in the idle leases of the proxy, for the deep simulator. */
    PLANT_PUBLISH_UNDER_LEASE, /* test bug: PUBLISH is acknowledged before a lease is released */
    PLANT_IGNORES_IDLE_LEASE,  /* test bug: the crash of an idle node closes subscribers */

    /* Planted bugs in a pair of an active and a standby cluster, for the deep simulator. */
    PLANT_YIELD_TIMES_OUT,        /* test bug: a yielding cluster resumes on a timeout */
    PLANT_YIELD_IGNORES_REPLICAS, /* test bug: a switch does not wait for the standby's replicas */
    PLANT_STANDBY_IGNORES_SLOTS,  /* test bug: the standby applies a stream of other slots */
    PLANT_STANDBY_IGNORES_LOSSES, /* test bug: the standby saves no copy before it follows */
    PLANT_STANDBY_NEVER_STOPS,    /* test bug: the standby follows although its copy is better */
    PLANT_STANDBY_COUNTS,         /* test bug: the standby counts as a replica */
    PLANT_FOREIGN_EPOCH,          /* test bug: the standby takes the active cluster's data epochs */
    PLANT_MINIMUM_STAYS,          /* test bug: a shard's minimum offset outlasts a full sync */
};

#endif
