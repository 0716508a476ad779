/* The stream of a slot export: a point-in-time snapshot of the slots as commands, SNAPSHOT-EOF, and
 * then every change since that point. No change may overtake the snapshot, since a command may read
 * keys that have not arrived yet. */
#ifndef EIR_NODE_MIGRATE_STREAM_H
#define EIR_NODE_MIGRATE_STREAM_H

#include "base/output.h"
#include "base/sink.h"
#include "base/spill_queue.h"
#include "keyspace/snapshot_iterator.h"

/* This struct must not move after its init. Sizes are those before compression. */
struct slot_stream {
    struct snapshot_iterator_encoder encoder;
    /* Owned; the iterator over the snapshot of the migrating slots. NULL unless that snapshot is
     * being read. */
    struct snapshot_iterator *iterator;
    struct entry_commands *cursor; /* owned; how far the current large value has been encoded */
    struct buffer scratch;
    /* Borrowed. The queue that is sent first: the snapshot, and messages that may overtake
     * `changes`. It grows when writes force keys to be encoded early. */
    struct spill_queue *front;
    /* Borrowed. The writes since the snapshot began; sent when the snapshot is complete. */
    struct spill_queue *changes;
    /* The database last selected in the queues `front` and `changes`, respectively; -1: none. */
    int64_t front_db, changes_db;
    struct sink *packer;   /* owned; the stream's compressor, or NULL if it is sent uncompressed */
    struct sink sink;      /* a sink that appends the stream's bytes to the output `to` */
    struct output *to;     /* the connection's output; borrowed during slot_stream_send */
    uint64_t changes_size; /* total bytes of the writes queued for the migration's target so far */
    uint64_t sent_size;
};

void slot_stream_init(struct slot_stream *stream, struct spill_queues *queues, bool is_packed);
void slot_stream_fini(struct slot_stream *stream);
/* Starts the snapshot of the migrating slots. Pass each later write in them to
 * slot_stream_change. */
void slot_stream_open(struct slot_stream *stream, struct keyspace *keyspace,
                      struct snapshot_iterator_options options);
/* Encodes about `bytes` more of the snapshot; returns how many keys that completed. */
uint64_t slot_stream_read(struct slot_stream *stream, size_t bytes);
void slot_stream_change(struct slot_stream *stream, int32_t db, struct bytes command);
/* Queues a control message of a slot migration, normally behind all queued writes. While writes are
 * held back until the snapshot ends, the message goes ahead of them. */
void slot_stream_add_message(struct slot_stream *stream, struct bytes command);
/* Moves up to `bytes` bytes of the slot migration's queued stream to the output `to`. */
void slot_stream_send(struct slot_stream *stream, struct output *to, size_t bytes);
/* Whether slot_stream_send has bytes to move, without waiting for the disk. */
bool slot_stream_can_send(const struct slot_stream *stream);
/* The bytes that have not been sent, and those of them that are on disk. */
uint64_t slot_stream_waiting(const struct slot_stream *stream);
uint64_t slot_stream_spilled(const struct slot_stream *stream);

#endif
