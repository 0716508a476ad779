/* Planted bugs (base/test_hooks.h). A number names the rule of pipeline.h that the bug breaks. The
 * deep simulator must notice each. */
#ifndef EIR_NODE_PROXY_PLANT_H
#define EIR_NODE_PROXY_PLANT_H

enum proxy_plant {
    PROXY_PLANT_NONE,
    /* Test bug: a request is sent again whenever its reply begins with MOVED, although it may have
     * run. This breaks rule 1 of pipeline.h. */
    PROXY_PLANT_RETRY_BY_TEXT,
    /* A deliberate bug for tests: when a connection to a member is lost, its requests count as not
     * having run, so a write may run twice. This breaks rule 1 of pipeline.h. */
    PROXY_PLANT_RETRY_IN_DOUBT,
    /* A bug that tests can enable, against rule 2 of pipeline.h: after declining a proxied request,
     * a member still runs the next request on the same connection. */
    PROXY_PLANT_RUNS_AFTER_NOT_RUN,
    /* A deliberate bug for tests: the proxy uses a new slot map while replies are outstanding,
     * which breaks rule 3 of pipeline.h. */
    PROXY_PLANT_NEW_MAP_AT_ONCE,
    /* Test bug: a proxy client's WAIT counts replicas, although a change of primary may have lost
     * the client's write. */
    PROXY_PLANT_WAIT_ANY_TENURE,
    /* Test bug: the client's cache is not invalidated when a hop with CLIENT TRACKING ends. */
    PROXY_PLANT_KEEPS_CACHE,
    /* Test bug: a key's invalidation message overtakes a buffered reply that has the key's old
     * value. */
    PROXY_PLANT_INVALIDATES_EARLY,
    /* Test bug: subscribers stay connected although the cluster bus has lost a published
     * message. */
    PROXY_PLANT_KEEPS_SUBSCRIBERS,
    /* Test bug: a member runs its part of a gather with other slots than the sender believes it
     * has, so a slot that has moved may be in no part. */
    PROXY_PLANT_PART_WITH_OTHER_SLOTS,
    /* Test bug: a primary runs its part of a gather without a lease, even after a failover. */
    PROXY_PLANT_PART_WITHOUT_LEASE,
    /* Test bugs in reads from replicas: */
    PROXY_PLANT_EARLIER_QUESTION, /* an answer also covers reads that came after its question */
    PROXY_PLANT_AHEAD_OF_STREAM,  /* an answer counts before the writes ahead of it are applied */
    PROXY_PLANT_CONFIRMS_LEASELESS,
    PROXY_PLANT_CONFIRMS_UNDECIDED, /* a slot that may have its new owner already */
    PROXY_PLANT_IGNORES_SLOT_MARK,
    PROXY_PLANT_REPLICAS_CLOCK,    /* decides which keys have expired */
    PROXY_PLANT_WRITE_OVERTAKES,   /* a client's write passes its earlier read at a replica */
    PROXY_PLANT_OMITS_FOR_REPLICA, /* a shard is left out because its replica is lost */
};

#endif
