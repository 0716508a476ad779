/* Paths: JSONPath, which begins with `$`, and the legacy syntax, which has the same steps.
 *
 * A compiled path also says how release 0.4 and valkey-json read it, since either may be at the
 * other end of a replication link. */
#ifndef EIR_TYPES_JSON_PATH_H
#define EIR_TYPES_JSON_PATH_H

#include "types/json/text.h"

#define JSON_PATH_SIZE_MAX     (128 * KIB)
#define JSON_PATH_DESCENTS_MAX 20
#define JSON_PATH_DEPTH_MAX    200 /* the deepest nesting of parentheses and filters */
/* The most steps in a plain JSON path, one that every server reads alike. This is far below the 200
 * levels of recursion that valkey-json allows. */
#define JSON_PLAIN_STEPS_MAX 32

/* A range of consecutive items in one of the arrays that hold a parsed JSON path. */
struct json_range {
    uint32_t first;
    uint32_t count;
};

/* One choice in a JSON path: a member's name or an array index. */
struct json_selector {
    /* A member's name as a canonical string in the path's `texts`; empty for an array index. */
    struct json_range name;
    int64_t index;
};

enum json_step_kind {
    STEP_CHILDREN,
    STEP_WILDCARD,
    STEP_SLICE,
    STEP_FILTER,
    STEP_SELF, /* selects the value itself, for a path that ends in `..` */
};

struct json_step {
    enum json_step_kind kind;
    bool descends;     /* the step follows `..`, so it applies at every depth */
    bool has_wildcard; /* the filter follows a wildcard: `[*][?(...)]` counts as one step */
    uint32_t test; /* for STEP_FILTER: the index of the filter's condition among the path's tests */
    struct json_range selectors; /* the names or indexes that STEP_CHILDREN selects */
    int64_t start, end, stride;  /* for STEP_SLICE: the array slice [start:end:stride] */
};

enum json_test_kind {
    TEST_ANY,     /* `||`: at least one test passes in the chain that starts at index `inner` */
    TEST_ALL,     /* `&&`: all tests pass in the chain that starts at index `inner` */
    TEST_EXISTS,  /* passes if the filter's operand exists in the document */
    TEST_ELEMENT, /* some element of the filter's operand passes the test `inner` */
    /* Compares the filter's operand with a literal (`constant`) or, if there is none, with another
     * value of the document (`root`). */
    TEST_COMPARE,
};

enum json_order { ORDER_LESS = 1, ORDER_EQUAL = 2, ORDER_GREATER = 4 };

#define JSON_NO_TEST UINT32_MAX

struct json_test {
    enum json_test_kind kind;
    uint32_t inner;
    uint32_t next;   /* the next test in a chain of `||` or `&&` */
    unsigned orders; /* the comparison results that satisfy this filter test: enum json_order */
    /* The path that a JSONPath filter tests: the names and indexes after its `@`. Adjacent tests
     * with equal paths share one copy. */
    struct json_range operand;
    /* If the filter compares with another value of the document, as in `@.a == $.b`: the names and
     * indexes after the `$`. */
    struct json_range root;
    /* Where the literal that a JSON path filter compares with is stored in the path's `texts`
     * buffer. */
    struct json_range constant;
};

struct json_path {
    bool is_legacy;
    bool is_root; /* the path is `$` or `.`; only these paths can create or delete the key */
    /* The path is the root, or a few steps of one name or index each, such as $.a[0]. Every server
     * interprets such a path in the same way. */
    bool is_plain;
    bool is_new;     /* Eir 0.4 rejects this JSON path, or interprets it differently */
    bool is_unclear; /* valkey-json may execute a write at this JSON path differently from Eir */
    unsigned descent_count;
    struct buffer steps;
    struct buffer selectors;
    struct buffer tests;
    struct buffer texts;
};

#define JSON_PATH_ROOT { .is_root = true, .is_plain = true }

enum json_syntax {
    JSON_SYNTAX_CURRENT,
    /* The JSONPath syntax of Eir 0.4, which reads `[*].[?(...)]` as `[*][?(...)]`. */
    JSON_SYNTAX_RELEASE_4,
};

/* Compiles a JSON path. The caller must call json_path_fini even after a fault. */
enum json_fault json_path_init(struct json_path *path, struct bytes text, enum json_syntax syntax);
void json_path_fini(struct json_path *path);

/* Whether valkey-json may write to the wrong place if a path leads through a member with this name,
 * a canonical JSON string. valkey-json treats `/` and `~` in a name as a JSON Pointer does. */
bool json_name_is_misread(struct bytes name);
/* Whether valkey-json reads a member's name correctly, and the name needs no escape. */
bool json_name_is_plain(struct bytes name);

static inline bool json_path_is_legacy(struct bytes text)
{
    return text.size == 0 || text.data[0] != '$';
}

static inline bool json_path_is_root(struct bytes text)
{
    return text.size == 1 && (text.data[0] == '$' || text.data[0] == '.');
}

#endif
