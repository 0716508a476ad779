/* An ACL selector: commands, and the keys, channels and databases with which they may be used.
 *
 * A user's top-level rules form its first selector; each group in parentheses forms another. */
#ifndef EIR_ENGINE_ACL_SELECTOR_H
#define EIR_ENGINE_ACL_SELECTOR_H

#include "engine/acl/commands.h"

struct acl_user;
struct acl_users;

/* The access that a key pattern grants, stored in the pattern's `marks`. */
enum acl_access { ACL_READS = 1, ACL_WRITES = 2, ACL_READS_AND_WRITES = 3 };

struct acl_selector {
    struct acl_commands commands;
    /* If all keys are allowed, the list `keys` is empty. The same holds for channels and
     * databases. */
    bool has_all_keys;
    bool has_all_channels;
    bool has_all_databases;
    uint32_t database_count;
    uint32_t *databases; /* owned; the numbers of the allowed databases, ascending */
    struct acl_words keys;
    struct acl_words channels;
};

/* The context in which ACL rules are parsed. */
struct acl_terms {
    const struct command_table *table;
    /* The roles that a role= rule may name. They must outlive the user. */
    const struct acl_users *roles;
    const struct acl_user *(*find_role)(const struct acl_users *roles, struct bytes name);
    bool opens_channels;            /* new selectors allow all channels (acl-pubsub-default) */
    bool ignores_missing_passwords; /* removing a password that the user lacks is no error */
    /* Collects the ACL rules that name a command or category that only Redis has. They are left out
     * of the user, since an ACL file with them would not load in Valkey or in an earlier release.
     * If this pointer is NULL, such rules are errors. */
    struct acl_words *redis_rules;
    /* In a file, the default user may have the rule `requirepass`, which stands for this password.
     * The rule sets the flag, and is an error if the pointer is NULL. */
    struct bytes requirepass;
    bool *names_requirepass;
};

void acl_selector_init(struct acl_selector *selector, const struct acl_terms *terms);
void acl_selector_fini(struct acl_selector *selector);
struct acl_selector acl_selector_copy(const struct acl_selector *selector);
enum acl_fault acl_selector_apply(struct acl_selector *selector, const struct acl_terms *terms,
                                  struct bytes rule);
/* A selector must be compiled after its last rule, before it is queried or printed. */
void acl_selector_compile(struct acl_selector *selector, const struct acl_terms *terms);

bool acl_selector_allows_all(const struct acl_selector *selector);
bool acl_selector_has_database(const struct acl_selector *selector, uint32_t db);
/* The approximate size of the selector's rules in bytes. */
size_t acl_selector_size(const struct acl_selector *selector);

/* The parts of a selector, in the order in which they appear in a line of ACL LIST. */
enum acl_part { ACL_PART_KEYS, ACL_PART_CHANNELS, ACL_PART_DATABASES, ACL_PART_COMMANDS };
enum acl_style {
    ACL_AS_FIELD, /* print a selector's rules as a field in the reply of ACL GETUSER */
    ACL_AS_RULES, /* print a selector as ACL rules that can be parsed again */
    /* Print a selector as ACL rules for use between parentheses, where quotes are special
     * characters. */
    ACL_AS_ENCLOSED,
};
/* Appends the rules of one part of a selector, each preceded by a space. */
void acl_selector_print(const struct acl_selector *selector, enum acl_part part,
                        enum acl_style style, struct buffer *into);

#endif
