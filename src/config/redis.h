/* What only Redis 7.4 and 8 understand in a configuration: options, values and modules.
 *
 * This is consulted at startup only. CONFIG GET and SET know none of it, as in Valkey, and
 * CONFIG REWRITE keeps the lines of these options as it keeps comments. */
#ifndef EIR_CONFIG_REDIS_H
#define EIR_CONFIG_REDIS_H

#include "config/config.h"

/* Finds an option that only Redis has, or returns NULL. The row has no field, and `unused` is
 * set. With CONFIG_NEVER, any value but `preset` must stop the start. */
const struct config_row *config_redis_row_find(struct bytes name);
/* Checks the value of an option that only Redis has, and discards it. On false, `reason` says what
 * was expected. */
bool config_redis_value_check(const struct config_row *row, const struct bytes *words, size_t count,
                              struct buffer *reason);

/* The result of translating an option's value for Eir, when both servers have the option but only
 * Redis has that value. */
struct config_translation {
    struct buffer value;   /* the option value that Eir uses in place of Redis's value */
    struct buffer unused;  /* why Eir ignores a part of the option's value; empty if it does not */
    struct buffer refusal; /* why the option's value must stop the start; empty if it need not */
};

/* Translates an option value that only Redis has. Returns false if `words` are not such a value;
 * `translation` then holds nothing to free. */
bool config_translation_init(struct config_translation *translation, const struct config_row *row,
                             const struct bytes *words, size_t count);
void config_translation_fini(struct config_translation *translation);

/* Why `loadmodule` of this file may be ignored; NULL if it must not be. */
const char *config_redis_module_unused(struct bytes path);
bool config_is_redisearch(struct bytes path);
/* Which Bloom module the file is, if any. */
enum config_bloom_module config_bloom_module_of(struct bytes path);

#endif
