/* The only way to change a document: plan, check, apply.
 *
 * A plan is a list of edits of the document's text. While it is made and checked the document is
 * only read, and applying it cannot fail. So a write that fails changes nothing. All edits refer to
 * the document as it was; one inside a value that another replaces or removes has no effect. */
#ifndef EIR_TYPES_JSON_PLAN_H
#define EIR_TYPES_JSON_PLAN_H

#include "types/json/document.h"

struct json_limits {
    unsigned depth_max;
    size_t size_max;
    bool allows_any_work;
};
#define JSON_LIMITS_WIDEST ((struct json_limits){ JSON_DEPTH_MAX, JSON_SIZE_MAX, true })

struct json_plan {
    struct json_limits limits;
    const struct hash_key *key; /* borrowed; the key of the hash function */
    struct buffer edits;
    struct buffer texts;         /* the JSON texts that edits insert, each stored once */
    const struct bytes *refused; /* borrowed: the value at which json_plan_parse has failed */
    unsigned depth; /* the greatest JSON nesting depth that any planned edit produces */
    size_t growth;  /* the most bytes by which the document grows; known once the plan is checked */
    bool is_checked;
};

/* The location of a piece of canonical JSON text in a plan's `texts` buffer. */
struct json_span {
    uint32_t start;
    uint32_t size;
    unsigned depth; /* the nesting depth of arrays and objects in this piece of JSON text */
};

void json_plan_init(struct json_plan *plan, struct json_limits limits, const struct hash_key *key);
void json_plan_fini(struct json_plan *plan);

/* Parses JSON values and stores them in the plan, with commas between them. */
enum json_fault json_plan_parse(struct json_plan *plan, const struct bytes *values, size_t count,
                                struct json_span *span);
/* Stores the canonical text of a scalar in the plan. */
struct json_span json_plan_keep(struct json_plan *plan, struct bytes scalar);
/* Stores the text `name:value` of an object's member in the plan. `name` is a canonical string. */
struct json_span json_plan_member(struct json_plan *plan, struct bytes name,
                                  struct json_span value);
/* Returns a text that the plan has stored. It is valid until the plan stores another text. */
struct bytes json_plan_text(const struct json_plan *plan, struct json_span span);

void json_plan_replace(struct json_plan *plan, const struct json_value *value,
                       struct json_span span);
/* Plans to append the content of the JSON string in `span` to a string of the document. */
void json_plan_extend(struct json_plan *plan, const struct json_value *string,
                      struct json_span span);
/* Plans to insert children before the child `before`, or at the end if that is NULL. An object must
 * not have members with their names yet. */
void json_plan_insert(struct json_plan *plan, const struct json_value *container,
                      const struct json_value *before, struct json_span children);
/* Plans to remove the children of one container from `first` to `last`, inclusive. */
void json_plan_remove(struct json_plan *plan, const struct json_value *first,
                      const struct json_value *last);

/* Returns a merge patch (RFC 7396) without its null members, as it is stored where there is no
 * value to merge it with. */
struct json_span json_patch_strip(struct json_plan *plan, struct json_span patch);
/* Plans to merge `patch` into each of the distinct `targets`, innermost first. Sorts `targets`. */
enum json_fault json_plan_merge(struct json_plan *plan, struct json_value *targets, size_t count,
                                struct json_span patch);

static inline bool json_plan_is_empty(const struct json_plan *plan)
{
    return plan->edits.size == 0;
}

/* Checks that the edited document would be within the limits. A document that does not grow always
 * passes the size limit. */
enum json_fault json_plan_check(struct json_plan *plan, const struct json_document *document);
/* Makes the checked plan that undoes `plan` once that is applied. `plan` must be checked, and may
 * only replace values and insert once at the end of each container. */
void json_plan_invert(const struct json_plan *plan, const struct json_document *document,
                      struct json_plan *inverse);
/* Returns a plan's list of edits. Only files of this directory may use it: see internal.h. */
struct json_edits json_plan_edits(const struct json_plan *plan);
/* Applies a checked plan, and clears its edits. The document may move in memory. */
void json_plan_apply(struct json_plan *plan, struct json_document **document);

#endif
