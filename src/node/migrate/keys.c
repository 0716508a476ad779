/* Key migration, the work of MIGRATE: sends [AUTH] [SELECT], then a RESTORE for each key. Each is
 * answered by one line.
 *
 * The keys are sent only after AUTH and SELECT are answered. After a failed SELECT they would be
 * written to another database, over whatever is there. A connection carries one migration at a
 * time, so that a timeout affects one client.
 *
 * A stream may have no payload that all servers read (dump_has_two_forms). The keys are then packed
 * in both forms, and the target's reply to INFO decides which is sent. Trying the newer form first
 * would not do: Valkey 9.0 accepts it unchecked, and aborts when the stream is read.
 *
 * Keys of an open slot are followed by WAIT, and are deleted only when the target's replicas have
 * acknowledged them. Until then, a failover of the target would lose the only copy.
 *
 * A cached connection may be dead without notice, for example after a power cut at the target. If
 * it breaks before any byte is received, the requests are sent once more on a new one. If the first
 * ones did arrive, the reply is BUSYKEY and the keys stay: only the caller may ask for REPLACE. */
#include "node/migrate/keys.h"

#include "base/ensure.h"
#include "base/error_text.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/number.h"
#include "cluster/view.h"
#include "engine/wait/deferred.h"
#include "node/core/commit.h"
#include "node/core/permit.h"
#include "node/core/state.h"
#include "node/migrate/migrate.h"
#include "node/migrate/outbound.h"
#include "persist/dump.h"
#include "resp/read.h"
#include <stdio.h>

/* MIGRATE's cache of connections has the same limits as Valkey's. */
#define ROUTE_KEPT_MS 10000
#define ROUTES_MAX    64

#define DB_UNKNOWN INT64_MIN
/* The reply to INFO server has less than a kilobyte, apart from two paths. */
#define TARGET_INFO_MAX (64 * KIB)

struct migrate_route {
    struct list_link link;
    char host[KEY_MIGRATION_HOST_SIZE];
    uint16_t port;
    connection_number connection;
    int64_t db; /* the database that is selected at the target */
    time_ms used_ms;
};

struct key_migration {
    struct list_link link;
    struct migrate_route *route; /* owned; the connection to the target server */
    uint64_t session_id;
    uint32_t db;
    int64_t target_db;
    bool copies;
    /* MIGRATE may retry if its connection closes, because the connection came from the cache and
     * has brought no reply yet. */
    bool may_retry;
    bool is_over;     /* MIGRATE expects no further reply from the target */
    bool wait_is_due; /* the target still owes a reply to WAIT, after its replies for the keys */
    /* This node has been a read-only replica meanwhile. It must not delete the keys even if it is
     * the primary again, because another may have changed them. */
    bool was_demoted;
    /* The node that receives the migrated keys. It is then sent WAIT, to confirm that its replicas
     * have them. */
    struct node_id target;
    unsigned replicas; /* how many of the target's replicas must confirm the keys, by WAIT */
    uint32_t setup_replies_due; /* outstanding replies to AUTH, SELECT and INFO */
    /* The RESTORE requests, held back until the target has answered AUTH and SELECT. */
    struct output restores;
    /* The same with older back lengths, until the target has answered INFO; usually empty. */
    struct output older_restores;
    struct buffer login; /* the AUTH request, or empty */
    struct buffer sent;  /* a copy of the RESTORE requests sent, kept while a retry is possible */
    struct buffer names; /* the key names, concatenated */
    struct bytes *keys;  /* owned; the names of the keys to migrate, pointing into `names` */
    uint32_t key_count;
    uint32_t answer_count;
    struct bytes *removal; /* owned; the argv of a DEL of the keys that reached the target */
    uint32_t removal_count;
    time_ms timeout_ms;
    time_ms waited_ms; /* the sum of the timeouts of the WAITs sent to the target */
    time_ms moved_ms;  /* when a byte was last sent or received */
    size_t unsent;
    char error[TARGET_LINE_MAX]; /* the reply for MIGRATE's first error; empty if there was none */
};

