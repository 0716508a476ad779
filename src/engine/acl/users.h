/* The tables of ACL users and roles, and reading and printing an ACL file. */
#ifndef EIR_ENGINE_ACL_USERS_H
#define EIR_ENGINE_ACL_USERS_H

#include "engine/acl/user.h"

/* All ACL users and roles. A zeroed struct is valid, and has none. */
struct acl_users {
    struct table *table; /* the table of ACL users; owned, as are the users in it */
    struct table *roles; /* owned; the table of ACL roles, which owns them */
};

void acl_users_fini(struct acl_users *users);
size_t acl_users_count(const struct acl_users *users);
/* acl_users_find and acl_users_take return NULL if there is no such user. */
const struct acl_user *acl_users_find(const struct acl_users *users, struct bytes name);
struct acl_user *acl_users_take(struct acl_users *users, struct bytes name);
/* Adds a user or a role, and becomes its owner. Its table must not have that name yet. */
void acl_users_put(struct acl_users *users, struct acl_user *user);
/* Returns the users sorted by name, terminated by NULL. The caller frees the array. */
const struct acl_user **acl_users_sorted(const struct acl_users *users);

/* Roles are found, taken and sorted like users, but have a namespace of their own. */
const struct acl_user *acl_roles_find(const struct acl_users *users, struct bytes name);
struct acl_user *acl_roles_take(struct acl_users *users, struct bytes name);
const struct acl_user **acl_roles_sorted(const struct acl_users *users);
/* Returns all ACL roles and then all users, each sorted by name, as ACL LIST shows them. */
const struct acl_user **acl_users_listed(const struct acl_users *users);
/* Returns the first ACL role in `names` that is assigned to any user, or NULL. */
const struct bytes *acl_roles_find_held(const struct acl_users *users, const struct bytes *names,
                                        size_t count);

/* Adds the roles and users of an ACL file. On failure `errors` has one sentence for each invalid
 * line, each followed by a space. It never contains a password. */
bool acl_users_read(struct acl_users *users, const struct acl_terms *terms, const char *path,
                    struct bytes text, struct buffer *errors);
void acl_users_print(const struct acl_users *users, struct buffer *into);

#endif
