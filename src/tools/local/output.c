/* What the tool prints. Programs read these lines from tools/cluster, so their wording stays. */
#include "tools/local/internal.h"

#include "os/clock.h"
#include "os/terminal.h"
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

#define CLEAR_LINE "\r\x1b[K"

/* A reader that has seen enough, as `head` has, is no reason to leave a cluster half started. */
static void flush(struct local *local)
{
    if ((fflush(stdout) == 0 && !ferror(stdout)) || errno != EPIPE) return;
    clearerr(stdout);
    local->has_lost_reader = true;
}

void local_write(struct local *local, struct bytes text)
{
    if (local->has_lost_reader || text.size == 0) return;
    (void)fwrite(text.data, 1, text.size, stdout);
    flush(local);
}

void local_say(struct local *local, const char *format, ...)
{
    if (local->has_lost_reader) return;
    va_list arguments;
    va_start(arguments, format);
    (void)vprintf(format, arguments);
    va_end(arguments);
    flush(local);
}

bool local_fail(struct local *local, const char *format, ...)
{
    if (terminal_is_interrupted()) return false;
    if (local->is_wrapped || local->has_open_line) (void)fputs("\n", stderr);
    local->has_open_line = false;
    (void)fprintf(stderr, "%s: ", local->is_wrapped ? local->command : "eir-cli");
    va_list arguments;
    va_start(arguments, format);
    (void)vfprintf(stderr, format, arguments);
    va_end(arguments);
    (void)fputs("\n", stderr);
    return false;
}

struct step step_begin(const char *format, ...)
{
    struct step step = { .start_ms = clock_now_ms() };
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(step.text, sizeof(step.text), format, arguments);
    va_end(arguments);
    return step;
}

void step_show(struct local *local, const struct step *step, size_t done, size_t total)
{
    if (!terminal_is_attached(TERMINAL_OUT)) return;
    local_say(local, CLEAR_LINE "%s ... %zu of %zu", step->text, done, total);
    local->has_open_line = true;
}

void step_end(struct local *local, const struct step *step, const char *result)
{
    local_say(local, "%s%s: %s (%lld ms)\n", local->has_open_line ? CLEAR_LINE : "", step->text,
              result, (long long)(clock_now_ms() - step->start_ms));
    local->has_open_line = false;
}
