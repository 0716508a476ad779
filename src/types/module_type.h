/* The built-in types that are modules in Valkey and Redis. Another server may lack any of them, so
 * each is tracked apart (node/repl/module_types.c). */
#ifndef EIR_TYPES_MODULE_TYPE_H
#define EIR_TYPES_MODULE_TYPE_H

#include "base/units.h"

enum module_type {
    MODULE_NONE, /* a type that every server has */
    MODULE_JSON,
    MODULE_REDIS_BLOOM,
    MODULE_VALKEY_BLOOM,
    MODULE_TYPE_COUNT
};

/* A set of module types is a mask of these bits. */
#define MODULE_BIT(type) (1u << (type))
#define MODULES_BLOOM    (MODULE_BIT(MODULE_REDIS_BLOOM) | MODULE_BIT(MODULE_VALKEY_BLOOM))

/* The values of one module type in this process. */
struct module_totals {
    uint64_t count;   /* includes deleted ones that are not yet freed */
    uint64_t created; /* since the process began */
};

struct module_totals module_totals_read(enum module_type type);

#endif
