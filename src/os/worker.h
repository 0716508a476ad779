/* One background thread for what must not hold up the loop: freeing, resolving, syncing. */
#ifndef EIR_OS_WORKER_H
#define EIR_OS_WORKER_H

#include <pthread.h>
#include <stdbool.h>

struct worker;

struct worker *worker_create(const char *name);
/* NULL where the system has no thread to give. */
struct worker *worker_try_create(const char *name);
/* Runs everything that is queued, then joins the thread. NULL is allowed. */
void worker_destroy(struct worker *worker);
/* Runs job(context) on the thread, in order; it must touch nothing that the loop's thread owns. */
void worker_submit(struct worker *worker, void (*job)(void *context), void *context);

/* A thread without a queue, for who has one. Signals belong to the loop's thread: this one gets
 * none. */
pthread_t worker_thread(const char *name, void *(*run)(void *context), void *context);
/* False where the system has no thread to give. */
bool worker_try_thread(const char *name, void *(*run)(void *context), void *context,
                       pthread_t *thread);
/* False: a system call filter would kill the process for the job below, as systemd's can.
 * Those of container runtimes allow it. Under a filter this forks, so ask at the start. */
bool worker_may_change_priority(void);
/* A job: from then on its thread, which computes for long, lets others go first. */
void worker_lower_priority(void *unused);

#endif
