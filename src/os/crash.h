/* Crash handling: writes a report to the log, then lets the signal kill the process. */
#ifndef EIR_OS_CRASH_H
#define EIR_OS_CRASH_H

#include "base/bytes.h"

struct crash_watcher {
    const char *program;  /* name and version, for the report; borrowed */
    const char *log_path; /* borrowed; the log file's path; empty: standard output */
    /* A reserved descriptor that os_append_line closes if none is left to open the log;
     * borrowed. */
    struct os_spare *log_spare;
    /* Returns whether to write a crash report now. If not, the signal just kills the process. */
    bool (*is_wanted)(void *context);
    /* Adds the program's state to the crash report with crash_write. This callback need not be
     * async-signal-safe: if it crashes or hangs, the earlier output is kept and the process still
     * dies. */
    void (*write_state)(void *context);
    void *context;
};

/* Handles SIGSEGV, SIGBUS, SIGFPE, SIGILL and SIGABRT until crash_watch_end. Borrows the watcher.
 * Call it from the thread that owns `context`; a crash in another thread does not call
 * write_state. */
void crash_watch(const struct crash_watcher *watcher);
void crash_watch_end(void);
/* Appends text to the crash report. */
void crash_write(struct bytes text);

/* The watchdog: logs the stack of the calling thread unless it is called again within `period_ms`;
 * 0 disables it. It is meant for finding out what blocks a server, and costs two system calls each
 * time. */
void crash_watch_for_delay(time_ms period_ms);

#endif
