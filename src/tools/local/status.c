/* The subcommand `status` of a local cluster: each node's role and slots as the node itself reports
 * them, and the health check. The JSON output of every subcommand includes the same information on
 * the nodes. */
#include "tools/local/internal.h"

#include "base/memory.h"
#include "base/number.h"
#include "tools/common/json.h"

enum column { NODE, PORT, PID, ROLE, SLOTS, LINK, OFFSET, COLUMN_COUNT };

static const struct {
    const char *name;
    bool is_number;
} columns[COLUMN_COUNT] = { { "node", true },  { "port", true },   { "pid", true },
                            { "role", false }, { "slots", false }, { "link", false },
                            { "offset", true } };

struct status_row {
    struct word_list cells; /* the row's text for each column; "-" where there is no value */
    char id[MEMBER_ID_SIZE + 1], primary_id[MEMBER_ID_SIZE + 1];
};

static void describe_running(struct local *local, const struct local_node *node,
                             struct status_row *row)
{
    struct word_list *cells = &row->cells;
    struct role_reply role = ask_role(local, node);
    struct members members = { 0 };
    char *slots = role.role != ROLE_UNKNOWN ? ask_slots(local, node) : NULL;
    if (slots == NULL || !ask_members(local, node, &members)) {
        bool is_paused = node->is_paused && program_state(node->process) == PROGRAM_STOPPED;
        words_add(cells, is_paused ? "paused" : "starting", "-", "-", "-", (char *)NULL);
        memory_free(slots);
        return;
    }
    const struct member *self = members_find_myself(&members);
    memcpy(row->id, self->id, sizeof(row->id));
    memcpy(row->primary_id, self->primary_id, sizeof(row->primary_id));
    const char *link = role.link;
    if (role.role == ROLE_PRIMARY) {
        link = ask_has(ask_node(local, node, "CLUSTER INFO"), "cluster_state:ok") ? "ok" : "fail";
        words_add(cells, ask_is_spare(local, node, role) ? "spare" : "primary", (char *)NULL);
    } else {
        words_adopt(cells, word_format("replica of %lld", (long long)role.primary_port));
    }
    words_add(cells, slots[0] != '\0' ? slots : "-", node->is_isolated ? "isolated" : link,
              (char *)NULL);
    words_adopt(cells, word_format("%lld", (long long)role.offset));
    members_fini(&members);
    memory_free(slots);
}

/* Builds the table that `status` prints, with one row for each node. */
static struct status_row *rows_create(struct local *local)
{
    struct status_row *rows =
        memory_alloc_zero((local->state.node_count + 1) * sizeof(struct status_row));
    for (size_t i = 0; i < local->state.node_count; i++) {
        const struct local_node *node = &local->state.nodes[i];
        store_read_id(local, node->index, rows[i].id);
        words_adopt(&rows[i].cells, word_format("%d", node->index));
        words_adopt(&rows[i].cells, word_format("%d", node->port));
        if (!local_is_running(node)) {
            words_add(&rows[i].cells, "-", "down", "-", "-", "-", (char *)NULL);
            continue;
        }
        words_adopt(&rows[i].cells, word_format("%lld", (long long)node->process.pid));
        describe_running(local, node, &rows[i]);
    }
    return rows;
}

static void rows_destroy(const struct local *local, struct status_row *rows)
{
    for (size_t i = 0; i < local->state.node_count; i++) words_fini(&rows[i].cells);
    memory_free(rows);
}

/* --- The table --- */

