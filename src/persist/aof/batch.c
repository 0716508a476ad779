/* A batch of AOF records, stored as a list of pieces. Adjacent pieces are merged, so there is about
 * one per backlog block. */
#include "persist/aof/batch.h"

#include "base/ensure.h"

struct aof_batch *aof_batch_create(int64_t offset, int db)
{
    struct aof_batch *batch = memory_alloc_zero(sizeof(*batch));
    batch->since_ms = TIME_NEVER;
    batch->offset_before = batch->offset = offset;
    batch->db_before = db;
    return batch;
}

void aof_batch_destroy(struct aof_batch *batch)
{
    if (batch == NULL) return;
    for (size_t i = 0; i < batch->count; i++)
        if (batch->pieces[i].shared != NULL) shared_drop(batch->pieces[i].shared);
    memory_free(batch->pieces);
    buffer_fini(&batch->own);
    memory_free(batch);
}

static void piece_add(struct aof_batch *batch, struct aof_piece piece)
{
    if (batch->count == batch->capacity) {
        batch->capacity = MAX(2, batch->capacity * 2);
        batch->pieces = memory_realloc(batch->pieces, batch->capacity * sizeof(piece));
    }
    ensure(batch->pieces != NULL);
    batch->pieces[batch->count++] = piece;
}

static void piece_extend(struct aof_batch *batch, size_t size)
{
    ensure(batch->count > 0);
    batch->pieces[batch->count - 1].size += size;
    batch->size += size;
}

void aof_batch_refer(struct aof_batch *batch, struct shared *shared, struct bytes bytes)
{
    ensure(shared != NULL);
    const struct aof_piece *last = batch->count > 0 ? &batch->pieces[batch->count - 1] : NULL;
    if (last == NULL || last->shared != shared || last->data + last->size != bytes.data) {
        shared_hold(shared);
        piece_add(batch, (struct aof_piece){ .shared = shared, .data = bytes.data });
    }
    piece_extend(batch, bytes.size);
}

void aof_batch_copy(struct aof_batch *batch, struct bytes bytes)
{
    if (batch->count == 0 || batch->pieces[batch->count - 1].shared != NULL)
        piece_add(batch, (struct aof_piece){ .own_at = batch->own.size });
    buffer_append(&batch->own, bytes);
    piece_extend(batch, bytes.size);
}

/* Merges the AOF batch `next` into `batch` if possible. The merged batch records only one starting
 * replication offset, so `next` must start at exactly that offset plus the size of `batch`. */
bool aof_batch_absorb(struct aof_batch *batch, struct aof_batch *next)
{
    ensure(!batch->begins_file && !next->begins_file);
    bool is_in_step = batch->own.size == 0 && batch->size > 0 &&
                      batch->offset_before + (int64_t)batch->size == next->offset_before;
    if (!is_in_step || memcmp(batch->id, next->id, AOF_ID_SIZE) != 0) return false;
    if (!data_epoch_equal(&batch->epoch, &next->epoch)) return false;
    if (batch->is_of_redis != next->is_of_redis) return false;
    if (strcmp(batch->heartbeat, next->heartbeat) != 0) return false;
    for (size_t i = 0; i < next->count; i++) {
        if (next->pieces[i].shared != NULL)
            aof_batch_refer(batch, next->pieces[i].shared, aof_batch_piece(next, i));
        else
            aof_batch_copy(batch, aof_batch_piece(next, i));
    }
    batch->offset = next->offset;
    batch->writes = next->writes;
    aof_batch_destroy(next);
    return true;
}

struct bytes aof_batch_piece(const struct aof_batch *batch, size_t index)
{
    ensure(index < batch->count);
    const struct aof_piece *piece = &batch->pieces[index];
    return bytes_of(piece->shared != NULL ? piece->data : batch->own.data + piece->own_at,
                    piece->size);
}
