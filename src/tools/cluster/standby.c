/* `eir-cli --cluster standby` and its verbs. The clusters decide their roles themselves; the tool
 * checks, gives one order, and watches. So it may be interrupted at any time.
 *
 * The tool connects to all nodes of the cluster that is named first, but needs only one address of
 * the other, whose nodes may be hidden in another network. */
#include "base/memory.h"
#include "base/number.h"
#include "os/clock.h"
#include "os/terminal.h"
#include "tools/cluster/run.h"
#include "tools/cluster/standby_compare.h"
#include "tools/cluster/standby_follow.h"
#include "tools/cluster/standby_report.h"
#include "tools/common/info_reply.h"
#include <stdio.h>

/* Writes are refused until the standby has caught up, so a switch starts only from a small lag. */
#define SWITCH_AGE_MAX_MS 2000
/* How long `promote` waits for a site that is believed lost, unless -t sets another time. */
#define PROMOTE_PROBE_MS 500
/* The same for data on a link. A live site sends at least a heartbeat every 500 to 600 ms. */
#define PROMOTE_HEARTBEAT_MS 700
/* Sites that have contact end a switch within this time: they cancel it after five seconds. */
#define SWITCH_END_MS 7000
/* How long the order of `switch` is repeated and valid: enough for a change of the leader. */
#define YIELD_RETRY_MS 5000
/* From that order on, clients wait to be redirected, so a silent node must not delay the report. */
#define YIELD_ANSWER_MS 1000
/* How long a check waits for nodes of the other site, which this tool need not be able to reach. */
#define COMPARE_MS 2000

struct standby_run {
    struct view *view;
    struct console *console;
    struct remote_site named, other;
    struct view other_view;           /* owned: the nodes of the other site that were reached */
    bool has_other;                   /* `other` is open, and is the other site of this pair */
    bool has_broken_link;             /* the result names a node that cannot link */
    char other_host[MEMBER_HOST_MAX]; /* the second address on the command line, or empty */
    uint16_t other_port;
    char *asked_password; /* owned */
};

static bool refuse(const struct remote_site *site, const char *why)
{
    console_print(site->console, CONSOLE_BAD, "[ERR] %s %s.\n", site->server->address, why);
    return false;
}

static bool succeed(const struct remote_site *site, const char *what)
{
    console_print(site->console, CONSOLE_GOOD, "[OK] %s %s.\n", site->server->address, what);
    return true;
}

static struct node_address peer_of(const struct remote_site *site)
{
    return (struct node_address){ site->status.host, site->status.port };
}

static struct node_address other_address(const struct standby_run *run)
{
    if (run->other_port == 0) return peer_of(&run->named);
    return (struct node_address){ run->other_host, run->other_port };
}

static bool open_other(struct standby_run *run)
{
    struct cli_options *options = &run->other.options;
    const struct cluster_options *given = &options->cluster;
    struct buffer secret = { 0 };
    if (given->asks_from_password &&
        terminal_read_secret("Please input the other site's password: ", &secret) == ERR_NONE)
        run->asked_password = bytes_copy_text(buffer_bytes(&secret));
    buffer_fini(&secret);
    /* Casting const away is safe, because the login is only read. */
    if (given->from_user != NULL) options->user = (char *)given->from_user;
    if (given->from_password != NULL) options->password = (char *)given->from_password;
    if (run->asked_password != NULL) options->password = run->asked_password;
    if (options->user != NULL && options->password == NULL) options->password = (char *)"";

    struct node_address address = other_address(run);
    size_t refused_count = run->console->refused_login_count;
    if (site_open(&run->other, address.host, address.port)) return true;
    if (run->console->refused_login_count > refused_count)
        console_error("--cluster-from-user and --cluster-from-pass give the login there.\n");
    return false;
}

static bool is_one_pair(const struct standby_run *run)
{
    return strcmp(run->named.status.pair, run->other.status.pair) == 0;
}

static bool run_follow(struct standby_run *run)
{
    return open_other(run) && standby_follow(run->view, &run->named, &run->other);
}

