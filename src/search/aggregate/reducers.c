/* What each reducer keeps, and what it makes of that.
 *
 * None estimates. A reducer skips a row without its value, and one of numbers also skips what is no
 * number. Each element of a list counts by itself, except for FIRST_VALUE. */
#include "search/aggregate/reducers.h"

#include "base/ensure.h"
#include "search/arguments.h"
#include <math.h>

#define SAMPLE_COUNT_MAX 1000
/* QUANTILE keeps its numbers in records of at most this size, each of which is read in one step. */
#define NUMBERS_SIZE_MAX ((size_t)(4 * KIB))

/* ---- Reading ---- */

static const struct reducer_row {
    const char *name;
    enum reducer_kind kind;
    size_t count_min, count_max; /* of its arguments */
} rows[] = {
    { "count", REDUCE_COUNT, 0, 0 },
    { "sum", REDUCE_SUM, 1, 1 },
    { "avg", REDUCE_AVG, 1, 1 },
    { "min", REDUCE_MIN, 1, 1 },
    { "max", REDUCE_MAX, 1, 1 },
    { "stddev", REDUCE_STDDEV, 1, 1 },
    { "quantile", REDUCE_QUANTILE, 2, 3 }, /* the third is the resolution of an estimate */
    { "count_distinct", REDUCE_COUNT_DISTINCT, 1, 1 },
    { "count_distinctish", REDUCE_COUNT_DISTINCT, 1, 1 },
    { "tolist", REDUCE_TOLIST, 1, 1 },
    { "first_value", REDUCE_FIRST_VALUE, 1, 4 },
    { "random_sample", REDUCE_RANDOM_SAMPLE, 2, 2 },
};

static struct bytes without_at(struct bytes name)
{
    return bytes_starts_with(name, BYTES("@")) ? bytes_from(name, 1) : name;
}

static struct bytes default_name(const struct reducer_row *row, const struct bytes *list,
                                 size_t count, struct row_arena *arena)
{
    struct buffer name = { 0 };
    buffer_printf(&name, "__generated_alias%s", row->name);
    for (size_t i = 0; i < count; i++) {
        if (i > 0) buffer_append_byte(&name, ',');
        buffer_append(&name, without_at(list[i]));
    }
    for (size_t i = 0; i < name.size; i++)
        if (name.data[i] >= 'A' && name.data[i] <= 'Z') name.data[i] |= 0x20;
    struct bytes kept = row_arena_keep(arena, buffer_bytes(&name));
    buffer_fini(&name);
    return kept;
}

/* Returns what is wrong with the arguments after the first, or NULL. */
static const char *read_parameters(struct reducer *reducer, const struct bytes *list, size_t count)
{
    if (reducer->kind == REDUCE_QUANTILE &&
        (!number_parse_double(list[1], &reducer->share) || fabs(reducer->share - 0.5) > 0.5))
        return "the quantile must be from 0 to 1";
    if (reducer->kind == REDUCE_RANDOM_SAMPLE &&
        (!number_parse_unsigned(list[1], &reducer->count_max) ||
         reducer->count_max > SAMPLE_COUNT_MAX))
        return "the size must be from 0 to 1000";
    if (reducer->kind != REDUCE_FIRST_VALUE || count == 1) return NULL;
    reducer->has_order = true;
    reducer->order.is_descending = count == 4 && bytes_is_word(list[3], "DESC");
    bool has_direction = count == 3 || reducer->order.is_descending;
    if (count == 4) has_direction |= bytes_is_word(list[3], "ASC");
    return has_direction && bytes_is_word(list[1], "BY") ? NULL : "it takes BY name [ASC|DESC]";
}

bool reducer_read(struct reducer *reducer, struct arguments *arguments, struct row_arena *arena,
                  struct reducer_names *names)
{
    struct bytes name;
    if (!arguments_text(arguments, "REDUCE", &name)) return false;
    const struct reducer_row *row = rows;
    while (row < rows + COUNT_OF(rows) && !bytes_is_word(name, row->name)) row++;
    if (row == rows + COUNT_OF(rows))
        return arguments_fail(arguments, "No such reducer: %s", search_shown(name).text);
    const struct bytes *list;
    size_t count;
    if (!arguments_list(arguments, "REDUCE", SEARCH_ARGUMENTS_MAX, &list, &count)) return false;

