/* Predicts which recovery rule (docs/internals/elections.md) applies to a shard that no node
 * serves, and how long the shard waits under that rule. */
#include "sim/outage/oracle.h"

#include "base/test_hooks.h"
#include "sim/exemptions.h"

static enum outage_row row_of(const struct outage_settings *settings,
                              const struct oracle_shard *shard)
{
    /* Detect an in-sync set that was emptied when the cluster went on without a majority of its
     * voters (a rescue). A rescue empties the set because the lost nodes may have acknowledged
     * writes that the survivors lack. */
    bool is_set_emptied = shard->in_sync.exists && !shard->in_sync.has_process;
    COVERAGE_MARK("rescue-doubts-running-primary", shard->has_same_primary && is_set_emptied);
    if (shard->has_same_primary && !exempt_if(EXEMPT_RESCUE_EMPTIES_SET, is_set_emptied))
        return TABLE_SAME_PRIMARY;
    if (!shard->has_heard) return TABLE_OTHER;
    if (shard->in_sync.exists) return TABLE_IN_SYNC;
    if (!shard->has_unheard) return shard->has_copy ? TABLE_ALL_HEARD : TABLE_ALL_EMPTY;
    if (shard->is_primary_complete) return TABLE_COMPLETE;
    if (shard->has_up_to_date) return TABLE_UP_TO_DATE;
    if (shard->has_eligible) return TABLE_OLD;
    if (shard->has_copy) return shard->primary == ORACLE_HEARD ? TABLE_OLD : TABLE_OTHER;
    COVERAGE_MARK("empty-shard-lacks-primary",
                  !settings->keeps_files && shard->primary != ORACLE_HEARD);
    return settings->keeps_files ? TABLE_OTHER : TABLE_OLD;
}

static time_ms in_sync_wait_ms(const struct oracle_shard *shard, bool is_cache)
{
    if (shard->in_sync.has_process) return 0;
    if (shard->in_sync.has_unheard)
        return is_cache && !shard->has_loading ? ORACLE_MINUTE_MS : TIME_NEVER;
    return shard->in_sync.has_complete || is_cache ? 0 : TIME_NEVER;
}

static time_ms wait_ms_of(const struct outage_settings *settings, const struct oracle_shard *shard,
                          enum outage_row row)
{
    bool is_cache = settings->accept_loss == LOSS_YES, refuses = settings->accept_loss == LOSS_NO;
    if (row == TABLE_IN_SYNC) return in_sync_wait_ms(shard, is_cache);
    if (row == TABLE_ALL_EMPTY && settings->has_names && !is_cache)
        return settings->keeps_files || refuses ? TIME_NEVER : 0;
    if (row < TABLE_OLD) return 0;
    if (shard->has_loading || !shard->has_heard) return TIME_NEVER;
    bool is_failover =
        shard->primary == ORACLE_HEARD ? shard->is_best_eligible : shard->has_eligible;
    if (refuses && !is_failover) return TIME_NEVER;
    if (row == TABLE_OLD) return settings->node_timeout_ms;
    bool replaces_failed =
        shard->primary != ORACLE_HEARD && shard->has_failed && shard->has_copy && shard->is_recent;
    return is_cache || replaces_failed ? ORACLE_MINUTE_MS : TIME_NEVER;
}

struct oracle_answer oracle_ask(const struct outage_settings *settings,
                                const struct oracle_shard *shard)
{
    enum outage_row row = row_of(settings, shard);
    return (struct oracle_answer){ row, wait_ms_of(settings, shard, row) };
}
