/* DUMP and RESTORE: one value as a payload of bytes, out and in. */
#include "commands/dump.h"

#include "base/ensure.h"
#include "base/error_text.h"
#include "base/memory.h"
#include "base/number.h"
#include "commands/expiry.h"
#include "commands/json.h"
#include "commands/overwrite.h"
#include "commands/rows.h"
#include "commands/unsupported.h"
#include "engine/wait/synchronous.h"
#include "persist/dump.h"
#include "persist/entry_commands.h"
#include "resp/request.h"

static void dump(struct call *call)
{
    struct key key = call_key(call, 1);
    const struct entry *entry = call_find_untouched(call, &key);
    if (entry == NULL) {
        reply_null(call);
        return;
    }
    struct buffer payload = { 0 };
    bool is_compressed = !engine_settings(call->engine)->dump_is_plain;
    if (dump_write(entry, is_compressed, &payload))
        reply_error(call, "ERR This value cannot be dumped");
    else
        reply_bytes(call, buffer_bytes(&payload));
    buffer_fini(&payload);
}

/* --- RESTORE ----------------------------------------------------------------------------- */

struct restore {
    bool replaces;
    bool is_absolute;
    int64_t ttl_ms;
    int64_t idle_seconds; /* -1: not given */
    int64_t frequency;    /* -1: not given */
    time_ms expiry_ms;
};

/* One option at argument `at`: answers how many arguments it took, 0 after an error. */
static uint32_t take_option(struct call *call, uint32_t at, struct restore *restore)
{
    bool has_value = at + 1 < call->argc;
    if (call_arg_is(call, at, "replace")) {
        restore->replaces = true;
        return 1;
    }
    if (call_arg_is(call, at, "absttl")) {
        restore->is_absolute = true;
        return 1;
    }
    if (call_arg_is(call, at, "idletime") && has_value && restore->frequency < 0) {
        if (!call_integer(call, at + 1, &restore->idle_seconds)) return 0;
        if (restore->idle_seconds >= 0) return 2;
        reply_error(call, "ERR Invalid IDLETIME value, must be >= 0");
        return 0;
    }
    if (call_arg_is(call, at, "freq") && has_value && restore->idle_seconds < 0) {
        if (!call_integer(call, at + 1, &restore->frequency)) return 0;
        if (restore->frequency >= 0 && restore->frequency <= UINT8_MAX) return 2;
        reply_error(call, "ERR Invalid FREQ value, must be >= 0 and <= 255");
        return 0;
    }
    reply_syntax_error(call);
    return 0;
}

static bool restore_parse(struct call *call, struct restore *restore)
{
    *restore = (struct restore){ .idle_seconds = -1, .frequency = -1, .expiry_ms = EXPIRY_NONE };
    for (uint32_t at = 4; at < call->argc;) {
        uint32_t taken = take_option(call, at, restore);
        if (taken == 0) return false;
        at += taken;
    }
    return true;
}

static bool ttl_parse(struct call *call, struct restore *restore)
{
    if (!call_integer(call, 2, &restore->ttl_ms)) return false;
    if (restore->ttl_ms < 0) {
        reply_error(call, "ERR Invalid TTL value, must be >= 0");
        return false;
    }
    if (restore->ttl_ms == 0) return true;
    enum expiry_unit unit = restore->is_absolute ? EXPIRY_AT_MS : EXPIRY_MS;
    /* What no clock will ever show counts as past, as it does in Valkey. */
    if (!expiry_add(call, restore->ttl_ms, unit, &restore->expiry_ms)) restore->expiry_ms = 0;
    return true;
}

static void propagate_encoded(struct call *call, int32_t db, struct bytes command)
{
    struct request request;
    struct request_parser parser = { 0 };
    const struct request_limits limits = { .bulk_size_max = (int64_t)command.size };
    request_init(&request);
    enum request_result result = request_parse(&parser, command, &limits, &request);
    ensure(result == REQUEST_READY);
    call_propagate_in(call, db, request.argc, request.argv);
    request_parser_fini(&parser);
    request_fini(&request);
}