/* ---- connections ---- */

static void route_connect(struct node *node, struct migrate_route *route)
{
    route->db = DB_UNKNOWN;
    route->connection = outbound_connect(node, route->host, route->port);
}

static struct migrate_route *route_take(struct node *node, const struct key_migration_plan *plan,
                                        bool *is_kept)
{
    struct key_migrations *key_migrations = &node->migrations->keys;
    LIST_EACH(&key_migrations->routes, struct migrate_route, kept, link)
    {
        if (kept->port != plan->port || strcmp(kept->host, plan->host) != 0) continue;
        if (node_link_find(node, kept->connection) == NULL) continue;
        list_remove(&kept->link);
        key_migrations->route_count--;
        *is_kept = true;
        return kept;
    }
    struct migrate_route *route = memory_alloc_zero(sizeof(*route));
    memcpy(route->host, plan->host, sizeof(route->host));
    route->port = plan->port;
    route_connect(node, route);
    *is_kept = false;
    return route;
}

static void routes_trim(struct node *node)
{
    struct key_migrations *key_migrations = &node->migrations->keys;
    LIST_EACH(&key_migrations->routes, struct migrate_route, route, link)
    {
        /* Close a cached connection with unread input, which would pass for the next reply. */
        const struct link *link = node_link_find(node, route->connection);
        bool is_clean = link != NULL && link->input.size == 0 && link->output.size == 0;
        bool is_fresh = node->clock.now_ms - route->used_ms < ROUTE_KEPT_MS;
        if (is_clean && is_fresh && key_migrations->route_count <= ROUTES_MAX) continue;
        outbound_disconnect(node, route->connection);
        list_remove(&route->link);
        key_migrations->route_count--;
        memory_free(route);
    }
}

/* ---- starting ---- */

static void key_migration_destroy(struct key_migration *migration)
{
    output_fini(&migration->restores);
    output_fini(&migration->older_restores);
    buffer_fini(&migration->login);
    buffer_fini(&migration->sent);
    buffer_fini(&migration->names);
    memory_free(migration->keys);
    memory_free(migration->removal);
    memory_free(migration->route);
    memory_free(migration);
}

static enum err pack_restore(struct call *call, const struct key_migration_plan *plan,
                             const struct entry *entry, bool is_older, struct output *into)
{
    struct buffer payload = { 0 };
    bool is_compressed = !engine_settings(call->engine)->dump_is_plain;
    enum err err = (is_older ? dump_write_older : dump_write)(entry, is_compressed, &payload);
    time_ms expiry_ms = entry_expiry_ms(entry);
    time_ms left_ms = expiry_ms == EXPIRY_NONE ? 0 : MAX(expiry_ms - call->wall_ms, 1);
    char number[NUMBER_TEXT_MAX];
    struct bytes argv[] = {
        keyspace_is_clustered(call->keyspace) ? BYTES("RESTORE-ASKING") : BYTES("RESTORE"),
        entry_key(entry),
        bytes_of(number, number_print(left_ms, number)),
        buffer_bytes(&payload),
        BYTES("REPLACE"),
    };
    resp_output_command(into, plan->replaces ? 5 : 4, argv);
    buffer_fini(&payload);
    return err;
}

static bool asks_for_info(const struct key_migration *migration)
{
    return migration->older_restores.size > 0;
}

static enum err pack_key(struct call *call, const struct key_migration_plan *plan,
                         struct key_migration *migration, const struct entry *entry)
{
    bool has_two_forms = asks_for_info(migration) || dump_has_two_forms(entry);
    if (has_two_forms && !asks_for_info(migration)) {
        /* The keys before this one are the same in both forms. */
        struct buffer before = { 0 };
        output_copy(&migration->restores, &before);
        if (before.size > 0) output_append(&migration->older_restores, buffer_bytes(&before));
        buffer_fini(&before);
    }
    enum err err = pack_restore(call, plan, entry, false, &migration->restores);
    if (!err && has_two_forms)
        err = pack_restore(call, plan, entry, true, &migration->older_restores);
    struct bytes name = entry_key(entry);
    migration->keys[migration->key_count++] =
        bytes_of(migration->names.data + migration->names.size, name.size);
    buffer_append(&migration->names, name);
    return err;
}

