/* Parses and prints cluster.json, which describes a local cluster.
 *
 * The nodes' paths are written only to recognize a copy of the directory. eir-cli derives them from
 * the cluster's directory, so that an edited file cannot make it remove anything else. */
#include "tools/local/state.h"

#include "base/memory.h"
#include "base/number.h"
#include "base/text.h"
#include "tools/common/json_read.h"

static const char *const form_names[FORM_COUNT] = { "auto", "seeds", "commands", "valkey-cli" };

enum local_form local_form_find(struct bytes name)
{
    enum local_form form = FORM_AUTO;
    while (form < FORM_COUNT && !bytes_equal(name, bytes_text(form_names[form]))) form++;
    return form;
}

bool local_state_has_isolated(const struct local_state *state)
{
    for (size_t i = 0; i < state->node_count; i++)
        if (state->nodes[i].is_isolated) return true;
    return false;
}

void local_state_fini(struct local_state *state)
{
    memory_free(state->server);
    memory_free(state->first_node);
    memory_free(state->nodes);
    words_fini(&state->options);
    mapping_fini(&state->mapping);
    *state = (struct local_state){ 0 };
}

void local_state_add_node(struct local_state *state)
{
    int index = (int)state->node_count++;
    state->nodes = memory_realloc(state->nodes, state->node_count * sizeof(struct local_node));
    state->nodes[index] = (struct local_node){ .index = index, .port = (int)state->port + index };
}

/* --- Reading --- */

static bool take_integer(struct bytes *rest, int64_t most, int64_t *number)
{
    struct bytes word = json_take_word(rest);
    *number = 0;
    return bytes_equal(word, BYTES("null")) ||
           (number_parse(word, number) && *number >= 0 && *number <= most);
}

static bool take_flag(struct bytes *rest, bool *flag)
{
    struct bytes word = json_take_word(rest);
    *flag = bytes_equal(word, BYTES("true"));
    return *flag || bytes_equal(word, BYTES("false"));
}

static bool take_text(struct bytes *rest, char **text)
{
    struct bytes escaped;
    struct buffer plain = { 0 };
    size_t size;
    bool is_good = json_take_string(rest, &escaped) && json_unescape(escaped, &plain);
    memory_free(*text);
    *text = buffer_take(&plain, &size);
    return is_good && strlen(*text) == size;
}

typedef bool take_field(struct bytes *rest, struct bytes name, struct local_state *state);

static bool take_object(struct bytes *rest, take_field *field, struct local_state *state)
{
    if (!json_take_char(rest, '{')) return false;
    do {
        struct bytes name;
        if (!json_take_string(rest, &name) || !json_take_char(rest, ':')) return false;
        if (!field(rest, name, state)) return false;
    } while (json_take_char(rest, ','));
    return json_take_char(rest, '}');
}

static bool take_node_field(struct bytes *rest, struct bytes name, struct local_state *state)
{
    struct local_node *node = &state->nodes[state->node_count - 1];
    if (bytes_is_word(name, "pid")) return take_integer(rest, INT32_MAX, &node->process.pid);
    if (bytes_is_word(name, "start_time"))
        return take_integer(rest, INT64_MAX, &node->process.start_time);
    if (bytes_is_word(name, "paused")) return take_flag(rest, &node->is_paused);
    if (bytes_is_word(name, "isolated")) return take_flag(rest, &node->is_isolated);
    if (bytes_is_word(name, "stays_down")) return take_flag(rest, &node->stays_down);
    if (bytes_is_word(name, "dir") && node->index == 0) return take_text(rest, &state->first_node);
    return json_skip_value(rest);
}

static bool take_nodes(struct bytes *rest, struct local_state *state)
{
    if (!json_take_char(rest, '[')) return false;
    do {
        if (state->node_count == LOCAL_PORT_MAX) return false;
        local_state_add_node(state);
        if (!take_object(rest, take_node_field, state)) return false;
    } while (json_take_char(rest, ','));
    return json_take_char(rest, ']');
}

static bool take_options(struct bytes *rest, struct word_list *options)
{
    if (!json_take_char(rest, '[')) return false;
    if (json_take_char(rest, ']')) return true;
    do {
        words_adopt(options, NULL);
        if (!take_text(rest, &options->items[options->count - 1])) return false;
    } while (json_take_char(rest, ','));
    return json_take_char(rest, ']');
}

