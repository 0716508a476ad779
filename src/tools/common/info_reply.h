/* Reading the "name:value" lines of a reply to INFO or CLUSTER INFO. A NULL reply has no fields. */
#ifndef EIR_TOOLS_COMMON_INFO_REPLY_H
#define EIR_TOOLS_COMMON_INFO_REPLY_H

#include "resp/read.h"

/* Takes the next field from `rest`, the unread text of a reply. Returns false at the end. */
bool info_reply_next(struct bytes *rest, struct bytes *name, struct bytes *value);
/* Returns the value of a field, borrowed from the reply. A missing field has an empty value. */
struct bytes info_reply_find(const struct resp_value *info, const char *name);
bool info_reply_equals(const struct resp_value *info, const char *name, const char *value);
/* Returns `fallback` if the field is missing or is not an integer. */
int64_t info_reply_integer(const struct resp_value *info, const char *name, int64_t fallback);
/* Returns 0 if the field is missing or is not an unsigned integer. */
uint64_t info_reply_unsigned(const struct resp_value *info, const char *name);

#endif