static enum err pack_keys(struct call *call, const struct key_migration_plan *plan,
                          struct key_migration *migration)
{
    size_t size = 1;
    for (uint32_t i = 0; i < plan->key_count; i++) size += call_arg(call, plan->key_first + i).size;
    /* Reserve room for all key names at once, so that pointers to them stay valid. */
    buffer_reserve(&migration->names, size);
    migration->keys = memory_alloc((plan->key_count + 1) * sizeof(struct bytes));
    migration->removal = memory_alloc((plan->key_count + 1) * sizeof(struct bytes));
    migration->removal[migration->removal_count++] = BYTES("DEL");
    enum err err = ERR_NONE;
    for (uint32_t i = 0; i < plan->key_count && !err; i++) {
        struct key key =
            keyspace_key(call->keyspace, migration->db, call_arg(call, plan->key_first + i));
        const struct entry *entry = keyspace_find_for_read(call->keyspace, call->access, &key);
        if (entry != NULL) err = pack_key(call, plan, migration, entry);
    }
    return err;
}

/* The index of the node that this key's slot is migrating to; -1: none. */
static ptrdiff_t target_of(const struct node *node, uint32_t db, struct bytes key)
{
    if (node->cluster == NULL) return -1;
    struct slot_view slot;
    cluster_slot_view(node->cluster, keyspace_key(node->keyspace, db, key).slot, &slot);
    return slot.state == SLOT_MIGRATING ? cluster_peer_find(node->cluster, &slot.partner) : -1;
}

static void pack_wait(const struct node *node, struct key_migration *migration, struct output *into)
{
    ptrdiff_t target = migration->copies ? -1 : target_of(node, migration->db, migration->keys[0]);
    unsigned replicas = commit_remote_replica_count(node, target);
    if (replicas == 0) return;
    migration->target = *cluster_peer_id(node->cluster, (size_t)target);
    migration->replicas = replicas;
    /* The WAIT sent to the target must return well before MIGRATE times out. Its timeout is at
     * least 1 ms, because 0 would make it wait for ever. */
    time_ms wait_ms = MAX(MIN(migration->timeout_ms / 2, REPLICA_ACK_TIMEOUT_MS), 1);
    char count[NUMBER_TEXT_MAX], timeout[NUMBER_TEXT_MAX];
    struct bytes argv[] = { BYTES("WAIT"), bytes_of(count, number_print(replicas, count)),
                            bytes_of(timeout, number_print(wait_ms, timeout)) };
    resp_output_command(into, COUNT_OF(argv), argv);
    migration->waited_ms += wait_ms;
    migration->wait_is_due = true;
}

static void lock_keys(struct node *node, const struct key_migration *migration, bool is_locked)
{
    /* MIGRATE with COPY locks no keys: it deletes none, so a later write cannot be lost. */
    if (migration->copies) return;
    for (uint32_t i = 0; i < migration->key_count; i++)
        migration_lock_key(node->engine, migration->keys[i], is_locked);
}

static void move_output(struct output *from, struct output *into)
{
    struct iovec slice;
    while (from->size > 0 && output_slices(from, &slice, 1) > 0) {
        output_append(into, bytes_of(slice.iov_base, slice.iov_len));
        output_consume(from, slice.iov_len);
    }
}

static void send_keys(struct node *node, struct key_migration *migration, struct link *link)
{
    migration->route->db = migration->target_db;
    if (migration->may_retry) output_copy(&migration->restores, &migration->sent);
    move_output(&migration->restores, &link->output);
    node_link_wants_send(node, link);
}

static void pack_login(const struct call *call, const struct key_migration_plan *plan,
                       struct buffer *into)
{
    if (plan->auth_count == 0) return;
    struct bytes argv[3] = { BYTES("AUTH") };
    memcpy(argv + 1, call->argv + plan->auth_first, plan->auth_count * sizeof(*argv));
    resp_write_command(into, 1 + plan->auth_count, argv);
}

