/* Forming a cluster of servers that have no seeds, such as Valkey's. */
#include "tools/local/settled.h"

#include "base/memory.h"
#include <stdlib.h>

static bool knows_all(struct local *local, const struct local_node *node)
{
    char *line = word_format("cluster_known_nodes:%zu\r", local->state.node_count);
    bool knows = ask_has(ask_node(local, node, "CLUSTER INFO"), line);
    memory_free(line);
    return knows;
}

static bool accepts_primary(struct local *local, const struct local_node *node)
{
    const struct local_state *state = &local->state;
    const struct local_node *primary =
        &state->nodes[(node->index - state->shards) / state->replicas];
    struct resp_value *id = ask_node(local, primary, "CLUSTER MYID");
    bool accepts = id != NULL && id->text.size == MEMBER_ID_SIZE &&
                   ask_has(ask_node(local, node, "CLUSTER REPLICATE %s", id->text.data), "OK");
    resp_value_destroy(id);
    return accepts;
}

static bool form_by_commands(struct local *local, const struct local_step *step)
{
    const struct local_state *state = &local->state;
    for (size_t i = 0; i < state->node_count; i++)
        resp_value_destroy(
            ask_node(local, &state->nodes[i], "CLUSTER SET-CONFIG-EPOCH %zu", i + 1));
    for (size_t i = 1; i < state->node_count; i++)
        resp_value_destroy(ask_node(local, &state->nodes[0], "CLUSTER MEET " LOCAL_HOST " %d",
                                    state->nodes[i].port));
    for (int64_t i = 0; i < state->shards; i++)
        resp_value_destroy(ask_node(local, &state->nodes[i], "CLUSTER ADDSLOTSRANGE %lld %lld",
                                    (long long)(i * SLOT_COUNT / state->shards),
                                    (long long)((i + 1) * SLOT_COUNT / state->shards - 1)));
    return nodes_await(local, step, local_nodes_from(local, 0), knows_all, "meeting") &&
           nodes_await(local, step, local_nodes_from(local, (size_t)state->shards), accepts_primary,
                       "replication");
}

static char *find_valkey_cli(const char *server)
{
    const char *peer = getenv("EIR_PEER"), *path = getenv("PATH"), *slash = strrchr(server, '/');
    char *directories = word_format("%.*s:%s:%s", slash != NULL ? (int)(slash - server) : 0, server,
                                    peer != NULL ? peer : "", path != NULL ? path : "");
    char *found = program_find("valkey-cli", directories);
    memory_free(directories);
    return found;
}

static bool form_by_valkey_cli(struct local *local)
{
    const struct local_state *state = &local->state;
    char *program = find_valkey_cli(state->server);
    if (program == NULL)
        return local_fail(local, "no valkey-cli beside the server, in EIR_PEER or in PATH");
    struct word_list argv = { 0 };
    words_adopt(&argv, program);
    certificates_add_cli_options(local, &argv);
    words_add(&argv, "--cluster", "create", (char *)NULL);
    for (size_t i = 0; i < state->node_count; i++)
        words_adopt(&argv, word_format(LOCAL_HOST ":%d", state->nodes[i].port));
    words_add(&argv, "--cluster-replicas", (char *)NULL);
    words_adopt(&argv, word_format("%lld", (long long)state->replicas));
    words_add(&argv, "--cluster-yes", (char *)NULL);

    struct buffer output = { 0 };
    enum err err = program_run(argv.items, NULL, local->options.timeout_ms, &output);
    if (err) {
        char *line = words_quote(&argv);
        local_fail(local, "%s failed:\n%.*s", line, (int)output.size,
                   output.size > 0 ? output.data : "");
        memory_free(line);
    }
    buffer_fini(&output);
    words_fini(&argv);
    return !err;
}

bool form_cluster(struct local *local)
{
    struct local_step step = step_begin("Forming the cluster");
    if (local->state.form == FORM_COMMANDS && !form_by_commands(local, &step)) return false;
    if (local->state.form == FORM_VALKEY_CLI && !form_by_valkey_cli(local)) return false;
    if (!nodes_await(local, &step, local_nodes_from(local, 0), ask_is_ready, "formation") ||
        !wait_until_settled(local, &step))
        return false;
    step_end(local, &step, "all 16384 slots are served");
    return true;
}
