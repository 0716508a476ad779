/* The keys of the other members, and their file: `cluster-config-file` with the suffix ".keys".
 *
 *   | "EIRKEYS1" | id (40) | key (32) | id | key | ...      in the order of the ids
 *
 * The keys are not in nodes.conf, which others may read and operators pass around. Nothing waits
 * for the file: without it a node still links with every member that has its password. */
#include "node/auth/member_keys.h"

#include "base/log.h"
#include "base/memory.h"
#include "cluster/view.h"
#include "node/core/state.h"

#define MAGIC         "EIRKEYS1"
#define MAGIC_SIZE    (sizeof(MAGIC) - 1)
#define FILE_SIZE_MAX (2 * MIB) /* the key file's limit; fits 72 bytes for each of 16,000 nodes */
#define RETRY_MS      5000

struct member_key {
    struct node_id id;
    uint8_t key[SHA256_SIZE];
};
static_assert(sizeof(struct member_key) == NODE_ID_SIZE + SHA256_SIZE, "it has no padding");

struct member_keys {
    struct member_key *items; /* the member keys, sorted by node id; owned */
    size_t count;
    bool is_unsaved, is_saving;
    time_ms retry_ms; /* when to retry a failed save; 0: the last save did not fail */
};

static struct member_keys *keys_of(const struct node *node)
{
    return service_state(node, &member_keys_service);
}