/* ---- status: could the sites switch now? ---- */

/* Only the other site knows the address that it has for the named one, such as a load balancer. */
static void explain_stop(struct standby_run *run)
{
    const struct site_status *ours = &run->named.status, *theirs = &run->other.status;
    char own[ADDRESS_TEXT_MAX] = "HOST:PORT", peer[ADDRESS_TEXT_MAX];
    if (run->has_other) snprintf(own, sizeof(own), "%s:%u", theirs->host, theirs->port);
    snprintf(peer, sizeof(peer), "%s:%u", ours->host, ours->port);
    if (ours->role == SITE_STANDBY)
        standby_explain_stop(run->console, run->named.server->address, own, peer);
    else
        standby_explain_stop(run->console, peer, peer, own);
    if (!run->has_other)
        console_print(run->console, CONSOLE_WARNING,
                      "  HOST:PORT is the address that 'standby status' at %s shows for the other "
                      "site.\n",
                      peer);
}

static bool shards_are_ready(struct standby_run *run, struct standby_summary summary)
{
    const struct remote_site *site = &run->named;
    if (summary.is_stopped) explain_stop(run);
    if (!summary.is_streaming)
        return refuse(site, "has shards that are not streaming, or cannot take over");
    if (summary.lacks_contact) return refuse(site, "has no contact with the other site");
    if (summary.has_unknown_age || summary.age_ms > SWITCH_AGE_MAX_MS)
        return refuse(site, "has a shard whose copy lags by more than 2 s, so the standby cannot "
                            "take over yet");
    return true;
}

/* A node needs a new login for its next link, although an old link may still work. Any node may
 * become a primary or the leader. Only the first failure is named, since each may take seconds. */
static bool nodes_can_link(struct standby_run *run, const struct view *view,
                           const struct remote_site *site, time_ms work_ms)
{
    for (size_t i = 0; i < view->count; i++) {
        struct remote_node *server = view->servers[i];
        struct site_probe probe = site_probe(server, peer_of(site), work_ms);
        if (probe.role != SITE_UNKNOWN) continue;
        console_print(run->console, CONSOLE_WARNING,
                      "[WARNING] Node %s (%s) cannot link to the other site: %s\n", server->self.id,
                      server->address, probe.error);
        if (!run->has_broken_link) json_text(&run->console->result, "cannot_link", server->address);
        run->has_broken_link = true;
        return false;
    }
    return true;
}

static bool open_other_quietly(struct standby_run *run)
{
    struct remote_site *other = &run->other;
    other->muted.is_muted = true;
    other->console = &other->muted;
    return open_other(run);
}

static void open_other_to_compare(struct standby_run *run)
{
    if (run->other.options.timeout_ms == 0) run->other.options.timeout_ms = COMPARE_MS;
    run->has_other = open_other_quietly(run) && is_one_pair(run) &&
                     !site_has_member(&run->named, run->other.server->self.id);
    run->other.console = run->console;
}

static void load_other_view(struct standby_run *run)
{
    struct view *view = &run->other_view;
    view_init(view, &run->other.options, &run->other.muted);
    if (view->options.timeout_ms == 0) view->options.timeout_ms = COMPARE_MS;
    view->patience_ms = view->options.timeout_ms;
    struct node_address address = other_address(run);
    size_t missed =
        view_load(view, address.host, address.port) ? view->absent.count : run->other.members.count;
    if (missed > 0)
        console_print(run->console, CONSOLE_WARNING,
                      "[WARNING] %zu of the other site's nodes were not checked, because this tool "
                      "cannot reach them or log in. Run 'standby status' at that site too.\n",
                      missed);
}