static void send_setup(struct node *node, struct key_migration *migration)
{
    struct link *link = node_link_find(node, migration->route->connection);
    migration->setup_replies_due = 0;
    if (migration->login.size > 0) {
        output_append(&link->output, buffer_bytes(&migration->login));
        migration->setup_replies_due++;
    }
    if (migration->route->db == DB_UNKNOWN || migration->route->db != migration->target_db) {
        char number[NUMBER_TEXT_MAX];
        struct bytes argv[] = { BYTES("SELECT"),
                                bytes_of(number, number_print(migration->target_db, number)) };
        resp_output_command(&link->output, COUNT_OF(argv), argv);
        migration->route->db = DB_UNKNOWN;
        migration->setup_replies_due++;
    }
    if (asks_for_info(migration)) {
        struct bytes argv[] = { BYTES("INFO"), BYTES("server") };
        resp_output_command(&link->output, COUNT_OF(argv), argv);
        migration->setup_replies_due++;
    }
    if (migration->setup_replies_due == 0) send_keys(node, migration, link);
    node_link_wants_send(node, link);
}

/* Whether MIGRATE's target is another member of this cluster. Tools name a member by the address
 * that it announces, and people on its machine name it localhost. */
static bool is_member(const struct node *node, const struct key_migration_plan *plan)
{
    const char *host = strcmp(plan->host, "localhost") == 0 ? "127.0.0.1" : plan->host;
    for (size_t i = 1; i < cluster_peer_count(node->cluster); i++) {
        struct cluster_peer_view peer;
        cluster_peer_view(node->cluster, i, &peer);
        bool has_port = plan->port == address_port(&peer.address, false) ||
                        plan->port == address_port(&peer.address, true);
        if (has_port && strcmp(host, peer.address.ip) == 0) return true;
    }
    return false;
}

void key_migrations_start(struct call *call, const struct key_migration_plan *plan)
{
    struct node *node = node_of(call);
    if (keyspace_is_pinned(call->keyspace, (uint32_t)call->session->db) && plan->port != 0 &&
        is_member(node, plan)) {
        reply_error(call, error_pinned_migrate);
        return;
    }
    struct key_migration *migration = memory_alloc_zero(sizeof(*migration));
    migration->session_id = call->session->id;
    migration->db = (uint32_t)call->session->db;
    migration->target_db = plan->db;
    migration->copies = plan->copies;
    migration->timeout_ms = plan->timeout_ms;
    output_init(&migration->restores);
    output_init(&migration->older_restores);
    if (pack_keys(call, plan, migration)) {
        reply_error(call, "ERR This value cannot be dumped");
    } else if (migration->key_count == 0) {
        reply_simple(call, "NOKEY");
    } else if (plan->port == 0) {
        reply_error(call, "IOERR error or timeout connecting to the client");
    } else if (!call_defer_reply(call)) {
        reply_error(call, "ERR MIGRATE waits for another server: it cannot be called by a script, "
                          "and in a transaction only as the last command");
    } else {
        migration->route = route_take(node, plan, &migration->may_retry);
        pack_login(call, plan, &migration->login);
        if (!asks_for_info(migration)) pack_wait(node, migration, &migration->restores);
        lock_keys(node, migration, true);
        send_setup(node, migration);
        list_append(&node->migrations->keys.running, &migration->link);
        return;
    }
    key_migration_destroy(migration);
}

static void disable_retry(struct key_migration *migration)
{
    migration->may_retry = false;
    buffer_fini(&migration->sent);
    migration->sent = (struct buffer){ 0 };
}

static void retry(struct node *node, struct key_migration *migration)
{
    ensure(migration->answer_count == 0 &&
           (migration->sent.size == 0) != (migration->restores.size == 0));
    if (migration->sent.size > 0)
        output_append(&migration->restores, buffer_bytes(&migration->sent));
    disable_retry(migration);
    route_connect(node, migration->route);
    send_setup(node, migration);
    migration->moved_ms = node->clock.now_ms;
}