    *reducer = (struct reducer){ .kind = row->kind, .count_max = 1 };
    const char *fault = count < row->count_min   ? "some are missing"
                        : count > row->count_max ? "there are too many"
                                                 : read_parameters(reducer, list, count);
    if (fault != NULL)
        return arguments_fail(arguments, "Bad arguments for %s: %s", search_shown(name).text,
                              fault);
    names->result = default_name(row, list, count, arena);
    names->value = count > 0 ? without_at(list[0]) : BYTES_EMPTY;
    names->order = reducer->has_order ? without_at(list[2]) : BYTES_EMPTY;
    return true;
}

/* ---- Adding ---- */

/* Sums are compensated (Neumaier), so they hardly depend on the order of rows or on their shards.
 * Deviations are merged by the formula of Chan, Golub and LeVeque. */
void reducer_add_sums(const struct reducer *reducer, union reducer_state *state,
                      struct reducer_sums sums)
{
    struct reducer_sums *own = &state->sums;
    double a = own->value, b = sums.value, count = own->count + sums.count;
    if (own->count == 0 || sums.count == 0) {
        if (sums.count != 0) *own = sums;
        return;
    }
    if (reducer->kind == REDUCE_MIN || reducer->kind == REDUCE_MAX) {
        bool is_less = b < a || (b == a && sums.rest < own->rest);
        if (is_less == (reducer->kind == REDUCE_MIN)) *own = sums;
    } else if (reducer->kind == REDUCE_STDDEV) {
        own->value += (b - a) * (sums.count / count);
        own->rest += sums.rest + (b - a) * (b - a) * (own->count * sums.count / count);
    } else {
        own->value += b;
        own->rest += sums.rest + (fabs(a) >= fabs(b) ? a - own->value + b : b - own->value + a);
    }
    own->count = count;
}

/* A record of numbers is filled before the next is begun, which is larger. */
static void add_numbers(struct record_list *list, struct row_arena *arena, struct bytes numbers)
{
    struct row_record *last = list->count > 0 ? list->records[list->count - 1] : NULL;
    if (last == NULL || last->capacity - last->size < numbers.size) {
        size_t size = last == NULL ? 0 : MIN(2 * (size_t)last->capacity, NUMBERS_SIZE_MAX);
        last = records_append(list, arena, MAX(size, numbers.size), BYTES_EMPTY);
        if (last == NULL) return;
        last->size = 0;
    }
    memcpy(last->data + last->size, numbers.data, numbers.size);
    last->size += (uint32_t)numbers.size;
}

static bool is_distinct(const struct reducer *reducer)
{
    return reducer->kind == REDUCE_COUNT_DISTINCT || reducer->kind == REDUCE_TOLIST;
}

/* All states share one set, so the order of a distinct value begins with its state's address. */
static void add_distinct(union reducer_state *state, struct reducer_store *store,
                         struct bytes value)
{
    struct workspace *space = store->arena.space;
    uintptr_t address = (uintptr_t)state;
    space->unfinished.size = 0;
    workspace_append(space, &space->unfinished, bytes_of(&address, sizeof(address)));
    workspace_append(space, &space->unfinished, value);
    record_set_add(&store->distinct, &state->list, &store->arena, 0,
                   buffer_bytes(&space->unfinished));
}

struct bytes reducer_shared_order(const struct reducer *reducer, const struct row_record *record)
{
    return bytes_from(record_order(record), is_distinct(reducer) ? sizeof(uintptr_t) : 0);
}

void reducer_add_record(const struct reducer *reducer, union reducer_state *state,
                        struct reducer_store *store, struct bytes bytes, struct bytes order)
{
    ensure(reducer_keeps_records(reducer));
    if (!workspace_spend(store->arena.space, bytes.size + order.size)) return;
    size_t size = datum_packed_size(store->arena.space);
    if (is_distinct(reducer))
        add_distinct(state, store, order);
    else if (reducer->kind != REDUCE_QUANTILE)
        records_offer(&state->list, &store->arena, reducer->count_max, order, bytes);
    else if (bytes.size >= size)
        add_numbers(&state->list, &store->arena, bytes_of(bytes.data, bytes.size / size * size));
}

