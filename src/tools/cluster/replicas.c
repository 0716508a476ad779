/* Checking that each replica is in sync with its primary. It uses ROLE and INFO, so it works with
 * Eir and Valkey nodes.
 *
 * At any single moment, a replica that its primary rejects looks like one that is between two
 * connection attempts after a failover. So replicas without a link are watched for several
 * attempts. */
#include "tools/cluster/replicas.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/terminal.h"
#include "tools/common/info_reply.h"

/* How long the tool keeps polling a replica whose replication link is down. Replicas try to
 * reconnect once a second. */
#define WATCH_MS 3000
#define PAUSE_US 100000
/* A replica that is in its handshake in this many consecutive polls counts as waiting for a full
 * sync. A handshake ends within a few round trips, unless the primary delays its answer to
 * PSYNC. */
#define HANDSHAKES_OF_WAITING 4

enum link_state {
    LINK_DOWN, /* the replication link is down; only in this state is a replica polled again */
    LINK_UP,
    LINK_DIVERGED,
    LINK_SYNC_WAITS,
    LINK_SYNC_RUNS,
    LINK_NO_PRIMARY,
    LINK_UNKNOWN,
};

struct watched {
    enum link_state state;
    unsigned handshake_count; /* consecutive polls that found the replica in its handshake */
};

/* Appends the value of an INFO field, null-terminated. Empty if the field is missing. */
static void read_field(struct remote_node *server, const char *section, const char *name,
                       struct buffer *value)
{
    struct bytes argv[] = { BYTES("INFO"), bytes_text(section) };
    struct resp_value *info = server_try(server, COUNT_OF(argv), argv);
    buffer_append(value, info_reply_find(info, name));
    buffer_append_byte(value, '\0');
    resp_value_destroy(info);
}

static bool has_flag(struct remote_node *server, const char *section, const char *name)
{
    struct buffer value = { 0 };
    read_field(server, section, name, &value);
    bool is_set = value.data[0] == '1';
    buffer_fini(&value);
    return is_set;
}

static enum link_state classify(struct view *view, struct remote_node *replica, struct bytes word,
                                struct watched *watched)
{
    watched->handshake_count = bytes_is_word(word, "handshake") ? watched->handshake_count + 1 : 0;
    if (bytes_is_word(word, "connected"))
        return has_flag(replica, "replication", "eir_replica_diverged") ? LINK_DIVERGED : LINK_UP;
    if (bytes_is_word(word, "sync")) return LINK_SYNC_RUNS;
    struct remote_node *primary = view_find(view, replica->self.primary_id);
    if (primary == NULL) return LINK_NO_PRIMARY;
    bool waits = watched->handshake_count >= HANDSHAKES_OF_WAITING ||
                 has_flag(replica, "persistence", "loading") ||
                 has_flag(primary, "persistence", "loading");
    return waits ? LINK_SYNC_WAITS : LINK_DOWN;
}

static void poll_link(struct view *view, struct remote_node *replica, struct watched *watched)
{
    struct bytes request = BYTES("ROLE");
    struct resp_value *role = server_try(replica, 1, &request);
    if (role == NULL || role->type != RESP_ARRAY)
        watched->state = LINK_UNKNOWN;
    else if (role->count < 5)
        /* A short reply to ROLE means that the replica has become a primary. Count its replication
         * link as up. */
        watched->state = LINK_UP;
    else
        watched->state = classify(view, replica, role->items[3].text, watched);
    resp_value_destroy(role);
}

static void watch(struct view *view, struct watched *all)
{
    time_ms until_ms = clock_now_ms() + WATCH_MS;
    for (;;) {
        bool is_last = clock_now_ms() >= until_ms;
        bool is_settled = true;
        for (size_t i = 0; i < view->count; ++i) {
            if (all[i].state == LINK_DOWN) poll_link(view, view->servers[i], &all[i]);
            is_settled = is_settled && all[i].state != LINK_DOWN;
        }
        if (is_settled || is_last) return;
        terminal_pause(PAUSE_US);
    }
}

static void print_refused(struct view *view, struct remote_node *replica)
{
    struct buffer why = { 0 };
    read_field(replica, "replication", "eir_sync_error", &why);
    console_print(view->console, CONSOLE_BAD,
                  "[ERR] Replica %s cannot sync with its primary %s: %s\n", replica->address,
                  view_find(view, replica->self.primary_id)->address,
                  why.data[0] != '\0' ? why.data : "check its log, and its primaryauth");
    buffer_fini(&why);
}

bool check_replicas(struct view *view, struct json *json)
{
    static const char *const warnings[] = {
        [LINK_DIVERGED] = "could not apply a write of its primary and needs a full sync",
        [LINK_SYNC_WAITS] = "is waiting for its sync to start",
        [LINK_SYNC_RUNS] = "has a full sync in progress",
        [LINK_NO_PRIMARY] = "has no link, and its primary does not answer",
        [LINK_UNKNOWN] = "does not answer ROLE, so its link was not checked",
    };
    struct watched *all = memory_alloc_zero(view->count * sizeof(*all));
    for (size_t i = 0; i < view->count; ++i)
        all[i].state = view->servers[i]->self.is_replica ? LINK_DOWN : LINK_UP;
    watch(view, all);

    bool is_good = true;
    json_open(json, "refused_replicas", '[');
    for (size_t i = 0; i < view->count; ++i) {
        if (all[i].state != LINK_DOWN) continue;
        print_refused(view, view->servers[i]);
        json_text(json, NULL, view->servers[i]->address);
        is_good = false;
    }
    json_close(json, ']');
    json_open(json, "unsynced_replicas", '[');
    for (size_t i = 0; i < view->count; ++i) {
        if (warnings[all[i].state] == NULL) continue;
        console_print(view->console, CONSOLE_WARNING, "[WARNING] Replica %s %s.\n",
                      view->servers[i]->address, warnings[all[i].state]);
        json_text(json, NULL, view->servers[i]->address);
    }
    json_close(json, ']');
    memory_free(all);
    return is_good;
}
