/* The metadata file: verifies it as a node does at its start, and says whose and how new it is. */
#include "tools/check/metadata.h"

#include "cluster/consensus/metadata.h"
#include "cluster/consensus/store.h"
#include "tools/common/json.h"
#include "tools/common/plural.h"
#include <stdio.h>

struct metadata_findings {
    struct consensus_store store;
    struct metadata *metadata; /* owned: the file's committed metadata, or NULL */
};

bool check_is_metadata(const char *path)
{
    const char *suffix = strrchr(path, '.');
    return suffix != NULL && strcmp(suffix, ".meta") == 0;
}

static enum err examine(struct bytes file, struct metadata_findings *findings)
{
    enum err err = consensus_store_read(file, &findings->store);
    if (err || findings->store.committed == NULL) return err;
    const struct consensus_value *value = findings->store.committed;
    return metadata_read(bytes_of(value->data, value->size), &findings->metadata);
}

static void print_text(const char *name, const struct metadata_findings *findings)
{
    const struct consensus_store *store = &findings->store;
    printf("%s is valid: the metadata file of node %.40s, in term %llu\n", name, store->me.node.hex,
           (unsigned long long)store->term);
    if (findings->metadata == NULL) return;
    const struct voter_config *config = &store->committed->config;
    printf("Committed: version %llu of group %llu, with %zu member%s in %zu shard%s\n",
           (unsigned long long)store->committed->stamp.version,
           (unsigned long long)findings->metadata->group.number, findings->metadata->member_count,
           plural(findings->metadata->member_count), findings->metadata->shard_count,
           plural(findings->metadata->shard_count));
    for (unsigned i = 0; i < config->count; i++)
        printf("Voter: %.40s\n", config->voters[i].node.hex);
}

static void json_node_id(struct json *json, const char *name, const struct node_id *id)
{
    char text[NODE_ID_SIZE + 1] = "";
    memcpy(text, id->hex, NODE_ID_SIZE);
    json_text(json, name, text);
}

static void add_findings(struct json *json, const struct metadata_findings *findings)
{
    const struct consensus_store *store = &findings->store;
    json_node_id(json, "node", &store->me.node);
    json_integer(json, "term", (int64_t)store->term);
    if (findings->metadata == NULL) return;
    json_integer(json, "group", (int64_t)findings->metadata->group.number);
    json_integer(json, "version", (int64_t)store->committed->stamp.version);
    json_integer(json, "members", (int64_t)findings->metadata->member_count);
    json_integer(json, "shards", (int64_t)findings->metadata->shard_count);
    json_open(json, "voters", '[');
    for (unsigned i = 0; i < store->committed->config.count; i++)
        json_node_id(json, NULL, &store->committed->config.voters[i].node);
    json_close(json, ']');
}

static void print_json(const char *name, enum err err, const struct metadata_findings *findings)
{
    struct json json = { 0 };
    json_open(&json, NULL, '{');
    json_text(&json, "file", name);
    json_text(&json, "verdict", err ? "broken" : "good");
    if (err)
        json_text(&json, "error", err_text(err));
    else
        add_findings(&json, findings);
    json_close(&json, '}');
    json_print(&json);
    json_fini(&json);
}

bool check_metadata(struct disk *disk, const struct check_options *options)
{
    struct buffer file = { 0 };
    struct metadata_findings findings = { 0 };
    enum err read_err = disk_read_whole(disk, options->file, CONSENSUS_STORE_SIZE_MAX, &file);
    enum err err = read_err ? read_err : examine(buffer_bytes(&file), &findings);
    if (options->is_json)
        print_json(options->file, err, &findings);
    else if (read_err)
        printf("Cannot read %s: %s\n", options->file, err_text(err));
    else if (err)
        printf("%s is damaged, or of a later release: %s. It needs no repair: the node ignores it, "
               "and gets the metadata from its peers\n",
               options->file, err_text(err));
    else
        print_text(options->file, &findings);
    if (findings.metadata != NULL) metadata_destroy(findings.metadata);
    consensus_store_fini(&findings.store);
    buffer_fini(&file);
    return err == ERR_NONE;
}
