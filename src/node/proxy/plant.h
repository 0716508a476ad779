/* Planted bugs (base/test_hooks.h). A number names the rule of pipeline.h that the bug breaks. The
 * deep simulator must notice each. */
#ifndef EIR_NODE_PROXY_PLANT_H
#define EIR_NODE_PROXY_PLANT_H

enum proxy_plant {
    PROXY_PLANT_NONE,
    /* Test bug: a request is sent again whenever its reply begins with MOVED, although it may have
     * run. This breaks rule 1 of pipeline.h. */
    PROXY_PLANT_RETRY_BY_TEXT,
    /* Test bug: the requests of a lost hop count as not having run, so a write may run twice
     * (against rule 1 of pipeline.h). */
    PROXY_PLANT_RETRY_IN_DOUBT,
    /* A test's bug against rule 2 of pipeline.h: a member that has not run a request still runs the
     * next request of that hop. */
    PROXY_PLANT_RUNS_AFTER_NOT_RUN,
    /* A test's bug against rule 3 of pipeline.h: a new slot map is used while replies are
     * outstanding. */
    PROXY_PLANT_NEW_MAP_AT_ONCE,
    PROXY_PLANT_WAIT_ANY_TENURE, /* WAIT counts replicas although the write may be lost */
    /* Test bug: the client's cache is not invalidated when a hop with CLIENT TRACKING ends. */
    PROXY_PLANT_KEEPS_CACHE,
    PROXY_PLANT_INVALIDATES_EARLY, /* an invalidation overtakes the kept reply that it is about */
    PROXY_PLANT_KEEPS_SUBSCRIBERS, /* subscribers stay although the bus has lost a message */
};

#endif
