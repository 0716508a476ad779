/* What a type of value tells value.c about itself: one row. */
#ifndef EIR_TYPES_VALUE_KIND_H
#define EIR_TYPES_VALUE_KIND_H

#include "base/table.h"
#include "base/units.h"
#include "types/module_type.h"
#include "types/value_reader.h"

struct vacate;

/* The functions of value.h, with the type known. */
struct value_kind {
    const char *name;
    enum module_type (*module_type)(const void *value); /* NULL: every server has the type */
    void (*destroy)(void *value);
    void *(*copy)(const void *value);
    size_t (*memory)(const void *value, size_t samples);
    size_t (*free_effort)(const void *value);
    const char *(*encoding)(const void *value);
    const struct table *(*table)(const void *value); /* NULL: no form of it has one */
    struct value_reader *(*reader_open)(void *value);
    void (*reader_close)(struct value_reader *reader);
    void *(*vacate)(void *value, struct vacate *vacate);
};

extern const struct value_kind bloom_value_kind;
extern const struct value_kind list_kind;
extern const struct value_kind set_kind;
extern const struct value_kind hash_kind;
extern const struct value_kind json_kind;
extern const struct value_kind string_kind;
extern const struct value_kind zset_kind;

#endif