static bool take_pairs(struct bytes *rest, struct mapping *mapping)
{
    struct word_list pairs = { 0 };
    bool is_good = take_options(rest, &pairs);
    for (size_t i = 0; i < pairs.count && is_good; i++) {
        char *fault = mapping_read_pair(mapping, bytes_text(pairs.items[i]));
        is_good = fault == NULL;
        memory_free(fault);
    }
    words_fini(&pairs);
    return is_good;
}

static bool take_mapping_field(struct bytes *rest, struct bytes name, struct local_state *state)
{
    struct mapping *mapping = &state->mapping;
    if (bytes_is_word(name, "host"))
        return take_text(rest, &mapping->host) && mapping_host_kind(mapping->host) != HOST_INVALID;
    if (bytes_is_word(name, "ports")) return take_pairs(rest, mapping);
    if (bytes_is_word(name, "proxy")) return take_flag(rest, &mapping->is_for_proxy);
    return json_skip_value(rest);
}

static bool take_cluster_field(struct bytes *rest, struct bytes name, struct local_state *state)
{
    struct bytes form;
    if (bytes_is_word(name, "shards")) return take_integer(rest, LOCAL_PORT_MAX, &state->shards);
    if (bytes_is_word(name, "replicas"))
        return take_integer(rest, LOCAL_PORT_MAX, &state->replicas);
    if (bytes_is_word(name, "port")) return take_integer(rest, LOCAL_PORT_MAX, &state->port);
    if (bytes_is_word(name, "http_port")) return take_integer(rest, UINT16_MAX, &state->http_port);
    if (bytes_is_word(name, "plain_port"))
        return take_integer(rest, UINT16_MAX, &state->plain_port);
    if (bytes_is_word(name, "announce"))
        return take_object(rest, take_mapping_field, state) && state->mapping.host != NULL;
    if (bytes_is_word(name, "boot_id")) return take_integer(rest, INT64_MAX, &state->boot_id);
    if (bytes_is_word(name, "supervisor_pid"))
        return take_integer(rest, INT32_MAX, &state->supervisor.pid);
    if (bytes_is_word(name, "supervisor_start_time"))
        return take_integer(rest, INT64_MAX, &state->supervisor.start_time);
    if (bytes_is_word(name, "server")) return take_text(rest, &state->server);
    if (bytes_is_word(name, "options")) return take_options(rest, &state->options);
    if (bytes_is_word(name, "nodes")) return take_nodes(rest, state);
    if (bytes_is_word(name, "standalone")) return take_flag(rest, &state->is_standalone);
    if (bytes_is_word(name, "proxy")) return take_flag(rest, &state->has_proxy);
    if (bytes_is_word(name, "pins_database_0")) return take_flag(rest, &state->pins_database_0);
    if (bytes_is_word(name, "forming")) return take_flag(rest, &state->is_forming);
    if (bytes_is_word(name, "tls")) state->has_tls = true;
    if (!bytes_is_word(name, "form")) return json_skip_value(rest);
    return json_take_string(rest, &form) && (state->form = local_form_find(form)) != FORM_COUNT;
}

bool local_state_parse(struct bytes text, struct local_state *state)
{
    *state = (struct local_state){ 0 };
    bool is_good = text.size <= LOCAL_STATE_SIZE_MAX &&
                   take_object(&text, take_cluster_field, state) && bytes_trim(text).size == 0 &&
                   state->shards > 0 && state->port > 0 && state->server != NULL &&
                   state->form != FORM_AUTO && state->node_count > 0 &&
                   state->port + (int64_t)state->node_count - 1 <= LOCAL_PORT_MAX;
    if (state->plain_port == 0) state->plain_port = state->port + LOCAL_PLAIN_OFFSET;
    if (!is_good) local_state_fini(state);
    for (size_t i = 0; i < state->node_count; i++) state->nodes[i].port = (int)state->port + (int)i;
    return is_good;
}

/* --- Writing --- */

/* Appends `text` with JSON escapes. Unlike the tools' JSON output, this preserves bytes that are
 * invalid UTF-8, as \udc80 to \udcff: see json_unescape. */
static void append_escaped(struct buffer *into, const char *text)
{
    for (struct bytes rest = bytes_text(text); rest.size > 0;) {
        unsigned byte = (unsigned char)rest.data[0];
        size_t size = text_character_size(rest);
        if (size == 0 || byte < ' ' || byte == '"' || byte == '\\')
            buffer_printf(into, "\\u%04x", byte < 0x80 ? byte : 0xdc00 + byte);
        else
            buffer_append(into, bytes_of(rest.data, size));
        rest = bytes_from(rest, MAX(size, (size_t)1));
    }
}