/* Returns the index of the first member key whose node id is not less than `id`. */
static size_t place_of(const struct member_keys *keys, const struct node_id *id)
{
    size_t low = 0, high = keys->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (node_id_compare(&keys->items[middle].id, id) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static bool is_at(const struct member_keys *keys, size_t at, const struct node_id *id)
{
    return at < keys->count && node_id_equal(&keys->items[at].id, id);
}

void member_key_derive(const struct node *node, const uint8_t credential[SHA256_SIZE],
                       const struct node_id *peer, uint8_t key[SHA256_SIZE])
{
    const struct node_id *me = cluster_peer_id(node->cluster, 0);
    bool is_first = node_id_compare(me, peer) < 0;
    struct node_id pair[2] = { is_first ? *me : *peer, is_first ? *peer : *me };
    hmac_sha256(credential, bytes_of(pair, sizeof(pair)), key);
}

const uint8_t *member_key_find(const struct node *node, const struct node_id *peer)
{
    const struct member_keys *keys = keys_of(node);
    size_t at = place_of(keys, peer);
    /* The key of a forgotten node is void at once, though only the cron deletes it. */
    if (!is_at(keys, at, peer) || cluster_peer_find(node->cluster, peer) < 0) return NULL;
    return keys->items[at].key;
}

void member_key_put(struct node *node, const struct node_id *peer, const uint8_t key[SHA256_SIZE])
{
    struct member_keys *keys = keys_of(node);
    ensure(cluster_peer_find(node->cluster, peer) > 0);
    size_t at = place_of(keys, peer);
    if (!is_at(keys, at, peer)) {
        keys->items = memory_realloc(keys->items, (keys->count + 1) * sizeof(*keys->items));
        memmove(&keys->items[at + 1], &keys->items[at], (keys->count - at) * sizeof(*keys->items));
        keys->count++;
    } else if (memcmp(keys->items[at].key, key, SHA256_SIZE) == 0) {
        return;
    }
    keys->items[at].id = *peer;
    memcpy(keys->items[at].key, key, SHA256_SIZE);
    keys->is_unsaved = true;
}

static void remove_at(struct member_keys *keys, size_t at)
{
    ensure(at < keys->count);
    keys->count--;
    memmove(&keys->items[at], &keys->items[at + 1], (keys->count - at) * sizeof(*keys->items));
    keys->is_unsaved = true;
}

void member_key_remove(struct node *node, const struct node_id *peer)
{
    struct member_keys *keys = keys_of(node);
    size_t at = place_of(keys, peer);
    if (is_at(keys, at, peer)) remove_at(keys, at);
}

/* ---- the file ---- */

static char *name_create(const struct node *node)
{
    struct buffer name = { 0 };
    buffer_printf(&name, "%s.keys", node->config->cluster_config_file);
    buffer_append_byte(&name, '\0');
    return name.data;
}

ptrdiff_t member_keys_count_in(struct bytes file)
{
    if (!bytes_starts_with(file, BYTES(MAGIC))) return -1;
    struct bytes records = bytes_from(file, MAGIC_SIZE);
    const struct member_key *items = (const struct member_key *)records.data;
    size_t count = records.size / sizeof(*items);
    if (records.size % sizeof(*items) != 0) return -1;
    for (size_t i = 1; i < count; i++)
        if (node_id_compare(&items[i - 1].id, &items[i].id) >= 0) return -1;
    return (ptrdiff_t)count;
}

static enum err parse(struct bytes file, struct member_keys *keys)
{
    ptrdiff_t count = member_keys_count_in(file);
    if (count <= 0) return count < 0 ? ERR_INVALID : ERR_NONE;
    keys->count = (size_t)count;
    keys->items = memory_alloc(file.size - MAGIC_SIZE);
    memcpy(keys->items, file.data + MAGIC_SIZE, file.size - MAGIC_SIZE);
    return ERR_NONE;
}

static enum err member_keys_open(struct node *node, char *why)
{
    if (node->cluster == NULL) return ERR_NONE;
    char *name = name_create(node);
    struct buffer file = { 0 };
    enum err err = disk_read_whole(node->options.disk, name, FILE_SIZE_MAX, &file);
    if (!err) err = parse(buffer_bytes(&file), keys_of(node));
    if (err && err != ERR_NOT_FOUND)
        log_warning("Can't read %s: %s. Only members with this node's password will link with it",
                    name, err_text(err));
    buffer_fini(&file);
    memory_free(name);
    return ERR_NONE;
}

struct keys_saving {
    struct node_job job;
    struct disk *disk; /* borrowed; the disk on which the member keys are saved */
    char *name;        /* owned; the name of the file to write */
    struct buffer content;
    enum err err;
};

static void saving_run(struct node_job *job)
{
    struct keys_saving *saving = CONTAINER_OF(job, struct keys_saving, job);
    saving->err = disk_replace_private(saving->disk, saving->name, buffer_bytes(&saving->content));
}

static void saving_done(struct node *node, struct node_job *job)
{
    const struct keys_saving *saving = CONTAINER_OF(job, struct keys_saving, job);
    struct member_keys *keys = keys_of(node);
    if (saving->err && keys->retry_ms == 0)
        log_warning("Can't save %s: %s. Do not restart this node with another password until it "
                    "is saved",
                    saving->name, err_text(saving->err));
    keys->retry_ms = saving->err ? node->clock.now_ms + RETRY_MS : 0;
    keys->is_unsaved |= saving->err != ERR_NONE;
    keys->is_saving = false;
}

static void saving_destroy(struct node_job *job)
{
    struct keys_saving *saving = CONTAINER_OF(job, struct keys_saving, job);
    memory_free(saving->name);
    buffer_fini(&saving->content);
    memory_free(saving);
}

static void member_keys_save(struct node *node)
{
    struct member_keys *keys = keys_of(node);
    if (!keys->is_unsaved || keys->is_saving || node->clock.now_ms < keys->retry_ms) return;
    keys->is_unsaved = false;
    keys->is_saving = true;
    struct keys_saving *saving = memory_alloc(sizeof(*saving));
    *saving = (struct keys_saving){
        .job = { .queue = QUEUE_CONF,
                 .run = saving_run,
                 .done = saving_done,
                 .destroy = saving_destroy },
        .disk = node->options.disk,
        .name = name_create(node),
    };
    buffer_append_text(&saving->content, MAGIC);
    buffer_append(&saving->content, bytes_of(keys->items, keys->count * sizeof(*keys->items)));
    node_submit_job(node, &saving->job);
}

static void member_keys_cron(struct node *node)
{
    struct member_keys *keys = keys_of(node);
    for (size_t at = keys->count; at-- > 0;)
        if (cluster_peer_find(node->cluster, &keys->items[at].id) < 0) remove_at(keys, at);
    member_keys_save(node);
}

static void member_keys_destroy(struct node *node)
{
    memory_free(keys_of(node)->items);
}

const struct service member_keys_service = {
    .name = "member_keys",
    .size = sizeof(struct member_keys),
    .open = member_keys_open,
    .destroy = member_keys_destroy,
    .turn[PHASE_CRON] = member_keys_cron,
};
