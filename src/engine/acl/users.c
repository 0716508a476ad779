/* The tables of ACL users and roles, by name. */
#include "engine/acl/users.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "base/table.h"
#include <stdlib.h>

static struct bytes name_of(const void *entry)
{
    return bytes_text(((const struct acl_user *)entry)->name);
}

/* Any client can look names up, but only administrators insert them, so the hash needs no secret
 * key. */
static const struct table_rules rules = { .key_of = name_of };

static uint64_t hash_of(struct bytes name)
{
    return hash_bytes(&rules.hash_key, name);
}

static void release(void *context, void *entry)
{
    acl_user_destroy(entry);
}

void acl_users_fini(struct acl_users *users)
{
    table_destroy(users->table, release, NULL);
    table_destroy(users->roles, release, NULL);
    *users = (struct acl_users){ 0 };
}

size_t acl_users_count(const struct acl_users *users)
{
    return table_count(users->table);
}

static const struct acl_user *find_in(struct table *table, struct bytes name)
{
    struct table_cell *cell = table_find(table, &rules, hash_of(name), name);
    return cell != NULL ? table_cell_entry(cell) : NULL;
}

const struct acl_user *acl_users_find(const struct acl_users *users, struct bytes name)
{
    return find_in(users->table, name);
}

const struct acl_user *acl_roles_find(const struct acl_users *users, struct bytes name)
{
    return find_in(users->roles, name);
}

static struct acl_user *take_from(struct table **table, struct bytes name)
{
    uint64_t hash = hash_of(name);
    struct table_cell *cell = table_find(*table, &rules, hash, name);
    if (cell == NULL) return NULL;
    struct acl_user *user = table_cell_entry(cell);
    table_remove(table, &rules, hash, cell);
    return user;
}

struct acl_user *acl_users_take(struct acl_users *users, struct bytes name)
{
    return take_from(&users->table, name);
}

struct acl_user *acl_roles_take(struct acl_users *users, struct bytes name)
{
    return take_from(&users->roles, name);
}

void acl_users_put(struct acl_users *users, struct acl_user *user)
{
    struct table **table = user->is_role ? &users->roles : &users->table;
    ensure(find_in(*table, name_of(user)) == NULL);
    table_insert(table, &rules, hash_of(name_of(user)), user);
}

static int by_name(const void *a, const void *b)
{
    const struct acl_user *left = *(const struct acl_user *const *)a;
    const struct acl_user *right = *(const struct acl_user *const *)b;
    if (left->is_role != right->is_role) return left->is_role ? -1 : 1;
    return strcmp(left->name, right->name);
}

/* Returns the roles and then the users, each sorted by name. Either table may be NULL. */
static const struct acl_user **sort_both(struct table *roles, struct table *users)
{
    size_t role_count = table_count(roles), count = role_count + table_count(users);
    const struct acl_user **sorted = memory_alloc_zero((count + 1) * sizeof(void *));
    struct table_walk role_walk = { 0 }, user_walk = { 0 };
    for (size_t i = 0; i < count; i++)
        sorted[i] = table_cell_entry(i < role_count ? table_walk_next(roles, &role_walk)
                                                    : table_walk_next(users, &user_walk));
    qsort(sorted, count, sizeof(void *), by_name);
    return sorted;
}

const struct acl_user **acl_users_sorted(const struct acl_users *users)
{
    return sort_both(NULL, users->table);
}

const struct acl_user **acl_roles_sorted(const struct acl_users *users)
{
    return sort_both(users->roles, NULL);
}

const struct acl_user **acl_users_listed(const struct acl_users *users)
{
    return sort_both(users->roles, users->table);
}

const struct bytes *acl_roles_find_held(const struct acl_users *users, const struct bytes *names,
                                        size_t count)
{
    struct acl_words held = { 0 };
    struct table_walk walk = { 0 };
    for (size_t left = table_count(users->table); left > 0; left--) {
        const struct acl_user *user = table_cell_entry(table_walk_next(users->table, &walk));
        for (uint32_t i = 0; i < user->roles.count; i++)
            acl_words_add(&held, acl_word_at(&user->roles, i), ACL_WORD_PRESENT);
    }
    size_t at = 0;
    while (at < count && acl_words_marks(&held, names[at]) == 0) at++;
    acl_words_fini(&held);
    return at < count ? &names[at] : NULL;
}
