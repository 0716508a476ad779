/* Where log lines go: the sink that base/log.c calls.
 *
 * The file is opened for every line, so that it can be moved away under a running server. A
 * spare descriptor makes room for the lines that say why no file can be opened. */
#include "server/log_file.h"

#include "base/buffer.h"
#include "base/json.h"
#include "base/memory.h"
#include "os/append.h"
#include "os/clock.h"
#include "os/host.h"
#include "os/process.h"
#include "server/manager.h"
#include <stdio.h>

struct log_file {
    char *path; /* owned; empty: standard output */
    struct os_spare spare;
    enum config_log_format format;
    enum config_log_time time;
    char *ident;             /* owned; NULL: the system log hears nothing */
    const struct node *node; /* borrowed */
    struct buffer start;     /* warnings of the start, a line each, until it is over */
    bool has_started;
    bool is_on_terminal; /* standard output is not thrown away, and no file takes its place */
};

static void print_time(const struct log_file *log_file, time_ms wall_ms, char *text,
                       size_t capacity)
{
    switch (log_file->time) {
    case CONFIG_TIME_LEGACY: clock_print_local(wall_ms, text); break;
    case CONFIG_TIME_ISO8601: clock_print_iso(wall_ms, text); break;
    case CONFIG_TIME_MILLISECONDS: snprintf(text, capacity, "%lld", (long long)wall_ms); break;
    }
}

static const char *role_word(char role)
{
    switch (role) {
    case 'M': return "primary";
    case 'S': return "replica";
    default: return "starting";
    }
}

static void print_line(const struct log_file *log_file, struct buffer *line, enum log_level level,
                       const char *message)
{
    static const char *const level_words[] = { "debug", "info", "notice", "warning" };
    static const char level_signs[] = ".-*#";
    char at[48];
    print_time(log_file, clock_wall_ms(), at, sizeof(at));
    char role = log_file->node ? node_role_letter(log_file->node) : 'X';
    switch (log_file->format) {
    case CONFIG_LOG_LEGACY:
        buffer_printf(line, "%ld:%c %s %c %s\n", process_id(), role, at, level_signs[level],
                      message);
        return;
    case CONFIG_LOG_LOGFMT:
        buffer_printf(line, "pid=%ld role=\"%s\" timestamp=\"%s\" level=%s message=", process_id(),
                      role_word(role), at, level_words[level]);
        json_append_string(line, bytes_text(message)); /* logfmt quotes as JSON does */
        buffer_append_text(line, "\n");
        return;
    case CONFIG_LOG_JSON:
        buffer_printf(line,
                      "{\"pid\":%ld,\"role\":\"%s\",\"timestamp\":\"%s\",\"level\":\"%s\","
                      "\"message\":",
                      process_id(), role_word(role), at, level_words[level]);
        json_append_string(line, bytes_text(message));
        buffer_append_text(line, "}\n");
        return;
    }
}

/* A start that fails has few warnings; more than this is no use at a terminal. */
#define START_SIZE_MAX (16 * KIB)

static void log_file_write(void *context, enum log_level level, const char *message)
{
    struct log_file *log_file = context;
    struct buffer line = { 0 };
    print_line(log_file, &line, level, message);
    /* A log that cannot be written is no reason to stop serving. */
    os_append_line(log_file->path, &log_file->spare, buffer_bytes(&line));
    buffer_fini(&line);
    bool is_kept = level == LOG_LEVEL_WARNING && !log_file->has_started;
    if (is_kept && log_file->start.size < START_SIZE_MAX)
        buffer_printf(&log_file->start, "%s\n", message);
    if (log_file->ident != NULL) host_log(level, message);
}

struct log_file *log_file_open(const struct config *config)
{
    struct log_file *log_file = memory_alloc_zero(sizeof(*log_file));
    log_file->path = memory_copy_text(config->logfile);
    if (log_file->path[0] != '\0') os_spare_take(&log_file->spare);
    log_file->is_on_terminal = config->logfile[0] == '\0' && manager_of(config) != HOST_PARENT;
    log_file->format = config->log_format;
    log_file->time = config->log_timestamp_format;
    if (config->syslog_enabled) {
        log_file->ident = memory_copy_text(config->syslog_ident);
        host_log_open(log_file->ident, config->syslog_facility);
    }
    log_set_level(config->loglevel);
    log_set_sink(log_file_write, log_file);
    return log_file;
}

void log_file_set_node(struct log_file *log_file, const struct node *node)
{
    log_file->node = node;
}

const char *log_file_path(const struct log_file *log_file)
{
    return log_file->path;
}

struct os_spare *log_file_spare(struct log_file *log_file)
{
    return &log_file->spare;
}

void log_file_end_start(struct log_file *log_file)
{
    log_file->has_started = true;
    buffer_fini(&log_file->start);
}

void log_file_tell_start(const struct log_file *log_file)
{
    if (log_file->is_on_terminal || log_file->start.size == 0) return; /* it stands there */
    os_tell_terminal(buffer_bytes(&log_file->start));
}

void log_file_close(struct log_file *log_file)
{
    log_set_sink(NULL, NULL);
    os_spare_release(&log_file->spare);
    memory_free(log_file->path);
    memory_free(log_file->ident);
    buffer_fini(&log_file->start);
    memory_free(log_file);
}