/* Compares all nodes that the tool reaches. Returns what site_differences_text does. */
static const char *compare_sites(struct standby_run *run)
{
    struct node_address address = other_address(run);
    if (!run->has_other) {
        console_print(run->console, CONSOLE_WARNING,
                      "[WARNING] The sites' users, clocks and sizes were not compared: this tool "
                      "cannot log in to the other site at %s:%u. Give 'standby status' a second "
                      "address or --cluster-from-pass.\n",
                      address.host, address.port);
        return NULL;
    }
    struct remote_site *named = &run->named, *other = &run->other;
    bool is_standby = named->status.role == SITE_STANDBY;
    (void)site_lacks_nodes(is_standby ? named : other, is_standby ? other : named);
    load_other_view(run);
    const struct view *theirs = &run->other_view;
    return site_differences_text(
        theirs->count > 0 ? sites_compare(run->view, is_standby, theirs->servers, theirs->count)
                          : sites_compare(run->view, is_standby, &other->server, 1));
}

/* Every check runs, so that one call names all that must be repaired. */
static bool run_status(struct standby_run *run)
{
    struct remote_site *named = &run->named, *other = &run->other;
    struct standby_summary summary = standby_report(run->view, &run->console->result);
    if (!summary.lacks_contact) open_other_to_compare(run);
    bool is_ready = shards_are_ready(run, summary);
    if (summary.lacks_contact) return false;
    json_boolean(&run->console->result, "compared", run->has_other);
    const char *why = compare_sites(run);
    if (why != NULL)
        console_print(run->console, CONSOLE_BAD,
                      "[ERR] A switch would break the application: %s.\n", why);
    if (is_ready && !(nodes_can_link(run, run->view, named, SITE_CHECK_MS) &&
                      nodes_can_link(run, &run->other_view, other, SITE_CHECK_MS)))
        is_ready = refuse(named, "is in a pair with a node that could not copy over a new link");
    if (is_ready && run->has_other && named->status.role == SITE_STANDBY)
        is_ready = site_is_reached(named, peer_of(other), other->server);
    if (!is_ready || why != NULL) return false;
    console_print(run->console, CONSOLE_GOOD, "[OK] Every shard is streaming.\n");
    return true;
}

/* ---- switch ---- */

static bool may_switch(struct standby_run *run)
{
    struct remote_site *standby = &run->named, *active = &run->other;
    if (active->status.role != SITE_ACTIVE ||
        active->status.generation != standby->status.generation)
        return refuse(active, "and its standby do not agree about their roles yet");
    if (!site_is_reached(standby, peer_of(active), active->server)) return false;
    /* The age is read last, since the other checks may take a while. */
    const char *why = compare_sites(run);
    if (!nodes_can_link(run, &run->other_view, active, SITE_CHECK_MS) && why == NULL)
        why = "a node of the active cluster could not follow the standby";
    struct standby_summary summary = standby_report(run->view, &run->console->result);
    if (!shards_are_ready(run, summary)) {
        if (!summary.is_streaming && !summary.is_stopped)
            console_print(run->console, CONSOLE_PLAIN,
                          "If the active cluster has lost a shard, 'standby promote' changes sites "
                          "without it.\n");
        return false;
    }
    if (summary.has_silent_node || view_reports_any_missed(run->view, NEEDS_NOT_FAILED))
        return refuse(standby, "has a node that does not answer, for which the writes would wait. "
                               "Try again when it is back, or marked as failed");
    if (why == NULL || run->console->says_yes) return true;
    console_print(run->console, CONSOLE_BAD,
                  "[ERR] A switch would break the application: %s. To switch in spite of that, add "
                  "--cluster-yes.\n",
                  why);
    return false;
}

static bool explain_unfinished(struct standby_run *run, enum site_role named, enum site_role other)
{
    /* The standby may reach another node there. */
    if (other == SITE_UNKNOWN)
        other = site_probe(run->named.server, peer_of(&run->named), SITE_CHECK_MS).role;
    console_print(run->console, CONSOLE_BAD,
                  "[ERR] The switch has not ended: the role of %s is %s, and that of %s is %s.\n",
                  run->named.server->address, site_role_text(named), run->other.server->address,
                  site_role_text(other));
    if (named == SITE_ACTIVE)
        return refuse(&run->named, "accepts writes. The other site follows when contact returns");
    if (other == SITE_ACTIVE)
        return refuse(&run->other, "is in the cluster that is still active. If that has no quorum "
                                   "now, the switch may begin when it returns");
    console_print(run->console, CONSOLE_BAD,
                  "Contact may be lost, and then neither site accepts writes until it returns. "
                  "Run 'standby status' at both; if neither is active, promote one.\n");
    return false;
}

