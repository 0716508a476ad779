/* Long work beside the clients lets others have the core in between. */
#ifndef EIR_OS_YIELD_H
#define EIR_OS_YIELD_H

/* From any thread, between short slices of such work. Returns at once on a core that nobody
 * else wants. */
void thread_yield(void);

#endif
