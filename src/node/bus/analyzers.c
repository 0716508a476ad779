/* The digests of the members' analyzers.
 *
 * A process never changes its libraries, so it tells its digest once on each link, and the digest
 * counts while that link lasts. A node that is down, a witness and release 0.6 have none, and so
 * differ from nobody. */
#include "node/bus/analyzers.h"

#include "base/crc32c.h"
#include "base/memory.h"
#include "cluster/codec/analyzer_report.h"
#include "cluster/health.h"
#include "cluster/view.h"
#include "node/core/indexes.h"
#include "node/core/state.h"

struct heard_digest {
    connection_number connection; /* an outbound link */
    uint32_t digest;
    time_ms since_ms;
};

struct analyzers {
    struct words_versions own;  /* zero until it is first needed */
    struct heard_digest *heard; /* owned; at most one for each link */
    size_t heard_count;
};

static struct analyzers *analyzers_of(const struct node *node)
{
    return service_state(node, &analyzers_service);
}

struct words_versions analyzers_own_versions(const struct node *node)
{
    struct analyzers *analyzers = analyzers_of(node);
    if (analyzers->own.rules == 0) analyzers->own = words_versions();
    return analyzers->own;
}

/* The version of utf8proc is left out, since its tables depend only on that of Unicode. */
static uint32_t own_digest(const struct node *node)
{
    struct words_versions own = analyzers_own_versions(node);
    return MAX(crc32c(own.stemmer + own.rules, bytes_text(own.unicode)), 1u);
}

/* Returns the index of the member that has told the digest, or -1 if it no longer counts. */
static ptrdiff_t find_sender(const struct node *node, const struct heard_digest *heard)
{
    const struct link *link = node_link_find(node, heard->connection);
    struct node_id id;
    if (link == NULL || !cluster_link_peer(node->cluster, link->bus_link, &id)) return -1;
    return cluster_peer_find(node->cluster, &id);
}

bool analyzers_differ(const struct node *node)
{
    const struct analyzers *analyzers = analyzers_of(node);
    for (size_t i = 0; i < analyzers->heard_count; i++) {
        const struct heard_digest *heard = &analyzers->heard[i];
        if (heard->digest != own_digest(node) && find_sender(node, heard) > 0) return true;
    }
    return false;
}

static bool has_any_index(const struct node *node)
{
    for (size_t i = 1; i < cluster_peer_count(node->cluster); i++)
        if (cluster_peer_has_indexes(node->cluster, i)) return true;
    return indexes_exist(node);
}

void analyzers_add_facts(const struct node *node, struct health_facts *facts)
{
    const struct analyzers *analyzers = analyzers_of(node);
    if (!has_any_index(node) || !analyzers_differ(node)) return;
    if (!node->config->cluster_voter_only) facts->nodes[0].analyzer = own_digest(node);
    for (size_t i = 0; i < analyzers->heard_count; i++) {
        const struct heard_digest *heard = &analyzers->heard[i];
        ptrdiff_t index = find_sender(node, heard);
        if (index <= 0) continue;
        facts->nodes[index].analyzer = heard->digest;
        facts->nodes[index].analyzer_ms = heard->since_ms;
    }
}

void analyzers_write_greeting(const struct node *node, struct buffer *into)
{
    if (node->options.has_own_libraries && !node->config->cluster_voter_only)
        analyzer_report_write(own_digest(node), into);
}

void analyzers_receive(struct node *node, const struct link *link, struct bytes message)
{
    struct heard_digest heard = { .connection = link->number, .since_ms = node->clock.now_ms };
    if (!node_link_is_outbound(link) || analyzer_report_read(message, &heard.digest)) return;
    struct analyzers *analyzers = analyzers_of(node);
    for (size_t i = analyzers->heard_count; i-- > 0;) {
        connection_number connection = analyzers->heard[i].connection;
        if (connection == link->number || node_link_find(node, connection) == NULL)
            analyzers->heard[i] = analyzers->heard[--analyzers->heard_count];
    }
    analyzers->heard = memory_realloc(analyzers->heard, ++analyzers->heard_count * sizeof(heard));
    analyzers->heard[analyzers->heard_count - 1] = heard;
}

static void analyzers_destroy(struct node *node)
{
    memory_free(analyzers_of(node)->heard);
}

const struct service analyzers_service = {
    .name = "analyzers",
    .size = sizeof(struct analyzers),
    .destroy = analyzers_destroy,
};
