/* The switches that DEBUG subcommands set for tests. */
#ifndef EIR_NODE_CORE_SWITCHES_H
#define EIR_NODE_CORE_SWITCHES_H

#include "base/test_hooks.h"
#include "base/units.h"

/* In normal operation all debug switches are zero. */
struct debug_switches {
    bool skips_expire_cycle; /* set by DEBUG SET-ACTIVE-EXPIRE 0 */
    bool pauses_cron;
    bool skips_checksums; /* checksums of snapshots and RESTORE payloads are not verified */
    bool counts_output_as_list;
    bool scripts_may_debug;
    bool skips_random_ping;
    bool skips_reconnection;
    bool drops_messages; /* drop bus messages of the type `dropped_type`, or all if that is -2 */
    bool closes_on_drop;
    bool prevents_slot_pause; /* DEBUG SLOTMIGRATION: an export never pauses its writes */
    bool prevents_slot_failover;
    /* A planted bug, set only by the simulator: a slot export's snapshot does not save a key before
     * a write changes it. */
    bool TEST_FIELD(slot_iterators_miss);
    /* A planted bug, likewise: a shard's part of a query counts the keys of all slots. */
    bool TEST_FIELD(parts_count_all_slots);
    /* Set by the simulator: queries take tiny slices with pauses, so that writes fall between. */
    bool TEST_FIELD(queries_crawl);
    int64_t dropped_type;
    time_ms removal_timeout_ms; /* the time after which a dead member is removed; 0: default */
    time_ms peak_kept_ms;  /* how long a client's peak output size is remembered; 0: the default */
    size_t list_plain_min; /* list elements of this size get their own node; 0: off */
};

#endif
