/* Definitions of search indexes go ahead of the keys, so that the target indexes each key as it
 * arrives, and answers queries from the moment that it owns the slots.
 *
 * Each record is sent as CLUSTER SYNCSLOTS CAPA index <record>. Later
 * changes follow among the writes. The target takes only what no command would bring it: all
 * indexes while it has no slots, and those of a pinned database that is moving. */
#include "node/migrate/definitions.h"

#include "cluster/view.h"
#include "node/core/index_copy.h"
#include "node/core/state.h"
#include "node/migrate/migrate.h"
#include "node/migrate/stream.h"
#include "search/stored.h"

#define MESSAGE_ARGC 5

static void send_record(const struct node *node, struct slot_job *job, struct bytes text,
                        bool is_change)
{
    ptrdiff_t target = cluster_peer_find(node->cluster, &job->target);
    if (target < 0 || cluster_peer_lacks_search(node->cluster, (size_t)target)) return;
    struct bytes argv[MESSAGE_ARGC] = { BYTES("CLUSTER"), BYTES("SYNCSLOTS"), BYTES("CAPA"),
                                        BYTES("index"), text };
    struct buffer message = { 0 };
    resp_write_command(&message, COUNT_OF(argv), argv);
    if (is_change)
        slot_stream_change(job->listener, -1, buffer_bytes(&message));
    else
        slot_stream_add_message(job->listener, buffer_bytes(&message));
    buffer_fini(&message);
}

void slot_definitions_send(struct node *node, struct slot_job *job)
{
    struct buffer list = { 0 };
    stored_write_all(node->catalog, &list);
    for (struct bytes rest = buffer_bytes(&list), text; index_records_next(&rest, &text);)
        send_record(node, job, text, false);
    buffer_fini(&list);
}

void slot_definitions_forward(struct node *node, const struct request *ping)
{
    struct bytes text = bytes_from(ping->argv[1], strlen(INDEX_RECORD_PREFIX));
    LIST_EACH(&node->migrations->jobs.exports, struct slot_job, job, running_link)
    {
        if (job->listener != NULL) send_record(node, job, text, true);
    }
}

bool slot_definitions_are_frozen(const struct node *node)
{
    const struct list *exports = &node->migrations->jobs.exports;
    return node->migrations->has_undecided || slot_jobs_in_state(exports, EXPORT_PAUSED) != NULL ||
           slot_jobs_in_state(exports, EXPORT_GRANTED) != NULL;
}

bool slot_definitions_take(struct node *node, const struct slot_job *job,
                           const struct request *message)
{
    if (message->argc != MESSAGE_ARGC || !bytes_is_word(message->argv[2], "capa") ||
        !bytes_is_word(message->argv[3], "index"))
        return false;
    struct index_record record;
    if (!index_record_parse(message->argv[4], &record)) return true;
    bool is_wanted = keyspace_is_pinned(node->keyspace, record.db)
                         ? database_set_contains(&job->pinned, record.db)
                         : cluster_peer_slot_count(node->cluster, 0) == 0;
    if (is_wanted) (void)indexes_take_logged(node, NULL, &record);
    index_record_fini(&record);
    return true;
}
