/* Planted bugs (base/test_hooks.h). A number names the rule of pipeline.h that the bug breaks. The
 * deep simulator must notice each. */
#ifndef EIR_NODE_PROXY_PLANT_H
#define EIR_NODE_PROXY_PLANT_H

enum proxy_plant {
    PROXY_PLANT_NONE,
    PROXY_PLANT_RETRY_BY_TEXT,      /* 1: a reply that begins with MOVED counts as a not-run */
    PROXY_PLANT_RETRY_IN_DOUBT,     /* 1: the loss of a hop counts as a not-run */
    PROXY_PLANT_RUNS_AFTER_NOT_RUN, /* 2: the member goes on with the next request */
    PROXY_PLANT_NEW_MAP_AT_ONCE,    /* 3: a new slot map is used while parts are outstanding */
    PROXY_PLANT_WAIT_ANY_TENURE,    /* WAIT counts replicas although the write may be lost */
    PROXY_PLANT_KEEPS_CACHE,        /* the end of a hop that tracks invalidates nothing */
    PROXY_PLANT_INVALIDATES_EARLY,  /* an invalidation overtakes the kept reply that it is about */
    PROXY_PLANT_KEEPS_SUBSCRIBERS,  /* subscribers stay although the bus has lost a message */
};

#endif
