/* Evaluating a JSON path and comparing values, within a work limit that depends on the document's
 * size.
 *
 * The counted work depends only on the document's text, never on how that is cut into runs. */
#ifndef EIR_TYPES_JSON_SELECT_H
#define EIR_TYPES_JSON_SELECT_H

#include "types/json/document.h"
#include "types/json/path.h"

/* Part of the limit on the number of matches of a JSON path. The limit is this number plus the most
 * values that a document of the searched size could hold. */
#define JSON_EXTRA_MATCHES_MAX (256 * KIB)
/* The limit on the total size of all values that a JSON path matches, and so on the size of a
 * reply. */
#define JSON_SELECTED_SIZE_MAX (2 * JSON_SIZE_MAX)

struct json_values {
    struct json_value *items; /* owned; an array of `count` JSON values */
    size_t count;
    size_t capacity;
};

enum json_purpose {
    JSON_TO_READ,
    JSON_TO_WRITE, /* the JSON path is evaluated for a write, so no value is matched twice */
    /* The path is evaluated for a write that may add a member to JSON objects. No value is matched
     * twice, and the objects that lack the member are collected in `parents`. */
    JSON_TO_ADD,
};

/* The values that paths have matched in a document. A zeroed struct is empty. */
struct json_selection {
    struct json_values matches;
    size_t size; /* the total size of the JSON text of all matches */
    /* Why a path that names a single place has found nothing there; otherwise JSON_OK. */
    enum json_fault miss;
    /* The objects in which the path's last step looked for a member and did not find it. */
    struct json_values parents;
    /* The name of the missing member in which the path ends; borrowed from the path. */
    struct bytes name;
    /* A step of the JSON path that follows a union such as `[a,b]` did not fit one of the selected
     * values, because of that value's type or length. */
    bool has_misfit_in_union;
    int64_t work; /* the units of work spent on evaluating the most recent JSON path */
};

#define JSON_ANY_WORK INT64_MAX

/* Evaluates `path` on the JSON document, and appends the matches to `selection`. */
enum json_fault json_select(const struct json_document *document, const struct json_path *path,
                            enum json_purpose purpose, int64_t work_max,
                            struct json_selection *selection);
void json_selection_fini(struct json_selection *selection);

/* Returns the work budget for documents of `size` bytes, in units of about 30 ns: a tenth of a
 * second, plus enough to read their text several times. */
int64_t json_work_allowed(size_t size);
/* Deep equality: 3 equals 3.0, and the order of members does not count. It subtracts its cost from
 * `*work`, and returns false when none is left. */
bool json_equal(const struct json_value *a, const struct json_value *b, int64_t *work);

#endif