static void print_table(const struct local *local, const struct status_row *rows,
                        struct buffer *into)
{
    const struct local_state *state = &local->state;
    struct word_list cells = { 0 };
    size_t widths[COLUMN_COUNT + 1] = { 0 }, count = COLUMN_COUNT + (state->mapping.host != NULL);
    for (size_t i = 0; i < count; i++)
        words_add(&cells, i < COLUMN_COUNT ? columns[i].name : "announced", (char *)NULL);
    for (size_t i = 0; i < state->node_count; i++) {
        for (size_t j = 0; j < COLUMN_COUNT; j++)
            words_add(&cells, rows[i].cells.items[j], (char *)NULL);
        int64_t port = (state->mapping.is_for_proxy ? state->plain_port : state->port) + (int64_t)i;
        if (count == COLUMN_COUNT) continue;
        words_adopt(&cells, mapping_port(&state->mapping, port) != 0
                                ? mapping_address(&state->mapping, port)
                                : memory_copy_text("-"));
    }
    for (size_t i = 0; i < cells.count; i++)
        widths[i % count] = MAX(widths[i % count], strlen(cells.items[i]));
    for (size_t i = 0; i < cells.count; i++) {
        if (i % count == count - 1)
            buffer_printf(into, "%s\n", cells.items[i]);
        else
            buffer_printf(into, "%-*s  ", (int)widths[i % count], cells.items[i]);
    }
    words_fini(&cells);
}

/* --- JSON --- */

struct status_fields {
    struct buffer *into;
    const char *indent; /* the indentation printed before each JSON field */
    bool has_any;
};

static struct buffer *add_name(struct status_fields *fields, const char *name)
{
    buffer_printf(fields->into, "%s%s\"%s\": ", fields->has_any ? "," : "", fields->indent, name);
    fields->has_any = true;
    return fields->into;
}

static void add_text(struct status_fields *fields, const char *name, const char *text)
{
    if (text[0] != '\0')
        json_append_string(add_name(fields, name), bytes_text(text));
    else
        buffer_append_text(add_name(fields, name), "null");
}

static void add_flag(struct status_fields *fields, const char *name, bool flag)
{
    buffer_append_text(add_name(fields, name), flag ? "true" : "false");
}

static void add_port(struct status_fields *fields, const char *name, int port)
{
    if (port != 0)
        buffer_printf(add_name(fields, name), "%d", port);
    else
        add_text(fields, name, "");
}

static void add_addresses(const struct local_state *state, const struct local_node *node,
                          struct status_fields *fields)
{
    const struct mapping *mapping = &state->mapping;
    int port = mapping_port(mapping, node->port);
    char *address = mapping_address(mapping, node->port);
    add_text(fields, "address", port != 0 ? address : "");
    memory_free(address);
    add_text(fields, "host", mapping->host != NULL ? mapping->host : LOCAL_HOST);
    add_port(fields, "client_port", port);
    if (local_state_has_plain_port(state))
        add_port(fields, state->has_proxy ? "proxy_port" : "primary_port",
                 mapping_port(mapping, state->plain_port + node->index));
    if (state->is_standalone)
        add_port(fields, "sentinel_port",
                 mapping_port(mapping, node->port + LOCAL_SENTINEL_OFFSET));
    if (state->http_port != 0)
        add_port(fields, "http_port", mapping_port(mapping, state->http_port + node->index));
}

static void print_row(const struct local *local, const struct status_row *rows, int index,
                      struct status_fields fields)
{
    const struct local_node *node = &local->state.nodes[index];
    const struct status_row *row = &rows[index];
    for (size_t i = 0; i < COLUMN_COUNT; i++) {
        const char *cell = row->cells.items[i];
        if (columns[i].is_number)
            buffer_append_text(add_name(&fields, columns[i].name),
                               strcmp(cell, "-") == 0 ? "null" : cell);
        else
            add_text(&fields, columns[i].name, cell);
    }
    add_text(&fields, "id", row->id);
    add_addresses(&local->state, node, &fields);
    add_flag(&fields, "is_primary", strcmp(row->cells.items[ROLE], "primary") == 0);
    add_flag(&fields, "is_replica", row->primary_id[0] != '\0');
    add_text(&fields, "primary_id", row->primary_id);
    add_flag(&fields, "is_isolated", node->is_isolated);
}

