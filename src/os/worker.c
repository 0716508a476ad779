/* One background thread with a queue of jobs in order. */
#include "os/worker.h"

#include "base/ensure.h"
#include "base/list.h"
#include "base/memory.h"
#include "os/process.h"
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <sys/resource.h>
#include <unistd.h>

/* glibc's usual size. musl gives a thread 128 KB, less than the table that LZF puts there. */
#define STACK_SIZE (8 * MIB)

struct job {
    struct list_link link;
    void (*run)(void *context);
    void *context;
};

struct worker {
    pthread_t thread;
    pthread_mutex_t mutex;
    pthread_cond_t wake;
    struct list jobs; /* owned */
    bool is_ending;
};

/* The next job, or NULL when the worker ends and nothing is left. */
static struct job *worker_take_job(struct worker *worker)
{
    pthread_mutex_lock(&worker->mutex);
    while (list_is_empty(&worker->jobs) && !worker->is_ending)
        pthread_cond_wait(&worker->wake, &worker->mutex);
    struct job *job = LIST_FIRST(&worker->jobs, struct job, link);
    if (job != NULL) list_remove(&job->link);
    pthread_mutex_unlock(&worker->mutex);
    return job;
}

/* Of the calling thread alone: Linux counts threads as processes here. Seven steps leave it a sixth
 * of a core that it shares: enough to keep up with writers. A batch thread that wakes takes the
 * core from nobody.
 *
 * No thread may go lower. The last thread of a killed process closes its sockets, and until then
 * the peers see no crash. With the lowest priority that takes seconds on a busy machine. */
void worker_lower_priority(void *unused)
{
    const struct sched_param none = { 0 };
    (void)pthread_setschedparam(pthread_self(), SCHED_BATCH, &none);
    (void)setpriority(PRIO_PROCESS, 0, MIN(getpriority(PRIO_PROCESS, 0) + 7, 19));
}

static enum err try_priorities(const void *unused)
{
    worker_lower_priority(NULL);
    return ERR_NONE;
}

bool worker_may_change_priority(void)
{
    return !process_has_filter() || process_try_in_child(try_priorities, NULL) == ERR_NONE;
}

static void *worker_run(void *context)
{
    struct worker *worker = context;
    for (struct job *job; (job = worker_take_job(worker)) != NULL;) {
        job->run(job->context);
        memory_free(job);
    }
    return NULL;
}

bool worker_try_thread(const char *name, void *(*run)(void *context), void *context,
                       pthread_t *thread)
{
    sigset_t all;
    sigset_t before;
    sigfillset(&all);
    /* But for a crash of its own, which kills without a word where it is blocked. */
    static const int own[] = { SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT };
    for (size_t i = 0; i < COUNT_OF(own); i++) sigdelset(&all, own[i]);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    pthread_attr_t attributes;
    pthread_attr_init(&attributes);
    pthread_attr_setstacksize(&attributes, STACK_SIZE);
    int result = pthread_create(thread, &attributes, run, context);
    pthread_attr_destroy(&attributes);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (result == 0) pthread_setname_np(*thread, name);
    return result == 0;
}

pthread_t worker_thread(const char *name, void *(*run)(void *context), void *context)
{
    pthread_t thread;
    bool is_started = worker_try_thread(name, run, context, &thread);
    ensure(is_started);
    return thread;
}

struct worker *worker_try_create(const char *name)
{
    struct worker *worker = memory_alloc_zero(sizeof(*worker));
    list_init(&worker->jobs);
    pthread_mutex_init(&worker->mutex, NULL);
    pthread_cond_init(&worker->wake, NULL);
    if (worker_try_thread(name, worker_run, worker, &worker->thread)) return worker;
    memory_free(worker);
    return NULL;
}

struct worker *worker_create(const char *name)
{
    struct worker *worker = worker_try_create(name);
    ensure(worker != NULL);
    return worker;
}

void worker_destroy(struct worker *worker)
{
    if (worker == NULL) return;
    pthread_mutex_lock(&worker->mutex);
    worker->is_ending = true;
    pthread_cond_signal(&worker->wake);
    pthread_mutex_unlock(&worker->mutex);
    pthread_join(worker->thread, NULL);
    pthread_mutex_destroy(&worker->mutex);
    pthread_cond_destroy(&worker->wake);
    memory_free(worker);
}

void worker_submit(struct worker *worker, void (*job)(void *context), void *context)
{
    struct job *queued = memory_alloc(sizeof(*queued));
    *queued = (struct job){ .run = job, .context = context };
    pthread_mutex_lock(&worker->mutex);
    list_append(&worker->jobs, &queued->link);
    pthread_cond_signal(&worker->wake);
    pthread_mutex_unlock(&worker->mutex);
}
