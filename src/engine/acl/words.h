/* An ordered set of strings, for an ACL user's patterns or password hashes.
 *
 * The strings are stored in one block, because a check scans all of them and a server may have
 * thousands of such lists. A hash index exists only while a long list is being edited. */
#ifndef EIR_ENGINE_ACL_WORDS_H
#define EIR_ENGINE_ACL_WORDS_H

#include "base/buffer.h"

struct acl_word {
    uint32_t at; /* where the word begins in its list's `text` buffer */
    uint32_t size;
    /* The length of the ACL pattern's literal prefix: the bytes before its first wildcard. */
    uint32_t literal;
    bool is_prefix; /* the pattern is literal text followed by one star */
    /* Flags of this entry, such as a key pattern's read and write access; 0: the entry was removed
     * from its list. */
    uint8_t marks;
};

/* A list of ACL words, such as patterns or role names. A zeroed struct is a valid empty list. */
struct acl_words {
    struct buffer text;
    struct acl_word *items; /* owned; an entry for each word in `text` */
    /* An open-addressed hash index of `items`, with twice as many cells as `capacity`; owned, or
     * NULL. A used cell holds an item's position plus one. */
    uint32_t *index;
    uint32_t count;
    uint32_t capacity;
};

/* The flag for ACL word lists that record only that a word is present. */
#define ACL_WORD_PRESENT 1

static inline struct bytes acl_word_at(const struct acl_words *words, uint32_t index)
{
    return bytes_of(words->text.data + words->items[index].at, words->items[index].size);
}

/* Frees the words, and leaves a valid empty list. */
void acl_words_fini(struct acl_words *words);
/* Adds a word with the flags `marks` to the list, or adds the flags if the word is there already.
 * Returns true if the word is new. */
bool acl_words_add(struct acl_words *words, struct bytes word, uint8_t marks);
/* Removes a word. Returns false if the word was not in the list. */
bool acl_words_remove(struct acl_words *words, struct bytes word);
/* Returns the word's `marks`, or 0 if the word is not in the list. */
uint8_t acl_words_marks(const struct acl_words *words, struct bytes word);
/* Returns a compact copy of the word list, without its removed entries and without spare
 * capacity. */
struct acl_words acl_words_copy(const struct acl_words *words);
/* Frees removed words and spare capacity in place. Call it when editing is finished. */
void acl_words_pack(struct acl_words *words);

/* True if the text matches a glob pattern of the list that has all the flags in `marks`. The list
 * must not have been edited since acl_words_pack. */
bool acl_words_match(const struct acl_words *words, struct bytes text, uint8_t marks);
/* The same for all texts that begin with `prefix`, which one pattern must match. */
bool acl_words_cover(const struct acl_words *words, struct bytes prefix, uint8_t marks);

#endif