/* Appends `pattern`, with each ' replaced by a double quote, and each @ by the escaped `text`. */
static void append_with(struct buffer *into, const char *pattern, const char *text)
{
    for (; *pattern != '\0'; pattern++) {
        if (*pattern == '@')
            append_escaped(into, text);
        else
            buffer_append(into, *pattern == '\'' ? BYTES("\"") : bytes_of(pattern, 1));
    }
}

static void append_integer(struct buffer *into, const char *pattern, int64_t number)
{
    char text[NUMBER_TEXT_MAX + 1] = { 0 };
    (void)number_print(number, text);
    append_with(into, pattern, text);
}

static void print_node(const struct local_node *node, const char *directory, struct buffer *into)
{
    append_integer(into, "    {'index': @, ", node->index);
    append_integer(into, "'port': @, ", node->port);
    append_with(into, "'dir': '@/node-", directory);
    append_integer(into, "@', ", node->index);
    append_integer(into, node->process.pid > 0 ? "'pid': @, " : "'pid': null, ", node->process.pid);
    append_integer(into, "'start_time': @, ", node->process.start_time);
    append_with(into, "'paused': @, ", node->is_paused ? "true" : "false");
    if (node->is_isolated) append_with(into, "'isolated': @, ", "true");
    append_with(into, "'stays_down': @}", node->stays_down ? "true" : "false");
}

static void print_mapping(const struct mapping *mapping, struct buffer *into)
{
    append_with(into, "  'announce': {'host': '@', ", mapping->host);
    append_with(into, "'proxy': @, 'ports': [", mapping->is_for_proxy ? "true" : "false");
    const char *separator = "";
    for (int inner = 1; inner <= UINT16_MAX && mapping->ports != NULL; inner++) {
        if (mapping->ports[inner] == 0) continue;
        buffer_printf(into, "%s\"%d=%d\"", separator, inner, mapping->ports[inner]);
        separator = ", ";
    }
    buffer_append_text(into, "]},\n");
}

void local_state_print(const struct local_state *state, const char *directory, struct buffer *into)
{
    append_integer(into, "{\n  'shards': @,\n", state->shards);
    append_integer(into, "  'replicas': @,\n", state->replicas);
    append_integer(into, "  'port': @,\n", state->port);
    append_integer(into, "  'http_port': @,\n", state->http_port);
    if (local_state_has_plain_port(state))
        append_integer(into, "  'plain_port': @,\n", state->plain_port);
    if (state->mapping.host != NULL) print_mapping(&state->mapping, into);
    append_integer(into, "  'boot_id': @,\n", state->boot_id);
    append_integer(into, "  'supervisor_pid': @,\n", state->supervisor.pid);
    append_integer(into, "  'supervisor_start_time': @,\n", state->supervisor.start_time);
    append_with(into, "  'server': '@',\n", state->server);
    append_with(into, "  'form': '@',\n", form_names[state->form]);
    append_with(into, "  'standalone': @,\n", state->is_standalone ? "true" : "false");
    if (state->has_proxy) append_with(into, "  'proxy': @,\n", "true");
    if (state->pins_database_0) append_with(into, "  'pins_database_0': @,\n", "true");
    append_with(into, "  'forming': @,\n", state->is_forming ? "true" : "false");
    if (state->has_tls)
        append_with(into,
                    "  'tls': {\n"
                    "    'ca': '@/tls/ca.crt',\n"
                    "    'identity': ['@/tls/node.crt', '@/tls/node.key'],\n"
                    "    'options': {'tls-cert-file': '@/tls/node.crt', "
                    "'tls-key-file': '@/tls/node.key', 'tls-ca-cert-file': '@/tls/ca.crt'},\n"
                    "    'words': ['--tls', '--cacert', '@/tls/ca.crt', "
                    "'--cert', '@/tls/node.crt', '--key', '@/tls/node.key']\n"
                    "  },\n",
                    directory);
    buffer_append_text(into, "  \"options\": [");
    for (size_t i = 0; i < state->options.count; i++)
        append_with(into, i > 0 ? ", '@'" : "'@'", state->options.items[i]);
    buffer_append_text(into, "],\n  \"nodes\": [\n");
    for (size_t i = 0; i < state->node_count; i++) {
        print_node(&state->nodes[i], directory, into);
        buffer_append_text(into, i + 1 < state->node_count ? ",\n" : "\n  ]\n}\n");
    }
}
