/* The hash templates of Redis 8.10: lists of field names that many hashes share. Eir reads such
 * hashes as ordinary ones, and never writes a template. */
#ifndef EIR_PERSIST_RDB_TEMPLATE_H
#define EIR_PERSIST_RDB_TEMPLATE_H

#include "persist/internal.h"

/* A list of field names. It refers to a buffer that holds them as listpack elements. */
struct rdb_template {
    struct stream_id id; /* `ms` is the id in the snapshot; an id_map needs this type */
    size_t start;        /* the offset of the first name in the buffer */
    size_t last;         /* the offset of the last name, to which the next one is compared */
    uint64_t count;
    uint64_t name_bytes; /* the total size of the names */
    bool is_unsorted;    /* a name is repeated or out of order */
};

/* The templates of one snapshot. */
struct rdb_templates {
    struct id_map by_id; /* of struct rdb_template */
    struct buffer names;
    struct rdb_template open; /* the template whose record is being read */
    uint64_t names_left;      /* the names that this record still has */
    uint64_t copied_bytes;    /* the total size of the names that hashes have taken */
    uint64_t file_bytes;      /* how much of the snapshot precedes the value at hand */
};

void rdb_templates_init(struct rdb_templates *templates);
void rdb_templates_fini(struct rdb_templates *templates);
size_t rdb_templates_memory(const struct rdb_templates *templates);

/* Reads the start of a template's record, which follows its opcode. */
enum rdb_token rdb_templates_begin(struct rdb_templates *templates, struct rdb_cursor *cursor);
/* Reads one name of that record. The record has ended when `names_left` is 0. */
enum rdb_token rdb_templates_step(struct rdb_templates *templates, struct rdb_cursor *cursor,
                                  struct buffer *room);

/* The steps for Redis's types 29 to 32, in this order. They honour `decoder->is_skipping`. */
enum rdb_token rdb_template_inline_listpack_step(struct rdb_decoder *decoder,
                                                 struct rdb_cursor *cursor);
enum rdb_token rdb_template_listpack_step(struct rdb_decoder *decoder, struct rdb_cursor *cursor);
enum rdb_token rdb_template_inline_array_step(struct rdb_decoder *decoder,
                                              struct rdb_cursor *cursor);
enum rdb_token rdb_template_array_step(struct rdb_decoder *decoder, struct rdb_cursor *cursor);

#endif
