/* Fuzzes what eir-cli --cluster local reads: cluster.json, a command line with one argument on
 * each line, and the output of `docker port`. */
#include "base/ensure.h"
#include "base/memory.h"
#include "tools/local/options.h"
#include "tools/local/state.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_state(struct bytes text)
{
    struct local_state state, again;
    struct buffer printed = { 0 };
    if (!local_state_parse(text, &state)) return;
    local_state_print(&state, "/a \"directory\"", &printed);
    ensure(local_state_parse(buffer_bytes(&printed), &again));
    ensure(strcmp(state.server, again.server) == 0);
    ensure(state.options.count == again.options.count);
    for (size_t i = 0; i < state.options.count; i++)
        ensure(strcmp(state.options.items[i], again.options.items[i]) == 0);
    ensure(state.node_count == again.node_count);
    for (size_t i = 0; i < state.node_count; i++) {
        /* A parsed pid must never be negative, because kill(2) would then signal a whole process
         * group. */
        ensure(state.nodes[i].process.pid >= 0);
        ensure(state.nodes[i].process.pid == again.nodes[i].process.pid);
        ensure(state.nodes[i].port <= LOCAL_PORT_MAX);
    }
    for (size_t i = 0; i < state.node_count; i++)
        ensure(mapping_port(&state.mapping, state.nodes[i].port) ==
               mapping_port(&again.mapping, state.nodes[i].port));
    local_state_fini(&again);
    local_state_fini(&state);
    buffer_fini(&printed);
}

static void read_options(struct bytes text)
{
    struct word_list argv = { 0 };
    struct local_options options;
    for (struct bytes line; bytes_next_part(&text, '\n', &line);)
        words_adopt(&argv, bytes_copy_text(line));
    local_options_init(&options);
    char *fault = local_options_read(&options, argv.count, argv.items);
    if (fault == NULL && options.verb != VERB_HELP) {
        ensure(options.verb < VERB_COUNT);
        ensure(options.shards > 0);
        ensure(options.replicas >= 0);
        ensure(options.timeout_ms >= 0);
        struct buffer password = { 0 };
        bool has_password = server_options_find_password(&options.server_options, &password);
        ensure(has_password || password.size == 0);
        buffer_fini(&password);
    }
    memory_free(fault);
    local_options_fini(&options);
    words_fini(&argv);
}

static void read_mapping(struct bytes text)
{
    struct mapping mapping = { 0 };
    struct bytes host;
    (void)bytes_next_part(&text, '\n', &host);
    char *name = bytes_copy_text(host), *fault = mapping_read_host(&mapping, name);
    if (fault == NULL) {
        /* The host goes into a certificate's list of names, so it must contain no separator. */
        ensure(strpbrk(mapping.host, " ,\"\r\n") == NULL);
        memory_free(mapping_read_pair(&mapping, text));
        fault = mapping_read_listing(&mapping, text);
    }
    if (fault == NULL) fault = mapping_check(&mapping);
    memory_free(fault);
    memory_free(name);
    mapping_fini(&mapping);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0) return 0;
    read_state(bytes_of(data, size));
    read_options(bytes_of(data, size));
    read_mapping(bytes_of(data, size));
    return 0;
}
