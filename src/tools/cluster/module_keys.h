/* Keys of the types that only some nodes can hold: JSON documents and Bloom filters. */
#ifndef EIR_TOOLS_CLUSTER_MODULE_KEYS_H
#define EIR_TOOLS_CLUSTER_MODULE_KEYS_H

#include "persist/dump.h"
#include "tools/cluster/server.h"

/* Returns the module type that a reply to TYPE names, or MODULE_NONE. */
enum module_type module_keys_type(struct bytes name);
/* Says why a primary cannot take keys of a module type, in words that follow the node's address.
 * NULL: it can, as far as it tells. The text has static storage. */
const char *module_keys_obstacle(struct remote_node *server, enum module_type type);
/* Searches `slots` at `from` for a key that `to` cannot hold. If there is one, describes it in
 * `why` as a zero-terminated sentence. A search that fails finds nothing. */
bool module_keys_find_unfit(struct remote_node *from, struct remote_node *to,
                            const struct slot_bitmap *slots, struct buffer *why);
/* Explains why MIGRATE has failed on a key, if it has a module type. The key's
 * database must be selected at `from`. */
void module_keys_print_failure(struct remote_node *from, struct remote_node *to, struct bytes key);

#endif
