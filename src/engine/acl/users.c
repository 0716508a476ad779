/* The table of ACL users, by name. */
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
    users->table = NULL;
}

size_t acl_users_count(const struct acl_users *users)
{
    return table_count(users->table);
}

const struct acl_user *acl_users_find(const struct acl_users *users, struct bytes name)
{
    struct table_cell *cell = table_find(users->table, &rules, hash_of(name), name);
    return cell != NULL ? table_cell_entry(cell) : NULL;
}

struct acl_user *acl_users_take(struct acl_users *users, struct bytes name)
{
    uint64_t hash = hash_of(name);
    struct table_cell *cell = table_find(users->table, &rules, hash, name);
    if (cell == NULL) return NULL;
    struct acl_user *user = table_cell_entry(cell);
    table_remove(&users->table, &rules, hash, cell);
    return user;
}

void acl_users_put(struct acl_users *users, struct acl_user *user)
{
    ensure(acl_users_find(users, name_of(user)) == NULL);
    table_insert(&users->table, &rules, hash_of(name_of(user)), user);
}

static int by_name(const void *a, const void *b)
{
    const struct acl_user *const *left = a, *const *right = b;
    return strcmp((*left)->name, (*right)->name);
}

const struct acl_user **acl_users_sorted(const struct acl_users *users)
{
    size_t count = acl_users_count(users);
    const struct acl_user **sorted = memory_alloc_zero((count + 1) * sizeof(void *));
    struct table_walk walk = { 0 };
    for (size_t i = 0; i < count; i++)
        sorted[i] = table_cell_entry(table_walk_next(users->table, &walk));
    qsort(sorted, count, sizeof(void *), by_name);
    return sorted;
}
