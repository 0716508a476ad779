/* Commands that set the database or user for later commands: SELECT, AUTH, and HELLO with AUTH. If
 * one of them fails, input that assumed its success must not be sent. */
#ifndef EIR_TOOLS_CLIENT_CONTEXT_H
#define EIR_TOOLS_CLIENT_CONTEXT_H

#include "base/number_list.h"
#include "resp/read.h"

struct cli_login {
    bool has_user;
    /* The user name. It and `password` are borrowed from the arguments of AUTH or HELLO. */
    struct bytes user;
    struct bytes password;
};

/* Reads a command's user and password into `login`. Returns false if the command is not a login. */
bool cli_context_read_login(size_t argc, const struct bytes *argv, struct cli_login *login);
/* Returns false if the command is not a SELECT. An invalid database number is reported as -1. */
bool cli_context_read_select(size_t argc, const struct bytes *argv, int64_t *database);
bool cli_context_is_changed_by(size_t argc, const struct bytes *argv);
/* Is this the AUTH error of a server without a password? It is safe to continue then. */
bool cli_context_needs_no_password(const struct resp_value *reply);
/* Whether this reply to a SELECT or a login means that the command has failed. */
bool cli_context_is_refused(const struct resp_value *reply);

/* The commands that were queued since MULTI. Those that select a database or log in take effect
 * only with EXEC. */
struct cli_queue {
    size_t count;
    struct number_list changes; /* indexes of the queued commands that set the database or user */
};

void cli_queue_add(struct cli_queue *queue, size_t argc, const struct bytes *argv);
/* Whether EXEC's reply shows that a queued command which changes the database or user (SELECT,
 * AUTH, HELLO) has failed, or has not run at all. */
bool cli_queue_is_refused(const struct cli_queue *queue, const struct resp_value *reply);
/* Frees the queue's memory and leaves it empty. */
void cli_queue_clear(struct cli_queue *queue);

#endif
