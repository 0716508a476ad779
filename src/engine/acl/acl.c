/* The active ACL users, and the sessions that point to them.
 *
 * A replaced user is freed after every session has been pointed to its replacement. A change
 * therefore costs one pass over the sessions, and a command needs no look-up of its user. */
#include "engine/acl/acl.h"

#include "engine/internal.h"

const struct acl *engine_acl(const struct engine *engine)
{
    return &engine->acl;
}

struct acl_terms acl_terms_of(const struct engine *engine)
{
    return (struct acl_terms){ .table = &engine->table,
                               .roles = &engine->acl.users,
                               .find_role = acl_roles_find,
                               .opens_channels = engine->settings.acl_opens_channels };
}

void acl_init(struct engine *engine)
{
    struct acl *acl = &engine->acl;
    struct acl_terms terms = acl_terms_of(engine);
    struct acl_error error;
    struct acl_user *user = acl_user_create_default(NULL, BYTES_EMPTY, &terms);
    acl_users_put(&acl->users, user);
    acl->default_user = user;
    acl->nobody =
        acl_user_create(BYTES("(deleted)"), NULL, (struct acl_rules){ 0 }, &terms, &error);
    list_init(&acl->log.entries);
}

void acl_fini(struct engine *engine)
{
    acl_log_clear(engine);
    acl_users_fini(&engine->acl.users);
    acl_user_destroy(engine->acl.nobody);
    memory_free(engine->acl.places.items);
}

/* --- sessions ---------------------------------------------------------------------------- */

static void session_set_user(struct session *session, const struct acl_user *user)
{
    session->user = user;
    session->flags &= ~(uint32_t)SESSION_RESTRICTED;
    if (!user->may_do_all) session->flags |= SESSION_RESTRICTED;
}

void acl_session_begin(struct engine *engine, struct session *session)
{
    const struct acl_user *user = engine->acl.default_user;
    bool has_user = session->kind == SESSION_CLIENT || session->kind == SESSION_REPLICA;
    if (has_user) session_set_user(session, user);
    session->was_authenticated |= session->is_authenticated;
    session->is_authenticated = session->has_logged_in = !has_user || acl_user_is_open(user);
}

/* A node that authenticates with the cluster secret has no user, so ACL changes do not affect
 * it. */
static bool log_in_member(struct engine *engine, struct session *session, struct bytes ticket)
{
    /* Logging in as a cluster member can leave the session without an ACL user. Refuse that inside
     * EXEC, or the rest of the transaction would have no user to check permissions against. */
    if (session->flags & SESSION_EXECUTING) return false;
    if (engine->is_member == NULL || session->is_relayed) return false;
    enum member_proof proof = engine->is_member(engine->host, ticket);
    if (proof == MEMBER_NOT) return false;
    session->user = NULL;
    session->flags &= ~(uint32_t)SESSION_RESTRICTED;
    session->flags |= SESSION_REPLICATES | SESSION_MEMBER;
    if (proof == MEMBER_BY_PASSWORD) session_set_user(session, engine->acl.default_user);
    session->is_authenticated = session->has_logged_in = true;
    return true;
}

bool acl_session_log_in(struct engine *engine, struct session *session, struct bytes name,
                        struct bytes password)
{
    if (bytes_equal(name, BYTES(ENGINE_MEMBER))) return log_in_member(engine, session, password);
    const struct acl_user *user = acl_users_find(&engine->acl.users, name);
    if (!acl_user_admits(user, password)) return false;
    if (session->user != NULL) session_set_user(session, user);
    session->is_authenticated = session->has_logged_in = true;
    return true;
}

const struct acl_user *acl_log_in(struct engine *engine, struct bytes name, struct bytes password)
{
    const struct acl_user *user = acl_users_find(&engine->acl.users, name);
    if (acl_user_admits(user, password)) return user->takes_any_password ? NULL : user;
    /* A login under an unknown name may have been meant for a proxy, which has passed it on. */
    if (user != NULL) engine->acl.log.denied[ACL_DENIED_AUTH]++;
    return NULL;
}

void acl_session_assume(struct session *session, const struct acl_user *user)
{
    session->user = NULL;
    session->flags &= ~(uint32_t)SESSION_RESTRICTED;
    if (user != NULL) session_set_user(session, user);
    session->is_authenticated = session->has_logged_in = true;
}

void acl_session_certified(struct engine *engine, struct session *session, struct bytes names)
{
    struct bytes last = BYTES_EMPTY;
    for (struct bytes name; bytes_next_part(&names, '\0', &name);) {
        if (name.size == 0) continue;
        last = name;
        const struct acl_user *user = acl_users_find(&engine->acl.users, name);
        if (user == NULL || !user->is_on) continue;
        session_set_user(session, user);
        session->is_authenticated = session->has_logged_in = true;
        return;
    }
    if (last.size > 0) acl_log_certificate(engine, session, last);
}

/* `user` replaces the session's user; NULL means that the user was deleted. */
static void session_update(struct engine *engine, struct session *session,
                           const struct acl_user *user)
{
    session_set_user(session, user != NULL ? user : engine->acl.nobody);
    /* A client that never logged in stays authenticated only while its user needs no password, like
     * a new connection. */
    if (!session->has_logged_in) session->is_authenticated = acl_user_is_open(session->user);
    if (user != NULL && acl_allows_subscriptions(user, session)) return;
    pubsub_drop_session(engine, session);
    session_close(engine, session,
                  session == engine->running ? SESSION_CLOSES_FLUSHED : SESSION_CLOSES_NOW);
}

