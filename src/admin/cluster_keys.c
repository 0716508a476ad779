/* CLUSTER COUNTKEYSINSLOT and GETKEYSINSLOT. */
#include "admin/cluster_keys.h"

#include "engine/acl/acl.h"
#include "engine/call.h"
#include "node/core/state.h"

void cluster_run_countkeysinslot(struct call *call)
{
    struct node *node = node_of(call);
    int64_t slot;
    if (!call_integer(call, 2, &slot)) return;
    if (slot < 0 || slot >= SLOT_COUNT) {
        reply_error(call, "ERR Invalid slot");
        return;
    }
    reply_integer(call, (int64_t)keyspace_slot_count(node->keyspace, (uint32_t)call->session->db,
                                                     (uint32_t)slot));
}

static void reply_entry_key(void *context, const struct entry *entry)
{
    reply_bytes(context, entry_key(entry));
}

/* The reply names keys whatever the user's key patterns are, as that of SCAN does. So a user who
 * may not read all keys needs the right to SCAN. False: the call is answered. */
static bool permit_key_names(struct call *call)
{
    struct acl_prefix_right right = { call->entry, (uint32_t)call->session->db, &BYTES(""), 1,
                                      ACL_READS };
    return acl_caller_has_right(call, &right) || acl_permit_also(call, "scan");
}

void cluster_run_getkeysinslot(struct call *call)
{
    struct node *node = node_of(call);
    int64_t slot;
    int64_t wanted;
    if (!call_integer(call, 2, &slot) || !call_integer(call, 3, &wanted)) return;
    if (slot < 0 || slot >= SLOT_COUNT || wanted < 0) {
        reply_error(call, "ERR Invalid slot or number of keys");
        return;
    }
    if (!permit_key_names(call)) return;
    uint32_t db = (uint32_t)call->session->db;
    size_t there = keyspace_slot_count(node->keyspace, db, (uint32_t)slot);
    size_t count = MIN(there, (size_t)wanted);
    reply_array(call, count);
    keyspace_visit_slot(node->keyspace, db, (uint32_t)slot, count, reply_entry_key, call);
}
