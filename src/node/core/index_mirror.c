/* FT.CREATE and FT.DROPINDEX in the stream, for replicas that run valkey-search.
 *
 * Such a replica passes over Eir's records, loses its indexes in each full sync, and refuses an
 * FT.CREATE of a client. It has neither aliases nor FT.ALTER, so an altered index is made anew.
 *
 * The commands follow from comparing the catalog with what has been sent, once in each turn. So no
 * way of changing an index can be missed, and they never stand in a transaction. Their spelling
 * tells Eir's own replicas and its AOF to pass over them. */
#include "node/core/index_mirror.h"

#include "node/core/state.h"
#include "persist/aof/foreign.h"
#include "repl/primary.h"
#include "search/foreign.h"

struct sent_index {
    uint64_t id;
    size_t field_count; /* FT.ALTER keeps the id */
    uint32_t db;
    struct buffer name;
};

static struct sent_index *sent_of(const struct index_mirror *mirror, size_t *count)
{
    *count = mirror->sent.size / sizeof(struct sent_index);
    return (void *)mirror->sent.data;
}

void index_mirror_fini(struct index_mirror *mirror)
{
    size_t count;
    struct sent_index *sent = sent_of(mirror, &count);
    for (size_t i = 0; i < count; i++) buffer_fini(&sent[i].name);
    buffer_fini(&mirror->sent);
}

bool index_mirror_serves(const struct node *node, const struct follower_view *view)
{
    return node->config->search.peers_have_module && view->may_lack_types;
}

static bool is_same(const struct sent_index *sent, const struct catalog_entry *entry)
{
    return sent->id == catalog_id(entry) &&
           sent->field_count == catalog_definition(entry)->field_count;
}

/* SWAPDB moves the indexes of the replica too, so their databases are only noted. */
static bool is_level(const struct index_mirror *mirror, const struct search_catalog *catalog)
{
    size_t count;
    struct sent_index *sent = sent_of(mirror, &count);
    if (count != catalog_count(catalog)) return false;
    for (size_t i = 0; i < count; i++) {
        if (!is_same(&sent[i], catalog_at(catalog, i))) return false;
        sent[i].db = catalog_db(catalog_at(catalog, i));
    }
    return true;
}

static void send_create(struct node *node, const struct catalog_entry *entry)
{
    struct search_definition *definition = foreign_for_valkey(catalog_definition(entry));
    if (definition == NULL) return;
    size_t count;
    const struct bytes *words = search_definition_arguments(definition, &count);
    struct bytes *argv = memory_alloc((count + 1) * sizeof(*argv));
    argv[0] = BYTES(SEARCH_OWN_SPELLING "CREATE");
    memcpy(argv + 1, words, count * sizeof(*argv));
    engine_propagate(node->engine, (int32_t)catalog_db(entry), (uint32_t)count + 1, argv);
    memory_free(argv);
    search_definition_destroy(definition);
}

static void send_drops(const struct index_mirror *mirror, struct node *node)
{
    size_t count;
    const struct sent_index *sent = sent_of(mirror, &count);
    size_t present_count = catalog_count(node->catalog);
    /* Both lists are in the order of the ids. */
    for (size_t i = 0, at = 0; i < count; i++) {
        while (at < present_count && catalog_id(catalog_at(node->catalog, at)) < sent[i].id) at++;
        bool is_kept = at < present_count && is_same(&sent[i], catalog_at(node->catalog, at));
        struct bytes argv[] = { BYTES(SEARCH_OWN_SPELLING "DROPINDEX"),
                                buffer_bytes(&sent[i].name) };
        if (!is_kept) engine_propagate(node->engine, (int32_t)sent[i].db, COUNT_OF(argv), argv);
    }
}

static void send_creations(struct index_mirror *mirror, struct node *node)
{
    size_t count;
    const struct sent_index *sent = sent_of(mirror, &count);
    struct buffer present = { 0 };
    for (size_t i = 0, at = 0; i < catalog_count(node->catalog); i++) {
        const struct catalog_entry *entry = catalog_at(node->catalog, i);
        while (at < count && sent[at].id < catalog_id(entry)) at++;
        if (at == count || !is_same(&sent[at], entry)) send_create(node, entry);
        struct sent_index index = { .id = catalog_id(entry),
                                    .field_count = catalog_definition(entry)->field_count,
                                    .db = catalog_db(entry) };
        buffer_append(&index.name, catalog_definition(entry)->name);
        buffer_append(&present, bytes_of(&index, sizeof(index)));
    }
    index_mirror_fini(mirror);
    mirror->sent = present;
}

struct sync_search {
    const struct node *node;
    bool is_found;
};

static void look_for_sync(void *context, const struct follower_view *view)
{
    struct sync_search *search = context;
    search->is_found |= index_mirror_serves(search->node, view) && view->state != FOLLOWER_CLIENT &&
                        view->state < FOLLOWER_ONLINE;
}

void index_mirror_update(struct index_mirror *mirror, struct node *node)
{
    /* A snapshot may begin seconds after the request for it, and the replica gets only the stream
     * from there on. So the indexes are repeated once the snapshot has been sent. */
    struct sync_search search = { .node = node };
    if (mirror->awaits_sync)
        primary_each(node->primary, node->clock.now_ms, look_for_sync, &search);
    if (mirror->awaits_sync && !search.is_found) {
        mirror->awaits_sync = false;
        if (!is_level(mirror, node->catalog)) send_drops(mirror, node);
        index_mirror_fini(mirror);
    }
    if (is_level(mirror, node->catalog)) return;
    send_drops(mirror, node);
    send_creations(mirror, node);
}