static bool has_left_generation(const struct standby_run *run, const struct site_status *seen)
{
    return seen->role == SITE_NONE || seen->generation > run->other.status.generation;
}

/* `seen` is the status of `site`. A switch adds one to the generation, and a promotion more. */
static bool report_outcome(struct standby_run *run, const struct remote_site *site,
                           const struct site_status *seen)
{
    bool is_named = site == &run->named;
    if (is_named)
        console_print(run->console, CONSOLE_WARNING, "[WARNING] %s does not answer.\n",
                      run->other.server->address);
    if (seen->generation != run->other.status.generation + 1)
        return refuse(site, "got its role from another command, such as 'promote' or 'end', or has "
                            "lost its files. Writes may be missing, and both sites may accept new "
                            "ones: run 'standby status' at both");
    if (is_named && seen->role != SITE_ACTIVE)
        return refuse(site, "has cancelled the switch. The other site accepts writes again once it "
                            "learns that: run 'standby status' there");
    if (!is_named && seen->role != SITE_STANDBY)
        return refuse(site, "is active again: the switch was cancelled, because the standby did "
                            "not confirm all writes in time");
    site_await_role(&run->named, run->view, SITE_ACTIVE);
    /* These nodes need their login again for the way back. */
    if (!is_named) (void)nodes_can_link(run, run->view, &run->named, 0);
    return succeed(&run->named, is_named ? "is active, and the other site accepts no writes"
                                         : "is active, and the other site is its standby");
}

/* The yielding site changes its role only after the standby has decided, so its role tells the
 * outcome even if the tool has lost the standby. If it does not answer, the standby is asked. */
static bool watch_switch(struct standby_run *run)
{
    struct site_wait wait = site_wait_begin(&run->named);
    for (;;) {
        struct site_status seen = site_poll(&run->other);
        if (has_left_generation(run, &seen)) return report_outcome(run, &run->other, &seen);
        if (seen.role == SITE_UNKNOWN) {
            struct site_status named = site_poll(&run->named);
            if (has_left_generation(run, &named)) return report_outcome(run, &run->named, &named);
        }
        const char *why = seen.role == SITE_UNKNOWN ? "no answer" : "the switch has not ended";
        if (!site_wait_more(&wait, run->other.server->address, why))
            return explain_unfinished(run, site_poll(&run->named).role, seen.role);
    }
}

static void shorten_timeouts(struct standby_run *run)
{
    server_set_timeout(run->named.server, YIELD_ANSWER_MS);
    server_set_timeout(run->other.server, YIELD_ANSWER_MS);
    for (size_t i = 0; i < run->view->count; i++)
        server_set_timeout(run->view->servers[i], YIELD_ANSWER_MS);
}

/* Returns whether the order may have taken effect, even without an answer. */
static bool order_yield(struct standby_run *run)
{
    struct remote_site *active = &run->other;
    time_ms wall_ms = site_poll(active).wall_ms;
    if (wall_ms <= 0 || wall_ms > INT64_MAX - YIELD_RETRY_MS)
        return refuse(active, "has stopped answering, so the switch was not begun");
    char generation[NUMBER_TEXT_MAX], deadline[NUMBER_TEXT_MAX];
    snprintf(generation, sizeof(generation), "%lld", (long long)active->status.generation);
    snprintf(deadline, sizeof(deadline), "%lld", (long long)wall_ms + YIELD_RETRY_MS);
    console_print(run->console, CONSOLE_TITLE, ">>> Stopping writes at %s\n",
                  active->server->address);
    active->options.cluster.timeout_ms = MIN(active->options.cluster.timeout_ms, YIELD_RETRY_MS);
    active->is_outcome_watched = true;
    if (active->options.timeout_ms == 0) shorten_timeouts(run);
    return site_change(active, "YIELD", active->status.pair, generation, deadline, NULL) !=
           SITE_REFUSED;
}

