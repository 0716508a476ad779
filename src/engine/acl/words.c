/* An ordered set of strings for ACL rules, and matching a text against them as glob patterns. */
#include "engine/acl/words.h"

#include "base/ensure.h"
#include "base/glob.h"
#include "base/hash.h"
#include "base/memory.h"

#define INDEXED_FROM 64 /* word lists this long get a hash index; shorter ones scan as fast */

void acl_words_fini(struct acl_words *words)
{
    buffer_fini(&words->text);
    memory_free(words->items);
    memory_free(words->index);
    *words = (struct acl_words){ 0 };
}

static bool is_at(const struct acl_words *words, uint32_t index, struct bytes word)
{
    return bytes_equal_inline(acl_word_at(words, index), word);
}

/* Returns the index cell of the latest item with this word, or the empty cell for it. The hash
 * needs no secret key: a client that can choose the words can also shut the server down. */
static uint32_t *place_of(const struct acl_words *words, struct bytes word)
{
    static const struct hash_key key = { { 0, 0 } };
    uint32_t mask = 2 * words->capacity - 1;
    uint32_t at = (uint32_t)hash_bytes(&key, word) & mask;
    while (words->index[at] != 0 && !is_at(words, words->index[at] - 1, word)) at = (at + 1) & mask;
    return &words->index[at];
}

static struct acl_word *find(const struct acl_words *words, struct bytes word)
{
    uint32_t number = words->count;
    if (words->index != NULL)
        number = *place_of(words, word);
    else
        while (number > 0 && !is_at(words, number - 1, word)) number--;
    return number > 0 && words->items[number - 1].marks != 0 ? &words->items[number - 1] : NULL;
}

/* Makes room for one more word, and builds the hash index of a long list. A finished list has
 * neither an index nor spare capacity, so its first edit rebuilds the index here. */
static void make_room(struct acl_words *words)
{
    if (words->count < words->capacity) return;
    words->capacity = 8;
    while (words->capacity <= words->count) words->capacity *= 2;
    words->items = memory_realloc(words->items, words->capacity * sizeof(*words->items));
    if (words->capacity < INDEXED_FROM) return;
    memory_free(words->index);
    words->index = memory_alloc_zero(sizeof(*words->index) * 2 * words->capacity);
    for (uint32_t i = 0; i < words->count; i++) *place_of(words, acl_word_at(words, i)) = i + 1;
}

static bool is_wildcard(char c)
{
    return c == '*' || c == '?' || c == '[' || c == '\\';
}

bool acl_words_add(struct acl_words *words, struct bytes word, uint8_t marks)
{
    ensure(marks != 0);
    ensure(words->text.size + word.size < UINT32_MAX);
    make_room(words);
    struct acl_word *known = find(words, word);
    if (known != NULL) {
        known->marks |= marks;
        return false;
    }
    uint32_t literal = 0;
    while (literal < word.size && !is_wildcard(word.data[literal])) literal++;
    words->items[words->count++] = (struct acl_word){
        .at = (uint32_t)words->text.size,
        .size = (uint32_t)word.size,
        .literal = literal,
        .is_prefix = literal + 1 == word.size && word.data[literal] == '*',
        .marks = marks,
    };
    /* Reserve one extra byte, so that even an empty word has a valid pointer. */
    buffer_reserve(&words->text, word.size + 1);
    buffer_append(&words->text, word);
    if (words->index != NULL) *place_of(words, word) = words->count;
    return true;
}

bool acl_words_remove(struct acl_words *words, struct bytes word)
{
    make_room(words);
    struct acl_word *known = find(words, word);
    if (known != NULL) known->marks = 0;
    return known != NULL;
}

uint8_t acl_words_marks(const struct acl_words *words, struct bytes word)
{
    const struct acl_word *known = find(words, word);
    return known != NULL ? known->marks : 0;
}

struct acl_words acl_words_copy(const struct acl_words *words)
{
    struct acl_words copy = { 0 };
    size_t size = 1;
    for (uint32_t i = 0; i < words->count; i++) {
        if (words->items[i].marks == 0) continue;
        copy.capacity++;
        size += words->items[i].size;
    }
    if (copy.capacity == 0) return copy;
    copy.items = memory_alloc(copy.capacity * sizeof(*copy.items));
    buffer_reserve_towards(&copy.text, size, size);
    for (uint32_t i = 0; i < words->count; i++) {
        if (words->items[i].marks == 0) continue;
        copy.items[copy.count] = words->items[i];
        copy.items[copy.count++].at = (uint32_t)copy.text.size;
        buffer_append(&copy.text, acl_word_at(words, i));
    }
    return copy;
}

void acl_words_pack(struct acl_words *words)
{
    struct acl_words packed = acl_words_copy(words);
    acl_words_fini(words);
    *words = packed;
}

/* Whether `text` begins with the literal prefix of an ACL pattern. Nearly every pattern has the
 * form "name:*", and a user's patterns tend to differ at the start or the end of the name
 * ("app:1:", "app:2:"). So those two bytes are compared first, which avoids most full
 * comparisons. */
static inline bool begins_with(struct bytes text, const char *literal, size_t size)
{
    if (size > text.size) return false;
    if (size >= 2 && (text.data[size - 2] != literal[size - 2] || text.data[0] != literal[0]))
        return false;
    return bytes_equal_inline(bytes_of(text.data, size), bytes_of(literal, size));
}

bool acl_words_match(const struct acl_words *words, struct bytes text, uint8_t marks)
{
    for (uint32_t i = 0; i < words->count; i++) {
        const struct acl_word *word = &words->items[i];
        if (!begins_with(text, words->text.data + word->at, word->literal)) continue;
        if ((word->marks & marks) != marks) continue;
        /* As in Valkey, an empty key or channel name matches only the empty ACL pattern, and not
         * even "*". */
        if (text.size == 0 && word->size > 0) continue;
        if (word->is_prefix) return true;
        if (glob_matches(acl_word_at(words, i), text)) return true;
    }
    return false;
}

bool acl_words_cover(const struct acl_words *words, struct bytes prefix, uint8_t marks)
{
    for (uint32_t i = 0; i < words->count; i++) {
        bool has_marks = (words->items[i].marks & marks) == marks;
        if (has_marks && glob_covers_prefix(acl_word_at(words, i), prefix)) return true;
    }
    return false;
}
