/* `status`: each node's role and slots as the node itself reports them, and the health check. */
#include "tools/local/internal.h"

#include "base/memory.h"
#include "base/number.h"
#include "tools/common/json.h"

enum { COLUMN_COUNT = 7 };

static const struct {
    const char *name;
    bool is_number;
} columns[COLUMN_COUNT] = { { "node", true },  { "port", true },   { "pid", true },
                            { "role", false }, { "slots", false }, { "link", false },
                            { "offset", true } };

/* Adds a cell for each column; "-" stands for none. */
static void describe(struct local *local, const struct local_node *node, struct words *cells)
{
    enum program_state state = program_state(node->process);
    words_adopt(cells, word_format("%d", node->index));
    words_adopt(cells, word_format("%d", node->port));
    if (state == PROGRAM_ENDED) {
        words_add(cells, "-", "down", "-", "-", "-", (char *)NULL);
        return;
    }
    words_adopt(cells, word_format("%lld", (long long)node->process.pid));
    struct role_reply role = ask_role(local, node);
    char *slots = role.role != ROLE_UNKNOWN ? ask_slots(local, node) : NULL;
    if (slots == NULL) {
        bool is_paused = node->is_paused && state == PROGRAM_STOPPED;
        words_add(cells, is_paused ? "paused" : "starting", "-", "-", "-", (char *)NULL);
        return;
    }
    const char *link = role.link;
    if (role.role == ROLE_PRIMARY) {
        link = ask_has(ask_node(local, node, "CLUSTER INFO"), "cluster_state:ok") ? "ok" : "fail";
        words_add(cells, ask_is_spare(local, node, role) ? "spare" : "primary", (char *)NULL);
    } else {
        words_adopt(cells, word_format("replica of %lld", (long long)role.primary_port));
    }
    words_add(cells, slots[0] != '\0' ? slots : "-", link, (char *)NULL);
    words_adopt(cells, word_format("%lld", (long long)role.offset));
    memory_free(slots);
}

/* The first row is the heading. */
static void print_table(const struct words *cells, struct buffer *into)
{
    size_t widths[COLUMN_COUNT] = { 0 };
    for (size_t i = 0; i < cells->count; i++)
        widths[i % COLUMN_COUNT] = MAX(widths[i % COLUMN_COUNT], strlen(cells->items[i]));
    for (size_t i = 0; i < cells->count; i++) {
        if (i % COLUMN_COUNT == COLUMN_COUNT - 1)
            buffer_printf(into, "%s\n", cells->items[i]);
        else
            buffer_printf(into, "%-*s  ", (int)widths[i % COLUMN_COUNT], cells->items[i]);
    }
}

/* With a field on each line, which scripts may rely on. */
static void print_json(const struct words *cells, struct buffer *into)
{
    for (size_t i = COLUMN_COUNT; i < cells->count; i++) {
        size_t column = i % COLUMN_COUNT;
        const char *cell = cells->items[i];
        const char *before = i == COLUMN_COUNT ? "[\n  {" : column == 0 ? "\n  },\n  {" : ",";
        buffer_printf(into, "%s\n    \"%s\": ", before, columns[column].name);
        if (columns[column].is_number)
            buffer_append_text(into, strcmp(cell, "-") == 0 ? "null" : cell);
        else
            json_append_string(into, bytes_text(cell));
    }
    buffer_append_text(into, "\n  }\n]\n");
}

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

/* Only slots of primaries that answer count: the others notice a failure some time later. A dead
 * node whose replica has taken over leaves the cluster healthy. */
static bool check_health(struct local *local, const struct words *cells)
{
    enum { SLOTS = 4, LINK = 5 };
    if (local->state.is_forming) return local_fail(local, "the cluster has not formed yet");
    size_t served = 0;
    for (size_t row = COLUMN_COUNT; row < cells->count; row += COLUMN_COUNT)
        if (strcmp(cells->items[row + LINK], "ok") == 0)
            served += count_slots(cells->items[row + SLOTS]);
    return served >= SLOT_COUNT ||
           local_fail(local, "%zu of %d slots are served", served, (int)SLOT_COUNT);
}

bool local_status(struct local *local)
{
    struct words cells = { 0 };
    struct buffer text = { 0 };
    if (!ask_prepare(local)) return false;
    for (size_t i = 0; i < COLUMN_COUNT; i++) words_add(&cells, columns[i].name, (char *)NULL);
    for (size_t i = 0; i < local->state.node_count; i++)
        describe(local, &local->state.nodes[i], &cells);
    (local->options.is_json ? print_json : print_table)(&cells, &text);
    local_write(local, buffer_bytes(&text));
    bool is_good = !local->options.checks || check_health(local, &cells);
    buffer_fini(&text);
    words_fini(&cells);
    return is_good;
}
