/* INFO: sections of `name:value` lines, in the order in which Valkey prints them. /metrics shows
 * the same rows (info.h).
 *
 * Sections are rows: name, title, when they are shown, and the function that prints the fields.
 * What does not exist here yet is printed as Valkey prints it when unused, so that tools which
 * read a field always find it. */
#include "admin/info.h"

#include "admin/rows.h"
#include "base/memory.h"
#include "engine/intercept.h"
#include "node/core/state.h"

enum shown {
    SHOWN_BY_DEFAULT = 1,
    SHOWN_BY_ALL = 2,
    SHOWN_BY_MODULE = 4, /* by "everything", "modules" and the name of the module */
};

struct info_section {
    const char *name;
    const char *title;
    int shown;
    void (*print)(struct node *node, struct info_sink *sink);
};

static const struct info_section sections[] = {
    { "server", "Server", SHOWN_BY_DEFAULT | SHOWN_BY_ALL, info_server },
    { "tls", "TLS", SHOWN_BY_ALL, info_tls },
    { "clients", "Clients", SHOWN_BY_DEFAULT | SHOWN_BY_ALL, info_clients },
    { "memory", "Memory", SHOWN_BY_DEFAULT | SHOWN_BY_ALL, info_memory },
    { "persistence", "Persistence", SHOWN_BY_DEFAULT | SHOWN_BY_ALL, info_persistence },
    { "stats", "Stats", SHOWN_BY_DEFAULT | SHOWN_BY_ALL, info_stats },
    { "replication", "Replication", SHOWN_BY_DEFAULT | SHOWN_BY_ALL, info_replication },
    { "cpu", "CPU", SHOWN_BY_DEFAULT | SHOWN_BY_ALL, info_cpu },
    { "modules", "Modules", SHOWN_BY_DEFAULT | SHOWN_BY_ALL, info_modules },
    { "json_core_metrics", "json_core_metrics", SHOWN_BY_MODULE, info_json },
    { "search", "Search", SHOWN_BY_MODULE, info_search },
    { "commandstats", "Commandstats", SHOWN_BY_ALL, info_commandstats },
    { "errorstats", "Errorstats", SHOWN_BY_DEFAULT | SHOWN_BY_ALL, info_errorstats },
    { "latencystats", "Latencystats", SHOWN_BY_ALL, info_latencystats },
    { "cluster", "Cluster", SHOWN_BY_DEFAULT | SHOWN_BY_ALL, info_cluster },
    { "cluster_info", "Cluster Info", SHOWN_BY_ALL, info_cluster_info },
    { "scriptingengines", "Scripting Engines", SHOWN_BY_ALL, info_engines },
    { "hotkeys", "Hotkeys", SHOWN_BY_ALL, info_hotkeys },
    { "keyspace", "Keyspace", SHOWN_BY_DEFAULT | SHOWN_BY_ALL, info_keyspace },
};

/* All sections that these words ask for, as a mask. */
static unsigned sections_wanted(const struct bytes *words, size_t count, bool is_on_hop)
{
    unsigned wanted = 0;
    for (size_t i = 0; i < count; i++) {
        bool is_all = bytes_is_word(words[i], "all") || bytes_is_word(words[i], "everything");
        bool is_default = bytes_is_word(words[i], "default");
        bool is_module =
            bytes_is_word(words[i], "everything") || bytes_is_word(words[i], "modules");
        for (size_t at = 0; at < COUNT_OF(sections); at++) {
            bool is_named = bytes_is_word(words[i], sections[at].name) ||
                            (sections[at].print == info_json && bytes_is_word(words[i], "json"));
            bool is_in = (is_all && sections[at].shown & SHOWN_BY_ALL) ||
                         (is_module && sections[at].shown & SHOWN_BY_MODULE) ||
                         (is_default && sections[at].shown & SHOWN_BY_DEFAULT);
            /* To a transaction or script of a proxy's client, these keys are only a part. */
            if (is_on_hop && sections[at].print == info_keyspace) is_in = false;
            if (is_named || is_in) wanted |= 1u << at;
        }
    }
    return wanted;
}

/* `all_shards` has the lines that stand in place of this node's keyspace; NULL: none do. */
static void print_sections(struct node *node, const struct bytes *words, size_t count,
                           struct info_sink sink, const struct bytes *all_shards)
{
    static const struct bytes by_default = { .data = "default", .size = 7 };
    unsigned wanted = sections_wanted(count > 0 ? words : &by_default, MAX(count, (size_t)1),
                                      sink.is_for_proxy && all_shards == NULL);
    struct buffer *into = sink.info;
    for (size_t at = 0; at < COUNT_OF(sections); at++) {
        if ((wanted & 1u << at) == 0) continue;
        if (into->size > 0) buffer_append_text(into, "\r\n");
        buffer_printf(into, "# %s\r\n", sections[at].title);
        if (all_shards != NULL && sections[at].print == info_keyspace)
            buffer_append(into, *all_shards);
        else
            sections[at].print(node, &sink);
    }
}

void info_print(struct node *node, const struct bytes *words, size_t count, struct buffer *into)
{
    print_sections(node, words, count, (struct info_sink){ .info = into }, NULL);
}

void info_measure(struct node *node, struct info_sink *sink)
{
    for (size_t at = 0; at < COUNT_OF(sections); at++) sections[at].print(node, sink);
}

static void run_info(struct call *call)
{
    struct buffer text = { 0 };
    buffer_reserve(&text, 8 * KIB); /* the default sections, without growing seven times */
    /* The text is a reply, for which no key is evicted: the figures in it must say so. */
    int64_t reserved = (int64_t)text.capacity;
    memory_waits(MEMORY_REPLIES, reserved);
    struct info_sink sink = { .info = &text, .hides_cluster = !call_sees_cluster(call),
                              .hides_primary = !call_sees_primary(call),
                              .is_for_proxy = call_origin(call) != ORIGIN_DIRECT,
                              .shows_loading = call->session->intercept.shows_loading };
    const struct interception *intercept = &call->session->intercept;
    print_sections(node_of(call), call->argv + 1, call->argc - 1, sink,
                   intercept->origin == ORIGIN_PROXY_PORT ? &intercept->keyspace : NULL);
    reply_verbatim(call, buffer_bytes(&text));
    memory_waits(MEMORY_REPLIES, -reserved);
    buffer_fini(&text);
}

/* clang-format off */
const struct command info_rows[] = {
    { .name = "info", .run = run_info, .arity = -1, .flags = CMD_LOADING | CMD_STALE,
      .acl = ACL_DANGEROUS, .group = GROUP_SERVER, .args = "[section...]", .since = "1.0.0",
      .complexity = "O(1)", .summary = "Returns information and statistics about the server.",
      .tips = "nondeterministic_output request_policy:all_shards response_policy:special",
      .history = "7.0.0 Added support for taking multiple section arguments." },
    { 0 },
};
/* clang-format on */
