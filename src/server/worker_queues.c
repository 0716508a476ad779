/* The worker threads that run the node's jobs: one per queue, started by its first job. */
#include "base/log.h"
#include "base/memory.h"
#include "server/internal.h"

struct worker_queues {
    struct loop *loop;                   /* borrowed; the server's event loop */
    struct worker *workers[QUEUE_COUNT]; /* owned; the worker thread of each job queue */
    pthread_mutex_t mutex;
    struct list ran; /* owned: finished jobs; protected by the mutex */
    bool may_change_priority;
    bool has_warned;
};

static const char *const thread_names[QUEUE_COUNT] = {
    [QUEUE_CONF] = "eir-write",
    [QUEUE_METADATA] = "eir-metadata",
    [QUEUE_AOF] = "eir-log",
    [QUEUE_AOF_SYNC] = "eir-log-sync",
    [QUEUE_CLEANUP] = "eir-tidy",
    [QUEUE_SNAPSHOT] = "eir-snapshot",
    [QUEUE_STREAM] = "eir-stream",
    [QUEUE_EVENTS] = "eir-events",
    [QUEUE_GRAPHS] = "eir-graphs",
    [QUEUE_CLIENT_HANDSHAKES] = "eir-tls",
    [QUEUE_PEER_HANDSHAKES] = "eir-tls-peers",
    [QUEUE_CERTIFICATES] = "eir-tls-files",
};

struct worker_queues *worker_queues_create(const struct server *server)
{
    struct worker_queues *queues = memory_alloc_zero(sizeof(*queues));
    queues->loop = server->loop;
    queues->may_change_priority = server->may_change_priority;
    list_init(&queues->ran);
    pthread_mutex_init(&queues->mutex, NULL);
    return queues;
}

void worker_queues_destroy(struct worker_queues *queues)
{
    if (queues == NULL) return;
    for (size_t queue = 0; queue < QUEUE_COUNT; queue++)
        if (queues->workers[queue] != NULL) worker_destroy(queues->workers[queue]);
    for (struct node_job *job; (job = worker_queues_take(queues)) != NULL;) job->destroy(job);
    pthread_mutex_destroy(&queues->mutex);
    memory_free(queues);
}

static void run_and_return(void *context)
{
    struct node_job *job = context;
    struct worker_queues *queues = job->shell;
    job->run(job);
    pthread_mutex_lock(&queues->mutex);
    list_append(&queues->ran, &job->link);
    pthread_mutex_unlock(&queues->mutex);
    loop_wake(queues->loop);
}

static struct worker *queue_start(const struct worker_queues *queues, enum node_queue queue)
{
    struct worker *worker = worker_try_create(thread_names[queue]);
    bool computes = queue == QUEUE_SNAPSHOT || queue == QUEUE_STREAM;
    if (worker != NULL && computes && queues->may_change_priority)
        worker_submit(worker, worker_lower_priority, NULL);
    return worker;
}

void worker_queues_submit(struct worker_queues *queues, struct node_job *job)
{
    struct worker **worker = &queues->workers[job->queue];
    if (*worker == NULL) *worker = queue_start(queues, job->queue);
    job->shell = queues;
    if (*worker != NULL) {
        worker_submit(*worker, run_and_return, job);
        return;
    }
    /* No worker thread could be started, so run the job on this thread. A limit on threads must not
     * crash the server or prevent saving. */
    if (!queues->has_warned)
        log_warning("Failed to start a worker thread: disk I/O will block "
                    "clients. Check the limits on threads and memory");
    queues->has_warned = true;
    run_and_return(job);
}

struct node_job *worker_queues_take(struct worker_queues *queues)
{
    pthread_mutex_lock(&queues->mutex);
    struct node_job *job = LIST_FIRST(&queues->ran, struct node_job, link);
    if (job != NULL) list_remove(&job->link);
    pthread_mutex_unlock(&queues->mutex);
    return job;
}
