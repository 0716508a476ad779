/* The first line of the status page: what clients experience, whatever the cause. */
#include "admin/status/internal.h"

/* The impacts on clients are ordered from the mildest to the worst. */
enum impact { IMPACT_NONE, IMPACT_HINDERED, IMPACT_NO_WRITES, IMPACT_SILENT, IMPACT_REFUSED };

static const struct {
    const char *whole;
    /* If only some slots are affected: the words before and after their share in the status page's
     * sentence. */
    const char *subject, *predicate;
} sentences[] = {
    /* clang-format off */
    [IMPACT_NONE] = { "All requests are served", NULL, NULL },
    [IMPACT_HINDERED] = { "Some requests are refused or delayed", "Some requests",
                          "are refused or delayed" },
    [IMPACT_NO_WRITES] = { "Writes are refused", "Writes", "are refused" },
    [IMPACT_SILENT] = { "Requests may get no answer", "Requests", "may get no answer" },
    [IMPACT_REFUSED] = { "All requests are refused", "Requests", "are refused" },
    /* clang-format on */
};

/* Returns the impact of a primary's condition on its clients. */
static enum impact impact_of(const struct status_node *node)
{
    struct bytes problem = bytes_text(node->stats.problem);
    if (node->stats.is_loading) return IMPACT_REFUSED;
    if (node->condition >= CONDITION_UNREACHABLE) return IMPACT_SILENT;
    if (bytes_starts_with(problem, BYTES("OOM")) || bytes_starts_with(problem, BYTES("MISCONF")) ||
        bytes_starts_with(problem, BYTES("NOREPLICAS")))
        return IMPACT_NO_WRITES;
    return problem.size > 0 || node->refuses_writes ? IMPACT_HINDERED : IMPACT_NONE;
}

static void say(enum impact impact, unsigned slot_count, struct buffer *into)
{
    if (impact == IMPACT_NONE || slot_count >= SLOT_COUNT) {
        buffer_append_text(into, sentences[impact].whole);
        return;
    }
    unsigned percent = MIN((100 * slot_count + SLOT_COUNT / 2) / SLOT_COUNT, 99u);
    buffer_printf(into, "%s for %s%u%% of the slots %s", sentences[impact].subject,
                  percent == 0 ? "less than " : "", MAX(percent, 1u), sentences[impact].predicate);
}

/* Says what keeps queries from being answered, if anything does. */
static bool say_of_indexes(const struct status *status, struct buffer *into)
{
    if (status->indexes.split_count == 0) return false;
    buffer_append_text(into, "Some search queries fail");
    return true;
}

static void say_of_server(const struct status *status, struct buffer *into)
{
    const struct status_node *node = status->nodes;
    enum impact impact = impact_of(node);
    bool is_behind = node->role == ROLE_REPLICA && node->stats.stream != STREAM_UP;
    if (is_behind && impact != IMPACT_REFUSED)
        buffer_append_text(into, "Reads get old data, or are refused");
    else if (impact != IMPACT_NONE || !say_of_indexes(status, into))
        say(impact, SLOT_COUNT, into);
}

/* Returns since when all slots that are now affected in the way `impact` have been so: the latest
 * time at which one of their primaries fell silent or began to refuse requests. Returns 0 if that
 * is unknown. */
static time_ms find_since_wall_ms(const struct status *status, enum impact impact)
{
    time_ms since_ms = 0;
    for (size_t i = 0; i < status->node_count; i++) {
        const struct status_node *node = &status->nodes[i];
        if (node->slot_count == 0 || impact_of(node) != impact) continue;
        time_ms its_ms = impact == IMPACT_SILENT ? node->missing_wall_ms : node->refusing_wall_ms;
        if (its_ms == 0) return 0;
        since_ms = MAX(since_ms, its_ms);
    }
    return since_ms;
}

static enum impact say_of_primaries(const struct status *status, struct buffer *into)
{
    unsigned slot_counts[COUNT_OF(sentences)] = { 0 };
    for (size_t i = 0; i < status->node_count; i++)
        slot_counts[impact_of(&status->nodes[i])] += status->nodes[i].slot_count;
    enum impact worst = IMPACT_REFUSED;
    while (worst > IMPACT_NONE && slot_counts[worst] == 0) worst--;
    if (worst <= IMPACT_NO_WRITES && status->pair.is_yielding)
        say(IMPACT_NO_WRITES, SLOT_COUNT, into);
    else if (worst == IMPACT_NONE && status->pair.is_standby)
        buffer_append_text(into, "This standby serves reads only");
    else if (worst != IMPACT_NONE || !say_of_indexes(status, into))
        say(worst, slot_counts[worst], into);
    return worst;
}

time_ms status_print_impact(const struct status *status, time_ms otherwise_ms, struct buffer *into)
{
    const struct status_cluster *cluster = status->cluster;
    if (cluster == NULL) {
        say_of_server(status, into);
        return otherwise_ms;
    }
    unsigned refused = cluster->verdict.slots_refused;
    if (status->loading == 0 && cluster->verdict.state < HEALTH_PARTLY_DOWN) {
        enum impact impact = say_of_primaries(status, into);
        return impact == IMPACT_NONE ? otherwise_ms : find_since_wall_ms(status, impact);
    }
    if (status->loading != 0 || (cluster->verdict.state == HEALTH_DOWN && refused < SLOT_COUNT))
        buffer_append_text(into, "This node refuses all requests");
    else if (refused == SLOT_COUNT && cluster->reads_when_down && !cluster->verdict.is_forming)
        buffer_append_text(into, "All writes are refused, and reads may be");
    else
        say(IMPACT_REFUSED, refused, into);
    return status->loading != 0 ? 0 : cluster->verdict.since_wall_ms;
}
