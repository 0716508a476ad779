/* Forwards writes to the exports of their slots, and fails migrations whose data are flushed.
 *
 * Writes are taken from the propagation records, where scripts, randomness and time have already
 * become plain commands. Each is parsed again to find its slot, so only an exporting node pays for
 * that. MULTI and EXEC are omitted, since the target's keys are hidden until all have arrived. */
#include "node/migrate/changes.h"

#include "base/data_ping.h"
#include "engine/import.h"
#include "node/core/state.h"
#include "node/migrate/definitions.h"
#include "node/migrate/migrate.h"
#include "node/migrate/stream.h"

static void fail_flushed(struct slot_job *job)
{
    if (job != NULL && job->state != IMPORT_ON_PRIMARY && job->state != EXPORT_GRANTED)
        slot_job_decide(job, END_FLUSHED, "Data was flushed");
}

void slot_changes_flushed(struct node *node, unsigned slot)
{
    fail_flushed(slot_jobs_with_slot(&node->migrations->jobs.exports, slot));
    fail_flushed(slot_jobs_with_slot(&node->migrations->jobs.imports, slot));
}

static bool is_flush(const struct node *node, const struct request *request)
{
    const char *name = request->argc <= 2 ? engine_name_written(node->engine, request) : "";
    return strcmp(name, "flushall") == 0 || strcmp(name, "flushdb") == 0;
}

static void forward_element(struct node *node, const struct propagation *element)
{
    struct slot_jobs *jobs = &node->migrations->jobs;
    /* While no slots are exported, skip commands of more than two words: only FLUSHALL and FLUSHDB
     * matter then, and those have at most two. */
    if (list_is_empty(&jobs->exports) && element->argc > 2) return;
    struct request *request = &node->migrations->request;
    struct request_parser parser = { 0 };
    const struct request_limits limits = { .bulk_size_max = (int64_t)element->command.size };
    enum request_result result = request_parse(&parser, element->command, &limits, request);
    ensure(result == REQUEST_READY);
    request_parser_fini(&parser);

    if (ping_carries_index(request->argv, request->argc)) slot_definitions_forward(node, request);
    int32_t slot = engine_slot_written(node->engine, element->db, request);
    struct slot_job *job = slot < 0 ? NULL : slot_jobs_with_slot(&jobs->exports, (unsigned)slot);
    if (job != NULL && job->listener != NULL)
        slot_stream_change(job->listener, element->db, element->command);
    if (slot >= 0 || !is_flush(node, request)) return;
    LIST_EACH(&jobs->exports, struct slot_job, export, running_link) fail_flushed(export);
    LIST_EACH(&jobs->imports, struct slot_job, import, running_link) fail_flushed(import);
}

void slot_changes_forward(struct node *node)
{
    for (size_t i = 0; i < engine_propagation_count(node->engine); i++) {
        struct propagation element = engine_propagation_at(node->engine, i);
        forward_element(node, &element);
    }
}
