/* The cluster secret: its values come from cluster-secret, or from cluster-secret-file, which is
 * read again periodically. */
#include "node/auth/secret.h"

#include "base/log.h"
#include "base/memory.h"
#include "base/text.h"
#include "cluster/view.h"
#include "node/core/state.h"

#include <ctype.h>

#define VALUES_MAX     2
#define FILE_SIZE_MAX  (4 * KIB)
#define READ_PERIOD_MS 2000

/* Cluster secrets are separated by white space, so no kind of line ending becomes part of one. */
static const char *parse(struct bytes text, struct authenticator *into)
{
    if (bytes_starts_with(text, TEXT_BOM)) text = bytes_from(text, TEXT_BOM.size);
    for (size_t at = 0; at < text.size; at++) {
        size_t start = at;
        while (at < text.size && !isspace((unsigned char)text.data[at])) at++;
        struct bytes value = bytes_of(text.data + start, at - start);
        /* Files that were concatenated have a byte order mark each. The first value, which nodes
         * prove, must stay as every release reads it. */
        if (into->count > 0) value = text_skip_bom(value);
        if (value.size == 0) continue;
        if (into->count == VALUES_MAX) return "cluster-secret holds two values at most";
        sha256(value, into->secrets[into->count++]);
    }
    return NULL;
}

static const char pipe_was_read[] = "cluster-secret-file is a pipe, and has been read already";

static const char *read_file(struct disk *disk, const char *name, struct authenticator *into,
                             bool *is_utf16)
{
    struct buffer text = { 0 };
    enum err err = disk_read_whole(disk, name, FILE_SIZE_MAX, &text);
    if (err == ERR_CLOSED) return pipe_was_read;
    const char *why = err == ERR_NOT_FOUND ? "cluster-secret-file cannot be read: it does not exist"
                      : err ? "cluster-secret-file cannot be read, or is larger than 4 KB"
                            : parse(buffer_bytes(&text), into);
    /* A secret of random bytes may begin like UTF-16 text, so the file counts as UTF-16 only if one
     * of its last two bytes is zero too. */
    *is_utf16 = !err && text_is_utf16(buffer_bytes(&text)) &&
                (text.data[text.size - 1] == '\0' || text.data[text.size - 2] == '\0');
    /* Refuse a UTF-16 file that parses as two secrets. The second secret would be the leftover byte
     * of the two-byte line ending, which anybody can guess. */
    if (*is_utf16 && into->count > 1) why = "cluster-secret-file " TEXT_IS_UTF16;
    buffer_fini(&text);
    /* Treat an empty cluster-secret-file as an error, not as the removal of the secret. A file that
     * is being rewritten is empty for a moment. */
    return why == NULL && into->count == 0 ? "cluster-secret-file is empty" : why;
}

static void take(struct secret *secret, const struct authenticator *values)
{
    if (memcmp(secret->authenticator.secrets, values->secrets, sizeof(values->secrets)) == 0)
        return;
    memcpy(secret->authenticator.secrets, values->secrets, sizeof(values->secrets));
    secret->authenticator.count = values->count;
    secret->version++;
    log_notice("%s", values->count == 0   ? "Cluster secret removed"
                     : values->count == 1 ? "Cluster secret set"
                                          : "Cluster secret set; a second one is accepted too");
}

const char *secret_configure(struct node *node)
{
    const struct config *config = node->config;
    struct authenticator values = { 0 };
    const char *why = NULL;
    bool is_utf16 = false;
    for (size_t i = 0; why == NULL && i < config->cluster_secret.count; i++)
        why = parse(bytes_text(config->cluster_secret.items[i]), &values);
    if (config->cluster_secret_file[0] != 0)
        why = values.count > 0
                  ? "cluster-secret and cluster-secret-file cannot both be set"
                  : read_file(node->options.disk, config->cluster_secret_file, &values, &is_utf16);
    uint64_t file_name = crc64(0, bytes_text(config->cluster_secret_file));
    /* If cluster-secret-file is a pipe that was already read, keep the current secret: a pipe
     * cannot be read again. */
    if (why == pipe_was_read && file_name == node->secret->file_name) return NULL;
    if (why != NULL) return why;
    /* A secret file in UTF-16 only causes a warning, because the cluster works if all nodes have
     * the same file. */
    if (is_utf16)
        log_warning("cluster-secret-file is encoded as UTF-16, so its secret differs from the same "
                    "text in UTF-8");
    if (values.count == 0 && config->cluster_secret_required)
        return "cluster-secret-required needs cluster-secret or cluster-secret-file";
    node->secret->authenticator.nonces.seed = node->options.seed;
    node->secret->file_name = file_name;
    take(node->secret, &values);
    return NULL;
}

