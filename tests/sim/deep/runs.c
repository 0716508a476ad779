/* Finds the writes of proxy-port's clients in the nodes' data (runs.h). */
#include "runs.h"

#include "ledger.h"
#include "look.h"

/* How much of a value's end is searched for a write's token. One turn appends less than this to a
 * key, because all clients together have no more writes outstanding. */
#define SEARCHED_SIZE ((size_t)128 * TOKEN_SIZE)

struct run {
    unsigned number;
    uint64_t wire;
    bool is_split;
    uint64_t turn; /* the sequence number of the first event after the write ran; 0: not run yet */
};

static struct run *runs_of(const struct deep *deep, size_t *count)
{
    *count = deep->runs.size / sizeof(struct run);
    return (void *)deep->runs.data;
}

bool runs_are_split(const struct deep *deep, unsigned who, unsigned key)
{
    return who % 2 == 1 && ledger_database(deep->ledger->keys[key]) == 0;
}

void runs_expect(struct deep *deep, unsigned number, const struct wire *wire)
{
    unsigned key = ledger_write_at(deep->ledger, number)->key;
    struct run run = { number, wire->number, runs_are_split(deep, wire->ends[1].who, key), 0 };
    buffer_append(&deep->runs, bytes_of(&run, sizeof(run)));
}

/* Stops searching the nodes for the write with this number. Also stops searching for the writes of
 * closed connections, which the later audit of the data checks. */
void runs_forget(struct deep *deep, unsigned number)
{
    size_t count, kept = 0;
    struct run *runs = runs_of(deep, &count);
    for (size_t i = 0; i < count; i++) {
        const struct wire *wire = wire_find(deep, runs[i].wire);
        if (runs[i].number != number && wire != NULL && wire->ends[0].is_open)
            runs[kept++] = runs[i];
    }
    deep->runs.size = kept * sizeof(*runs);
}

/* Returns the offset at which the write's appended text ends in its key's value on node `who`; 0 if
 * that node lacks the write. */
static size_t find_end(struct deep *deep, unsigned who, unsigned number)
{
    const char *name = deep->ledger->keys[ledger_write_at(deep->ledger, number)->key];
    struct bytes value = look_value(deep, who, name);
    char token[TOKEN_SIZE] = { [TOKEN_SIZE - 1] = ',' };
    for (unsigned i = TOKEN_SIZE - 1, rest = number; i-- > 0; rest /= 10)
        token[i] = (char)('0' + rest % 10);
    size_t found = 0, first = value.size - MIN(value.size, SEARCHED_SIZE);
    for (size_t end = first + TOKEN_SIZE; end <= value.size; end += TOKEN_SIZE) {
        /* Each write appends its number to the value. Compare the last digit first, because most
         * numbers differ there. */
        if (value.data[end - 2] != token[TOKEN_SIZE - 2]) continue;
        if (memcmp(value.data + end - TOKEN_SIZE, token, TOKEN_SIZE) != 0) continue;
        if (found != 0) deep_violate(deep, "duplicate: write %u is twice in %s", number, name);
        found = end;
    }
    return found;
}

static void check_order(struct deep *deep, const struct run *earlier, const struct run *later)
{
    if (earlier->wire != later->wire || earlier->turn == 0 || later->turn == 0) return;
    const struct write *first = ledger_write_at(deep->ledger, earlier->number);
    const struct write *second = ledger_write_at(deep->ledger, later->number);
    bool is_same_key = first->key == second->key;
    if (!is_same_key && earlier->is_split && later->is_split) return;
    if (earlier->turn > later->turn ||
        (earlier->turn == later->turn && is_same_key && first->end > second->end))
        deep_violate(deep, "reordered: write %u has run at n%u, after write %u at n%u",
                     earlier->number, first->author.who, later->number, second->author.who);
}

void runs_observe(struct deep *deep, unsigned who)
{
    if (deep->runs.size == 0 || !deep->nodes[who].has_loaded || !look_is_primary(deep, who)) return;
    size_t count;
    struct run *runs = runs_of(deep, &count);
    uint64_t turn = 0;
    for (size_t i = 0; i < count; i++) {
        const struct write *write = ledger_write_at(deep->ledger, runs[i].number);
        size_t end = find_end(deep, who, runs[i].number);
        if (end == 0 || write->state != WRITE_SENT) continue;
        if (turn == 0) turn = ++deep->next_order;
        runs[i].turn = turn;
        ledger_acknowledged(deep, runs[i].number, look_author(deep, who), end);
    }
    for (size_t i = 0; turn != 0 && i < count; i++)
        for (size_t later = i + 1; runs[i].turn == turn && later < count; later++)
            check_order(deep, &runs[i], &runs[later]);
}

void runs_answered(struct deep *deep, unsigned number, size_t end)
{
    const struct write *write = ledger_write_at(deep->ledger, number);
    if (write->end != end)
        deep_violate(deep, "wrong reply: write %u has left %zu bytes, but its reply says %zu",
                     number, write->end, end);
    runs_forget(deep, number);
}

void runs_refused(struct deep *deep, unsigned number)
{
    struct write *write = ledger_write_at(deep->ledger, number);
    if (write->end != 0)
        deep_violate(deep, "refused write applied: write %u has run at n%u", number,
                     write->author.who);
    write->state = WRITE_REFUSED;
    runs_forget(deep, number);
}
