/* References to a stream's entries: the groups in which an entry is pending or still to be read.
 *
 * Asking every group about every id would cost groups times ids. So ids are asked for in rising
 * order, and the groups stand in a heap by their next pending id: a group is looked at again only
 * when that id is reached. */
#ifndef EIR_TYPES_STREAM_REFERENCES_H
#define EIR_TYPES_STREAM_REFERENCES_H

#include "types/stream_groups.h"

/* Finds the consumer groups that still refer to a stream's entries. Until stream_references_fini,
 * the caller must change pending entries only through stream_references_* functions, and must never
 * pass them a lower id than before. */
struct stream_references {
    const struct stream *stream; /* borrowed; the stream whose consumer groups are searched */
    /* Owned; a heap of cursors into the pending lists of the consumer groups. */
    struct stream_reference_cursor *heap;
    size_t count;
    struct stream_id read_by_all; /* the lowest last-delivered id of all consumer groups */
};
void stream_references_init(struct stream_references *references, const struct stream *stream);
void stream_references_fini(struct stream_references *references);

/* Whether the id is pending in some consumer group, or some group has not yet read up to it. */
bool stream_references_exist(struct stream_references *references, struct stream_id id);
/* Acknowledges the entry in one consumer group in which it is pending, and stores that group's
 * index. Returns false if it is pending in no group. */
bool stream_references_remove_one(struct stream_references *references, struct stream_id id,
                                  size_t *group_index);

#endif
