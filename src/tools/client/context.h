/* Commands that decide where, and as whom, the commands after them run: SELECT, AUTH, and HELLO
 * with AUTH. If one of them fails, input that was written for its success must not be sent. */
#ifndef EIR_TOOLS_CLIENT_CONTEXT_H
#define EIR_TOOLS_CLIENT_CONTEXT_H

#include "base/number_list.h"
#include "resp/read.h"

struct cli_login {
    bool has_user;
    struct bytes user; /* both borrowed from the command */
    struct bytes password;
};

/* False: the command is no login. */
bool cli_context_read_login(size_t argc, const struct bytes *argv, struct cli_login *login);
/* False: the command is no SELECT. What is no database's number is given as -1. */
bool cli_context_read_select(size_t argc, const struct bytes *argv, int64_t *database);
bool cli_context_is_changed_by(size_t argc, const struct bytes *argv);
/* Is this AUTH's error from a server that has no password? Nothing is wrong with going on then. */
bool cli_context_needs_no_password(const struct resp_value *reply);
/* Given the reply to a command that changes the context. */
bool cli_context_is_refused(const struct resp_value *reply);

/* The commands since MULTI; those that change the context take effect only with EXEC. */
struct cli_queue {
    size_t count;
    struct number_list changes; /* positions of those */
};

void cli_queue_add(struct cli_queue *queue, size_t argc, const struct bytes *argv);
/* Given EXEC's reply: did a queued change of the context fail, or not run at all? */
bool cli_queue_is_refused(const struct cli_queue *queue, const struct resp_value *reply);
/* Frees its memory; it can be used again. */
void cli_queue_clear(struct cli_queue *queue);

#endif
