/* The modules whose commands are built in. Client libraries and tools look for them in HELLO,
 * MODULE LIST and INFO. */
#ifndef EIR_ENGINE_MODULES_H
#define EIR_ENGINE_MODULES_H

#include "base/units.h"

struct keyspace;

struct engine_module {
    const char *name;
    int version;
    uint32_t category;  /* enum acl_category: that of all its commands */
    bool is_upper_case; /* how its errors name a command */
};

#define ENGINE_MODULE_COUNT 3

/* The keyspace's rules say which of the two Bloom modules Eir shows itself as. */
const struct engine_module *engine_module_at(const struct keyspace *keyspace, size_t index);
/* The module of a command with these ACL categories, or NULL. */
const struct engine_module *engine_module_of(const struct keyspace *keyspace, uint32_t categories);

#endif