/* ---- replies ---- */

static void abort_migration(struct node *node, struct key_migration *migration)
{
    const struct link *link = node_link_find(node, migration->route->connection);
    bool is_sent = link != NULL ? link->output.size == 0 : migration->unsent == 0;
    if (migration->error[0] == '\0')
        snprintf(migration->error, sizeof(migration->error),
                 "-IOERR error or timeout %s to target instance", is_sent ? "reading" : "writing");
    outbound_disconnect(node, migration->route->connection);
    /* If the target has not answered WAIT, no key is deleted on this node: cut the prepared DEL
     * command down to its name. */
    if (migration->wait_is_due) migration->removal_count = 1;
    migration->is_over = true;
}

/* Logs an authentication or permission error from MIGRATE's target. Tools that move slots often
 * hide the error, and an operator has to fix the missing permission. */
static void log_no_permission(struct bytes line)
{
    if (!bytes_starts_with(line, BYTES("-NOPERM")) && !bytes_starts_with(line, BYTES("-NOAUTH")) &&
        !bytes_starts_with(line, BYTES("-WRONGPASS")))
        return;
    struct buffer quoted = { 0 };
    buffer_append_quoted(&quoted, bytes_of(line.data + 1, MIN(line.size - 1, 200)));
    log_notice("MIGRATE was refused by its target: %.*s", (int)quoted.size, quoted.data);
    buffer_fini(&quoted);
}

static void take_answer(struct node *node, struct key_migration *migration, struct link *link,
                        struct bytes line)
{
    bool is_error = line.data[0] == '-';
    if (is_error && migration->error[0] == '\0') log_no_permission(line);
    if (is_error && migration->error[0] == '\0')
        snprintf(migration->error, sizeof(migration->error),
                 "-ERR Target instance replied with error: %.*s", (int)line.size - 1,
                 line.data + 1);
    if (migration->setup_replies_due > 0) {
        if (--migration->setup_replies_due > 0) return;
        migration->is_over = migration->error[0] != '\0';
        if (!migration->is_over) send_keys(node, migration, link);
        return;
    }
    struct bytes key = migration->keys[migration->answer_count++];
    if (!is_error && !migration->copies) migration->removal[migration->removal_count++] = key;
    migration->is_over = migration->answer_count == migration->key_count && !migration->wait_is_due;
}

/* Only Valkey from 9.1 on needs the newer back lengths. A target that refuses INFO gets the older
 * ones, which Valkey 9.1 refuses without harm. */
static bool needs_newer_back_lengths(struct bytes info)
{
    if (bytes_find_line(info, BYTES("eir_version:")).size > 0) return false;
    struct bytes version = bytes_find_line(info, BYTES("valkey_version:"));
    struct bytes part;
    uint64_t major, minor;
    if (!bytes_next_part(&version, '.', &part) || !number_parse_unsigned(part, &major))
        return false;
    if (!bytes_next_part(&version, '.', &part) || !number_parse_unsigned(part, &minor))
        return false;
    return major > 9 || (major == 9 && minor >= 1);
}

/* Handles the reply to INFO, which is the last before the keys are sent. */
static enum outbound_answer take_info(struct node *node, struct key_migration *migration,
                                      struct link *link, struct bytes *rest)
{
    size_t size;
    enum resp_result result = resp_skip(*rest, &size);
    if (result == RESP_MORE && rest->size < TARGET_INFO_MAX) return ANSWER_INCOMPLETE;
    if (result != RESP_READY) return ANSWER_INVALID;
    if (!needs_newer_back_lengths(bytes_of(rest->data, size))) {
        output_fini(&migration->restores);
        output_init(&migration->restores);
        move_output(&migration->older_restores, &migration->restores);
    }
    output_fini(&migration->older_restores);
    output_init(&migration->older_restores);
    *rest = bytes_from(*rest, size);
    migration->setup_replies_due = 0;
    migration->is_over = migration->error[0] != '\0';
    if (migration->is_over) return ANSWER_LINE;
    pack_wait(node, migration, &migration->restores);
    send_keys(node, migration, link);
    return ANSWER_LINE;
}

