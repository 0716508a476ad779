/* Expresses the planned edits of a JSON document as simple writes. Each has a path to a single
 * place, made only of member names and array indexes.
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
    size_t key_size;    /* length of the document's key, counted in each generated command's size */
    void (*take)(void *context, const struct json_write *write);
    void *context;
};

/* Passes simple JSON write commands to `sink` that have the same effect as this plan of edits. The
 * plan must be checked, and not yet applied. Together the commands are not much larger than the
 * smallest JSON value that will contain all changes. Returns their approximate size in the
 * replication stream. */
size_t json_plan_effect(const struct json_plan *plan, const struct json_document *document,
                        const struct json_effect_sink *sink);

/* Whether valkey-json may misread a member name on the path from `outer` to any of `values`. The
 * values must be in document order. */
bool json_has_misread_name(const struct json_value *outer, const struct json_value *values,
                           size_t count);

#endif