static bool run_switch(struct standby_run *run)
{
    struct remote_site *active = &run->other;
    if (run->named.status.role != SITE_STANDBY)
        return refuse(&run->named, "is not the standby. Name the cluster that is to take over");
    if (!open_other(run))
        return refuse(&run->named, "stays the standby: a switch needs both sites");
    if (!is_one_pair(run)) return refuse(active, "is not in this pair");
    run->has_other = true;
    if (active->status.role == SITE_YIELDING) return watch_switch(run);
    return may_switch(run) && order_yield(run) && watch_switch(run);
}

/* ---- promote and end ---- */

static enum site_role probe_other_role(struct remote_site *site)
{
    time_ms timeout_ms = site->options.timeout_ms;
    server_set_timeout(site->server, timeout_ms > 0 ? timeout_ms : PROMOTE_PROBE_MS);
    /* A standby that has just taken over closes its links, and sends no heartbeat. */
    time_ms work_ms = site->status.role == SITE_YIELDING ? SITE_CHECK_MS : 0;
    struct site_probe probe = site_probe(site->server, peer_of(site), work_ms);
    server_set_timeout(site->server, timeout_ms);
    if (probe.role == SITE_UNKNOWN)
        console_print(
            site->console, CONSOLE_WARNING,
            "[WARNING] The other site's role is unknown (%s). Keep clients away from it.\n",
            probe.error);
    return probe.role;
}

static uint64_t received_bytes(const struct view *view)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < view->count; i++) sum += site_status_of(view->servers[i]).received_bytes;
    return sum;
}

static bool await_data(const struct view *view, uint64_t old_bytes, time_ms until_ms)
{
    for (;;) {
        bool is_last = clock_now_ms() >= until_ms;
        uint64_t bytes = received_bytes(view);
        if (bytes > old_bytes) return true;
        if (bytes == 0 || is_last) return false;
        terminal_pause(SITE_POLL_US);
    }
}

static bool await_end_of_switch(struct remote_site *site, time_ms begun_ms)
{
    struct site_wait wait = site_wait_begin(site);
    wait.until_ms = begun_ms + MAX(site->options.timeout_ms, SWITCH_END_MS);
    while (site_poll(site).role == SITE_YIELDING)
        if (!site_wait_more(&wait, site->server->address, "the switch may still end")) return false;
    return true;
}

/* Returns a clause that says what shows that the other site works, or NULL. The probe uses one
 * node's login, reaches one node there, and may be too slow. So data on any shard's link count too.
 * `has_left_switch` is set if this cluster was yielding, and its switch has ended meanwhile. */
static const char *why_other_site_works(struct standby_run *run, bool *has_left_switch)
{
    struct remote_site *site = &run->named;
    uint64_t old_bytes = received_bytes(run->view);
    time_ms begun_ms = clock_now_ms();
    enum site_role other = probe_other_role(site);
    if (other == SITE_YIELDING || (other == SITE_STANDBY && site->status.role != SITE_STANDBY))
        return "is in a switch, and reaches the other site, which may become active at any moment";
    if (other == SITE_ACTIVE)
        return "still reaches the active cluster. That cluster would become the standby, and set "
               "aside the writes that this one lacks";
    *has_left_switch = site->status.role == SITE_YIELDING && await_end_of_switch(site, begun_ms);
    time_ms until_ms = begun_ms + MAX(site->options.timeout_ms, PROMOTE_HEARTBEAT_MS);
    return !*has_left_switch && await_data(run->view, old_bytes, until_ms)
               ? "still receives data from the other site"
               : NULL;
}

