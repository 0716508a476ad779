/* Keys whatever they hold: DEL, EXISTS, TYPE, RENAME, COPY, MOVE, RANDOMKEY. */
#include "commands/overwrite.h"
#include "commands/rows.h"
#include "commands/sizes.h"
#include "commands/unsupported.h"

static void del(struct call *call)
{
    int64_t count = 0;
    for (uint32_t i = 1; i < call->argc; i++) {
        struct key key = call_key(call, i);
        if (!keyspace_delete(call->keyspace, call->access, &key)) continue;
        call_notify(call, NOTIFY_GENERIC, "del", &key);
        count++;
    }
    reply_integer(call, count);
}

/* Redis's DELEX without a condition. */
static void delex(struct call *call)
{
    call_note_redis_write(call);
    del(call);
}

static void exists(struct call *call)
{
    int64_t count = 0;
    for (uint32_t i = 1; i < call->argc; i++) {
        struct key key = call_key(call, i);
        if (call_find_untouched(call, &key) != NULL) count++;
    }
    reply_integer(call, count);
}

static void touch(struct call *call)
{
    int64_t count = 0;
    struct access access = *call->access;
    access.keeps_clock = false; /* CLIENT NO-TOUCH is about all other commands */
    for (uint32_t i = 1; i < call->argc; i++) {
        struct key key = call_key(call, i);
        if (keyspace_find_for_read(call->keyspace, &access, &key) != NULL) count++;
    }
    reply_integer(call, count);
}

static void type(struct call *call)
{
    struct key key = call_key(call, 1);
    const struct entry *entry = call_find_untouched(call, &key);
    reply_simple(call, entry == NULL ? "none" : entry_type_name(entry));
}

/* --- moving ------------------------------------------------------------------------------ */

static bool source_exists(struct call *call, const struct key *from, const struct key *to)
{
    if (keyspace_find_to_change(call->keyspace, call->access, from) != NULL) return true;
    if (unsupported_was_skipped(call)) {
        unsupported_overwrite(call, to);
        reply_ok(call);
    } else {
        reply_error(call, "ERR no such key");
    }
    return false;
}

static void move_value(struct call *call, const struct key *from, const struct key *to,
                       const char *event_from, const char *event_to)
{
    bool is_over = overwrites_as_new(call, to);
    keyspace_rename(call->keyspace, call->access, from, to);
    if (is_over) call_notify(call, NOTIFY_NEW, "new", to);
    call_notify(call, NOTIFY_GENERIC, event_from, from);
    call_notify(call, NOTIFY_GENERIC, event_to, to);
}

static void rename_command(struct call *call)
{
    struct key from = call_key(call, 1), to = call_key(call, 2);
    if (!source_exists(call, &from, &to)) return;
    if (!bytes_equal(from.bytes, to.bytes))
        move_value(call, &from, &to, "rename_from", "rename_to");
    reply_ok(call);
}

static void renamenx(struct call *call)
{
    struct key from = call_key(call, 1), to = call_key(call, 2);
    if (!source_exists(call, &from, &to)) return;
    if (keyspace_find_to_change(call->keyspace, call->access, &to) != NULL) {
        reply_integer(call, 0); /* also when both are the same */
        return;
    }
    move_value(call, &from, &to, "rename_from", "rename_to");
    reply_integer(call, 1);
}

static bool is_same_place(struct call *call, const struct key *from, const struct key *to)
{
    if (from->db != to->db || !bytes_equal(from->bytes, to->bytes)) return false;
    reply_error(call, "ERR source and destination objects are the same");
    return true;
}

/* A key has another slot in a pinned database. What a primary or an AOF says has run already. */
static bool crosses_slots(struct call *call, const struct key *from, const struct key *to)
{
    if (from->slot == to->slot || call_is_replayed(call)) return false;
    reply_error(call, "CROSSSLOT Keys in request don't hash to the same slot");
    return true;
}

