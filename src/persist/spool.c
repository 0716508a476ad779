/* The spool, which buffers a byte stream in memory and in a file for replicas that read at
 * different speeds. A full or read-only disk must not make it fail, because that is when a replica
 * is needed most. It then keeps the bytes in memory, up to its limit. */
#include "persist/spool.h"

#include "base/ensure.h"
#include "base/memory.h"

static uint64_t in_file(const struct spool *spool)
{
    return spool->memory_start - spool->file_start;
}

static enum err file_begin(struct spool *spool)
{
    const struct spool_options *options = &spool->options;
    enum err err = disk_open(options->disk, options->name, DISK_CREATE, &spool->file);
    return err ? err : disk_remove(options->disk, options->name);
}

/* Moves the spool's bytes from memory to its file. A failed write may leave partial data in the
 * file. That is harmless: they are never read, and the file is not appended to again. */
static enum err spill(struct spool *spool)
{
    if (in_file(spool) + spool->memory.size > spool->options.file_max) return ERR_TOO_LARGE;
    enum err err = spool->file == NULL ? file_begin(spool) : ERR_NONE;
    if (!err) err = file_append(spool->file, buffer_bytes(&spool->memory));
    if (err) return err;
    spool->spilled += spool->memory.size;
    spool->memory_start = spool->end;
    buffer_clear(&spool->memory);
    return ERR_NONE;
}

static enum err spool_write(struct sink *sink, struct bytes bytes)
{
    struct spool *spool = CONTAINER_OF(sink, struct spool, sink);
    bool is_over = spool->memory.size + bytes.size > spool->options.memory_usual;
    if (is_over && !spool->refusal) spool->refusal = spill(spool);
    if (spool->memory.size + bytes.size > spool->options.memory_max) return ERR_TOO_LARGE;
    /* Snapshot buffers must not cause evictions, and another thread may be evicting right now. So
     * declare the buffer's memory as snapshot memory before it grows, counting both the old and the
     * new block. */
    size_t size = spool->memory.size + bytes.size;
    if (size > spool->memory.capacity)
        memory_waits_now(MEMORY_SNAPSHOTS, &spool->memory_reported, 3 * size);
    buffer_append(&spool->memory, bytes);
    spool->end += bytes.size;
    memory_waits_now(MEMORY_SNAPSHOTS, &spool->memory_reported, spool->memory.capacity);
    return ERR_NONE;
}

void spool_init(struct spool *spool, const struct spool_options *options)
{
    *spool = (struct spool){ .sink = { .write = spool_write }, .options = *options };
}

void spool_fini(struct spool *spool)
{
    file_close(spool->file);
    spool->file = NULL;
    buffer_fini(&spool->memory);
    memory_waits_now(MEMORY_SNAPSHOTS, &spool->memory_reported, 0);
}

enum err spool_read(struct spool *spool, uint64_t at, size_t size, struct buffer *into)
{
    ensure(at >= spool->file_start);
    ensure(at <= spool->end);
    if (at == spool->end) return ERR_NONE;
    if (at >= spool->memory_start) {
        const char *data = spool->memory.data + (at - spool->memory_start);
        buffer_append(into, bytes_of(data, MIN(size, spool->end - at)));
        return ERR_NONE;
    }
    size = MIN(size, spool->memory_start - at);
    size_t got = 0;
    char *room = buffer_reserve(into, size);
    enum err err = file_read(spool->file, at - spool->file_start, room, size, &got);
    into->size += got;
    return !err && got == 0 ? ERR_TRUNCATED : err;
}

void spool_release(struct spool *spool, uint64_t at)
{
    ensure(at <= spool->end);
    if (at < spool->memory_start) return;
    /* The spool's file has been read to its end. If writing to it had failed, allow another try
     * with a new file, unless the old file accepted no data at all. */
    if (in_file(spool) > 0) spool->refusal = ERR_NONE;
    file_close(spool->file);
    spool->file = NULL;
    size_t taken = at - spool->memory_start;
    /* Drop the bytes already read only when they fill half the buffer, so that each byte is moved
     * once on average. */
    if (taken > 0 && taken >= spool->memory.size / 2) {
        buffer_consume(&spool->memory, taken);
        spool->memory_start = at;
    }
    spool->file_start = spool->memory_start;
}
