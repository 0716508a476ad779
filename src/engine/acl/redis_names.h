/* The commands and ACL categories that Redis 7.4 to 8.10 has and Eir lacks.
 *
 * Files written for Redis name them in ACL rules and in `rename-command`. Eir accepts these names,
 * because allowing or forbidding what does not exist changes nothing. Any other unknown name may be
 * a misspelling of one that exists. */
#ifndef EIR_ENGINE_ACL_REDIS_NAMES_H
#define EIR_ENGINE_ACL_REDIS_NAMES_H

#include "base/bytes.h"

/* Whether only Redis has this command or category. `name` is as in an ACL rule, without the sign:
 * "xnack", "cluster|migration", "@cuckoo". A name that matches is short and printable. */
bool acl_name_is_of_redis(struct bytes name);

#endif
