/* An ACL user: its passwords, its selectors and its roles. A role is the same struct with only
 * selectors, which count as further selectors of each user that holds it.
 *
 * A user is immutable. Applying rules creates a new one, so an invalid rule changes nothing. */
#ifndef EIR_ENGINE_ACL_USER_H
#define EIR_ENGINE_ACL_USER_H

#include "engine/acl/selector.h"

#define ACL_DEFAULT_USER      BYTES("default")
#define ACL_ROLE_NAME_INVALID "Role names can't be empty, or contain spaces or commas"
#define ACL_ROLE_IS_HELD      "ERR Role '%.*s' is assigned to a user, and cannot be deleted"
#define ACL_USER_BYTES_MAX    (64 * MIB) /* the size limit for one user's ACL rules */

struct acl_user {
    /* Owned; the user's ACL selectors. The first holds the rules that are not in parentheses. */
    struct acl_selector *selectors;
    uint32_t selector_count;
    uint32_t granted_count;
    /* The user's own selectors, followed by those of its roles. Only the array is owned. */
    const struct acl_selector **granted;
    struct acl_words roles; /* the names of the roles that the user holds */
    bool is_role;
    bool is_on;
    bool takes_any_password;    /* the user has the ACL rule `nopass` */
    bool may_do_all;            /* the user's requests need no ACL check */
    struct acl_words passwords; /* the SHA-256 of each password */
    char name[];
};

struct acl_rules {
    const struct bytes *words;
    size_t count;
};

struct acl_error {
    enum acl_fault fault;
    bool is_of_role;
    struct buffer rule; /* the ACL rule that was refused; the caller frees it */
};
const char *acl_fault_text(enum acl_fault fault);
/* The error reply of ACL SETUSER or SETROLE. */
void acl_error_print(const struct acl_error *error, struct buffer *into);
/* False if the rule may contain a password, and so must not be logged. */
bool acl_error_may_be_quoted(const struct acl_error *error);

/* Returns a copy of `before` (NULL: a disabled user without permissions) with the rules applied, or
 * NULL if a rule is invalid. The name must satisfy acl_is_one_word. */
struct acl_user *acl_user_create(struct bytes name, const struct acl_user *before,
                                 struct acl_rules rules, const struct acl_terms *terms,
                                 struct acl_error *error);
/* Like acl_user_create, but creates a role. The name must satisfy acl_is_role_name. */
struct acl_user *acl_role_create(struct bytes name, const struct acl_user *before,
                                 struct acl_rules rules, const struct acl_terms *terms,
                                 struct acl_error *error);
typedef struct acl_user *acl_creator(struct bytes name, const struct acl_user *before,
                                     struct acl_rules rules, const struct acl_terms *terms,
                                     struct acl_error *error); /* creates a user or a role */
bool acl_is_role_name(struct bytes name);
static inline bool acl_user_holds(const struct acl_user *user, struct bytes role)
{
    return acl_words_marks(&user->roles, role) != 0;
}
/* Returns a copy of `before` (NULL: a default user with all permissions) with requirepass
 * applied. */
struct acl_user *acl_user_create_default(const struct acl_user *before, struct bytes requirepass,
                                         const struct acl_terms *terms);
void acl_user_destroy(struct acl_user *user); /* does nothing if `user` is NULL */

/* Checks a login. The time taken does not reveal why it fails. The user may be NULL. */
bool acl_user_admits(const struct acl_user *user, struct bytes password);
static inline bool acl_user_is_open(const struct acl_user *user)
{
    return user->is_on && user->takes_any_password;
}

/* Prints the user's line of ACL LIST, with single spaces and without a line end. */
void acl_user_print(const struct acl_user *user, struct buffer *into);
void acl_user_print_password(const struct acl_user *user, uint32_t index, struct buffer *into);
/* Returns a hash of the user's line of ACL LIST, or 0 if `user` is NULL. */
uint64_t acl_user_fingerprint(const struct acl_user *user);

#endif
