/* Finding and reporting what Eir does not support, in snapshots and among the commands of AOFs. */
#include "tools/check/support.h"

#include "persist/dump.h"
#include "tools/common/plural.h"

#include <inttypes.h>
#include <stdio.h>

void check_support_fini(struct check_support *support)
{
    aof_foreign_keys_fini(&support->keys);
    check_indexes_fini(&support->indexes);
    if (support->scratch != NULL) keyspace_destroy(support->scratch);
    support->scratch = NULL;
}

void check_support_add_key(struct check_support *support, const char *type, uint32_t db,
                           struct bytes key)
{
    if (support->is_aof)
        aof_foreign_keys_add(&support->keys, type, db, key);
    else
        unsupported_keys_add(&support->keys.tally, type, key);
}

/* ---- commands ---- */

static void add_payload(struct check_support *support, uint32_t db, struct bytes name,
                        struct bytes payload)
{
    if (dump_verify(payload, true, DUMP_CHECKSUM_IGNORED)) return;
    support->is_of_redis |= snapshot_version_is_redis(dump_version(payload));
    bool is_later = snapshot_version_is_later(dump_version(payload));
    if (is_later) support->later_version = dump_version(payload);
    if (support->scratch == NULL)
        support->scratch = keyspace_create(
            &(struct keyspace_options){ .database_count = 1, .values = value_rules_preset });
    struct access access = { .ignores_expiry = true };
    struct key key = keyspace_key(support->scratch, 0, BYTES("payload"));
    struct dump_outcome outcome;
    enum err err = dump_restore(support->scratch, &access, &key, payload, PUT_PLAIN, &outcome);
    if (err == ERR_UNSUPPORTED) check_support_add_key(support, outcome.unsupported_type, db, name);
    support->has_unknown_type |= is_later && err == ERR_MALFORMED;
    if (!err) snapshot_losses_add(&support->losses, &outcome.losses);
    garbage_destroy(keyspace_garbage_take(support->scratch));
}

/* Whether an XADD makes an idempotency record. Its options end at its id, which is the first word
 * that is not an option or an option's value. */
static bool is_idempotent(const struct bytes *argv, uint32_t argc)
{
    for (uint32_t at = 2; at + 2 < argc; at++) {
        struct bytes word = argv[at];
        if (bytes_is_word(word, "idmp") || bytes_is_word(word, "idmpauto")) return true;
        if (bytes_is_word(word, "maxlen") || bytes_is_word(word, "minid"))
            at += bytes_is_word(argv[at + 1], "=") || bytes_is_word(argv[at + 1], "~") ? 2 : 1;
        else if (bytes_is_word(word, "limit"))
            at++;
        else if (word.size == 0 || word.data[0] <= '9')
            break;
    }
    return false;
}

void check_support_add_command(struct check_support *support, uint32_t db, const struct bytes *argv,
                               uint32_t argc)
{
    struct bytes name = argv[0];
    struct foreign_write write;
    if (aof_index_write_is_ours(name)) return;
    support->keys.index_writes += !check_indexes_add_command(&support->indexes, db, argv, argc);
    if (aof_is_json_write(name) && (!support->has_redis_json || aof_json_write_is_ours(name)))
        return;
    if (aof_foreign_write(argv, argc, &write)) {
        /* An unsupported command with a dot in its name belongs to a module. Without a dot it is
         * built into Redis 8, which must then have written the file. */
        support->is_of_redis |= bytes_index_of(name, '.') < 0;
        for (uint32_t at = 1; write.key_step > 0 && at < argc; at += write.key_step)
            check_support_add_key(support, write.type, db, argv[at]);
    } else if (bytes_is_word(name, "restore") || bytes_is_word(name, "restore-asking")) {
        if (argc >= 4) add_payload(support, db, argv[1], argv[3]);
    } else if (bytes_is_word(name, "xidmprecord") ||
               (bytes_is_word(name, "xadd") && is_idempotent(argv, argc))) {
        support->losses.idempotency_records++;
    }
}

/* ---- the report ---- */

bool check_support_is_refused(const struct check_support *support)
{
    return support->later_version != 0 || support->is_unreadable || support->keys.tally.count > 0;
}

bool check_support_fails(const struct check_support *support)
{
    return support->is_of_redis && check_support_is_refused(support);
}

