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
    struct buffer *notes = &node->moves->import_aux;
    buffer_clear(notes);
    LIST_EACH(&node->moves->jobs.imports, struct slot_job, job, running_link)
    {
        for (uint32_t i = 0; i < job->ranges.count; i++) {
            struct snapshot_import note = { .first = job->ranges.items[i].first,
                                            .last = job->ranges.items[i].last };
            memcpy(note.name, job->name.hex, sizeof(note.name));
            buffer_append(notes, bytes_of(&note, sizeof(note)));
        }
    }
    return buffer_bytes(notes);
}

struct bytes slot_aux_of_states(const struct node *node)
{
    struct buffer *notes = &node->moves->state_aux;
    buffer_clear(notes);
    for (unsigned slot = 0; slot < SLOT_COUNT && node->cluster != NULL; slot++) {
        struct slot_view view;
        cluster_slot_view(node->cluster, slot, &view);
        if (view.state == SLOT_STABLE) continue;
        buffer_printf(notes, "%u%c%.40s,", slot, view.state == SLOT_IMPORTING ? '<' : '>',
                      view.partner.hex);
    }
    return buffer_bytes(notes);
}

void slot_aux_take_imports(struct node *node, struct bytes imports)
{
    if (node->cluster == NULL) return;
    LIST_EACH(&node->moves->jobs.imports, struct slot_job, job, running_link)
    {
        slot_follow_finish(node, &job->name, END_FLUSHED, BYTES("A snapshot replaced the data"));
    }
    while (imports.size > 0) {
        size_t count;
        const struct snapshot_import *notes = snapshot_next_import(&imports, &count);
        struct slot_ranges ranges = { 0 };
        struct node_id name;
        memcpy(name.hex, notes->name, sizeof(name.hex));
        for (size_t i = 0; i < count; i++) slot_ranges_add(&ranges, notes[i].first, notes[i].last);
        slot_follow_begin(node, &name, &ranges);
    }
}

void slot_aux_keep_states(struct node *node, struct bytes states)
{
    buffer_clear(&node->moves->synced_states);
    if (states.size > 0) buffer_append(&node->moves->synced_states, states);
    node->follow->has_pending_aux = node->cluster != NULL;
}