static void copy(struct call *call)
{
    struct key from = call_key(call, 1), to = call_key(call, 2);
    bool replaces = false;
    for (uint32_t i = 3; i < call->argc; i++) {
        if (call_arg_is(call, i, "replace")) {
            replaces = true;
        } else if (call_arg_is(call, i, "db") && i + 1 < call->argc) {
            uint32_t db;
            if (!call_target_database(call, ++i, &db)) return;
            to = keyspace_key_in(call->keyspace, &to, db);
        } else {
            reply_syntax_error(call);
            return;
        }
    }
    if (is_same_place(call, &from, &to) || crosses_slots(call, &from, &to)) return;
    const struct entry *source = keyspace_find_for_read(call->keyspace, call->access, &from);
    bool has_source = source != NULL;
    /* RedisBloom cannot copy its filters, so a replica with that module would lack the copy. */
    if (has_source && entry_module_type(source) == MODULE_REDIS_BLOOM && !call_is_replayed(call)) {
        reply_error(call, "ERR not supported for this module key");
        return;
    }
    if (!has_source && replaces && unsupported_was_skipped(call)) unsupported_overwrite(call, &to);
    bool is_possible =
        has_source &&
        (replaces || keyspace_find_to_change(call->keyspace, call->access, &to) == NULL);
    if (is_possible) {
        if (!copy_fits(call, &to, source)) return;
        bool is_over = overwrites_as_new(call, &to);
        keyspace_copy(call->keyspace, call->access, &from, &to);
        if (is_over) call_notify(call, NOTIFY_NEW, "new", &to);
        call_notify(call, NOTIFY_GENERIC, "copy_to", &to);
    }
    reply_integer(call, is_possible);
}

/* Valkey 9.1 lacks REPLACE, so it is passed on as a transaction of DEL and MOVE. */
static void propagate_replacement(struct call *call, const struct key *to)
{
    call_propagate_in(call, (int32_t)to->db, 2, (struct bytes[]){ BYTES("DEL"), to->bytes });
    call_propagate(call, 3, (struct bytes[]){ BYTES("MOVE"), to->bytes, call_arg(call, 2) });
}

static void move(struct call *call)
{
    bool replaces = call->argc == 4 && call_arg_is(call, 3, "replace");
    if (call->argc > 3 && !replaces) {
        reply_wrong_arity(call);
        return;
    }
    if (replaces) call_note_redis_write(call);
    struct key from = call_key(call, 1);
    uint32_t db;
    if (!call_target_database(call, 2, &db)) return;
    struct key to = keyspace_key_in(call->keyspace, &from, db);
    if (is_same_place(call, &from, &to) || crosses_slots(call, &from, &to)) return;
    bool has_source = keyspace_find_to_change(call->keyspace, call->access, &from) != NULL;
    if (!has_source && replaces && unsupported_was_skipped(call)) unsupported_overwrite(call, &to);
    bool is_possible =
        has_source &&
        (replaces || keyspace_find_to_change(call->keyspace, call->access, &to) == NULL);
    if (is_possible) move_value(call, &from, &to, "move_from", "move_to");
    if (is_possible && replaces) propagate_replacement(call, &to);
    reply_integer(call, is_possible);
}

static void randomkey(struct call *call)
{
    const struct entry *entry =
        keyspace_random(call->keyspace, call->access, (uint32_t)call->session->db);
    if (entry == NULL)
        reply_null(call);
    else
        reply_bytes(call, entry_key(entry));
}

