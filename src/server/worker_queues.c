/* The threads that run the node's jobs: one a lane, started by its first job. */
#include "base/log.h"
#include "base/memory.h"
#include "server/internal.h"

struct lanes {
    struct loop *loop;                  /* borrowed */
    struct worker *workers[LANE_COUNT]; /* owned */
    pthread_mutex_t mutex;
    struct list ran; /* owned: jobs on their way back; under the mutex */
    bool has_warned;
};

static const char *const thread_names[LANE_COUNT] = {
    [LANE_CONF] = "eir-write",
    [LANE_LOG] = "eir-log",
    [LANE_LOG_SYNC] = "eir-log-sync",
    [LANE_TIDY] = "eir-tidy",
    [LANE_SNAPSHOT] = "eir-snapshot",
    [LANE_STREAM] = "eir-stream",
    [LANE_CLIENT_HANDSHAKES] = "eir-tls",
    [LANE_PEER_HANDSHAKES] = "eir-tls-peers",
    [LANE_CERTIFICATES] = "eir-tls-files",
};

struct lanes *lanes_create(struct loop *loop)
{
    struct lanes *lanes = memory_alloc_zero(sizeof(*lanes));
    lanes->loop = loop;
    list_init(&lanes->ran);
    pthread_mutex_init(&lanes->mutex, NULL);
    return lanes;
}

void lanes_destroy(struct lanes *lanes)
{
    if (lanes == NULL) return;
    for (size_t lane = 0; lane < LANE_COUNT; lane++)
        if (lanes->workers[lane] != NULL) worker_destroy(lanes->workers[lane]);
    for (struct node_job *job; (job = lanes_take(lanes)) != NULL;) job->destroy(job);
    pthread_mutex_destroy(&lanes->mutex);
    memory_free(lanes);
}

static void run_and_return(void *context)
{
    struct node_job *job = context;
    struct lanes *lanes = job->shell;
    job->run(job);
    pthread_mutex_lock(&lanes->mutex);
    list_append(&lanes->ran, &job->link);
    pthread_mutex_unlock(&lanes->mutex);
    loop_wake(lanes->loop);
}

static struct worker *lane_start(enum node_lane lane)
{
    struct worker *worker = worker_try_create(thread_names[lane]);
    bool computes = lane == LANE_SNAPSHOT || lane == LANE_STREAM;
    if (worker != NULL && computes) worker_submit(worker, worker_lower_priority, NULL);
    return worker;
}

void lanes_submit(struct lanes *lanes, struct node_job *job)
{
    struct worker **worker = &lanes->workers[job->lane];
    if (*worker == NULL) *worker = lane_start(job->lane);
    job->shell = lanes;
    if (*worker != NULL) {
        worker_submit(*worker, run_and_return, job);
        return;
    }
    /* A limit on processes must cost neither the data nor their saving. */
    if (!lanes->has_warned) log_warning("No thread can be started: clients wait for the disk");
    lanes->has_warned = true;
    run_and_return(job);
}

struct node_job *lanes_take(struct lanes *lanes)
{
    pthread_mutex_lock(&lanes->mutex);
    struct node_job *job = LIST_FIRST(&lanes->ran, struct node_job, link);
    if (job != NULL) list_remove(&job->link);
    pthread_mutex_unlock(&lanes->mutex);
    return job;
}