static void list_update(struct engine *engine, struct list *sessions, const struct acl_user *only)
{
    struct acl *acl = &engine->acl;
    LIST_EACH(sessions, struct session, session, link)
    {
        const struct acl_user *old = session->user;
        if (old == NULL || old == acl->nobody || (only != NULL && old != only)) continue;
        const struct acl_user *user = acl_users_find(&acl->users, bytes_text(old->name));
        if (user != old) session_update(engine, session, user);
    }
}

/* Updates the sessions of one replaced user, or all sessions if `only` is NULL. */
static void sessions_update(struct engine *engine, const struct acl_user *only)
{
    engine->acl.default_user = acl_users_find(&engine->acl.users, ACL_DEFAULT_USER);
    ensure(engine->acl.default_user != NULL);
    list_update(engine, &engine->sessions, only);
    /* Detached sessions are updated too, because a script may outlive its caller's connection. */
    list_update(engine, &engine->detached, only);
}

/* --- changes ----------------------------------------------------------------------------- */

/* Adds or replaces a role. Users that hold the role point to its selectors, so they are rebuilt. */
static void role_put(struct engine *engine, struct acl_user *role)
{
    struct acl *acl = &engine->acl;
    struct acl_user *old = acl_roles_take(&acl->users, bytes_text(role->name));
    acl_users_put(&acl->users, role);
    acl->unsaved ^= acl_user_fingerprint(old) ^ acl_user_fingerprint(role);
    if (old == NULL) return;

    struct acl_users replaced = { 0 };
    struct acl_terms terms = acl_terms_of(engine);
    const struct acl_user **users = acl_users_sorted(&acl->users);
    for (size_t i = 0; users[i] != NULL; i++) {
        if (!acl_user_holds(users[i], bytes_text(role->name))) continue;
        struct bytes name = bytes_text(users[i]->name);
        struct acl_error error;
        acl_users_put(&replaced, acl_users_take(&acl->users, name));
        acl_users_put(&acl->users,
                      acl_user_create(name, users[i], (struct acl_rules){ 0 }, &terms, &error));
    }
    memory_free((void *)users);
    sessions_update(engine, NULL);
    acl_users_fini(&replaced);
    acl_user_destroy(old);
}

void acl_put(struct engine *engine, struct acl_user *user)
{
    struct acl *acl = &engine->acl;
    if (user->is_role) {
        role_put(engine, user);
        return;
    }
    struct acl_user *old = acl_users_take(&acl->users, bytes_text(user->name));
    acl_users_put(&acl->users, user);
    acl->unsaved ^= acl_user_fingerprint(old) ^ acl_user_fingerprint(user);
    if (old != NULL) sessions_update(engine, old);
    acl_user_destroy(old);
}

size_t acl_delete(struct engine *engine, const struct bytes *names, size_t count)
{
    struct acl_users removed = { 0 };
    for (size_t i = 0; i < count; i++) {
        struct acl_user *user = acl_users_take(&engine->acl.users, names[i]);
        if (user == NULL) continue;
        engine->acl.unsaved ^= acl_user_fingerprint(user);
        acl_users_put(&removed, user);
    }
    size_t deleted = acl_users_count(&removed);
    if (deleted > 0) sessions_update(engine, NULL);
    acl_users_fini(&removed);
    return deleted;
}

size_t acl_delete_roles(struct engine *engine, const struct bytes *names, size_t count)
{
    ensure(acl_roles_find_held(&engine->acl.users, names, count) == NULL);
    size_t deleted = 0;
    for (size_t i = 0; i < count; i++) {
        struct acl_user *role = acl_roles_take(&engine->acl.users, names[i]);
        engine->acl.unsaved ^= acl_user_fingerprint(role);
        deleted += role != NULL;
        acl_user_destroy(role);
    }
    return deleted;
}

static uint64_t fingerprint_of_all(const struct acl_users *users)
{
    uint64_t fingerprint = 0;
    const struct acl_user **listed = acl_users_listed(users);
    for (size_t i = 0; listed[i] != NULL; i++) fingerprint ^= acl_user_fingerprint(listed[i]);
    memory_free((void *)listed);
    return fingerprint;
}

static void users_swap(struct engine *engine, struct acl_users *users)
{
    struct acl_users old = engine->acl.users;
    engine->acl.users = *users;
    *users = (struct acl_users){ 0 };
    sessions_update(engine, NULL);
    acl_users_fini(&old);
}

void acl_replace(struct engine *engine, struct acl_users *users)
{
    engine->acl.unsaved ^= fingerprint_of_all(&engine->acl.users) ^ fingerprint_of_all(users);
    users_swap(engine, users);
}

void acl_adopt(struct engine *engine, struct acl_users *users)
{
    users_swap(engine, users);
    acl_saved(engine);
}

void acl_require_password(struct engine *engine, struct bytes password)
{
    struct acl_terms terms = acl_terms_of(engine);
    acl_put(engine, acl_user_create_default(engine->acl.default_user, password, &terms));
}

void acl_saved(struct engine *engine)
{
    engine->acl.unsaved = 0;
}
