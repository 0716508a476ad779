/* A user: how it logs in, and its selectors.
 *
 * A user never changes. Rules make a new one of it, so one wrong rule leaves all as it was. */
#ifndef EIR_ENGINE_ACL_USER_H
#define EIR_ENGINE_ACL_USER_H

#include "engine/acl/selector.h"

#define ACL_DEFAULT_USER   BYTES("default")
#define ACL_USER_BYTES_MAX (64 * MIB) /* of the rules of one user */

struct acl_user {
    struct acl_selector *selectors; /* owned; the first has the user's own rules */
    uint32_t selector_count;
    bool is_on;
    bool takes_any_password;    /* nopass */
    bool may_do_all;            /* nothing need be checked */
    struct acl_words passwords; /* the SHA-256 of each */
    char name[];
};

struct acl_rules {
    const struct bytes *words;
    size_t count;
};

struct acl_error {
    enum acl_fault fault;
    struct buffer rule; /* the caller gives it back */
};
const char *acl_fault_text(enum acl_fault fault);
/* False where the rule may be or hold a password: it is not for a log. */
bool acl_error_may_be_quoted(const struct acl_error *error);

/* A user that was `before` (NULL: off, and without any right) and then got the rules. NULL when one
 * of them is wrong. The name is one word (acl_is_one_word). */
struct acl_user *acl_user_create(struct bytes name, const struct acl_user *before,
                                 struct acl_rules rules, const struct acl_terms *terms,
                                 struct acl_error *error);
/* What requirepass makes of `before`; NULL: of the default user that may do everything. */
struct acl_user *acl_user_create_default(const struct acl_user *before, struct bytes requirepass,
                                         const struct acl_terms *terms);
void acl_user_destroy(struct acl_user *user); /* NULL is allowed */

/* May it log in so? The time taken does not depend on what is wrong; the user may be NULL. */
bool acl_user_admits(const struct acl_user *user, struct bytes password);
static inline bool acl_user_is_open(const struct acl_user *user)
{
    return user->is_on && user->takes_any_password;
}

/* Its line of ACL LIST, without a line end: words with one space between them. */
void acl_user_print(const struct acl_user *user, struct buffer *into);
void acl_user_print_password(const struct acl_user *user, uint32_t index, struct buffer *into);
/* The same for users with the same line; 0 for NULL. */
uint64_t acl_user_fingerprint(const struct acl_user *user);

#endif