/* clang-format off */
const struct command key_commands[] = {
    { .name = "del", .run = del, .arity = -2, .flags = CMD_WRITE, .acl = ACL_KEYSPACE,
      .keys = KEY_RANGE(1, -1, 1), .key_flags = KEY_RM | KEY_DELETE, .group = GROUP_GENERIC,
      .args = "key...", .since = "1.0.0",
      .complexity = "O(N) where N is the number of keys that will be removed. When a key "
          "to remove holds a value other than a string, the individual complexity for this "
          "key is O(M) where M is the number of elements in the list, set, sorted set or "
          "hash. Removing a single key that holds a string value is O(1).",
      .summary = "Deletes one or more keys.",
      .tips = "request_policy:multi_shard response_policy:agg_sum" },
    { .name = "unlink", .run = del, .arity = -2, .flags = CMD_WRITE | CMD_FAST,
      .acl = ACL_KEYSPACE, .keys = KEY_RANGE(1, -1, 1), .key_flags = KEY_RM | KEY_DELETE,
      .group = GROUP_GENERIC, .args = "key...", .since = "4.0.0",
      .complexity = "O(1) for each key removed regardless of its size. Then the command "
          "does O(N) work in a different thread in order to reclaim memory, where N is the "
          "number of allocations the deleted objects where composed of.",
      .summary = "Asynchronously deletes one or more keys.",
      .tips = "request_policy:multi_shard response_policy:agg_sum" },
    { .name = "exists", .run = exists, .arity = -2, .flags = CMD_READ | CMD_FAST,
      .acl = ACL_KEYSPACE, .keys = KEY_RANGE(1, -1, 1), .key_flags = KEY_RO,
      .group = GROUP_GENERIC, .args = "key...", .since = "1.0.0",
      .complexity = "O(N) where N is the number of keys to check.",
      .summary = "Determines whether one or more keys exist.",
      .tips = "request_policy:multi_shard response_policy:agg_sum",
      .history = "3.0.3 Accepts multiple `key` arguments." },
    { .name = "touch", .run = touch, .arity = -2, .flags = CMD_READ | CMD_FAST,
      .acl = ACL_KEYSPACE, .keys = KEY_RANGE(1, -1, 1), .key_flags = KEY_RO,
      .group = GROUP_GENERIC, .args = "key...", .since = "3.2.1",
      .complexity = "O(N) where N is the number of keys that will be touched.",
      .summary = "Returns the number of existing keys out of those specified after "
          "updating the time they were last accessed.",
      .tips = "request_policy:multi_shard response_policy:agg_sum" },
    { .name = "type", .run = type, .arity = 2, .flags = CMD_READ | CMD_FAST, .acl = ACL_KEYSPACE,
      .keys = KEY_AT(1), .key_flags = KEY_RO, .group = GROUP_GENERIC, .args = "key",
      .since = "1.0.0", .complexity = "O(1)",
      .summary = "Determines the type of value stored at a key." },
    { .name = "rename", .run = rename_command, .arity = 3, .flags = CMD_WRITE, .acl = ACL_KEYSPACE,
      .keys = KEYS(SPEC_AT(1, .flags = KEY_RW | KEY_ACCESS | KEY_DELETE),
                        SPEC_AT(2, .flags = KEY_OW | KEY_UPDATE)), .group = GROUP_GENERIC,
      .args = "key newkey:key#1", .since = "1.0.0", .complexity = "O(1)",
      .summary = "Renames a key and overwrites the destination." },
    { .name = "renamenx", .run = renamenx, .arity = 3, .flags = CMD_WRITE | CMD_FAST,
      .acl = ACL_KEYSPACE,
      .keys = KEYS(SPEC_AT(1, .flags = KEY_RW | KEY_ACCESS | KEY_DELETE),
                        SPEC_AT(2, .flags = KEY_OW | KEY_INSERT)), .group = GROUP_GENERIC,
      .args = "key newkey:key#1", .since = "1.0.0", .complexity = "O(1)",
      .summary = "Renames a key only when the target key name doesn't exist.",
      .history = "3.2.0 The command no longer returns an error when source and "
          "destination names are the same." },
    { .name = "copy", .run = copy, .arity = -3, .flags = CMD_WRITE | CMD_DENY_OOM,
      .databases = DATABASES_OPTION,
      .acl = ACL_KEYSPACE,
      .keys = KEYS(SPEC_AT(1, .flags = KEY_RO | KEY_ACCESS),
                        SPEC_AT(2, .flags = KEY_OW | KEY_UPDATE)), .group = GROUP_GENERIC,
      .args = "source:key destination:key#1 [DB=destination-db:integer] [REPLACE]",
      .since = "6.2.0",
      .complexity = "O(N) worst case for collections, where N is the number of nested "
          "items. O(1) for string values.", .summary = "Copies the value of a key to a new key." },
    { .name = "move", .run = move, .arity = -3, .flags = CMD_WRITE | CMD_FAST, .acl = ACL_KEYSPACE,
      .databases = DATABASES_ARGUMENTS,
      .keys = KEY_AT(1), .key_flags = KEY_RW | KEY_ACCESS | KEY_UPDATE, .group = GROUP_GENERIC,
      .args = "key db:integer", .since = "1.0.0", .complexity = "O(1)",
      .summary = "Moves a key to another database.",
      .more = "`REPLACE` overwrites a key of that name there. It follows the description of "
          "Valkey 9.2." },
    { .name = "randomkey", .run = randomkey, .arity = 1, .flags = CMD_READ | CMD_FINDS_KEYS,
      .acl = ACL_KEYSPACE,
      .group = GROUP_GENERIC, .since = "1.0.0", .complexity = "O(1)",
      .summary = "Returns a random key name from the database.",
      .tips = "request_policy:all_shards response_policy:special nondeterministic_output" },
    { 0 },
};

const struct command key_replayed_commands[] = {
    { .name = "delex", .run = delex, .arity = 2, .flags = CMD_WRITE, .keys = KEY_AT(1),
      .key_flags = KEY_RM | KEY_DELETE },
    { 0 },
};
/* clang-format on */
