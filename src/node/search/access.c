/* Finding an index for a client, and what that client may do with it. */
#include "base/error_text.h"
#include "config/config.h"
#include "engine/acl/acl.h"
#include "keyspace/hidden.h"
#include "node/core/state.h"
#include "node/search/commands.h"

struct search_catalog *index_catalog(const struct call *call)
{
    return node_of(call)->catalog;
}

struct catalog_entry *index_find(const struct call *call, struct bytes name)
{
    return catalog_find(index_catalog(call), (uint32_t)call->session->db, name);
}

/* Rights to only some of the keys are not enough: a total, a distance or an error would tell of the
 * others. */
bool index_permit(struct call *call, const struct search_definition *definition,
                  enum acl_access access)
{
    if (acl_call_covers_prefixes(call, definition->prefixes, definition->prefix_count, access))
        return true;
    acl_log_refusal(call, (struct acl_verdict){ ACL_DENIED_KEY, 1 });
    reply_error_format(call, "NOPERM No permissions to %s all keys with the prefixes of the index",
                       access == ACL_READS ? "read" : "write");
    return false;
}

/* The commands that drop an index are in @write alone, and any writer can make an index of all its
 * keys. So their own rights would let a user delete keys to whom DEL and FLUSHDB are denied. */
bool index_permit_deletion(struct call *call, const struct search_definition *definition)
{
    if (!index_permit(call, definition, ACL_WRITES)) return false;
    struct acl_prefix_right right = { call_find_original(call, BYTES("del")),
                                      (uint32_t)call->session->db, definition->prefixes,
                                      definition->prefix_count, ACL_WRITES };
    if (acl_caller_has_right(call, &right)) return true;
    struct call del = *call;
    del.entry = call_find_original(call, BYTES("del"));
    acl_log_refusal(&del, (struct acl_verdict){ ACL_DENIED_COMMAND, 0 });
    reply_error(call,
                "NOPERM No permissions to run DEL on all keys with the prefixes of the index");
    return false;
}

bool index_may_be_named(const struct call *call, const struct catalog_entry *entry)
{
    const struct search_definition *definition = catalog_definition(entry);
    struct acl_prefix_right right = { call->entry, catalog_db(entry), definition->prefixes,
                                      definition->prefix_count, ACL_READS };
    return acl_caller_has_right(call, &right);
}

/* Redis OM for Node.js compares the whole text. The one for .NET looks in it for a capital I, and
 * mem0 for a small one. */
void index_reply_change_error(struct call *call, struct bytes text)
{
    bool is_drop = bytes_starts_with(bytes_text(call->command->name), BYTES("ft.drop"));
    if (is_drop && bytes_equal(text, BYTES(INDEX_UNKNOWN)) &&
        call->session->library != LIBRARY_OF_REDIS)
        text = BYTES(INDEX_UNKNOWN " (Unknown Index name)");
    reply_error_relayed(call, text);
}

void index_reply_error(struct call *call, struct bytes text)
{
    /* Only for 0.6: it begins this error with the name, which a client would take for a code. */
    struct bytes end = BYTES(INDEX_NOT_FOUND);
    if (text.size >= end.size && bytes_equal(bytes_from(text, text.size - end.size), end) &&
        !bytes_starts_with(text, BYTES("ERR ")))
        reply_error_format(call, "ERR %.*s", (int)text.size, text.data);
    else
        reply_error_relayed(call, text);
}

int32_t index_name_slot(const struct call *call, struct bytes name)
{
    uint32_t db = (uint32_t)call->session->db;
    if (keyspace_is_pinned(call->keyspace, db)) return (int32_t)pinned_slot(db);
    return search_slot_of_tag(name);
}

int32_t index_owner_slot(const struct call *call, const struct search_definition *definition)
{
    int32_t slot = index_name_slot(call, definition->name);
    if (slot < 0 || keyspace_is_pinned(call->keyspace, (uint32_t)call->session->db)) return slot;
    return slot == search_definition_slot(definition) ? slot : -1;
}

/* A replica in a cluster never counts. Its slots change by the bus and its keys by the stream, so
 * around a migration it takes a slot for its shard's while it has none of that slot's keys. */
bool index_has_all_keys(const struct call *call, const struct search_definition *definition)
{
    const struct permit *permit = engine_permit(call->engine);
    if (!permit->is_cluster) return true;
    int32_t slot = definition != NULL ? index_owner_slot(call, definition)
                                      : index_name_slot(call, BYTES_EMPTY);
    const uint8_t *hidden = keyspace_hidden_slots(call->keyspace);
    if (slot < 0) return !permit->is_sharded && permit->verdicts[0] == SLOT_SERVED && !hidden;
    return permit->verdicts[slot] == SLOT_SERVED && !(hidden && hidden[slot / 8] >> slot % 8 & 1);
}

bool index_is_here(struct call *call, const struct search_definition *definition)
{
    if (index_has_all_keys(call, definition)) return true;
    reply_error(call, error_index_not_here);
    return false;
}

bool index_inner_call(struct call *call, uint32_t skip, struct call *inner)
{
    ensure(call->argc > skip);
    *inner = *call;
    inner->argv += skip;
    inner->argc -= skip;
    inner->entry = call_find_original(call, inner->argv[0]);
    if (inner->entry == NULL || !command_takes(inner->entry->command, inner->argc)) {
        reply_syntax_error(call);
        return false;
    }
    inner->command = inner->entry->command;
    bool is_permitted = acl_permit(inner);
    call->is_failed |= inner->is_failed;
    return is_permitted;
}

/* GLIDE fails on RediSearch's maps, and other libraries fail on valkey-search's arrays. */
bool index_replies_flat(const struct call *call)
{
    if (call->writer->protocol == 2) return true;
    int choice = node_of(call)->config->search.resp3_replies;
    if (choice != CONFIG_SEARCH_BY_CLIENT) return choice == CONFIG_SEARCH_ARRAYS;
    return call->session->library == LIBRARY_GLIDE;
}