/* A sample is the first values in a random order, so the samples of shards can be merged. */
static void add_element(const struct reducer *reducer, union reducer_state *state,
                        struct reducer_store *store, struct datum element)
{
    char packed[NUMERIC_PACKED_SIZE];
    if (reducer->kind > REDUCE_QUANTILE) {
        store->bytes.size = 0;
        datum_write(store->arena.space, element, &store->bytes);
        struct bytes value = buffer_bytes(&store->bytes), order = value;
        if (!is_distinct(reducer)) {
            numeric_pack(numeric_of_double(prng_unit(&store->prng)), packed);
            order = bytes_of(packed, NUMERIC_REAL_SIZE);
        }
        reducer_add_record(reducer, state, store, value, order);
        return;
    }
    struct numeric number;
    if (!datum_to_number(element, &number) || isnan(number.real)) return;
    if (reducer->kind != REDUCE_QUANTILE) {
        double rest = reducer->kind == REDUCE_STDDEV ? 0 : number.remainder;
        reducer_add_sums(reducer, state, (struct reducer_sums){ 1, number.real, rest });
        return;
    }
    numeric_pack(number, packed);
    add_numbers(&state->list, &store->arena,
                bytes_of(packed, datum_packed_size(store->arena.space)));
}

static void add_first(const struct reducer *reducer, union reducer_state *state,
                      struct reducer_store *store, const struct datum *values, struct bytes order)
{
    struct workspace *space = store->arena.space;
    if (!datum_exists(values[reducer->slot])) return;
    store->bytes.size = store->order.size = 0;
    if (reducer->has_order) datum_write_order(space, values, reducer->order, &store->order);
    workspace_append(space, &store->order, order);
    datum_write(space, values[reducer->slot], &store->bytes);
    reducer_add_record(reducer, state, store, buffer_bytes(&store->bytes),
                       buffer_bytes(&store->order));
}

void reducer_add_row(const struct reducer *reducer, union reducer_state *state,
                     struct reducer_store *store, const struct datum *values, struct bytes order)
{
    struct workspace *space = store->arena.space;
    space->row_work++;
    if (reducer->kind == REDUCE_COUNT) {
        state->sums.count++;
    } else if (reducer->kind == REDUCE_FIRST_VALUE) {
        add_first(reducer, state, store, values, order);
    } else {
        struct datum rest = values[reducer->slot], element;
        while (datum_next(&rest, &element) && workspace_spend(space, element.bytes.size))
            add_element(reducer, state, store, element);
    }
}

/* ---- Quantiles: a radix selection, which finds one byte of the result in each pass ---- */

struct quantile_search {
    char found[NUMERIC_PACKED_SIZE];
    size_t found_size;
    size_t record_at;
    uint32_t rank; /* of the result, among the numbers that begin with what is found */
    uint32_t counts[256];
};

static void count_bytes(struct quantile_search *search, struct bytes numbers, size_t size)
{
    for (const char *at = numbers.data; at < numbers.data + numbers.size; at += size)
        if (memcmp(at, search->found, search->found_size) == 0)
            search->counts[(uint8_t)at[search->found_size]]++;
}

/* The result is the least number that so large a share of all does not exceed. */
static void end_pass(struct quantile_search *search, double share)
{
    if (search->found_size == 0) {
        uint32_t count = 0;
        for (size_t i = 0; i < COUNT_OF(search->counts); i++) count += search->counts[i];
        search->rank = (uint32_t)fmax(ceil(share * count) - 1, 0);
    }
    size_t byte = 0;
    while (search->rank >= search->counts[byte]) {
        search->rank -= search->counts[byte++];
        ensure(byte < COUNT_OF(search->counts));
    }
    search->found[search->found_size++] = (char)byte;
    search->record_at = 0;
    memset(search->counts, 0, sizeof(search->counts));
}

