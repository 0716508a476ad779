/* Access control lists: the active users, the user of each session, and the log of denials.
 *
 *   words, commands, selector, user    rules, compiled when they are set
 *   users, file                        the tables of users and roles, and the ACL file
 *   check                              whether a user may run a request
 *   log                                denials: the error, the counters and ACL LOG
 *   acl                                the active users and their sessions
 *
 * Only sessions with SESSION_RESTRICTED are checked. The replication stream and the AOF have no
 * user and never get that flag: a write that was once allowed must be applied everywhere. */
#ifndef EIR_ENGINE_ACL_ACL_H
#define EIR_ENGINE_ACL_ACL_H

#include "engine/acl/users.h"

/* Up to ACL_DENIED_CHANNEL, the reasons for a denial are in the order in which they are checked. */
enum acl_reason {
    ACL_ALLOWED,
    ACL_DENIED_DATABASE,
    ACL_DENIED_COMMAND,
    ACL_DENIED_KEY,
    ACL_DENIED_CHANNEL,
    ACL_DENIED_AUTH,
    ACL_DENIED_CERTIFICATE,
    ACL_REASON_COUNT,
};

struct acl_log {
    struct list entries; /* the entries of ACL LOG, newest first */
    size_t count;
    uint64_t next_id;
    /* The number of denials for each reason. As in Valkey, CONFIG RESETSTAT does not reset these
     * counters. */
    uint64_t denied[ACL_REASON_COUNT];
};

/* The engine's ACL state. Code in other directories may read this struct. */
struct acl {
    struct acl_users users;
    const struct acl_user *default_user; /* the user "default"; points into `users` */
    /* Owned; the placeholder user that the sessions of a deleted user have until they are
     * closed. */
    struct acl_user *nobody;
    /* The XOR of the fingerprints of all users added or removed since the last save. It returns to
     * 0 when a change is reverted. */
    uint64_t unsaved;
    struct key_places places; /* the positions of a request's keys; reused by every ACL check */
    struct acl_log log;
};

/* --- acl.c ------------------------------------------------------------------------------- */

void acl_init(struct engine *engine);
void acl_fini(struct engine *engine);
const struct acl *engine_acl(const struct engine *engine);
struct acl_terms acl_terms_of(const struct engine *engine);

/* Adds or replaces a user or a role. All changes of users and roles apply to connected clients at
 * once. A client is closed if its user is deleted, or if it is subscribed to a channel that it may
 * no longer access. */
void acl_put(struct engine *engine, struct acl_user *user);
/* Returns how many users were deleted. The names must not include the default user. */
size_t acl_delete(struct engine *engine, const struct bytes *names, size_t count);
/* Returns how many roles were deleted. No user may hold any of the named roles. */
size_t acl_delete_roles(struct engine *engine, const struct bytes *names, size_t count);
/* Replaces all users and roles with `users`, which must include the default user. */
void acl_replace(struct engine *engine, struct acl_users *users);
/* Like acl_replace, but the new users and roles count as saved. */
void acl_adopt(struct engine *engine, struct acl_users *users);
/* Sets the default user's only password; an empty one means nopass. */
void acl_require_password(struct engine *engine, struct bytes password);
void acl_saved(struct engine *engine);

/* For a new connection or RESET: assigns the default user, authenticated if it needs no
 * password. */
void acl_session_begin(struct engine *engine, struct session *session);
/* Returns false, and leaves the session unchanged, if authentication fails. */
bool acl_session_log_in(struct engine *engine, struct session *session, struct bytes name,
                        struct bytes password);
/* Checks a login that has no session. Returns NULL unless the password is one of the user's own, so
 * `nopass` is not enough: protected-mode and bind, which guard such a user, do not apply here. */
const struct acl_user *acl_log_in(struct engine *engine, struct bytes name, struct bytes password);
/* Gives a session its user without a password, because another node has authenticated the client.
 * If `user` is NULL, the session has no user and is not restricted. */
void acl_session_assume(struct session *session, const struct acl_user *user);
/* Authenticates a session by its verified TLS certificate. `names` are the certificate's names,
 * each followed by a zero byte; the first that is an enabled user is taken. */
void acl_session_certified(struct engine *engine, struct session *session, struct bytes names);

/* --- check.c ------------------------------------------------------------------------- */

struct acl_request {
    const struct command_entry *entry;
    const struct bytes *argv;
    uint32_t argc;
    uint32_t db; /* the database that the client has selected */
};

struct acl_verdict {
    enum acl_reason reason;
    uint32_t index; /* the index of the argument that the ACL denies; 0: the command itself */
};

struct acl_verdict acl_check(struct engine *engine, const struct acl_user *user,
                             const struct acl_request *request);
/* Whether the user may run a subcommand that takes no keys. */
bool acl_allows_subcommand(struct engine *engine, const struct acl_user *user, const char *name,
                           const char *subcommand);
/* Checks a call against the user on whose behalf it runs. */
struct acl_verdict acl_check_call(const struct call *call);
/* Whether the caller's ACL allows reading all keys. Commands such as SORT ... BY require that,
 * because they read keys that their arguments do not name. */
bool acl_call_reads_any_key(const struct call *call);
/* Whether the caller's ACL gives `access` to every key that begins with one of the prefixes, as the
 * commands of a search index require. */
bool acl_call_covers_prefixes(const struct call *call, const struct bytes *prefixes, size_t count,
                              enum acl_access access);

/* As a database: a right must hold in all of them. */
#define ACL_EVERY_DATABASE UINT32_MAX

/* The right to use a command on every key that begins with one of the prefixes. */
struct acl_prefix_right {
    const struct command_entry *entry;
    uint32_t db;
    const struct bytes *prefixes;
    size_t prefix_count;
    enum acl_access access;
};
/* Whether one selector of the user gives the whole right. */
bool acl_user_has_right(const struct acl_user *user, const struct acl_prefix_right *right);
/* The same for the user on whose behalf a call runs. */
bool acl_caller_has_right(const struct call *call, const struct acl_prefix_right *right);

bool acl_allows_subscriptions(const struct acl_user *user, const struct session *session);
/* The client on whose behalf a call runs: its session, or the caller of its script. */
const struct session *acl_caller(const struct call *call);

/* --- log.c --------------------------------------------------------------------------- */

/* Counts and logs the denial, and replies with the error for its context: EXEC, a script, or the
 * top level. */
void acl_refuse(struct call *call, struct acl_verdict verdict);
/* Checks the call. If it is denied, replies with the error and returns false. */
bool acl_permit(struct call *call);
/* Like acl_permit, but checks the command `name`, such as "shutdown", whose effect the call has.
 * That command is checked without arguments. */
bool acl_permit_also(struct call *call, const char *name);
void acl_refuse_login(struct call *call, struct bytes name);
/* Counts and logs a denial without replying. */
void acl_log_refusal(const struct call *call, struct acl_verdict verdict);
void acl_log_certificate(struct engine *engine, struct session *session, struct bytes name);
/* Describes the missing permission, including the name of the key, channel or database. */
void acl_explain(const struct acl_user *user, const struct acl_request *request,
                 struct acl_verdict verdict, struct buffer *into);
void acl_log_reply(struct call *call, size_t count_max);
void acl_log_clear(struct engine *engine);

#endif