static bool target_may_be_replaced(const struct node *node, const struct key_migration *migration)
{
    ptrdiff_t target = target_of(node, migration->db, migration->keys[0]);
    if (target < 0) return true;
    uint16_t flags = cluster_peer_flags(node->cluster, (size_t)target);
    return !node_id_equal(cluster_peer_id(node->cluster, (size_t)target), &migration->target) ||
           !(flags & NODE_PRIMARY) || flags & (NODE_PFAIL | NODE_FAIL);
}

/* WAIT is repeated instead of getting one long timeout: a replica may be marked FAIL meanwhile. */
static void wait_again(struct node *node, struct key_migration *migration, struct link *link)
{
    if (migration->waited_ms < migration->timeout_ms) {
        pack_wait(node, migration, &link->output);
        node_link_wants_send(node, link);
        return;
    }
    if (migration->error[0] == '\0')
        snprintf(migration->error, sizeof(migration->error),
                 "-IOERR Not every replica of the target has acknowledged the keys in time");
    /* Keep all keys on this node, by cutting the prepared DEL command down to its name. */
    migration->removal_count = 1;
}

/* Handles the target's reply to WAIT. An error reply, as for a user without permission to WAIT,
 * fails the migration only if a replica of the target may have taken over without the keys. The
 * error UNBLOCKED means that a replica has taken over. */
static enum outbound_answer take_wait_answer(struct node *node, struct key_migration *migration,
                                             struct link *link, struct bytes *rest)
{
    struct resp_head head;
    enum resp_result result = resp_head_read(*rest, &head);
    if (result == RESP_MORE && rest->size < TARGET_LINE_MAX) return ANSWER_INCOMPLETE;
    if (result != RESP_READY || (head.type != RESP_INTEGER && head.type != RESP_ERROR) ||
        bytes_starts_with(head.text, BYTES("UNBLOCKED")))
        return ANSWER_INVALID;
    enum commit_remote verdict = REMOTE_SUFFICIENT;
    if (head.type == RESP_INTEGER)
        verdict = commit_judge_remote(node, target_of(node, migration->db, migration->keys[0]),
                                      migration->replicas, head.number);
    if (verdict != REMOTE_CONFIRMED && target_may_be_replaced(node, migration))
        return ANSWER_INVALID;
    *rest = bytes_from(*rest, head.consumed);
    migration->wait_is_due = false;
    if (verdict == REMOTE_SHORT) wait_again(node, migration, link);
    migration->is_over = !migration->wait_is_due;
    return ANSWER_LINE;
}

static void take_answers(struct node *node, struct key_migration *migration, struct link *link)
{
    struct bytes rest = buffer_bytes(&link->input);
    struct bytes line;
    enum outbound_answer answer = ANSWER_LINE;
    while (!migration->is_over && answer == ANSWER_LINE) {
        if (migration->answer_count == migration->key_count)
            answer = take_wait_answer(node, migration, link, &rest);
        else if (asks_for_info(migration) && migration->setup_replies_due == 1)
            answer = take_info(node, migration, link, &rest);
        else if ((answer = outbound_take_answer(&rest, &line)) == ANSWER_LINE)
            take_answer(node, migration, link, line);
    }
    buffer_consume(&link->input, link->input.size - rest.size);
    migration->moved_ms = node->clock.now_ms;
    if (answer == ANSWER_INVALID) abort_migration(node, migration);
}

void key_migrations_received(struct node *node, struct link *link)
{
    LIST_EACH(&node->migrations->keys.running, struct key_migration, migration, link)
    {
        if (migration->route->connection != link->number || migration->is_over) continue;
        migration->unsent = link->output.size;
        if (link->input.size > 0) disable_retry(migration);
        take_answers(node, migration, link);
        return;
    }
    /* Disconnect a target that sends bytes while no migration awaits a reply. */
    if (link->input.size > 0) outbound_disconnect(node, link->number);
}

