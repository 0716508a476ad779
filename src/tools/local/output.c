/* The output of the tool that runs a local cluster. Do not change the wording: programs that run
 * tools/cluster parse these lines. */
#include "tools/local/internal.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/terminal.h"
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

#define CLEAR_LINE "\r\x1b[K"

/* Flushes standard output. If the reader has closed the pipe, as `head` does, the tool goes on
 * without output rather than leave a cluster half started. */
static void flush(struct local *local)
{
    if ((fflush(stdout) == 0 && !ferror(stdout)) || errno != EPIPE) return;
    clearerr(stdout);
    local->has_lost_reader = true;
}

static void write_out(struct local *local, struct bytes text)
{
    if (local->has_lost_reader || text.size == 0) return;
    (void)fwrite(text.data, 1, text.size, stdout);
    flush(local);
}

void local_write_result(struct local *local, struct bytes text)
{
    local->has_result = true;
    write_out(local, text);
}

/* Prints text for people. With JSON output it is dropped, except after the JSON result has been
 * printed: what the tool reports then, while it supervises the nodes, goes to standard error. */
void local_write(struct local *local, struct bytes text)
{
    if (!local->options.is_json)
        write_out(local, text);
    else if (local->has_result && text.size > 0)
        (void)fwrite(text.data, 1, text.size, stderr);
}

void local_say(struct local *local, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    char *text = word_format_list(format, arguments);
    va_end(arguments);
    local_write(local, bytes_text(text));
    memory_free(text);
}

bool local_fail(struct local *local, const char *format, ...)
{
    if (terminal_is_interrupted()) return false;
    va_list arguments;
    va_start(arguments, format);
    char *text = word_format_list(format, arguments);
    va_end(arguments);
    if (!local->is_quiet) {
        (void)fprintf(stderr, "%s%s: %s\n", local->is_wrapped || local->has_open_line ? "\n" : "",
                      local->is_wrapped ? local->command : "eir-cli", text);
        local->has_open_line = false;
    }
    if (local->failure == NULL)
        local->failure = text;
    else
        memory_free(text);
    return false;
}

bool local_has_nodes(struct local *local)
{
    return local->state.node_count > 0 ||
           local_fail(local, "there is no cluster in %s; start one with `%s up`", local->directory,
                      local->command);
}

bool local_has_changed(const struct local *local, int index)
{
    for (size_t i = 0; i < local->changed.count; i++)
        if (local->changed.items[i] == (uint64_t)index) return true;
    return false;
}

void local_note_change(struct local *local, const struct local_node *node)
{
    if (local_has_changed(local, node->index)) return;
    number_list_add(&local->changed, (uint64_t)node->index);
}

struct local_step step_begin(const char *format, ...)
{
    struct local_step step = { .start_ms = clock_now_ms() };
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(step.text, sizeof(step.text), format, arguments);
    va_end(arguments);
    return step;
}

void step_show_text(struct local *local, const struct local_step *step, const char *text)
{
    if (!terminal_is_attached(TERMINAL_OUT) || local->options.is_json) return;
    /* The progress line is cut to the terminal's width: a line that wraps cannot be cleared. */
    char *line = word_format("%s ... %s", step->text, text);
    local_say(local, CLEAR_LINE "%.*s", (int)terminal_columns() - 1, line);
    memory_free(line);
    local->has_open_line = true;
}

void step_show(struct local *local, const struct local_step *step, size_t done, size_t total)
{
    char text[60];
    (void)snprintf(text, sizeof(text), "%zu of %zu", done, total);
    step_show_text(local, step, text);
}

void step_end(struct local *local, const struct local_step *step, const char *result)
{
    local_say(local, "%s%s: %s (%lld ms)\n", local->has_open_line ? CLEAR_LINE : "", step->text,
              result, (long long)(clock_now_ms() - step->start_ms));
    local->has_open_line = false;
}
