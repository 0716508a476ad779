/* Words in the order of their arrival, each once: a user's patterns, or its passwords.
 *
 * They stand in one block, because a check walks all of them and a server may have thousands of
 * such lists. An index exists only while a long list is edited. */
#ifndef EIR_ENGINE_ACL_WORDS_H
#define EIR_ENGINE_ACL_WORDS_H

#include "base/buffer.h"

struct acl_word {
    uint32_t at; /* in the text */
    uint32_t size;
    /* Read as a pattern, it begins with so many bytes that stand for themselves. */
    uint32_t literal;
    bool is_prefix; /* nothing but a star follows those */
    uint8_t marks;  /* bits of the owner's; 0: the word was removed */
};

/* All zero is a valid empty list. */
struct acl_words {
    struct buffer text;
    struct acl_word *items; /* owned */
    uint32_t *index; /* owned; open-addressed, twice the capacity: number of an item + 1; or NULL */
    uint32_t count;
    uint32_t capacity;
};

#define ACL_WORD_PRESENT 1 /* the mark of lists that need no other */

static inline struct bytes acl_word_at(const struct acl_words *words, uint32_t index)
{
    return bytes_of(words->text.data + words->items[index].at, words->items[index].size);
}

/* Empty and valid afterwards. */
void acl_words_fini(struct acl_words *words);
/* Adds the word, or the marks to those that it has. True when it is new. */
bool acl_words_add(struct acl_words *words, struct bytes word, uint8_t marks);
/* False when it was not there. */
bool acl_words_remove(struct acl_words *words, struct bytes word);
/* 0: it is not there. */
uint8_t acl_words_marks(const struct acl_words *words, struct bytes word);
/* Without what was removed, and without spare room. */
struct acl_words acl_words_copy(const struct acl_words *words);
/* The same in place, when editing is over. */
void acl_words_pack(struct acl_words *words);

/* Is the text matched by one of the patterns that have all of these marks? The list is packed. */
bool acl_words_match(const struct acl_words *words, struct bytes text, uint8_t marks);

#endif
