/* Comparing a word or tag with an affix, a pattern or a fuzzy term.
 *
 * Edits and the `?` of a pattern count characters, and not bytes, so that they mean the same in
 * every script. A byte that is no UTF-8 counts as one character. */
#include "search/query/term_match.h"

#include "base/ensure.h"
#include "base/text.h"

static size_t character_size(struct bytes text, size_t at)
{
    if (at == text.size) return 0;
    if ((uint8_t)text.data[at] < 0x80) return 1;
    size_t size = text_character_size(bytes_from(text, at));
    return MAX(size, 1);
}

static bool begin_exchanged(struct bytes a, struct bytes b, size_t a_size, size_t b_size)
{
    return a.size >= a_size + b_size && b.size >= a_size + b_size &&
           character_size(a, a_size) == b_size && character_size(b, b_size) == a_size &&
           memcmp(a.data, b.data + b_size, a_size) == 0 &&
           memcmp(b.data, a.data + a_size, b_size) == 0;
}

/* Whether the distance is at most `edit_count`: Levenshtein's, in which the exchange of two
 * neighbours is one edit too. An edit is needed only where the texts first differ, so three edits
 * take at most 85 calls, each of linear time, and need no table. */
static bool is_within_edits(struct bytes a, struct bytes b, unsigned edit_count, int64_t *work)
{
    size_t at = 0, a_size, b_size;
    for (;; at += a_size) {
        a_size = character_size(a, at);
        b_size = character_size(b, at);
        if (a_size + b_size == 0) break;
        if (a_size != b_size || a.data[at] != b.data[at]) break;
        if (a_size > 1 && memcmp(a.data + at, b.data + at, a_size) != 0) break;
    }
    *work -= 1 + (int64_t)at / 4;
    if (a_size + b_size == 0) return true;
    if (edit_count-- == 0) return false;

    struct bytes a_rest = bytes_from(a, at + a_size), b_rest = bytes_from(b, at + b_size);
    if (is_within_edits(a_rest, b_rest, edit_count, work)) return true;
    if (a_size == 0 || b_size == 0) return false;
    a = bytes_from(a, at);
    b = bytes_from(b, at);
    if (is_within_edits(a_rest, b, edit_count, work)) return true;
    if (is_within_edits(a, b_rest, edit_count, work)) return true;
    return begin_exchanged(a, b, a_size, b_size) &&
           is_within_edits(bytes_from(a_rest, b_size), bytes_from(b_rest, a_size), edit_count,
                           work);
}

/* After a mismatch, only the latest star takes one more character. So the cost is at most the
 * product of the two sizes, and SEARCH_PATTERN_SIZE_MAX limits one of them. */
static bool fits_pattern(struct bytes pattern, struct bytes text, int64_t *work)
{
    size_t in_pattern = 0, in_text = 0, after_star = 0, star_end = 0;
    int64_t step_count = 0;
    for (; in_text < text.size; step_count++) {
        int wanted = in_pattern < pattern.size ? (uint8_t)pattern.data[in_pattern++] : -1;
        if (wanted == '*') {
            after_star = in_pattern;
            star_end = in_text;
            continue;
        }
        if (wanted == '?') {
            in_text += character_size(text, in_text);
            continue;
        }
        if (wanted == '\\' && in_pattern < pattern.size)
            wanted = (uint8_t)pattern.data[in_pattern++];
        if (wanted == (uint8_t)text.data[in_text]) {
            in_text++;
            continue;
        }
        if (after_star == 0) break;
        in_pattern = after_star;
        in_text = star_end += character_size(text, star_end);
    }
    *work -= (step_count + (int64_t)pattern.size) / 4;
    while (in_pattern < pattern.size && pattern.data[in_pattern] == '*') in_pattern++;
    return in_text == text.size && in_pattern == pattern.size;
}

bool term_matches(const struct query_node *node, struct bytes text, int64_t *work)
{
    struct bytes sought = node->text;
    *work -= (int64_t)text.size / 32;
    /* The empty word or tag of INDEXEMPTY is found only by a query for just that. */
    if (text.size == 0) return node->match == MATCH_EXACT && sought.size == 0;
    switch (node->match) {
    case MATCH_EXACT: return bytes_equal(text, sought);
    case MATCH_PREFIX: return bytes_starts_with(text, sought);
    case MATCH_SUFFIX:
        return text.size >= sought.size &&
               bytes_equal(bytes_from(text, text.size - sought.size), sought);
    case MATCH_INFIX:
        return sought.size == 0 || memmem(text.data, text.size, sought.data, sought.size) != NULL;
    case MATCH_PATTERN: return fits_pattern(sought, text, work);
    case MATCH_FUZZY: return is_within_edits(sought, text, node->edit_count, work);
    }
    ensure_unreachable();
}

bool term_matches_word(const struct search_language *language, const struct query_node *node,
                       struct bytes word, int64_t *work)
{
    if (!term_matches(node, word, work)) return false;
    if (bytes_equal(word, node->text)) return true;
    if (node->skips_stop_words && words_is_stop_word(language, word)) return false;
    /* Each bigram and emoji is within two edits of every word of two letters. */
    return node->match != MATCH_FUZZY || !characters_begin_unspaced(word);
}

struct bytes term_match_prefix(const struct query_node *node)
{
    if (node->match == MATCH_EXACT || node->match == MATCH_PREFIX) return node->text;
    size_t size = 0;
    for (; node->match == MATCH_PATTERN && size < node->text.size; size++) {
        char byte = node->text.data[size];
        if (byte == '*' || byte == '?' || byte == '\\') break;
    }
    return bytes_of(node->text.data, size);
}
