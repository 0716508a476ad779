/* Checks that a SCAN through proxy-port returns each key that was there from its first call to its
 * last. */
#ifndef EIR_TESTS_DEEP_SCANS_H
#define EIR_TESTS_DEEP_SCANS_H

#include "ledger.h"
#include "resp/read.h"

/* The first FILLED_GROUPS groups of keys get extra keys, so that a SCAN cursor can stop in the
 * middle of their slots. */
#define FILLED_GROUPS   4
#define FILLERS_A_GROUP 32
#define SCANNED_KEYS    (KEY_COUNT + FILLED_GROUPS * FILLERS_A_GROUP)

struct scan {
    unsigned database;
    uint64_t cursor;
    /* For each key that the SCAN must still return, a number from mark_of, which changes if the key
     * is lost and created again. 0 for all other keys. */
    uint64_t marks[SCANNED_KEYS];
};

void scans_write_fillers(struct deep *deep);
void scan_begin(struct deep *deep, struct scan *scan, unsigned database);
/* Processes a reply to SCAN. The scan's cursor is 0 afterwards if the scan has ended. */
void scan_take(struct deep *deep, struct scan *scan, const struct resp_value *reply);

#endif
