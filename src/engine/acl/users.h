/* Users by their names, and the text of an ACL file. */
#ifndef EIR_ENGINE_ACL_USERS_H
#define EIR_ENGINE_ACL_USERS_H

#include "engine/acl/user.h"

/* All zero is a valid empty one. */
struct acl_users {
    struct table *table; /* owned, with its users */
};

void acl_users_fini(struct acl_users *users);
size_t acl_users_count(const struct acl_users *users);
/* NULL: there is none. */
const struct acl_user *acl_users_find(const struct acl_users *users, struct bytes name);
struct acl_user *acl_users_take(struct acl_users *users, struct bytes name);
/* Its name is not there yet. */
void acl_users_put(struct acl_users *users, struct acl_user *user);
/* In the order of their names, closed by NULL. The caller frees the array. */
const struct acl_user **acl_users_sorted(const struct acl_users *users);

/* Adds the users of an ACL file. False: `errors` has a sentence about each wrong line, each with a
 * space behind it, and no password. */
bool acl_users_read(struct acl_users *users, const struct acl_terms *terms, const char *path,
                    struct bytes text, struct buffer *errors);
void acl_users_print(const struct acl_users *users, struct buffer *into);

#endif