/* --cluster-yes overrides all objections at once, so the refusal must name them all. */
static bool may_promote(struct standby_run *run, const struct standby_summary *summary)
{
    struct remote_site *site = &run->named;
    bool is_standby = site->status.role == SITE_STANDBY, has_left_switch = false;
    const char *alive = why_other_site_works(run, &has_left_switch);
    if (has_left_switch) return refuse(site, "has left the switch meanwhile. See 'standby status'");
    /* A site that seems lost is not asked, since that would delay the promotion. */
    bool compares = alive != NULL && is_standby;
    if (compares) open_other_to_compare(run);
    const char *differences = compares ? compare_sites(run) : NULL;
    const char *objections[] = {
        alive,
        is_standby && summary->lacks_memory ? "lacks memory. Raise maxmemory if you can" : NULL,
        is_standby && summary->no_writes[0] != '\0' ? "would not serve all slots" : NULL,
        is_standby && summary->has_unknown_age
            ? "has a shard of unknown age, which may lack keys: it is down, has restarted, got "
              "empty slots from a recovery, or never synced"
            : NULL,
    };
    struct buffer text = { 0 };
    for (size_t i = 0; i < COUNT_OF(objections); i++)
        if (objections[i] != NULL)
            buffer_printf(&text, "%s%s. ", text.size > 0 ? "It " : "", objections[i]);
    if (text.size == 0) return true;
    if (differences != NULL)
        buffer_printf(&text, "It would break the application: %s. ", differences);
    if (alive != NULL && is_standby && summary->is_streaming)
        buffer_append_text(&text, "'standby switch' loses no write. ");
    console_print(run->console, CONSOLE_BAD,
                  "[ERR] %s %.*sTo promote in spite of all that, add --cluster-yes.\n",
                  site->server->address, (int)text.size, text.data);
    buffer_fini(&text);
    return false;
}

static void warn_of_no_writes(struct standby_run *run, const struct standby_summary *summary)
{
    if (summary->no_writes[0] == '\0') return;
    console_print(run->console, CONSOLE_WARNING, "[WARNING] Once active, %s.\n",
                  summary->no_writes);
}

/* The other site may have been promoted while this one was away, and would then win. A probe cannot
 * exclude that, since it may reach a node that has missed the promotion. */
static bool promote_active(struct remote_site *site)
{
    struct resp_value *info = server_ask(site->server, "CLUSTER", "INFO", NULL);
    /* Without cluster-require-full-coverage, a lost shard leaves the state ok. */
    bool serves = info_reply_equals(info, "cluster_state", "ok") &&
                  info_reply_unsigned(info, "cluster_slots_fail") == 0;
    resp_value_destroy(info);
    if (!serves)
        console_print(site->console, CONSOLE_WARNING,
                      "[WARNING] %s is not serving all slots. Shards may still accept writes.\n",
                      site->server->address);
    if (site->console->says_yes)
        return site_change(site, "PROMOTE", NULL) == SITE_CHANGED &&
               succeed(site, "is active, and outranks an earlier promotion of the other site");
    if (!serves) return refuse(site, "was last active, but needs repair. See '--cluster check'");
    return succeed(site, "is already active. If the other site was promoted meanwhile, that one "
                         "wins when contact returns. To prevent that, add --cluster-yes, which "
                         "also makes a standby that has stopped set its copy aside and follow");
}

static bool run_promote(struct standby_run *run)
{
    struct remote_site *site = &run->named;
    if (site->status.role == SITE_ACTIVE) return promote_active(site);
    bool is_standby = site->status.role == SITE_STANDBY;
    struct standby_summary summary = standby_report(run->view, &run->console->result);
    if (is_standby) warn_of_no_writes(run, &summary);
    if (is_standby && summary.lacks_memory)
        console_print(run->console, CONSOLE_WARNING,
                      "[WARNING] A primary is above its maxmemory. Once active, it evicts keys or "
                      "refuses writes.\n");
    if (!run->console->says_yes && !may_promote(run, &summary)) return false;
    if (site_change(site, "PROMOTE", NULL) != SITE_CHANGED) return false;
    site_await_role(site, run->view, SITE_ACTIVE);
    return succeed(site,
                   is_standby
                       ? "is active. Each shard's age above is the span of writes that it may lack"
                       : "is active");
}

/* The other site may have ended by itself. It then still confirms the end of this pair, while a
 * third cluster refuses. */
