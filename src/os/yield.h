/* Yielding the CPU, so that long background work does not delay clients. */
#ifndef EIR_OS_YIELD_H
#define EIR_OS_YIELD_H

/* Any thread may call thread_yield between short slices of background work. It returns at once if
 * no other thread wants the CPU. */
void thread_yield(void);

#endif