/* All replicas get the same bytes, and so may a replica that connects later, from the backlog. So
 * the form cannot be chosen for each of them, as it is in a full sync. */
void dump_propagate_stream(struct call *call, int32_t db, const struct entry *entry)
{
    struct buffer text = { 0 };
    dump_write_stream_groups(entry, &text);
    struct bytes argv[] = { BYTES("RESTORE"), entry_key(entry), BYTES("0"), buffer_bytes(&text),
                            BYTES("REPLACE") };
    call_propagate_in(call, db, COUNT_OF(argv), argv);
    struct entry_commands *cursor = entry_commands_create(entry, ITEMS_PER_COMMAND);
    entry_commands_omit_groups(cursor);
    for (buffer_clear(&text); entry_commands_next(cursor, &text); buffer_clear(&text))
        propagate_encoded(call, db, buffer_bytes(&text));
    entry_commands_destroy(cursor);
    buffer_fini(&text);
}

/* With a time to live the stream carries the absolute one. A payload that replicas might refuse,
 * as a newer server dumped it or for its back lengths, is dumped again. Redis and Valkey 8 refuse
 * our own version too, but there only the footer has to change. */
static void propagate_restore(struct call *call, const struct restore *restore,
                              const struct key *key, bool has_two_forms)
{
    bool is_relative = restore->ttl_ms != 0 && !restore->is_absolute;
    bool is_common = dump_is_common(call_arg(call, 3)) && !has_two_forms;
    bool is_portable = is_common && dump_is_portable(call_arg(call, 3));
    if (!is_relative && is_portable) return;
    const struct entry *entry = keyspace_peek(call->keyspace, call->access, key);
    if (has_two_forms && entry != NULL && dump_has_two_forms(entry)) {
        dump_propagate_stream(call, call->session->db, entry);
        return;
    }
    char text[NUMBER_TEXT_MAX];
    struct buffer payload = { 0 };
    struct bytes *argv = memory_alloc((call->argc + 1) * sizeof(*argv));
    memcpy(argv, call->argv, call->argc * sizeof(*argv));
    if (is_relative) {
        argv[2] = bytes_of(text, number_print(restore->expiry_ms, text));
        argv[call->argc] = BYTES("ABSTTL");
    }
    if (is_common && !is_portable) {
        dump_copy_portable(call_arg(call, 3), &payload);
        argv[3] = buffer_bytes(&payload);
    } else if (!is_common && entry != NULL && dump_write_portable(entry, &payload) == ERR_NONE) {
        argv[3] = buffer_bytes(&payload);
    }
    call_propagate(call, call->argc + is_relative, argv);
    buffer_fini(&payload);
    memory_free(argv);
}

static void set_clock(struct call *call, const struct key *key, const struct restore *restore)
{
    struct entry *entry = keyspace_peek(call->keyspace, call->access, key);
    if (entry == NULL) return;
    if (restore->idle_seconds >= 0)
        keyspace_set_idle_seconds(call->keyspace, entry, (uint64_t)restore->idle_seconds,
                                  call->wall_ms);
    if (restore->frequency >= 0)
        keyspace_set_frequency(call->keyspace, entry, (uint8_t)restore->frequency, call->wall_ms);
}

static void count_losses(struct call *call, const struct snapshot_losses *losses)
{
    struct engine_losses *sum = &engine_counters(call->engine)->losses;
    sum->key_metadata += losses->key_metadata;
    sum->idempotency_records += losses->idempotency_records;
    sum->released_entries += losses->released_entries;
}

/* Its time has come already: nothing is put, and what was replaced is gone. */
static void restore_nothing(struct call *call, const struct key *key)
{
    if (keyspace_delete(call->keyspace, call->access, key)) {
        propagate_removal(call, key->bytes, engine_settings(call->engine)->lazy_server_del);
        call_notify(call, NOTIFY_GENERIC, "del", key);
    }
    reply_ok(call);
}

