/* Glob patterns. One place to go back to is enough: when the text after a star fails, only the
 * last star can help, so a match costs at most pattern x text steps. */
#include "base/glob.h"

static inline unsigned char fold(char c, bool nocase)
{
    unsigned char byte = (unsigned char)c;
    return nocase && byte >= 'A' && byte <= 'Z' ? (unsigned char)(byte | 0x20) : byte;
}

/* Does the class that starts behind `[` at `*at` hold `c`? Moves `*at` behind the class; one that
 * is not closed ends with the pattern. */
static bool class_holds(struct bytes pattern, size_t *at, unsigned char c, bool nocase)
{
    size_t i = *at;
    bool negated = i < pattern.size && pattern.data[i] == '^';
    if (negated) i++;
    bool holds = false;
    while (i < pattern.size && pattern.data[i] != ']') {
        if (pattern.data[i] == '\\' && i + 1 < pattern.size) {
            if (fold(pattern.data[i + 1], nocase) == c) holds = true;
            i += 2;
        } else if (i + 2 < pattern.size && pattern.data[i + 1] == '-') {
            unsigned char low = fold(pattern.data[i], nocase);
            unsigned char high = fold(pattern.data[i + 2], nocase);
            if (low > high) {
                unsigned char swap = low;
                low = high;
                high = swap;
            }
            if (c >= low && c <= high) holds = true;
            i += 3;
        } else {
            if (fold(pattern.data[i], nocase) == c) holds = true;
            i++;
        }
    }
    *at = i < pattern.size ? i + 1 : i;
    return holds != negated;
}

/* Does the pattern's element at `*at`, which is no star, match `c`? Moves behind it. */
static inline bool element_matches(struct bytes pattern, size_t *at, char c, bool nocase)
{
    char element = pattern.data[(*at)++];
    if (element == '?') return true;
    if (element == '[') return class_holds(pattern, at, fold(c, nocase), nocase);
    if (element == '\\' && *at < pattern.size) element = pattern.data[(*at)++];
    return fold(element, nocase) == fold(c, nocase);
}

static inline bool is_literal(char element)
{
    return element != '*' && element != '?' && element != '[' && element != '\\';
}

/* The first place from `t` on at which a match that begins with this element can start. */
static inline size_t next_start(char element, struct bytes text, size_t t, bool nocase)
{
    if (!is_literal(element)) return t;
    while (t < text.size && fold(text.data[t], nocase) != fold(element, nocase)) t++;
    return t;
}

/* Inlined, so that each caller gets a loop without the test of `nocase`. */
__attribute__((always_inline)) static inline bool matches(struct bytes pattern, struct bytes text,
                                                          bool nocase)
{
    /* As in Valkey, stars do not match the empty text. KEYS and SCAN know "*" themselves. */
    if (text.size == 0) return pattern.size == 0;
    size_t p = 0;
    size_t common = MIN(pattern.size, text.size);
    while (p < common && pattern.data[p] == text.data[p] && is_literal(text.data[p])) p++;
    size_t t = p;
    size_t star_p = SIZE_MAX; /* behind the last star; and where its run of text ends for now */
    size_t star_t = 0;

    while (t < text.size) {
        if (p < pattern.size && pattern.data[p] == '*') {
            star_p = ++p;
            star_t = t;
            if (p == pattern.size) return true;
            continue;
        }
        if (p < pattern.size && element_matches(pattern, &p, text.data[t], nocase)) {
            t++;
            continue;
        }
        if (star_p == SIZE_MAX) return false;
        p = star_p;
        t = star_t = next_start(pattern.data[p], text, star_t + 1, nocase);
    }
    while (p < pattern.size && pattern.data[p] == '*') p++;
    return p == pattern.size;
}

bool glob_matches(struct bytes pattern, struct bytes text)
{
    return matches(pattern, text, false);
}

bool glob_matches_nocase(struct bytes pattern, struct bytes text)
{
    return matches(pattern, text, true);
}

bool glob_covers_prefix(struct bytes pattern, struct bytes prefix)
{
    bool ends_in_star = false; /* and not in an escaped one, or one of a class */
    bool has_only_stars = true;
    for (size_t at = 0; at < pattern.size;) {
        ends_in_star = pattern.data[at] == '*';
        has_only_stars &= ends_in_star;
        (void)element_matches(pattern, &at, 0, false);
    }
    return ends_in_star && (has_only_stars || glob_matches(pattern, prefix));
}
