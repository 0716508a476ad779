/* Patterns and fuzzy terms, against their definitions, for all short texts. */
#include "search/query/term_match.h"

#define LENGTH_MAX 4

/* Two of the letters have several bytes, and begin with the same one. */
static const char *const letters[] = { "a", "\xc3\xa9", "\xc3\xa8", "*", "?" };
enum { STAR = 3, ANY };

struct spelling {
    int letters[LENGTH_MAX], count;
    char text[2 * LENGTH_MAX + 1];
};

/* Gives each text of `base` letters its own number, the shorter ones first. */
static bool spell(int number, int base, struct spelling *spelling)
{
    *spelling = (struct spelling){ 0 };
    for (size_t size = 0; number > 0; number = (number - 1) / base) {
        if (spelling->count == LENGTH_MAX) return false;
        const char *letter = letters[spelling->letters[spelling->count++] = (number - 1) % base];
        memcpy(spelling->text + size, letter, strlen(letter));
        size += strlen(letter);
    }
    return true;
}

static int distance(const struct spelling *a, int i, const struct spelling *b, int j)
{
    if (i == a->count || j == b->count) return a->count - i + b->count - j;
    int replaced = distance(a, i + 1, b, j + 1) + (a->letters[i] != b->letters[j]);
    int deleted = distance(a, i + 1, b, j) + 1, inserted = distance(a, i, b, j + 1) + 1;
    if (i + 1 < a->count && j + 1 < b->count && a->letters[i] == b->letters[j + 1] &&
        a->letters[i + 1] == b->letters[j])
        replaced = MIN(replaced, distance(a, i + 2, b, j + 2) + 1);
    return MIN(replaced, MIN(deleted, inserted));
}

static bool fits(const struct spelling *pattern, int i, const struct spelling *text, int j)
{
    if (i == pattern->count) return j == text->count;
    if (pattern->letters[i] == STAR)
        return fits(pattern, i + 1, text, j) || (j < text->count && fits(pattern, i, text, j + 1));
    return j < text->count &&
           (pattern->letters[i] == ANY || pattern->letters[i] == text->letters[j]) &&
           fits(pattern, i + 1, text, j + 1);
}

static bool matches(enum term_match match, const char *sought, int edit_count, const char *text)
{
    struct query_node node = { .match = match,
                               .text = bytes_text(sought),
                               .edit_count = (uint8_t)edit_count };
    return term_matches(&node, bytes_text(text), &(int64_t){ 0 });
}

TEST(a_fuzzy_term_counts_the_edits_of_characters)
{
    struct spelling a, b;
    for (int i = 1; spell(i, 3, &a); i++) {
        for (int j = 1; spell(j, 3, &b); j++) {
            int wanted = distance(&a, 0, &b, 0);
            for (int edits = 1; edits <= SEARCH_EDITS_MAX; edits++)
                if (matches(MATCH_FUZZY, a.text, edits, b.text) != (wanted <= edits))
                    ck_abort_msg("%s and %s, with %d edits", a.text, b.text, edits);
        }
    }
}

TEST(a_pattern_has_stars_for_any_text_and_marks_for_one_character)
{
    struct spelling pattern, text;
    for (int i = 1; spell(i, 5, &pattern); i++)
        for (int j = 1; spell(j, 3, &text); j++)
            if (matches(MATCH_PATTERN, pattern.text, 0, text.text) != fits(&pattern, 0, &text, 0))
                ck_abort_msg("%s and %s", pattern.text, text.text);
}

TEST(a_backslash_makes_a_star_or_mark_literal)
{
    ck_assert(matches(MATCH_PATTERN, "a\\*\\?\\\\*", 0, "a*?\\b"));
    ck_assert(!matches(MATCH_PATTERN, "a\\*", 0, "ab"));
    ck_assert(!matches(MATCH_PATTERN, "a\\*", 0, "a"));
    ck_assert(!matches(MATCH_PATTERN, "a\\?", 0, "ab"));
}

TEST(only_the_empty_term_matches_an_empty_value)
{
    ck_assert(matches(MATCH_EXACT, "", 0, ""));
    ck_assert(!matches(MATCH_PATTERN, "*", 0, ""));
    ck_assert(!matches(MATCH_FUZZY, "a", 1, ""));
}
