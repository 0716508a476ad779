/* The progress of long work, with the time left, on standard error. A terminal gets one line that
 * is rewritten; a log gets a line every ten seconds. */
#ifndef EIR_TOOLS_CLUSTER_PROGRESS_H
#define EIR_TOOLS_CLUSTER_PROGRESS_H

#include "base/units.h"

struct progress_meter {
    const char *label; /* borrowed; the text that names the work in progress */
    uint64_t total;    /* all the work, in any unit; 0: not known, and `done` counts bytes */
    time_ms started_ms, shown_ms;
    bool is_on_terminal, has_line;
};

void progress_begin(struct progress_meter *progress, const char *label, uint64_t total);
/* Updates the progress to `done`, the total so far. The call is cheap enough to make often. */
void progress_advance(struct progress_meter *progress, uint64_t done);
/* Erases the progress line. Call this before printing anything else; calling it twice is
 * harmless. */
void progress_end(struct progress_meter *progress);

#endif
