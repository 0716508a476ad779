/* Lua 5.1 patterns, compiled once and matched without recursion.
 *
 * Lua's own matcher recurses at each `?` and `*`. It cannot be interrupted, and `a*a*a*a*b` can run
 * practically for ever. This matcher keeps its choice points in an array, counts its steps, and
 * memoizes failures in long searches (match.c). Its results and errors are the same as Lua's. Like
 * Lua, it reports an error in the pattern only when matching reaches it: `string.match('x', 'y[')`
 * is nil. */
#ifndef EIR_SCRIPT_PATTERN_H
#define EIR_SCRIPT_PATTERN_H

#include "base/bytes.h"
#include "script/steps.h"

enum item_kind {
    ITEM_END,
    ITEM_BYTE,     /* a literal byte, which matches only itself */
    ITEM_ANY,      /* `.`, which matches any byte */
    ITEM_CLASS,    /* a character class, such as %a */
    ITEM_SET,      /* a character set, such as [^a-z%d] */
    ITEM_OPEN,     /* `(` in a Lua pattern, which starts a capture */
    ITEM_POSITION, /* `()` in a Lua pattern, which captures the current position in the string */
    ITEM_CLOSE,    /* `)` in a Lua pattern, which ends a capture */
    ITEM_BACK_REFERENCE, /* %1, the text of an earlier capture */
    ITEM_BALANCE,        /* %b(), text between balanced delimiters */
    ITEM_FRONTIER,       /* %f[a-z], a frontier: where a run of the set's characters begins */
    ITEM_TAIL,           /* a final `$`, which matches the end of the string */
    ITEM_ERROR,          /* stands for a syntax error at this place in the Lua pattern */
};

enum item_repeat {
    REPEAT_ONCE,
    REPEAT_OPTIONAL,
    REPEAT_MANY,
    REPEAT_SOME,
    REPEAT_FEW
}; /* in order: no suffix, then the pattern suffixes ? * + - */

struct pattern_item {
    uint8_t kind;
    uint8_t repeat;
    uint8_t byte;    /* the literal to match, the x of %bxy, or the digit of a back-reference */
    uint8_t other;   /* the y of %bxy; for a character class, whether it is negated */
    uint32_t number; /* the index of a [set] or of an error message, or a class's bitmask */
};

struct set {
    uint64_t bytes[4]; /* the characters in the pattern's [set]: one bit per byte value */
    uint32_t class; /* the character classes, as bits, so that `%w` needs no loop over 256 bytes */
    bool is_opposite;
};

struct capture {
    const char *start;
    ptrdiff_t size; /* the length of the captured text, or CAPTURE_OPEN or CAPTURE_POSITION */
};

#define CAPTURE_OPEN     (-1)
#define CAPTURE_POSITION (-2)

/* A choice point: an alternative not yet tried, or a capture to undo on backtracking. */
struct choice {
    const struct pattern_item *item;
    const char *at; /* where in the subject string the item's current match ends */
    union {
        const char *lowest;      /* for a repeated item: where its shortest allowed match ends */
        struct capture *capture; /* for a `)`: the capture to reopen on backtracking */
    };
};

struct pattern {
    const struct pattern_item *items;
    const struct set *sets;
    /* The stack of backtracking points, with room for as many as one match can need at a time. */
    struct choice *choices;
    size_t item_count;
    bool can_memoize; /* matching may be memoized: the pattern has no back-reference like %1 */
};

#define CAPTURES_MAX 32

/* A search for a pattern in a subject. */
struct pattern_match {
    const struct pattern *pattern;
    const char *start, *end; /* the string that is searched; it is zero-terminated */
    struct steps steps;
    size_t work; /* the pattern matcher's steps since it last found a match */
    /* A bit for each pair of pattern item and subject position that was already tried. The bitmap's
     * memory is held on the Lua stack, at index `slot`. */
    uint8_t *visited;
    int slot;
    int capture_count;
    struct capture captures[CAPTURES_MAX];
};

/* How many bytes pattern_read needs for this text. The text ends at the first zero byte. */
size_t pattern_size(const char *text);
/* Compiles the pattern into `memory`, which must not move. Never fails: a syntax error becomes an
 * ITEM_ERROR in the compiled pattern. */
struct pattern *pattern_read(const char *text, void *memory);

/* Whether the byte belongs to an ITEM_CLASS, or to a set. */
bool class_has(const struct pattern_item *item, uint8_t byte);
bool pattern_set_has(const struct set *set, uint8_t byte);
/* Raises the error of an ITEM_ERROR. */
void pattern_raise(lua_State *lua, const struct pattern_item *item);

/* Prepares the search for a pattern, which uses one slot of the Lua stack. */
void match_init(struct pattern_match *match, lua_State *lua, const struct pattern *pattern,
                struct bytes subject);
/* Returns the end of the match that starts exactly at `from`, or NULL. */
const char *match_at(struct pattern_match *match, const char *from);
/* Pushes a capture. If there are none, capture 0 is the whole match, from `start` to `end`. */
void match_push_capture(struct pattern_match *match, int index, const char *start, const char *end);
/* Pushes all captures and returns their number. If there are none, pushes the whole match, or
 * nothing if `start` is NULL. */
int match_push_captures(struct pattern_match *match, const char *start, const char *end);

#endif
