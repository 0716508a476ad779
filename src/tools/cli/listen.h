/* Subscriptions: after them a server speaks without being asked. */
#ifndef EIR_TOOLS_CLI_LISTEN_H
#define EIR_TOOLS_CLI_LISTEN_H

#include "tools/client/link.h"

/* Is it SUBSCRIBE, UNSUBSCRIBE or one of their kin, which are answered once for each channel? */
bool cli_listen_is_wanted(struct bytes name);
/* How many answers such a command gets, unless it is refused. Ask before it is sent. */
uint64_t cli_listen_answer_count(const struct cli_link *link, size_t argc,
                                 const struct bytes *argv);
/* Is the value a published message, which RESP2 does not mark as a push? */
bool cli_listen_is_message(const struct cli_link *link, const struct resp_value *value);
/* Takes a note when the value is about a subscription; true then. */
bool cli_listen_note(struct cli_link *link, const struct resp_value *value);
bool cli_listen_is_subscribed(const struct cli_link *link);

/* Prints messages until standard input can be read. */
void cli_listen_until_input(struct cli_link *link);
/* At the prompt: prints messages until somebody types; Ctrl-C ends the subscriptions with the
 * connection, and a new one is made. */
void cli_listen_until_key(struct cli_link *link);

#endif
