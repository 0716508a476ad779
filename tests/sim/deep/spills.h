/* Scripts (scripts.h) in which the stream of a full sync or a slot migration waits on disk. */
#ifndef EIR_TESTS_DEEP_SPILLS_H
#define EIR_TESTS_DEEP_SPILLS_H

#include "faults.h"

void spills_play_sync(struct deep *deep, struct episode *episode);
void spills_play_move(struct deep *deep, struct episode *episode);

#endif
