/* Planted bugs (base/test_hooks.h). Each breaks one of the rules in pipeline.h, and the deep
 * simulator must notice. */
#ifndef EIR_NODE_PROXY_PLANT_H
#define EIR_NODE_PROXY_PLANT_H

enum proxy_plant {
    PROXY_PLANT_NONE,
    PROXY_PLANT_RETRY_BY_TEXT,      /* 1: a reply that begins with MOVED counts as a not-run */
    PROXY_PLANT_RETRY_IN_DOUBT,     /* 1: so does the loss of the hop */
    PROXY_PLANT_RUNS_AFTER_NOT_RUN, /* 2: the member goes on with the next request */
    PROXY_PLANT_NEW_MAP_AT_ONCE,    /* 3: although parts are outstanding */
};

#endif
