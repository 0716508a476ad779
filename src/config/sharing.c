/* cluster-share: which options can be set once for the whole cluster, and the list of their names.
 *
 * Every node must be able to apply a shared value at any time, on its own. So an option cannot be
 * shared if applying it can fail, or if its value has to differ between nodes. */
#include "base/memory.h"
#include "config/internal.h"
#include <stdlib.h>

#define NAMES_MAX 32

#define AREAS_OF_NODE                                                                              \
    (CONFIG_AREA_LISTEN | CONFIG_AREA_HTTP | CONFIG_AREA_DIRECTORY | CONFIG_AREA_PROCESS |         \
     CONFIG_AREA_TLS | CONFIG_AREA_ANNOUNCE)

static const char of_node[] = "it belongs to one node or machine";
static const char of_shape[] = "the shape is always shared: use CLUSTER SCALE";

static const struct {
    const char *name, *reason;
} exceptions[] = {
    { "appendonly", "switching it can fail on a node" },
    { "maxclients", "raising it can fail on a node" },
    { "cluster-consensus", "it decides whether anything can be shared" },
    { "cluster-shards", of_shape },
    { "cluster-replicas-per-shard", of_shape },
    { "cluster-replica-priority", of_node },
    { "cluster-seeds", of_node },
    { "import-mode", of_node },
};

const char *config_why_not_shared(const struct config_row *row)
{
    for (size_t i = 0; i < COUNT_OF(exceptions); i++)
        if (strcmp(row->name, exceptions[i].name) == 0) return exceptions[i].reason;
    if (row->area & CONFIG_AREA_SECRET) return "it protects the cluster bus";
    if (row->flags & CONFIG_PROTECTED) return "it is a protected option";
    if (row->flags & CONFIG_IMMUTABLE) return "it is read only at start";
    if (row->unused != NULL) return "it has no effect";
    if (row->area & AREAS_OF_NODE) return of_node;
    /* Text options other than secrets cannot be shared: they are paths, addresses and names, which
     * belong to one node. */
    return row->kind == &config_text && !(row->flags & CONFIG_SECRET) ? of_node : NULL;
}

/* --- the list: sorted names between single spaces, so that equal lists have equal texts --- */

struct names {
    const char *items[NAMES_MAX];
    size_t count;
};

static bool refuse_name(struct buffer *reason, struct bytes word, const char *why)
{
    buffer_append_quoted(reason, bytes_of(word.data, MIN(word.size, 64)));
    buffer_printf(reason, " cannot be shared: %s", why);
    return false;
}

static bool add_name(struct names *names, struct bytes word, struct buffer *reason)
{
    const struct config_row *row = config_row_find(word);
    if (bytes_is_word(word, "cluster-share") || (row != NULL && row->flags & CONFIG_ALWAYS_SHARED))
        return true;
    const char *name = bytes_is_word(word, "users") ? "users" : NULL;
    if (bytes_is_word(word, "functions")) name = "functions";
    if (name == NULL) {
        const char *why = row != NULL ? config_why_not_shared(row)
                                      : "it is not 'users', 'functions' or the name of an option";
        if (bytes_index_of(word, ',') >= 0) why = "names are separated by spaces, not by commas";
        if (why != NULL) return refuse_name(reason, word, why);
        name = row->name;
    }
    for (size_t i = 0; i < names->count; i++)
        if (strcmp(names->items[i], name) == 0) return true;
    if (names->count == NAMES_MAX) return refuse_name(reason, word, "the list holds 32 names");
    names->items[names->count++] = name;
    return true;
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

bool config_share_normalize(struct config *config, struct buffer *reason)
{
    struct names names = { .count = 0 };
    struct bytes rest = bytes_text(config->cluster_share);
    for (struct bytes word; rest.size > 0 && bytes_next_part(&rest, ' ', &word);)
        if (word.size > 0 && !add_name(&names, word, reason)) return false;
    qsort((void *)names.items, names.count, sizeof(*names.items), compare_names);
    struct buffer text = { 0 };
    for (size_t i = 0; i < names.count; i++)
        buffer_printf(&text, "%s%s", i > 0 ? " " : "", names.items[i]);
    memory_free(config->cluster_share);
    config->cluster_share = bytes_copy_text(text.size > 0 ? buffer_bytes(&text) : BYTES(""));
    buffer_fini(&text);
    return true;
}