static bool end_other(struct standby_run *run)
{
    struct remote_site *other = &run->other;
    return open_other_quietly(run) && !site_has_member(&run->named, other->server->self.id) &&
           site_change(other, "END", run->named.status.pair, NULL) == SITE_CHANGED;
}

static bool run_end(struct standby_run *run)
{
    struct remote_site *site = &run->named;
    if (site->status.role == SITE_NONE) return succeed(site, "is in no pair");
    if (site->status.role == SITE_STANDBY) {
        struct standby_summary summary = standby_report(run->view, &run->console->result);
        warn_of_no_writes(run, &summary);
        if (!summary.is_streaming)
            console_print(run->console, CONSOLE_WARNING, "[WARNING] The standby may lack data.\n");
    }
    if (site_change(site, "END", site->status.pair, NULL) != SITE_CHANGED) return false;
    site_await_role(site, run->view, SITE_NONE);
    console_print(run->console, CONSOLE_TITLE, ">>> Ending the pair at the other site\n");
    bool has_ended = end_other(run);
    json_boolean(&run->console->result, "other_ended", has_ended);
    if (has_ended) return succeed(site, "and the other site are independent");
    struct node_address other = other_address(run);
    console_print(
        run->console, CONSOLE_WARNING,
        "[WARNING] %s:%u could not be told, or is not the other site. That site leaves the "
        "pair when it next reaches this cluster, or by 'standby end' there.\n",
        other.host, other.port);
    return succeed(site, "is independent");
}

/* ---- the command line ---- */

struct standby_verb {
    const char *name;
    bool (*run)(struct standby_run *run);
    size_t least, most; /* the number of addresses */
    bool needs_pair;
    const char *words;
};

static const struct standby_verb verbs[] = {
    { "follow", run_follow, 2, 2, false, "standby_host:port active_host:port" },
    { "status", run_status, 1, 2, true, "host:port [other_host:port]" },
    { "switch", run_switch, 1, 2, true, "standby_host:port [active_host:port]" },
    { "promote", run_promote, 1, 1, true, "standby_host:port" },
    { "end", run_end, 1, 2, false, "host:port [other_host:port]" },
};

static const struct standby_verb *read_words(struct cluster_run *cluster, struct standby_run *run)
{
    char **words = cluster->options->words;
    size_t count = cluster->options->word_count - 1;
    for (const struct standby_verb *verb = verbs; verb < verbs + COUNT_OF(verbs); verb++)
        if (strcmp(verb->name, words[0]) == 0 && count >= verb->least && count <= verb->most &&
            address_read(bytes_text(words[1]), cluster->host, &cluster->port) &&
            (count == 1 || address_read(bytes_text(words[2]), run->other_host, &run->other_port)))
            return verb;
    console_fail(run->console, "[ERR] Invalid arguments for --cluster standby\n");
    for (size_t i = 0; i < COUNT_OF(verbs); i++)
        console_error("%-6s eir-cli --cluster standby %s %s\n", i == 0 ? "Usage:" : "",
                      verbs[i].name, verbs[i].words);
    return NULL;
}

int subcommand_standby(struct cluster_run *cluster)
{
    struct view *view = &cluster->view;
    struct standby_run run = { .view = view, .console = view->console };
    run.named = run.other =
        (struct remote_site){ .console = view->console, .options = view->options };
    const struct standby_verb *verb = read_words(cluster, &run);
    if (verb == NULL) return 1;
    view->is_urgent = verb->run == run_promote;
    bool is_good = site_open(&run.named, cluster->host, cluster->port);
    if (is_good && verb->needs_pair && run.named.status.role == SITE_NONE)
        is_good = refuse(&run.named, "is in no pair. 'standby follow' makes one");
    is_good = is_good && view_load(view, cluster->host, cluster->port) && verb->run(&run);
    console_print_result(view->console, is_good);
    site_close(&run.named);
    view_fini(&run.other_view);
    site_close(&run.other);
    memory_free(run.asked_password);
    return is_good ? 0 : 1;
}
