/* Prints progress. The time left assumes the average speed so far. */
#include "tools/cluster/progress.h"

#include "base/number.h"
#include "os/clock.h"
#include "os/terminal.h"
#include <stdio.h>

#define TERMINAL_PERIOD_MS 200
#define LOG_PERIOD_MS      10000
#define CLEAR_LINE         "\r\x1b[K"

void progress_begin(struct progress_meter *progress, const char *label, uint64_t total)
{
    time_ms now_ms = clock_now_ms();
    *progress = (struct progress_meter){ .label = label,
                                         .total = total,
                                         .started_ms = now_ms,
                                         .shown_ms = now_ms,
                                         .is_on_terminal = terminal_is_attached(TERMINAL_ERROR) };
}

void progress_advance(struct progress_meter *progress, uint64_t done)
{
    time_ms now_ms = clock_now_ms();
    time_ms period_ms = progress->is_on_terminal ? TERMINAL_PERIOD_MS : LOG_PERIOD_MS;
    if (done == 0 || now_ms - progress->shown_ms < period_ms) return;
    progress->shown_ms = now_ms;
    progress->has_line = progress->is_on_terminal;
    char text[64];
    if (progress->total == 0) {
        number_print_human(done, text);
    } else {
        double share = MIN((double)done / (double)progress->total, 1.0);
        double left_s = (double)(now_ms - progress->started_ms) / 1000 * (1 - share) / share;
        snprintf(text, sizeof(text), "%d%%, %.0f s left", (int)(share * 100), left_s);
    }
    fprintf(stderr, progress->has_line ? CLEAR_LINE "%s: %s" : "%s: %s\n", progress->label, text);
}

void progress_end(struct progress_meter *progress)
{
    if (progress->has_line) fputs(CLEAR_LINE, stderr);
    progress->has_line = false;
}