bool reducer_finish(const struct reducer *reducer, union reducer_state *state,
                    struct reducer_store *store, int64_t *work)
{
    --*work;
    if (reducer->kind != REDUCE_QUANTILE || state->list.count == 0) return true;
    if (store->search == NULL)
        store->search = row_arena_alloc(&store->arena, sizeof(*store->search));
    struct quantile_search *search = store->search;
    if (search == NULL) return false;
    size_t size = datum_packed_size(store->arena.space);
    do {
        struct bytes numbers = record_bytes(state->list.records[search->record_at++]);
        count_bytes(search, numbers, size);
        *work -= 10 + (int64_t)numbers.size / 16;
        if (search->record_at == state->list.count) end_pass(search, reducer->share);
    } while (*work > 0 && search->found_size < size);
    if (search->found_size < size) return false;
    memcpy(state->list.records[0]->data, search->found, size);
    search->found_size = 0;
    return true;
}

/* ---- Results ---- */

static struct datum list_of(const struct reducer *reducer, const struct record_list *list,
                            struct workspace *space)
{
    space->unfinished.size = 0;
    for (size_t i = 0; i < list->count && workspace_spend(space, 0); i++) {
        const struct row_record *record = list->records[i];
        workspace_append(space, &space->unfinished,
                         is_distinct(reducer) ? reducer_shared_order(reducer, record)
                                              : record_bytes(record));
    }
    return (struct datum){ .kind = DATUM_LIST,
                           .bytes = workspace_keep(space, buffer_bytes(&space->unfinished)) };
}

static struct datum first_of(const struct record_list *list)
{
    struct bytes rest = list->count > 0 ? record_bytes(list->records[0]) : BYTES_EMPTY;
    struct datum first;
    return datum_read(&rest, &first) ? first : (struct datum){ .kind = DATUM_NULL };
}

/* False: the sum has a fraction, or is too large to be exact. */
static bool integer_of(struct reducer_sums sums, __int128 *integer)
{
    if (!(fabs(sums.value) < 0x1p100 && fabs(sums.rest) < 0x1p53)) return false;
    if (sums.value != trunc(sums.value) || sums.rest != trunc(sums.rest)) return false;
    *integer = (__int128)sums.value + (int64_t)sums.rest;
    return true;
}

/* The rest of an infinite sum is NaN. */
static struct datum sum_of(struct reducer_sums sums)
{
    __int128 integer;
    if (integer_of(sums, &integer)) return datum_exact(numeric_of_integer(integer));
    return datum_number(isfinite(sums.value) ? sums.value + sums.rest : sums.value);
}

static struct datum mean_of(struct reducer_sums sums)
{
    __int128 sum;
    /* The count may come from another node. */
    if (!(sums.count >= 1 && sums.count < 0x1p53)) return datum_number(NAN);
    if (integer_of(sums, &sum) && sum % (int64_t)sums.count == 0)
        return datum_exact(numeric_of_integer(sum / (int64_t)sums.count));
    return datum_number(sum_of(sums).number / sums.count);
}

static struct datum quantile_of(const struct record_list *list, const struct workspace *space)
{
    if (list->count == 0) return datum_number(NAN);
    return datum_unpack_number(bytes_of(list->records[0]->data, datum_packed_size(space)));
}

struct datum reducer_result(const struct reducer *reducer, const union reducer_state *state,
                            struct workspace *space)
{
    const struct reducer_sums *sums = &state->sums;
    switch (reducer->kind) {
    case REDUCE_COUNT: return datum_number(sums->count);
    case REDUCE_SUM: return sum_of(*sums);
    case REDUCE_AVG: return mean_of(*sums);
    case REDUCE_MIN:
    case REDUCE_MAX: return sums->count > 0 ? sum_of(*sums) : datum_number(NAN);
    case REDUCE_STDDEV:
        return datum_number(sums->count > 1 ? sqrt(sums->rest / (sums->count - 1)) : 0);
    case REDUCE_QUANTILE: return quantile_of(&state->list, space);
    case REDUCE_COUNT_DISTINCT: return datum_number(state->list.count);
    case REDUCE_FIRST_VALUE: return first_of(&state->list);
    case REDUCE_TOLIST:
    case REDUCE_RANDOM_SAMPLE: return list_of(reducer, &state->list, space);
    }
    ensure_unreachable();
}
