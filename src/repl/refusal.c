/* What a primary's errors in the handshake mean. */
#include "repl/refusal.h"

bool refusal_ends_handshake(struct bytes line)
{
    return bytes_starts_with(line, BYTES("-ERR Protocol error: unauthenticated"));
}

bool refusal_is_for_pinned(struct bytes line)
{
    return bytes_starts_with(line, BYTES("-" REFUSAL_FOR_PINNED));
}

const char *refusal_advice(struct bytes line)
{
    if (refusal_is_for_pinned(line)) return ". Restart this node with the primary's value";
    if (bytes_starts_with(line, BYTES("-NOAUTH")))
        return " Set primaryauth to the primary's password";
    if (refusal_ends_handshake(line)) return ". Set primaryauth to the primary's password";
    if (bytes_starts_with(line, BYTES("-NOPERM")))
        return ". Set primaryuser and primaryauth to a user that may replicate";
    return "";
}