struct authenticator *secret_password(struct node *node, enum auth_kind kind)
{
    ensure(kind != AUTH_BY_SECRET);
    const struct config *config = node->config;
    bool is_requirepass = kind == AUTH_BY_PASSWORD;
    struct authenticator *authenticator =
        is_requirepass ? &node->secret->password : &node->secret->primaryauth;
    struct bytes password =
        config_secret_bytes(is_requirepass ? &config->requirepass : &config->primaryauth);
    /* Seed the authentication nonces with real entropy. Any peer can ask for a nonce, which is an
     * HMAC of the seed, keyed by the password. With a predictable seed, such as the node's general
     * random seed, the peer could test password guesses offline. */
    if (authenticator->nonces.seed == 0)
        authenticator->nonces.seed =
            node->options.entropy != NULL ? node->options.entropy() : node->options.seed;
    /* Derive the authentication secret from the password with a prefix. Without one, the secret
     * would equal the password's SHA-256, which ACL LIST reveals. */
    struct buffer text = { 0 };
    buffer_append_text(&text, is_requirepass ? "requirepass " : "primaryauth ");
    buffer_append(&text, password);
    sha256(buffer_bytes(&text), authenticator->secrets[0]);
    buffer_fini(&text);
    authenticator->count = !is_requirepass || password.size > 0;
    authenticator->id = *cluster_peer_id(node->cluster, 0);
    return authenticator;
}

struct secret_reading {
    struct node_job job;
    struct disk *disk; /* borrowed; the disk from which the secret's file is read */
    char *name;        /* owned; the path in cluster-secret-file */
    uint64_t version;
    struct authenticator values;
    const char *why;
};

static void reading_run(struct node_job *job)
{
    struct secret_reading *reading = CONTAINER_OF(job, struct secret_reading, job);
    bool is_utf16;
    reading->why = read_file(reading->disk, reading->name, &reading->values, &is_utf16);
}

static void reading_done(struct node *node, struct node_job *job)
{
    const struct secret_reading *reading = CONTAINER_OF(job, struct secret_reading, job);
    struct secret *secret = node->secret;
    secret->is_reading = false;
    /* Discard what was read from the file if a CONFIG SET has changed the secret's options
     * meanwhile. */
    if (reading->version != secret->version) return;
    if (strcmp(reading->name, node->config->cluster_secret_file) != 0) return;
    if (reading->why == NULL)
        take(secret, &reading->values);
    else if (reading->why != secret->trouble && reading->why != pipe_was_read)
        log_warning("The cluster secret stays unchanged: %s (%s)", reading->why, reading->name);
    secret->trouble = reading->why;
}

static void reading_destroy(struct node_job *job)
{
    struct secret_reading *reading = CONTAINER_OF(job, struct secret_reading, job);
    memory_free(reading->name);
    memory_free(reading);
}

void secret_watch(struct node *node)
{
    struct secret *secret = node->secret;
    const char *name = node->config->cluster_secret_file;
    if (name[0] == 0 || secret->is_reading || node->clock.now_ms < secret->read_ms) return;
    secret->is_reading = true;
    secret->read_ms = node->clock.now_ms + READ_PERIOD_MS;
    struct secret_reading *reading = memory_alloc(sizeof(*reading));
    *reading = (struct secret_reading){
        .job = { .queue = QUEUE_CONF,
                 .run = reading_run,
                 .done = reading_done,
                 .destroy = reading_destroy },
        .disk = node->options.disk,
        .name = memory_copy_text(name),
        .version = secret->version,
    };
    node_submit_job(node, &reading->job);
}

/* Reads the old cluster secrets again when a CONFIG SET is rolled back. CONFIG SET loads new
 * secrets early, so that it can refuse them, and may then fail for another reason. */
static void restore_if_undone(struct node *node, enum config_stage stage, uint32_t areas)
{
    if (stage == CONFIG_STAGE_UNDONE && areas & CONFIG_AREA_SECRET) (void)secret_configure(node);
}

const struct service secret_service = {
    .name = "secret",
    SERVICE_FIELD(secret),
    .configure = restore_if_undone,
};
