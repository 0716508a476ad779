/* Yielding the CPU, so that long background work does not delay clients. */
#ifndef EIR_OS_YIELD_H
#define EIR_OS_YIELD_H

/* Any thread may call it between short slices of such work. It returns at once if no other thread
 * wants the CPU. */
void thread_yield(void);

#endif
