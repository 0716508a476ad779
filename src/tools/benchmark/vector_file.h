/* The fvecs and ivecs files of the public benchmarks for nearest neighbours. */
#ifndef EIR_TOOLS_BENCHMARK_VECTOR_FILE_H
#define EIR_TOOLS_BENCHMARK_VECTOR_FILE_H

#include "base/disk.h"

#define VECTOR_FILE_DIMENSION_MAX 32768

/* A file is a series of records: a dimension, and as many floats or integers. All have 32 bits,
 * and are little-endian like the machines that Eir runs on. */
struct vector_file {
    char *records; /* owned */
    size_t count, dimension;
};

/* Reads the first `count_max` records, or all if there are fewer. ERR_TOO_LARGE: they have more
 * than `size_max` bytes. Call vector_file_fini also after a failure. */
NODISCARD enum err vector_file_read(struct disk *disk, const char *name, size_t count_max,
                                    size_t size_max, struct vector_file *into);
/* Makes records whose elements are zero. */
void vector_file_init(struct vector_file *file, size_t count, size_t dimension);
void vector_file_fini(struct vector_file *file);

struct bytes vector_file_bytes(const struct vector_file *file);
/* Returns the elements of a record. */
void *vector_file_at(const struct vector_file *file, size_t index);

#endif