/* A key that is replayed, or that moves with its slot, was accepted before and must get in. */
static bool is_limited(const struct call *call)
{
    bool moves = call->command->flags & CMD_ASKING && keyspace_is_clustered(call->keyspace);
    return !moves && !call_is_replayed(call);
}

/* Clients get Valkey's error for a payload of a later version, and the log has the advice. The
 * error of a replayed write only reaches the log and INFO, so it can explain itself. */
static void refuse_payload(struct call *call, enum dump_checksum checksum, const char *error,
                           const char *advice)
{
    struct bytes payload = call_arg(call, 3);
    bool is_later = dump_verify(payload, true, checksum) == ERR_NONE &&
                    snapshot_version_is_later(dump_version(payload));
    if (is_later)
        engine_counters(call->engine)->losses.later_version = (uint64_t)dump_version(payload);
    if (is_later && call_is_replayed(call))
        reply_error_format(call, "ERR RDB version %d is newer than Eir knows: %s",
                           dump_version(payload), advice);
    else
        reply_error(call, error);
}

static void refuse_size(struct call *call, enum module_type type,
                        const struct dump_outcome *outcome)
{
    if (type == MODULE_JSON)
        (void)json_is_ok(call, outcome->is_too_deep ? JSON_TOO_DEEP : JSON_TOO_LARGE);
    else
        reply_error(call, error_bloom_too_large);
}

static void restore(struct call *call)
{
    struct restore restore;
    struct key key = call_key(call, 1);
    struct bytes payload = call_arg(call, 3);
    if (!restore_parse(call, &restore)) return;
    if (!restore.replaces && keyspace_find_to_change(call->keyspace, call->access, &key) != NULL) {
        reply_error(call, "BUSYKEY Target key name already exists.");
        return;
    }
    if (!ttl_parse(call, &restore)) return;
    const struct engine_settings *settings = engine_settings(call->engine);
    enum dump_checksum checksum =
        dump_checksum_rule(settings->dump_is_unchecked, call_is_replayed(call));
    if (dump_verify(payload, settings->dump_is_relaxed, checksum)) {
        refuse_payload(call, checksum, "ERR DUMP payload version or checksum are wrong",
                       "set 'rdb-version-check relaxed'");
        return;
    }
    enum module_type type = dump_module_type(payload);
    if (!call_may_create(call, type)) return;
    if (!dump_is_common(payload)) call_note_redis_write(call);
    if (restore.expiry_ms != EXPIRY_NONE && expiry_is_past(call, restore.expiry_ms)) {
        restore_nothing(call, &key);
        return;
    }
    struct put put = { .expiry_ms = restore.expiry_ms };
    bool is_over = overwrites_as_new(call, &key);
    engine_counters(call->engine)->payloads_checked++;
    struct dump_outcome outcome = { 0 };
    enum err err = (is_limited(call) ? dump_restore_limited : dump_restore)(
        call->keyspace, call->access, &key, payload, &put, &outcome);
    if (err == ERR_TOO_LARGE) {
        refuse_size(call, type, &outcome);
        return;
    }
    if (err == ERR_UNSUPPORTED && outcome.unsupported_type[0] != '\0' && call_is_replayed(call)) {
        unsupported_write(call, outcome.unsupported_type, &key);
        return;
    }
    if (err == ERR_UNSUPPORTED) {
        reply_error(call, "ERR This kind of value is not supported by this server");
        return;
    }
    if (err) {
        refuse_payload(call, checksum, "ERR Bad data format",
                       "upgrade Eir, or remove this key at the source");
        return;
    }
    if (!dump_is_common(payload)) count_losses(call, &outcome.losses);
    set_clock(call, &key, &restore);
    if (restore.expiry_ms != EXPIRY_NONE)
        synchronous_note_expiry(call, restore.expiry_ms, !restore.replaces);
    propagate_restore(call, &restore, &key, outcome.has_two_forms);
    if (is_over) call_notify(call, NOTIFY_NEW, "new", &key);
    call_notify(call, NOTIFY_GENERIC, "restore", &key);
    reply_ok(call);
}

