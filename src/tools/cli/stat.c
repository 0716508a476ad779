/* --stat: prints load and memory statistics from INFO, one line per second. */
#include "tools/cli/modes.h"

#include "base/number.h"
#include "os/terminal.h"
#include "tools/common/info_reply.h"
#include <stdio.h>

#define DEFAULT_US         1000000
#define LINES_BELOW_HEADER 20

/* Sums the keys of all databases, from lines like "db0:keys=107,expires=0,...". */
static uint64_t key_count(const struct resp_value *info)
{
    uint64_t count = 0;
    for (const char *at = info->text.data; at != NULL; at = strchr(at, '\n')) {
        unsigned long long keys;
        if (*at == '\n') ++at;
        if (sscanf(at, "db%*u:keys=%llu", &keys) == 1) count += keys;
    }
    return count;
}

/* The "child" column: the server's current background work. */
static const char *child_of(const struct resp_value *info)
{
    unsigned work = (info_reply_unsigned(info, "rdb_bgsave_in_progress") != 0 ? 1u : 0u) |
                    (info_reply_unsigned(info, "aof_rewrite_in_progress") != 0 ? 2u : 0u) |
                    (info_reply_unsigned(info, "loading") != 0 ? 4u : 0u);
    static const char *const names[] = { "", "SAVE", "AOF", "SAVE AOF" };
    return work >= 4 ? "LOAD" : names[work];
}

static void print_row(const struct resp_value *info, uint64_t requests_before, bool is_first)
{
    char memory[NUMBER_TEXT_MAX];
    char requests[64];
    uint64_t served = info_reply_unsigned(info, "total_commands_processed");
    number_print_human(info_reply_unsigned(info, "used_memory"), memory);
    snprintf(requests, sizeof(requests), "%llu (+%llu)", (unsigned long long)served,
             is_first ? 0 : (unsigned long long)(served - requests_before));
    printf("%-11llu%-9s%-8llu%-8llu%-20s%-12llu%s\n", (unsigned long long)key_count(info), memory,
           (unsigned long long)info_reply_unsigned(info, "connected_clients"),
           (unsigned long long)info_reply_unsigned(info, "blocked_clients"), requests,
           (unsigned long long)info_reply_unsigned(info, "total_connections_received"),
           child_of(info));
}

static void print_json(const struct resp_value *info, uint64_t requests_before, bool is_first)
{
    uint64_t served = info_reply_unsigned(info, "total_commands_processed");
    printf("{\"keys\":%llu,\"memory\":%llu,\"clients\":%llu,\"blocked\":%llu,\"requests\":%llu,"
           "\"new_requests\":%llu,\"connections\":%llu,\"child\":\"%s\"}\n",
           (unsigned long long)key_count(info),
           (unsigned long long)info_reply_unsigned(info, "used_memory"),
           (unsigned long long)info_reply_unsigned(info, "connected_clients"),
           (unsigned long long)info_reply_unsigned(info, "blocked_clients"),
           (unsigned long long)served,
           is_first ? 0 : (unsigned long long)(served - requests_before),
           (unsigned long long)info_reply_unsigned(info, "total_connections_received"),
           child_of(info));
}

int cli_stat(struct cli_link *link)
{
    const struct cli_options *options = link->options;
    bool is_json = cli_options_wants_json(options);
    uint64_t requests = 0;
    if (cli_link_open(link)) return 1;
    for (uint64_t row = 0;; ++row) {
        struct bytes info = BYTES("INFO");
        struct resp_value *value;
        enum err err = cli_link_ask_patiently(link, 1, &info, &value);
        bool is_text = !err && (value->type == RESP_BULK || value->type == RESP_VERBATIM);
        if (!is_text) {
            bool is_refused = !err && value->type == RESP_ERROR;
            fprintf(stderr, "ERROR: %s\n",
                    err          ? cli_link_reason(link, err)
                    : is_refused ? value->text.data
                                 : "unexpected reply to INFO");
            if (!err) resp_value_destroy(value);
            return 1;
        }
        if (!is_json && row % LINES_BELOW_HEADER == 0)
            printf(
                "------- data ------ --------------------- load -------------------- - child -\n"
                "keys       mem      clients blocked requests            connections          \n");
        (is_json ? print_json : print_row)(value, requests, row == 0);
        fflush(stdout);
        requests = info_reply_unsigned(value, "total_commands_processed");
        resp_value_destroy(value);
        terminal_pause(options->interval_us > 0 ? options->interval_us : DEFAULT_US);
    }
}
