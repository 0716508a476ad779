/* What only Redis 7.4 and 8 understand in a configuration: options, values and modules.
 *
 * This is consulted at startup only. CONFIG GET and SET know none of it, as in Valkey, and
 * CONFIG REWRITE keeps the lines of these options as it keeps comments. */
#ifndef EIR_CONFIG_REDIS_H
#define EIR_CONFIG_REDIS_H

#include "config/config.h"

/* NULL if Redis has no such option either. The row has no field, and `unused` is set. */
const struct config_row *config_redis_row_find(struct bytes name);
/* Checks the value for such a row and discards it. On false, `reason` says what was expected. */
bool config_redis_value_check(const struct config_row *row, const struct bytes *words, size_t count,
                              struct buffer *reason);

/* What becomes of a value that only Redis has, for an option that Eir has too. */
struct config_translation {
    struct buffer value;   /* to be read in its place */
    struct buffer unused;  /* why a part of it has no effect; or empty */
    struct buffer refusal; /* why the server must not start with it; or empty */
};

/* False: the words are no such value, and there is nothing to give back. */
bool config_translation_init(struct config_translation *translation, const struct config_row *row,
                             const struct bytes *words, size_t count);
void config_translation_fini(struct config_translation *translation);

/* Why `loadmodule` of this file may be ignored; NULL if it must not be. */
const char *config_redis_module_unused(struct bytes path);

#endif