/* Describes the first reason that the server would find to refuse the file. */
static void describe_obstacle(const struct check_support *support, char text[SNAPSHOT_REASON_SIZE])
{
    if (support->later_version == 0 && support->is_unreadable)
        (void)snprintf(
            text, SNAPSHOT_REASON_SIZE,
            "its checksum is right, so it is not damaged, but Eir cannot read all of it. "
            "Keep it, and load it with the program that wrote it");
    else if (support->later_version == 0)
        unsupported_keys_summarize(&support->keys.tally, text, SNAPSHOT_REASON_SIZE);
    else if (support->has_unknown_type)
        (void)snprintf(text, SNAPSHOT_REASON_SIZE,
                       "RDB version %d is not supported, and the file has a type that Eir does not "
                       "know. No option helps: remove at the source what only that version can "
                       "store",
                       support->later_version);
    else
        (void)snprintf(text, SNAPSHOT_REASON_SIZE,
                       "RDB version %d is not supported without 'rdb-version-check relaxed'%s",
                       support->later_version,
                       support->keys.tally.count > 0
                           ? ", and some keys also need 'skip-unsupported-keys yes'"
                           : "");
}

struct loss {
    const char *name; /* the name of this kind of data loss in eir-check's JSON output */
    const char *text;
    uint64_t count;
};

enum { LOSS_COUNT = 5 };

static void list_losses(const struct check_support *support, struct loss rows[LOSS_COUNT])
{
    const struct snapshot_losses *losses = &support->losses;
    const struct loss all[LOSS_COUNT] = {
        { "module_aux", "drops auxiliary records of modules", losses->module_aux },
        { "search_index_commands", "drops commands of search modules, as for dictionaries",
          support->keys.index_writes },
        { "key_metadata", "drops the metadata that modules attached to keys",
          losses->key_metadata },
        { "idempotency_records", "drops idempotency records of streams",
          losses->idempotency_records },
        { "released_entries", "gives released stream entries to the consumer with the empty name",
          losses->released_entries },
    };
    memcpy(rows, all, sizeof(all));
}

void check_support_print(const struct check_support *support)
{
    struct loss losses[LOSS_COUNT];
    list_losses(support, losses);
    check_indexes_print(&support->indexes);
    for (size_t i = 0; i < LOSS_COUNT; i++)
        if (losses[i].count > 0)
            printf("[info] eir-server %s: %" PRIu64 "\n", losses[i].text, losses[i].count);
    for (size_t i = 0; i < support->keys.tally.type_count; i++) {
        const struct unsupported_type *type = &support->keys.tally.types[i];
        struct buffer names = { 0 };
        unsupported_type_list(type, &names);
        printf("[info] eir-server cannot hold %" PRIu64 " key%s of type %s: %.*s\n", type->count,
               plural(type->count), type->name, (int)names.size, names.data);
        buffer_fini(&names);
    }
    if (!check_support_is_refused(support)) return;
    char obstacle[SNAPSHOT_REASON_SIZE];
    describe_obstacle(support, obstacle);
    printf("[info] eir-server does not load this %s: %s\n", support->is_aof ? "AOF" : "file",
           obstacle);
}

static void json_unsupported(const struct unsupported_keys *keys, struct json *json)
{
    json_open(json, "unsupported", '[');
    for (size_t i = 0; i < keys->type_count; i++) {
        const struct unsupported_type *type = &keys->types[i];
        json_open(json, NULL, '{');
        json_text(json, "type", type->name);
        json_integer(json, "keys", (int64_t)type->count);
        json_open(json, "examples", '[');
        for (size_t j = 0; j < type->example_count; j++)
            json_bytes(json, NULL, unsupported_name_start(&type->examples[j]));
        json_close(json, ']');
        json_close(json, '}');
    }
    json_close(json, ']');
}

static void json_losses(const struct check_support *support, struct json *json)
{
    struct loss losses[LOSS_COUNT];
    bool is_open = false;
    list_losses(support, losses);
    for (size_t i = 0; i < LOSS_COUNT; i++) {
        if (losses[i].count == 0) continue;
        if (!is_open) json_open(json, "losses", '{');
        is_open = true;
        json_integer(json, losses[i].name, (int64_t)losses[i].count);
    }
    if (is_open) json_close(json, '}');
}

void check_support_json(const struct check_support *support, struct json *json)
{
    if (check_support_is_refused(support)) {
        char obstacle[SNAPSHOT_REASON_SIZE];
        describe_obstacle(support, obstacle);
        json_text(json, "obstacle", obstacle);
    }
    if (check_support_is_refused(support) && !support->has_unknown_type && !support->is_unreadable)
        json_text(json, "requires",
                  support->later_version != 0 ? "rdb-version-check relaxed"
                                              : "skip-unsupported-keys yes");
    if (support->keys.tally.count > 0) json_unsupported(&support->keys.tally, json);
    json_losses(support, json);
    check_indexes_json(&support->indexes, json);
}
