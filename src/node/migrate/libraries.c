/* Function libraries go with the slots, or FCALL would fail on the keys that have moved.
 *
 * Before the pause the source sends each library as CLUSTER SYNCSLOTS CAPA library <code>. CAPA is
 * the one subcommand in which earlier releases ignore what they do not know. The target only adds:
 * a library of the same name stays, since its own clients may depend on it. A library that cannot
 * be added is logged and does not fail the migration, which worked without it before. */
#include "node/migrate/libraries.h"

#include "cluster/shared_view.h"
#include "engine/import.h"
#include "node/core/data.h"
#include "node/core/events.h"
#include "node/core/state.h"
#include "node/migrate/stream.h"
#include "script/scripts.h"

#define MESSAGE_ARGC 5

/* Whether function libraries are shared through the cluster's metadata. If so, a slot migration
 * does not carry them: a source with outdated metadata would bring back a deleted library. A
 * standby has its libraries only in its data. */
static bool are_shared(const struct node *node)
{
    return cluster_shares(node->cluster, SHARED_FUNCTIONS) && !node->is_standby;
}

void slot_libraries_send(struct node *node, struct slot_stream *stream, uint64_t *sent_digest)
{
    if (are_shared(node)) return;
    size_t count;
    const struct bytes *codes = scripts_libraries(node->scripts, &count);
    uint64_t digest = 0;
    for (size_t i = 0; i < count; i++) digest += hash_bytes(&node->data->hash_key, codes[i]);
    if (digest == *sent_digest) return;
    *sent_digest = digest;
    for (size_t i = 0; i < count; i++) {
        struct bytes argv[MESSAGE_ARGC] = { BYTES("CLUSTER"), BYTES("SYNCSLOTS"), BYTES("CAPA"),
                                            BYTES("library"), codes[i] };
        struct buffer message = { 0 };
        resp_write_command(&message, COUNT_OF(argv), argv);
        slot_stream_add_message(stream, buffer_bytes(&message));
        buffer_fini(&message);
    }
}

/* Adds a function library that the source of a slot migration has sent. The ACL user of the
 * source's connection must be allowed to run FUNCTION LOAD. */
static bool add_library(struct node *node, struct session *source, const struct session *applier,
                        struct bytes code, struct buffer *error)
{
    struct bytes argv[] = { BYTES("FUNCTION"), BYTES("LOAD"), code };
    const struct request load = { .argv = argv, .argc = COUNT_OF(argv) };
    if (!engine_import_is_allowed(node->engine, source, applier, &load, error)) return false;
    if (!scripts_add_library(node->scripts, code, error)) return false;
    keyspace_dirty_add(node->keyspace, 1);
    engine_propagate(node->engine, -1, load.argc, load.argv);
    return true;
}

/* Replaces unprintable bytes by '?', because an error may quote the library's code, and must stay
 * one line of the log. */
static const char *printable(struct buffer *text)
{
    for (size_t i = 0; i < text->size; i++)
        if (text->data[i] < ' ' || text->data[i] > '~') text->data[i] = '?';
    buffer_append_byte(text, '\0');
    return text->data;
}

bool slot_libraries_take(struct node *node, const struct slot_job *job, struct session *source,
                         const struct session *applier, const struct request *message)
{
    if (message->argc != MESSAGE_ARGC || !bytes_is_word(message->argv[2], "capa") ||
        !bytes_is_word(message->argv[3], "library"))
        return false;
    if (are_shared(node)) return true;
    struct bytes code = message->argv[4];
    struct bytes job_name = bytes_of(job->name.hex, NODE_ID_SIZE);
    struct buffer name = { 0 }, error = { 0 };
    enum library_match match = scripts_match_library(node->scripts, code, &name);
    if (match == LIBRARY_DIFFERS)
        buffer_append_text(&error, "this node has other code under that name, and keeps it");
    if (match == LIBRARY_ABSENT && add_library(node, source, applier, code, &error))
        node_emit(node, EVENT_LIBRARY_IMPORTED, .name = job_name, .quote = buffer_bytes(&name));
    else if (match != LIBRARY_SAME)
        node_emit(node, EVENT_LIBRARY_NOT_IMPORTED, .name = job_name, .quote = buffer_bytes(&name),
                  .cause = printable(&error), .is_cause_private = true);
    buffer_fini(&name);
    buffer_fini(&error);
    return true;
}
