/* The refusals that services set in the permit: MISCONF and LOADING.
 *
 * Each can have several sources at once, so a service switches only its own, and the permit's
 * fields are derived from all of them. */
#include "engine/permit.h"

#include "base/error_text.h"
#include "engine/internal.h"
#include "engine/wait/blocking.h"

void engine_permit_changed(struct engine *engine)
{
    engine->permit.generation++;
    engine->plain.is_known = false;
}

void engine_set_misconf(struct engine *engine, enum misconf_source source, const char *error,
                        bool allows_deletions)
{
    struct permit *permit = &engine->permit;
    struct misconf *sources = permit->misconf_sources;
    ensure(error != NULL || !allows_deletions);
    if (sources[source].error == error && sources[source].allows_deletions == allows_deletions)
        return;
    sources[source] = (struct misconf){ error, allows_deletions };

    unsigned first = 0;
    while (first + 1 < MISCONF_SOURCE_COUNT && sources[first].error == NULL) first++;
    permit->misconf = sources[first].error;
    /* While writes are refused with MISCONF, deletions may stay allowed: they shrink the data when
     * the disk is too full for the AOF and for snapshots. They are refused during a shutdown,
     * because they would be lost like any other write. */
    permit->takes_deletions =
        sources[first].allows_deletions && sources[MISCONF_SHUTDOWN].error == NULL;
    engine_permit_changed(engine);
}

void engine_set_loading(struct engine *engine, enum loading_source source, bool is_loading)
{
    struct permit *permit = &engine->permit;
    bool *flag = source == LOADING_FILES ? &permit->is_loading : &permit->is_loading_beside;
    if (*flag == is_loading) return;
    *flag = is_loading;
    engine_permit_changed(engine);
}

void engine_set_restore_mark(struct engine *engine, const struct restore_mark *mark)
{
    bool was_closed = restore_mark_is_closed(&engine->permit.restore_mark);
    engine->permit.restore_mark = *mark;
    engine->permit.restorer_id = 0;
    engine_permit_changed(engine);
    if (restore_mark_is_closed(mark) == was_closed) return;
    if (!was_closed) blocking_refuse_all(engine, error_restoring);
    /* A restore of a backup has begun or ended, so invalidate all keys in client-side caches. That
     * includes keys that do not exist, because clients may have cached their absence. */
    engine_keys_replaced(engine);
}
