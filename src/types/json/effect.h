/* The effect of a plan as simple writes, each with a path to a single place, made only of member
 * names and array indexes.
 *
 * A replica gets these writes in place of a command that it might interpret differently from its
 * primary. */
#ifndef EIR_TYPES_JSON_EFFECT_H
#define EIR_TYPES_JSON_EFFECT_H

#include "types/json/plan.h"

struct json_write {
    const char *command;   /* the command's name, such as "json.set" */
    struct bytes words[3]; /* the arguments after the key, beginning with the path */
    uint32_t word_count;
};

struct json_effect_sink {
    bool is_for_module; /* the generated commands must also work in the module valkey-json */
    size_t key_size;    /* the length of the key, which adds to the size of each write */
    void (*take)(void *context, const struct json_write *write);
    void *context;
};

/* Gives the sink simple writes that have the effect of a checked, not yet applied plan. Together
 * they are not much larger than the smallest value that will hold all changes. Returns their
 * approximate size in the replication stream. */
size_t json_plan_effect(const struct json_plan *plan, const struct json_document *document,
                        const struct json_effect_sink *sink);

/* Whether valkey-json may misread a name on the way down from `outer` to any of these values, which
 * are in the order of the text. */
bool json_has_misread_name(const struct json_value *outer, const struct json_value *values,
                           size_t count);

#endif
