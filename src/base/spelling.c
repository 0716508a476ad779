/* Measures how far a mistyped word is from a known name, in order to suggest the nearest name. */
#include "base/spelling.h"

#include <ctype.h>

#define NAME_SIZE_MAX 64

/* A name in lower case and without punctuation: max_memory and maxMemory are spelt alike. */
struct spelling {
    char letters[NAME_SIZE_MAX + 1];
    size_t size;
};

static struct spelling spelling_of(struct bytes name)
{
    struct spelling spelling = { .size = 0 };
    for (size_t i = 0; i < name.size && spelling.size < NAME_SIZE_MAX; i++)
        if (isalnum((unsigned char)name.data[i]))
            spelling.letters[spelling.size++] = (char)tolower((unsigned char)name.data[i]);
    return spelling;
}

/* Counts the letters to add, drop, change or swap with their neighbour to turn one word into the
 * other (optimal string alignment). */
static size_t edit_distance(const struct spelling *a, const struct spelling *b)
{
    uint8_t costs[NAME_SIZE_MAX + 1][NAME_SIZE_MAX + 1] = { 0 };
    for (size_t i = 0; i <= a->size; i++) costs[i][0] = (uint8_t)i;
    for (size_t j = 0; j <= b->size; j++) costs[0][j] = (uint8_t)j;
    for (size_t i = 1; i <= a->size; i++)
        for (size_t j = 1; j <= b->size; j++) {
            const char *x = &a->letters[i - 1], *y = &b->letters[j - 1];
            int cost = MIN(costs[i - 1][j], costs[i][j - 1]) + 1;
            cost = MIN(cost, costs[i - 1][j - 1] + (*x != *y));
            if (i > 1 && j > 1 && x[0] == y[-1] && x[-1] == y[0])
                cost = MIN(cost, costs[i - 2][j - 2] + 1);
            costs[i][j] = (uint8_t)cost;
        }
    return costs[a->size][b->size];
}

size_t spelling_rank(struct bytes typed, const char *name)
{
    if (name == NULL) return SPELLING_UNLIKE;
    struct spelling word = spelling_of(typed), known = spelling_of(bytes_text(name));
    size_t distance = edit_distance(&word, &known);
    if (distance < SPELLING_PART && distance * 4 <= MAX(word.size, known.size)) return distance;
    return word.size >= 4 && strstr(known.letters, word.letters) ? SPELLING_PART : SPELLING_UNLIKE;
}

void guess_offer(struct guess *guess, const char *name, const char *synonym)
{
    size_t by_name = spelling_rank(guess->typed, name);
    size_t by_synonym = spelling_rank(guess->typed, synonym);
    size_t rank = MIN(by_name, by_synonym);
    if (rank >= (guess->name != NULL ? guess->rank : SPELLING_UNLIKE)) return;
    guess->name = name;
    guess->rank = rank;
}