/* ---- finishing ---- */

static void check_progress(struct node *node, struct key_migration *migration)
{
    if (migration->may_retry && node_link_find(node, migration->route->connection) == NULL)
        retry(node, migration);
    const struct link *link = node_link_find(node, migration->route->connection);
    if (link != NULL && link->output.size != migration->unsent) {
        migration->unsent = link->output.size;
        migration->moved_ms = node->clock.now_ms;
    }
    if (link == NULL || node_waited_ms(node, migration->moved_ms) >= migration->timeout_ms)
        abort_migration(node, migration);
}

static void finish(struct node *node, struct key_migration *migration)
{
    struct key_migrations *key_migrations = &node->migrations->keys;
    struct session *session = engine_session_find(node->engine, migration->session_id);
    const char *answer = migration->error[0] != '\0' ? migration->error : "+OK";
    if (migration->removal_count > 1) {
        if (migration->was_demoted)
            answer = "-READONLY You can't write against a read only replica.";
        else if (!engine_delete_moved(node->engine, session, migration->db,
                                      migration->removal_count, migration->removal))
            return;
        ask_barrier_raise(node);
    }
    lock_keys(node, migration, false);
    /* Delay MIGRATE's reply until the replicas have deleted the moved keys. ASK redirects wait for
     * that too, and after an earlier reply the next MIGRATE would block them again before any
     * client had got one. The reply also needs a valid lease: a tool takes OK to mean that the keys
     * have left the shard, which is untrue if a replica that still has them was promoted. */
    if (session != NULL && answer[0] == '+' && node->migrations->ask_barrier.is_up)
        commit_confirm(node, session, REPLICA_ACK_TIMEOUT_MS, true);
    else if (session != NULL)
        engine_answer_blocked(node->engine, session, answer);
    migration->route->used_ms = node->clock.now_ms;
    list_append(&key_migrations->routes, &migration->route->link);
    key_migrations->route_count++;
    migration->route = NULL;
    list_remove(&migration->link);
    key_migration_destroy(migration);
}

void key_migrations_turn(struct node *node)
{
    LIST_EACH(&node->migrations->keys.running, struct key_migration, migration, link)
    {
        if (node->permit_is_stale) permit_refresh(node);
        const struct permit *permit = engine_permit(node->engine);
        migration->was_demoted |= permit->is_replica && permit->is_replica_read_only;
        if (!migration->is_over) check_progress(node, migration);
        if (migration->is_over) finish(node, migration);
    }
    routes_trim(node);
}

time_ms key_migrations_deadline(const struct node *node)
{
    time_ms due_ms = TIME_NEVER;
    LIST_EACH(&node->migrations->keys.running, struct key_migration, migration, link)
    {
        if (migration->is_over) continue;
        /* If more bytes were sent to the target, ask for a turn soon. MIGRATE's timeout counts from
         * the last byte sent, and only a turn records that progress. */
        const struct link *link = node_link_find(node, migration->route->connection);
        if (link != NULL && link->output.size != migration->unsent) return node->clock.now_ms + 1;
        time_ms late_ms = node_wait_ends_ms(node, migration->moved_ms, migration->timeout_ms);
        due_ms = MIN(due_ms, late_ms);
    }
    return due_ms;
}

size_t key_migrations_link_count(const struct key_migrations *key_migrations)
{
    size_t count = key_migrations->route_count;
    LIST_EACH(&key_migrations->running, struct key_migration, migration, link) count++;
    return count;
}

void key_migrations_init(struct key_migrations *key_migrations)
{
    list_init(&key_migrations->running);
    list_init(&key_migrations->routes);
}

void key_migrations_fini(struct key_migrations *key_migrations)
{
    LIST_EACH(&key_migrations->running, struct key_migration, migration, link)
    key_migration_destroy(migration);
    LIST_EACH(&key_migrations->routes, struct migrate_route, route, link) memory_free(route);
}
