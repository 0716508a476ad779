/* Finding the slowest clauses of a query. */
#include "search/profile.h"

#include "base/memory.h"
#include "base/number_map.h"
#include "search/query/explain.h"

/* A text is cut between two characters, since clients decode it. */
static struct clause_time clause_time_of(struct bytes text, uint64_t time_ns)
{
    struct clause_time clause = { .time_ns = time_ns };
    static const char mark[] = "...";
    size_t size = text.size;
    if (size > sizeof(clause.text)) {
        size = sizeof(clause.text) - strlen(mark);
        while (size > 0 && ((uint8_t)text.data[size] & 0xc0) == 0x80) size--;
        memcpy(clause.text + size, mark, sizeof(mark) - 1);
    }
    if (size > 0) memcpy(clause.text, text.data, size);
    clause.size = (uint8_t)(size < text.size ? size + strlen(mark) : size);
    return clause;
}

void profile_add_clause(struct query_profile *profile, struct bytes text, uint64_t time_ns)
{
    struct clause_time clause = clause_time_of(text, time_ns), *clauses = profile->clauses;
    size_t at = 0;
    while (at < profile->clause_count && !bytes_equal(bytes_of(clauses[at].text, clauses[at].size),
                                                      bytes_of(clause.text, clause.size)))
        at++;
    if (at < profile->clause_count)
        clause.time_ns += clauses[at].time_ns;
    else if (at < PROFILE_CLAUSES_MAX)
        profile->clause_count++;
    else if (clauses[--at].time_ns >= time_ns)
        return;
    for (; at > 0 && clauses[at - 1].time_ns < clause.time_ns; at--) clauses[at] = clauses[at - 1];
    clauses[at] = clause;
}

struct clause_sum {
    const struct query_node *clause;
    uint64_t time_ns;
    struct clause_sum *next;
};

struct clause_times {
    struct number_map by_clause;
    struct clause_sum *first;
    struct arena arena; /* owns the sums */
};

struct clause_times *clause_times_create(void)
{
    return memory_alloc_zero(sizeof(struct clause_times));
}

void clause_times_destroy(struct clause_times *times)
{
    if (times == NULL) return;
    number_map_fini(&times->by_clause);
    arena_fini(&times->arena);
    memory_free(times);
}

void clause_times_add(struct clause_times *times, const struct query_node *clause, uint64_t time_ns)
{
    struct clause_sum *sum = number_map_find(&times->by_clause, (uintptr_t)clause);
    if (sum == NULL) {
        sum = arena_alloc(&times->arena, sizeof(*sum));
        *sum = (struct clause_sum){ .clause = clause, .next = times->first };
        times->first = sum;
        number_map_put(&times->by_clause, (uintptr_t)clause, sum);
    }
    sum->time_ns += time_ns;
}

void clause_times_report(const struct clause_times *times,
                         const struct search_definition *definition,
                         const struct search_request *request, struct query_profile *profile)
{
    struct buffer text = { 0 };
    profile->clause_count = 0;
    for (const struct clause_sum *sum = times->first; sum != NULL; sum = sum->next) {
        if (profile->clause_count == PROFILE_CLAUSES_MAX &&
            sum->time_ns <= profile->clauses[PROFILE_CLAUSES_MAX - 1].time_ns)
            continue;
        buffer_clear(&text);
        search_explain_clause(definition, request, sum->clause, sizeof(profile->clauses[0].text),
                              &text);
        profile_add_clause(profile, buffer_bytes(&text), sum->time_ns);
    }
    buffer_fini(&text);
}
