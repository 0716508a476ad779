/* The rows of hashes in the table of value codecs. */
#ifndef EIR_PERSIST_RDB_HASH_H
#define EIR_PERSIST_RDB_HASH_H

#include "persist/internal.h"

enum rdb_token rdb_hash_step(struct rdb_decoder *decoder, struct rdb_cursor *cursor);
enum rdb_token rdb_hash_times_step(struct rdb_decoder *decoder, struct rdb_cursor *cursor);
enum rdb_token rdb_hash_listpack_step(struct rdb_decoder *decoder, struct rdb_cursor *cursor);
enum rdb_token rdb_hash_ziplist_step(struct rdb_decoder *decoder, struct rdb_cursor *cursor);
enum rdb_token rdb_hash_zipmap_step(struct rdb_decoder *decoder, struct rdb_cursor *cursor);
/* Redis's forms with field expiry: types 22 to 25, in this order. */
enum rdb_token rdb_hash_redis_absolute_step(struct rdb_decoder *decoder, struct rdb_cursor *cursor);
enum rdb_token rdb_hash_redis_triples_step(struct rdb_decoder *decoder, struct rdb_cursor *cursor);
enum rdb_token rdb_hash_redis_relative_step(struct rdb_decoder *decoder, struct rdb_cursor *cursor);
enum rdb_token rdb_hash_redis_hinted_step(struct rdb_decoder *decoder, struct rdb_cursor *cursor);

/* Adds one of the `decoder->left` fields to the hash that is being read. */
enum rdb_token rdb_hash_put_field(struct rdb_decoder *decoder, struct rdb_cursor *cursor,
                                  struct bytes field, struct bytes value, time_ms expiry_ms);

uint8_t rdb_hash_number(const struct entry *entry, const struct value_reader *reader);
bool rdb_hash_put(struct rdb_writer *writer, const struct entry *entry, struct rdb_walk *walk);

#endif
