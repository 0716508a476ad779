/* Pub/Sub subscriptions, during which the server sends messages without being asked. */
#ifndef EIR_TOOLS_CLI_LISTEN_H
#define EIR_TOOLS_CLI_LISTEN_H

#include "tools/client/link.h"

/* Is this a command of the SUBSCRIBE family, which gets one reply per channel? */
bool cli_listen_is_wanted(struct bytes name);
/* Returns how many replies a successful (un)subscribe command gets. Call this before sending it. */
uint64_t cli_listen_answer_count(const struct cli_link *link, size_t argc,
                                 const struct bytes *argv);
/* Is the value a published message, which RESP2 does not mark as a push? */
bool cli_listen_is_message(const struct cli_link *link, const struct resp_value *value);
/* If the value is a (un)subscribe reply, updates the subscription counts and returns true. */
bool cli_listen_note(struct cli_link *link, const struct resp_value *value);
bool cli_listen_is_subscribed(const struct cli_link *link);

/* Prints incoming Pub/Sub messages until standard input becomes readable. */
void cli_listen_until_input(struct cli_link *link);
/* At the prompt: prints messages until the user types. Ctrl-C ends the subscriptions by
 * reconnecting. */
void cli_listen_until_key(struct cli_link *link);

#endif