/* MIGRATE sends this and then deletes its key, so a crash here would lose the only copy. */
static void restore_asking(struct call *call)
{
    const char *why = call_is_replayed(call) ? NULL : engine_permit(call->engine)->lacks_aof;
    if (why != NULL)
        reply_error_format(call, "MISCONF Errors writing to the AOF file: %s", why);
    else
        restore(call);
}

/* clang-format off */
const struct command dump_commands[] = {
    { .name = "dump", .run = dump, .arity = 2, .flags = CMD_READ, .acl = ACL_KEYSPACE,
      .keys = KEY_AT(1), .group = GROUP_GENERIC, .args = "key", .since = "2.6.0",
      .complexity = "O(1) to access the key and additional O(N*M) to serialize it, where "
          "N is the number of objects composing the value and M their average size. For "
          "small string values the time complexity is thus O(1)+O(1*M) where M is small, "
          "so simply O(1).",
      .summary = "Returns a serialized representation of the value stored at a key.",
      .tips = "nondeterministic_output" },
    { .name = "restore", .run = restore, .arity = -4, .flags = CMD_WRITE | CMD_DENY_OOM,
      .acl = ACL_DANGEROUS | ACL_KEYSPACE, .keys = KEY_AT(1), .key_flags = KEY_OW | KEY_UPDATE,
      .group = GROUP_GENERIC,
      .args = "key ttl:integer serialized-value [REPLACE@3.0.0] [ABSTTL@5.0.0] "
          "[IDLETIME=seconds:integer@5.0.0] [FREQ=frequency:integer@5.0.0]", .since = "2.6.0",
      .complexity = "O(1) to create the new key and additional O(N*M) to reconstruct the "
          "serialized value, where N is the number of objects composing the value and M "
          "their average size. For small string values the time complexity is thus "
          "O(1)+O(1*M) where M is small, so simply O(1). However for sorted set values the "
          "complexity is O(N*M*log(N)) because inserting values into sorted sets is "
          "O(log(N)).", .summary = "Creates a key from the serialized representation of a value.",
      .history = "3.0.0 Added the `REPLACE` modifier.\n5.0.0 Added the `ABSTTL` "
          "modifier.\n5.0.0 Added the `IDLETIME` and `FREQ` options." },
    { .name = "restore-asking", .run = restore_asking, .arity = -4,
      .flags = CMD_WRITE | CMD_DENY_OOM | CMD_ASKING, .acl = ACL_DANGEROUS | ACL_KEYSPACE,
      .keys = KEY_AT(1), .key_flags = KEY_OW | KEY_UPDATE, .group = GROUP_SERVER,
      .args = "key ttl:integer serialized-value [REPLACE@3.0.0] [ABSTTL@5.0.0] "
          "[IDLETIME=seconds:integer@5.0.0] [FREQ=frequency:integer@5.0.0]", .since = "3.0.0",
      .complexity = "O(1) to create the new key and additional O(N*M) to reconstruct the "
          "serialized value, where N is the number of objects composing the value and M "
          "their average size. For small string values the time complexity is thus "
          "O(1)+O(1*M) where M is small, so simply O(1). However for sorted set values the "
          "complexity is O(N*M*log(N)) because inserting values into sorted sets is "
          "O(log(N)).", .summary = "An internal command for migrating keys in a cluster.",
      .history = "3.0.0 Added the `REPLACE` modifier.\n5.0.0 Added the `ABSTTL` "
          "modifier.\n5.0.0 Added the `IDLETIME` and `FREQ` options.", .doc_flags = DOC_SYSTEM },
    { 0 },
};
/* clang-format on */
