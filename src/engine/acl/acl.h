/* Access control in an engine: the users in force, who is logged in as whom, what was refused.
 *
 *   acl_words, acl_commands, acl_selector, acl_user    rules, compiled when they are set
 *   acl_users, acl_file                                users by name, and as text
 *   acl_check                                          may this user run this request?
 *   acl_log                                            refusals: answered, counted, remembered
 *   acl                                                the users in force and their sessions
 *
 * Only sessions with SESSION_RESTRICTED are checked. A primary's stream and the append log have no
 * user and never get that flag: what was allowed once must happen everywhere. */
#ifndef EIR_ENGINE_ACL_ACL_H
#define EIR_ENGINE_ACL_ACL_H

#include "engine/acl/users.h"

/* Up to ACL_DENIED_CHANNEL in the order in which a selector looks. */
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
    struct list entries; /* newest first */
    size_t count;
    uint64_t next_id;
    uint64_t denied[ACL_REASON_COUNT]; /* CONFIG RESETSTAT leaves them, as in Valkey */
};

/* Others may read it. */
struct acl {
    struct acl_users users;
    const struct acl_user *default_user; /* one of them */
    struct acl_user *nobody; /* owned; for sessions whose user is gone, until they are closed */
    /* The fingerprints of all users that came and went since the last saving, combined by XOR:
     * 0 again when a change is taken back. */
    uint64_t unsaved;
    struct key_places places; /* reused by every check */
    struct acl_log log;
};

/* --- acl.c ------------------------------------------------------------------------------- */

void acl_init(struct engine *engine);
void acl_fini(struct engine *engine);
const struct acl *engine_acl(const struct engine *engine);
struct acl_terms acl_terms_of(const struct engine *engine);

/* Changes count for connected clients at once. Those are closed whose user is gone, or who listen
 * to a channel that is no longer theirs. */
void acl_put(struct engine *engine, struct acl_user *user);
/* How many of them there were; the default user is not among the names. */
size_t acl_delete(struct engine *engine, const struct bytes *names, size_t count);
/* These and no others, the default user among them; they count as saved. */
void acl_adopt(struct engine *engine, struct acl_users *users);
/* The one password of the default user; empty: it needs none. */
void acl_require_password(struct engine *engine, struct bytes password);
void acl_saved(struct engine *engine);

/* A new connection, or RESET: the default user, logged in if that takes no password. */
void acl_session_begin(struct engine *engine, struct session *session);
/* False leaves the session as it was. */
bool acl_session_log_in(struct engine *engine, struct session *session, struct bytes name,
                        struct bytes password);
/* Its TLS certificate was checked and has these names, a zero byte behind each: it is logged in as
 * the first that is a user and on. */
void acl_session_certified(struct engine *engine, struct session *session, struct bytes names);

/* --- check.c ------------------------------------------------------------------------- */

struct acl_request {
    const struct command_entry *entry;
    const struct bytes *argv;
    uint32_t argc;
    uint32_t db; /* the selected one */
};

struct acl_verdict {
    enum acl_reason reason;
    uint32_t index; /* the argument that is refused; 0: the command itself */
};

struct acl_verdict acl_check(struct engine *engine, const struct acl_user *user,
                             const struct acl_request *request);
/* The same for a call, and the user on whose behalf it runs. */
struct acl_verdict acl_check_call(const struct call *call);
/* For a row that reads keys which its arguments do not name (SORT ... BY). */
bool acl_call_reads_any_key(const struct call *call);
bool acl_allows_subscriptions(const struct acl_user *user, const struct session *session);
/* The client on whose behalf a call runs: its session, or the caller of its script. */
const struct session *acl_caller(const struct call *call);

/* --- log.c --------------------------------------------------------------------------- */

/* Counts and logs the refusal, and answers it in the words of its place: EXEC, script or neither.
 */
void acl_refuse(struct call *call, struct acl_verdict verdict);
/* Checks, and refuses if need be: false. */
bool acl_permit(struct call *call);
/* The same for a row that does what another one does ("shutdown"), asked without arguments. */
bool acl_permit_also(struct call *call, const char *name);
void acl_refuse_login(struct call *call, struct bytes name);
/* Counted and logged, where nobody is answered. */
void acl_log_refusal(const struct call *call, struct acl_verdict verdict);
void acl_log_certificate(struct engine *engine, struct session *session, struct bytes name);
/* What is lacking, with the name of the key, channel or database. */
void acl_explain(const struct acl_user *user, const struct acl_request *request,
                 struct acl_verdict verdict, struct buffer *into);
void acl_log_reply(struct call *call, size_t count_max);
void acl_log_clear(struct engine *engine);

#endif
