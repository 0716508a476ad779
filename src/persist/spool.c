/* The spool, which buffers a byte stream in memory and in files for replicas that read at different
 * speeds. A full or read-only disk must not make it fail, because that is when a replica is needed
 * most. It then keeps the bytes in memory, up to its limit.
 *
 * A file is freed only as a whole. With a single file, a reader that is a tenth faster than the
 * writer would need room for ten times its lag. So a new file begins when the last one has a
 * quarter of the bytes on disk, which makes about twenty files for 8 GB. */
#include "persist/spool.h"

#include "base/ensure.h"
#include "base/memory.h"

#define FILE_SHARE      4
#define FILE_WRITES_MIN 8 /* a file takes at least this many writes of the usual size */

struct spool_file {
    struct list_link link;
    struct file *file;   /* owned */
    uint64_t start, end; /* the positions of its bytes in the stream */
};

static uint64_t in_files(const struct spool *spool)
{
    return spool->memory_start - spool->file_start;
}

static enum err file_add(struct spool *spool)
{
    const struct spool_options *options = &spool->options;
    struct file *file = NULL;
    enum err err = disk_open(options->disk, options->name, DISK_CREATE, &file);
    if (err) return err;
    err = disk_remove(options->disk, options->name);
    if (err) {
        file_close(file);
        return err;
    }
    struct spool_file *added = memory_alloc(sizeof(*added));
    *added = (struct spool_file){ .file = file,
                                  .start = spool->memory_start,
                                  .end = spool->memory_start };
    list_append(&spool->files, &added->link);
    return ERR_NONE;
}

static void file_free(struct spool *spool, struct spool_file *file)
{
    ensure(*spool->options.disk_used >= file->end - file->start);
    *spool->options.disk_used -= file->end - file->start;
    spool->file_start = file->end;
    file_close(file->file);
    list_remove(&file->link);
    memory_free(file);
}

static struct spool_file *last_file(const struct spool *spool)
{
    ensure(!list_is_empty(&spool->files));
    return CONTAINER_OF(spool->files.head.previous, struct spool_file, link);
}

static bool needs_new_file(const struct spool *spool)
{
    if (list_is_empty(&spool->files)) return true;
    uint64_t size = last_file(spool)->end - last_file(spool)->start;
    return size >= MAX(in_files(spool) / FILE_SHARE, FILE_WRITES_MIN * spool->options.memory_usual);
}

/* Moves the spool's bytes from memory to a file. A failed write may leave partial data in the
 * file. That is harmless: they are never read, and the file is not appended to again. */
static enum err spill(struct spool *spool)
{
    const struct spool_options *options = &spool->options;
    uint64_t size = spool->memory.size, used = *options->disk_used + size;
    if (used > options->disk_max) return ERR_TOO_LARGE;
    /* Spools leave as much room as they take, because a full disk stops the AOF, and so writes. */
    if (used + size > disk_room(options->disk, ".").free) return ERR_NO_SPACE;
    enum err err = needs_new_file(spool) ? file_add(spool) : ERR_NONE;
    /* Without a new file, as at the limit of descriptors, the last one grows. */
    if (list_is_empty(&spool->files)) return err;
    err = file_append(last_file(spool)->file, buffer_bytes(&spool->memory));
    /* The system's limit on a file's size must not be taken for that of the spool. */
    if (err) return err == ERR_TOO_LARGE ? ERR_NO_SPACE : err;
    *options->disk_used = used;
    spool->spilled += size;
    last_file(spool)->end = spool->memory_start = spool->end;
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
    list_init(&spool->files);
}

void spool_fini(struct spool *spool)
{
    LIST_EACH(&spool->files, struct spool_file, file, link) file_free(spool, file);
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
    const struct spool_file *file = LIST_FIRST(&spool->files, struct spool_file, link);
    while (file->end <= at) file = CONTAINER_OF(file->link.next, struct spool_file, link);
    size = MIN(size, file->end - at);
    size_t got = 0;
    char *room = buffer_reserve(into, size);
    enum err err = file_read(file->file, at - file->start, room, size, &got);
    into->size += got;
    return !err && got == 0 ? ERR_TRUNCATED : err;
}

void spool_release(struct spool *spool, uint64_t at)
{
    ensure(at <= spool->end);
    /* If writing had failed, allow another try once all files are read, unless the disk accepted no
     * data at all. */
    if (at >= spool->memory_start && in_files(spool) > 0) spool->refusal = ERR_NONE;
    LIST_EACH(&spool->files, struct spool_file, file, link)
    {
        if (file->end <= at) file_free(spool, file);
    }
    if (at < spool->memory_start) return;
    size_t taken = at - spool->memory_start;
    /* Drop the bytes already read only when they fill half the buffer, so that each byte is moved
     * once on average. */
    if (taken > 0 && taken >= spool->memory.size / 2) {
        buffer_consume(&spool->memory, taken);
        spool->memory_start = at;
    }
    spool->file_start = spool->memory_start;
}
