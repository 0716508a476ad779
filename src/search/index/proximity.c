/* A window slides over the positions of a document, until each operand has a word in it.
 *
 * The iterators that match an operand leave a document as soon as they have found it. So the terms
 * here have cursors of their own, which are moved only for documents that the whole AND matches. No
 * cursor goes back, and no positions are copied. */
#include "search/index/proximity.h"

#include "base/heap_array.h"
#include "search/index/stop_word_count.h"

static struct posting posting_of(const struct search_iterator *term)
{
    return term->term.cursor.posting;
}

/* The terms of an operand are a heap by their postings, so this is its next one. */
static struct posting first_of(const struct search_iterator *operand)
{
    return posting_of(operand->group.children[0]);
}

static inline bool is_posting_lower(const void *a, const void *b, void *context)
{
    struct search_iterator *const *left = a, *const *right = b;
    return posting_is_below(posting_of(*left), posting_of(*right));
}

/* Returns how many levels the term has sunk. */
static unsigned sink_first_term(struct search_iterator *operand)
{
    struct search_iterator *first = operand->group.children[0];
    const struct heap_array heap = { operand->group.children, sizeof(void *), operand->group.count,
                                     is_posting_lower };
    return heap_sink(heap, 0, &first);
}

/* Moves to the operand's first word from this position on, or beyond the document. False: the work
 * is used up, and the operand has not left the document. */
static bool seek_operand(struct iterator_context *context, struct search_iterator *operand,
                         uint64_t id, uint64_t position)
{
    struct posting target = { id, place_of(position, 0) };
    for (bool has_moved = false;; has_moved = true) {
        struct search_iterator *term = operand->group.children[0];
        struct posting found = posting_of(term);
        if (!posting_is_below(found, target)) {
            if (found.id != id || iterator_is_in_fields(term->term.fields, found.place))
                return true;
            target.place = found.place + 1;
        }
        if (has_moved && *context->reader.work <= 0) return false;
        postings_seek(&term->term.cursor, target, &context->reader);
        *context->reader.work -= operand->group.count == 1 ? 1 : 1 + sink_first_term(operand);
        target.place = place_of(position, 0);
    }
}

static bool count_operands(struct iterator_context *context, struct search_iterator *near,
                           uint64_t id)
{
    while (near->group.at < near->group.count) {
        struct search_iterator *operand = near->group.children[near->group.at];
        if (!seek_operand(context, operand, id, 0)) return false;
        near->group.window->operand_count += first_of(operand).id == id;
        near->group.at++;
        if (!context_spend(context, 1)) return false;
    }
    near->group.at = 0;
    near->group.window->has_counted = true;
    return true;
}

/* Widens the window to the word at which an operand was found. */
static void take_word(struct search_iterator *near, const struct search_iterator *operand)
{
    struct proximity_window *window = near->group.window;
    const struct stop_word_count *stops = operand->group.stops;
    struct posting word = first_of(operand);
    uint64_t position = place_position(word.place);
    uint64_t before = position_without_stop_words(stops, word.place);
    bool counts = stops == NULL || posting_is_below(word, stops->cursor.posting);
    if (window->fit_count == 0 || position < window->first) {
        window->first = position;
        window->before = before;
    }
    window->until = MAX(window->until, before + counts);
    window->counted_count += counts;
    window->fit_count++;
    if (near->node->proximity.is_in_order) window->from = position + 1;
}

/* Each round finds the narrowest window that begins at `from` or later. If too many other words lie
 * in it, the next round begins behind its first word. */
static enum iterator_answer slide(struct iterator_context *context, struct search_iterator *near,
                                  uint64_t id)
{
    struct proximity_window *window = near->group.window;
    for (;;) {
        if (window->fit_count == window->operand_count) {
            uint64_t allowed = (uint64_t)window->counted_count + near->node->proximity.slop;
            if (window->until - window->before <= allowed) return ANSWER_YES;
            window->from = window->first + 1;
            window->until = window->fit_count = window->counted_count = near->group.at = 0;
        }
        struct search_iterator *operand = near->group.children[near->group.at];
        if (first_of(operand).id <= id) {
            if (!seek_operand(context, operand, id, window->from)) return ANSWER_OPEN;
            if (first_of(operand).id > id) return ANSWER_NO;
            if (!stop_word_count_step(operand->group.stops, context, first_of(operand)))
                return ANSWER_OPEN;
            take_word(near, operand);
        }
        near->group.at++;
        if (!context_spend(context, 1)) return ANSWER_OPEN;
    }
}

enum iterator_answer proximity_ask(struct iterator_context *context, struct search_iterator *near,
                                   uint64_t id)
{
    if (!near->group.window->has_counted && !count_operands(context, near, id)) return ANSWER_OPEN;
    enum iterator_answer answer = slide(context, near, id);
    if (answer == ANSWER_OPEN) return answer;
    *near->group.window = (struct proximity_window){ 0 };
    near->group.at = 0;
    near->next = id + 1;
    return answer;
}
