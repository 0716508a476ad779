/* Reads fvecs and ivecs files. The records stay in memory as they are in the file. */
#include "tools/benchmark/vector_file.h"

#include "base/ensure.h"
#include "base/memory.h"

static size_t record_size(const struct vector_file *file)
{
    return (1 + file->dimension) * sizeof(uint32_t);
}

static uint32_t *record_at(const struct vector_file *file, size_t index)
{
    ensure(index < file->count);
    return (void *)(file->records + index * record_size(file));
}

static enum err read_start(struct file *file, char *into, size_t size)
{
    for (size_t done = 0, got; done < size; done += got) {
        enum err err = file_read(file, done, into + done, size - done, &got);
        if (err) return err;
        if (got == 0) return ERR_TRUNCATED;
    }
    return ERR_NONE;
}

static enum err read_records(struct file *file, size_t count_max, size_t size_max,
                             struct vector_file *into)
{
    uint32_t dimension = 0;
    uint64_t size = 0;
    enum err err = read_start(file, (char *)&dimension, sizeof(dimension));
    if (!err) err = file_size(file, &size);
    if (err) return err;
    if (dimension == 0 || dimension > VECTOR_FILE_DIMENSION_MAX) return ERR_MALFORMED;
    into->dimension = dimension;
    if (size == 0 || size % record_size(into) != 0) return ERR_TRUNCATED;
    uint64_t count = MIN(count_max, size / record_size(into));
    if (count > size_max / record_size(into)) return ERR_TOO_LARGE;

    into->count = count;
    into->records = memory_alloc(count * record_size(into));
    err = read_start(file, into->records, count * record_size(into));
    for (size_t i = 0; !err && i < count; i++)
        if (*record_at(into, i) != dimension) err = ERR_MALFORMED;
    return err;
}

enum err vector_file_read(struct disk *disk, const char *name, size_t count_max, size_t size_max,
                          struct vector_file *into)
{
    ensure(count_max > 0);
    *into = (struct vector_file){ 0 };
    struct file *file;
    enum err err = disk_open(disk, name, DISK_READ, &file);
    if (err) return err;
    err = read_records(file, count_max, size_max, into);
    file_close(file);
    return err;
}

void vector_file_init(struct vector_file *file, size_t count, size_t dimension)
{
    *file = (struct vector_file){ .count = count, .dimension = dimension };
    file->records = memory_alloc_zero(count * record_size(file));
    for (size_t i = 0; i < count; i++) *record_at(file, i) = (uint32_t)dimension;
}

void vector_file_fini(struct vector_file *file)
{
    memory_free(file->records);
    *file = (struct vector_file){ 0 };
}

struct bytes vector_file_bytes(const struct vector_file *file)
{
    return bytes_of(file->records, file->count * record_size(file));
}

void *vector_file_at(const struct vector_file *file, size_t index)
{
    return record_at(file, index) + 1;
}