/* Prints the nodes as a JSON array with one field on each line, which scripts may rely on. */
static void print_array(const struct local *local, const struct status_row *rows,
                        struct buffer *into)
{
    for (int i = 0; i < (int)local->state.node_count; i++) {
        buffer_append_text(into, i == 0 ? "[\n  {" : "\n  },\n  {");
        print_row(local, rows, i, (struct status_fields){ .into = into, .indent = "\n    " });
    }
    buffer_append_text(into, "\n  }\n]\n");
}

static void print_list(const struct local *local, const struct status_row *rows, bool only_changed,
                       struct buffer *into)
{
    size_t count = only_changed ? local->changed.count : local->state.node_count;
    buffer_append_byte(into, '[');
    for (size_t i = 0; i < count && local->state.node_count > 0; i++) {
        buffer_append_text(into, i > 0 ? ",{" : "{");
        print_row(local, rows, (int)(only_changed ? local->changed.items[i] : i),
                  (struct status_fields){ .into = into, .indent = "" });
        buffer_append_byte(into, '}');
    }
    buffer_append_byte(into, ']');
}

void status_print_result(struct local *local, bool is_good)
{
    struct buffer text = { 0 };
    struct status_fields fields = { .into = &text, .indent = "" };
    buffer_append_byte(&text, '{');
    add_flag(&fields, "ok", is_good);
    if (!is_good)
        add_text(&fields, "error", local->failure != NULL ? local->failure : "interrupted");
    if (is_good) {
        struct word_list paths = { 0 };
        if (local->state.has_tls)
            certificates_add_options(local, "ca_file", "cert_file", "key_file", &paths);
        add_text(&fields, "directory", local->directory);
        for (size_t i = 0; i < paths.count; i += 2)
            add_text(&fields, paths.items[i], paths.items[i + 1]);
        if (local->result.text.size > 0) buffer_append_byte(&text, ',');
        buffer_append(&text, buffer_bytes(&local->result.text));
        struct status_row *rows = rows_create(local);
        print_list(local, rows, true, add_name(&fields, "changed"));
        print_list(local, rows, false, add_name(&fields, "nodes"));
        rows_destroy(local, rows);
        words_fini(&paths);
    }
    buffer_append_text(&text, "}\n");
    local_write_result(local, buffer_bytes(&text));
    buffer_fini(&text);
}

/* --- The health check --- */

static size_t count_slots(const char *slots)
{
    size_t count = 0;
    struct bytes rest = bytes_text(slots), range, first;
    while (bytes_next_part(&rest, ' ', &range)) {
        uint64_t from, to;
        if (!bytes_next_part(&range, '-', &first) || !number_parse_unsigned(first, &from)) continue;
        count += number_parse_unsigned(range, &to) && to >= from ? to - from + 1 : 1;
    }
    return count;
}

/* Checks that all slots are served. A slot counts only if its primary answers this tool, because
 * the other nodes take some time to notice a primary's failure. A dead node whose replica has taken
 * over does not fail the check. */
static bool check_health(struct local *local, const struct status_row *rows)
{
    if (local->state.is_forming) return local_fail(local, "the cluster has not formed yet");
    size_t served = 0;
    for (size_t i = 0; i < local->state.node_count; i++)
        if (strcmp(rows[i].cells.items[LINK], "ok") == 0)
            served += count_slots(rows[i].cells.items[SLOTS]);
    return served >= SLOT_COUNT ||
           local_fail(local, "%zu of %d slots are served", served, (int)SLOT_COUNT);
}

bool local_status(struct local *local)
{
    struct buffer text = { 0 };
    if (!ask_prepare(local)) return false;
    struct status_row *rows = rows_create(local);
    if (local->options.is_json && local->options.verb == VERB_STATUS) {
        print_array(local, rows, &text);
        local_write_result(local, buffer_bytes(&text));
    } else {
        print_table(local, rows, &text);
        local_write(local, buffer_bytes(&text));
    }
    bool is_good = !local->options.checks || check_health(local, rows);
    buffer_fini(&text);
    rows_destroy(local, rows);
    return is_good;
}
