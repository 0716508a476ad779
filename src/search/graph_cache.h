/* The cache file: the graphs of all indexes, so that a restart does not build them again.
 *
 * Nothing depends on the file. A vector takes a node only if the digests of their bytes are equal,
 * and every distance in a reply is measured on the vector itself. No graph may change while a
 * reader or writer exists, except by the loss of its index: see GRAPHS_HOLD. */
#ifndef EIR_SEARCH_GRAPH_CACHE_H
#define EIR_SEARCH_GRAPH_CACHE_H

#include "base/disk.h"
#include "search/catalog.h"

/* ---- Writing ---- */

struct graph_cache_writer;

/* NULL: the catalog has no graph. */
struct graph_cache_writer *graph_cache_writer_create(const struct search_catalog *catalog);
void graph_cache_writer_destroy(struct graph_cache_writer *writer); /* NULL is allowed */
/* Appends the next piece of the file, of about 128 KB. False: the file is complete without one. */
bool graph_cache_write(struct graph_cache_writer *writer, const struct search_catalog *catalog,
                       struct buffer *into);

/* ---- Reading ---- */

struct graph_cache_reader;

/* It looks for the graphs of the indexes that were made or filled anew since catalog_generation
 * was `generation`. NULL: none of them is likely to have one. */
struct graph_cache_reader *graph_cache_reader_create(const struct search_catalog *catalog,
                                                     uint64_t generation);
/* These two may run on any thread. */
void graph_cache_reader_destroy(void *reader);
/* Takes about a millisecond, and adds what it has read to `*size`. False: the reading has ended.
 * `*err` then tells whether the file was damaged or unreadable. */
bool graph_cache_read(struct graph_cache_reader *reader, struct file *file, uint64_t *size,
                      enum err *err);
/* Gives the complete graphs to their indexes, and returns the number of their nodes. */
uint64_t graph_cache_deliver(struct graph_cache_reader *reader, struct search_catalog *catalog);

#endif
