/* A selector: commands, and the keys, channels and databases with which they may be used.
 *
 * A user's own rules are its first selector, those in parentheses further ones. */
#ifndef EIR_ENGINE_ACL_SELECTOR_H
#define EIR_ENGINE_ACL_SELECTOR_H

#include "engine/acl/commands.h"

/* Marks of key patterns. */
enum acl_access { ACL_READS = 1, ACL_WRITES = 2, ACL_READS_AND_WRITES = 3 };

struct acl_selector {
    struct acl_commands commands;
    bool has_all_keys; /* then the list is empty, as with the next two */
    bool has_all_channels;
    bool has_all_databases;
    uint32_t database_count;
    uint32_t *databases; /* owned; ascending */
    struct acl_words keys;
    struct acl_words channels;
};

/* What rules are read against. */
struct acl_terms {
    const struct command_table *table;
    bool opens_channels; /* acl-pubsub-default allchannels */
};

void acl_selector_init(struct acl_selector *selector, const struct acl_terms *terms);
void acl_selector_fini(struct acl_selector *selector);
struct acl_selector acl_selector_copy(const struct acl_selector *selector);
enum acl_fault acl_selector_apply(struct acl_selector *selector, const struct acl_terms *terms,
                                  struct bytes rule);
/* Behind the last rule, before it is asked or printed. */
void acl_selector_compile(struct acl_selector *selector, const struct acl_terms *terms);

bool acl_selector_allows_all(const struct acl_selector *selector);
bool acl_selector_has_database(const struct acl_selector *selector, uint32_t db);
/* Bytes of its rules, about. */
size_t acl_selector_size(const struct acl_selector *selector);

/* In the order in which a line has them. */
enum acl_part { ACL_PART_KEYS, ACL_PART_CHANNELS, ACL_PART_DATABASES, ACL_PART_COMMANDS };
enum acl_style {
    ACL_AS_FIELD,    /* of ACL GETUSER */
    ACL_AS_RULES,    /* to be read again */
    ACL_AS_ENCLOSED, /* the same between parentheses, where quotes have a meaning */
};
/* Appends words, each behind a space. */
void acl_selector_print(const struct acl_selector *selector, enum acl_part part,
                        enum acl_style style, struct buffer *into);

#endif
