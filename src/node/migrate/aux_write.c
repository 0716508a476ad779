/* Auxiliary fields of a snapshot for migrations. Open slots are written as text, in Valkey's
 * format: "9000<source,100>target,". */
#include "node/migrate/aux_write.h"

#include "cluster/view.h"
#include "node/core/state.h"
#include "node/migrate/migrate.h"
#include "node/migrate/replica.h"
#include "node/repl/follow.h"
#include "persist/snapshot.h"

struct bytes slot_aux_of_imports(const struct node *node)
{
    struct buffer *fields = &node->migrations->import_aux;
    buffer_clear(fields);
    LIST_EACH(&node->migrations->jobs.imports, struct slot_job, job, running_link)
    {
        for (uint32_t i = 0; i < job->ranges.count; i++) {
            struct snapshot_import field = { .first = job->ranges.items[i].first,
                                             .last = job->ranges.items[i].last };
            memcpy(field.name, job->name.hex, sizeof(field.name));
            buffer_append(fields, bytes_of(&field, sizeof(field)));
        }
    }
    return buffer_bytes(fields);
}

struct bytes slot_aux_of_states(const struct node *node)
{
    struct buffer *fields = &node->migrations->state_aux;
    buffer_clear(fields);
    for (unsigned slot = 0; slot < SLOT_COUNT && node->cluster != NULL; slot++) {
        struct slot_view view;
        cluster_slot_view(node->cluster, slot, &view);
        if (view.state == SLOT_STABLE) continue;
        buffer_printf(fields, "%u%c%.40s,", slot, view.state == SLOT_IMPORTING ? '<' : '>',
                      view.partner.hex);
    }
    return buffer_bytes(fields);
}

void slot_aux_take_imports(struct node *node, struct bytes imports)
{
    if (node->cluster == NULL) return;
    LIST_EACH(&node->migrations->jobs.imports, struct slot_job, job, running_link)
    {
        slot_replica_finish_import(node, &job->name, END_FLUSHED,
                                   BYTES("A snapshot replaced the data"));
    }
    while (imports.size > 0) {
        size_t count;
        const struct snapshot_import *fields = snapshot_next_import(&imports, &count);
        struct slot_ranges ranges = { 0 };
        struct node_id name;
        memcpy(name.hex, fields->name, sizeof(name.hex));
        for (size_t i = 0; i < count; i++)
            slot_ranges_add(&ranges, fields[i].first, fields[i].last);
        slot_replica_begin_import(node, &name, &ranges);
    }
}

void slot_aux_keep_states(struct node *node, struct bytes states)
{
    buffer_clear(&node->migrations->synced_states);
    if (states.size > 0) buffer_append(&node->migrations->synced_states, states);
    node->follow->has_pending_aux = node->cluster != NULL;
}
