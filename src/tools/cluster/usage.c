/* The subcommand usage: asks every primary with slots for USAGE, and prints the sums. */
#include "base/usage.h"
#include "base/memory.h"
#include "base/number.h"
#include "base/text.h"
#include "tools/cluster/run.h"
#include <stdio.h>

#define ROWS_MAX 10 /* of each kind */
/* A node measures about half a million keys a second. The kernel ends the wait sooner if the node's
 * host is gone. */
#define MEASURE_MS (30 * 60 * (time_ms)1000)

struct shard_usage {
    const struct remote_node *server;
    uint64_t used_bytes, limit_bytes;
    struct usage_amounts amounts; /* its unevictable bytes are a part of `used_bytes` */
};

struct usage_survey {
    struct shard_usage *shards; /* owned; those that have answered */
    size_t count;
    struct usage_report sum;
    bool hides_names;
};

/* ---- asking ---- */

static uint64_t field_amount(const struct resp_value *map, const char *field)
{
    return (uint64_t)MAX(field_integer(map, field), 0);
}

static struct usage_amounts read_amounts(const struct resp_value *map)
{
    return (struct usage_amounts){ .bytes = field_amount(map, "bytes"),
                                   .unevictable_bytes = field_amount(map, "unevictable-bytes"),
                                   .key_count = field_amount(map, "key-count"),
                                   .cpu_us_per_s = field_amount(map, "cpu-us-per-s") };
}

static void read_rows(const struct resp_value *reply, enum usage_kind kind,
                      struct usage_report *report)
{
    const struct resp_value *rows = resp_value_find(reply, usage_kind_name(kind));
    for (size_t i = 0; rows != NULL && i < rows->count; i++) {
        const struct resp_value *row = &rows->items[i], *name = resp_value_find(row, "name");
        if (name == NULL) continue;
        usage_add_row(report, kind, (uint32_t)field_amount(row, "db"), name->text,
                      read_amounts(row));
    }
}

static bool add_reply(struct usage_survey *survey, struct remote_node *server,
                      const struct resp_value *reply)
{
    const struct resp_value *total = resp_value_find(reply, "total");
    if (total == NULL) {
        bool is_unknown = bytes_starts_with(reply->text, BYTES("ERR unknown command"));
        console_print(server->console, CONSOLE_BAD, "[ERR] Node %s %s\n", server->address,
                      is_unknown                  ? "lacks USAGE, which Eir has since 0.7."
                      : reply->type == RESP_ERROR ? reply->text.data
                                                  : "sent an invalid USAGE reply.");
        return false;
    }
    struct usage_report report = { .total = read_amounts(total),
                                   .error_bytes = field_amount(reply, "error-bytes") };
    for (enum usage_kind kind = 0; kind < USAGE_KIND_COUNT; kind++) read_rows(reply, kind, &report);
    usage_add_report(&survey->sum, &report, (uint32_t)survey->count);
    struct shard_usage *shard = &survey->shards[survey->count++];
    *shard = (struct shard_usage){ server, field_amount(reply, "used-bytes"),
                                   field_amount(reply, "limit-bytes"), report.total };
    shard->amounts.unevictable_bytes = field_amount(reply, "unevictable-bytes");
    survey->hides_names |= field_integer(reply, "hides-names") != 0;
    usage_fini(&report);
    return true;
}

static bool report_lost(struct remote_node *server, enum err err)
{
    console_print(server->console, CONSOLE_BAD, "[ERR] Node %s did not answer: %s\n",
                  server->address, cli_link_reason(&server->link, err));
    cli_link_close(&server->link);
    return false;
}

static bool send_request(struct remote_node *server)
{
    enum err err = cli_link_send(&server->link, 1, &BYTES("USAGE"));
    return !err || report_lost(server, err);
}

static bool take_reply(struct usage_survey *survey, struct remote_node *server)
{
    struct resp_value *reply;
    server_extend_timeout(server, MEASURE_MS);
    enum err err = cli_link_read_reply(&server->link, &reply);
    if (err) return report_lost(server, err);
    bool is_good = add_reply(survey, server, reply);
    resp_value_destroy(reply);
    return is_good;
}

/* All are asked before the first is awaited, so they measure at the same time. Returns whether all
 * have answered. */
static bool ask_all(struct usage_survey *survey, struct remote_node **servers, size_t count)
{
    survey->shards = memory_alloc_zero((count + 1) * sizeof(*survey->shards));
    size_t sent_count = 0;
    for (size_t i = 0; i < count; i++)
        if (send_request(servers[i])) servers[sent_count++] = servers[i];
    for (size_t i = 0; i < sent_count; i++) (void)take_reply(survey, servers[i]);
    usage_merge(&survey->sum);
    usage_drop_redundant(&survey->sum);
    usage_keep_largest(&survey->sum, ROWS_MAX);
    return survey->count == count;
}

/* ---- printing ---- */

static bool has_database(enum usage_kind kind)
{
    return kind != USAGE_COMMAND;
}

/* Returns the one shard that has reported the row, or NULL. */
static const char *shard_of(const struct usage_survey *survey, const struct usage_row *row)
{
    return row->shard < survey->count ? survey->shards[row->shard].server->address : NULL;
}

static void write_row(const struct usage_survey *survey, const struct usage_row *row,
                      struct json *json)
{
    json_open(json, NULL, '{');
    if (row->kind != USAGE_DATABASE) json_bytes(json, "name", usage_row_name(row));
    if (has_database(row->kind)) json_integer(json, "db", row->db);
    usage_print_amounts(json, &row->amounts);
    if (shard_of(survey, row) != NULL)
        json_text(json, "shard", shard_of(survey, row));
    else
        json_null(json, "shard");
    json_close(json, '}');
}

static void write_result(const struct usage_survey *survey, struct json *json)
{
    usage_print_amounts(json, &survey->sum.total);
    json_integer(json, "error_bytes", (int64_t)survey->sum.error_bytes);
    json_boolean(json, "hides_names", survey->hides_names);
    json_open(json, "shards", '[');
    for (size_t i = 0; i < survey->count; i++) {
        const struct shard_usage *shard = &survey->shards[i];
        json_open(json, NULL, '{');
        json_text(json, "address", shard->server->address);
        json_integer(json, "slot_count", (int64_t)shard->server->self.slots.count);
        json_integer(json, "used_bytes", (int64_t)shard->used_bytes);
        json_integer(json, "limit_bytes", (int64_t)shard->limit_bytes);
        usage_print_amounts(json, &shard->amounts);
        json_close(json, '}');
    }
    json_close(json, ']');
    for (enum usage_kind kind = 0; kind < USAGE_KIND_COUNT; kind++) {
        json_open(json, usage_kind_name(kind), '[');
        for (size_t i = 0; i < survey->sum.count; i++)
            if (survey->sum.rows[i].kind == kind) write_row(survey, &survey->sum.rows[i], json);
        json_close(json, ']');
    }
}

struct usage_cell {
    char text[NUMBER_TEXT_MAX];
};

static struct usage_cell size_cell(uint64_t bytes)
{
    struct usage_cell cell = { "-" };
    if (bytes > 0) number_print_human(bytes, cell.text);
    return cell;
}

static struct usage_cell count_cell(uint64_t count)
{
    struct usage_cell cell = { "-" };
    if (count > 0) (void)snprintf(cell.text, sizeof(cell.text), "%llu", (unsigned long long)count);
    return cell;
}

static struct usage_cell percent_cell(uint64_t part, uint64_t whole, int decimals)
{
    struct usage_cell cell = { "-" };
    if (part > 0 && whole > 0)
        (void)snprintf(cell.text, sizeof(cell.text), "%.*f%%", decimals,
                       100 * (double)part / (double)whole);
    return cell;
}

static struct usage_cell cpu_cell(const struct usage_amounts *amounts)
{
    return percent_cell(amounts->cpu_us_per_s, 1000000, 1);
}

static int address_width(const struct usage_survey *survey)
{
    size_t width = strlen("several");
    for (size_t i = 0; i < survey->count; i++)
        width = MAX(width, strlen(survey->shards[i].server->address));
    return (int)width;
}

static void print_shards(const struct usage_survey *survey, struct console *console)
{
    console_print(console, CONSOLE_TITLE, "%9s %8s %11s %10s %6s  %s\n", "MEMORY", "OF LIMIT",
                  "UNEVICTABLE", "KEYS", "CPU", "SHARD");
    for (size_t i = 0; i < survey->count; i++) {
        const struct shard_usage *shard = &survey->shards[i];
        console_print(console, CONSOLE_PLAIN, "%9s %8s %11s %10s %6s  %s\n",
                      size_cell(shard->used_bytes).text,
                      percent_cell(shard->used_bytes, shard->limit_bytes, 0).text,
                      size_cell(shard->amounts.unevictable_bytes).text,
                      count_cell(shard->amounts.key_count).text, cpu_cell(&shard->amounts).text,
                      shard->server->address);
    }
}

/* The name comes last and in quotes, so whatever it holds, it cannot pass for a figure. */
static void print_row(const struct usage_survey *survey, const struct usage_row *row,
                      struct console *console)
{
    struct buffer name = { 0 };
    if (row->kind == USAGE_DATABASE)
        buffer_printf(&name, "%u", row->db);
    else
        text_append_quoted(&name, usage_row_name(row));
    if (row->kind != USAGE_DATABASE && row->db != 0)
        buffer_printf(&name, " in database %u", row->db);
    buffer_append_byte(&name, 0);
    const struct usage_amounts *amounts = &row->amounts;
    console_print(console, CONSOLE_PLAIN, "%9s %8s %11s %10s %6s  %-*s  %s\n",
                  size_cell(amounts->bytes).text,
                  percent_cell(amounts->bytes, survey->sum.total.bytes, 0).text,
                  size_cell(amounts->unevictable_bytes).text, count_cell(amounts->key_count).text,
                  cpu_cell(amounts).text, address_width(survey),
                  shard_of(survey, row) != NULL ? shard_of(survey, row) : "several", name.data);
    buffer_fini(&name);
}

/* Whether the row has half a percent of all data, or a twentieth of a percent of a core. Anything
 * less would be printed as zero. */
static bool is_notable(const struct usage_survey *survey, const struct usage_row *row)
{
    return row->amounts.bytes > survey->sum.total.bytes / 200 || row->amounts.cpu_us_per_s >= 500;
}

static void print_result(const struct usage_survey *survey, struct console *console)
{
    static const char *const titles[USAGE_KIND_COUNT] = {
        [USAGE_DATABASE] = "DATABASE", [USAGE_TAG] = "HASH TAG",       [USAGE_PREFIX] = "PREFIX",
        [USAGE_KEY] = "KEY",           [USAGE_INDEX] = "SEARCH INDEX", [USAGE_COMMAND] = "COMMAND",
    };
    print_shards(survey, console);
    enum usage_kind last = USAGE_KIND_COUNT;
    for (size_t i = 0; i < survey->sum.count; i++) {
        const struct usage_row *row = &survey->sum.rows[i];
        if (!is_notable(survey, row)) continue;
        if (row->kind != last)
            console_print(console, CONSOLE_TITLE, "\n%9s %8s %11s %10s %6s  %-*s  %s\n", "MEMORY",
                          "OF DATA", "UNEVICTABLE", "KEYS", "CPU", address_width(survey), "SHARD",
                          titles[row->kind]);
        last = row->kind;
        print_row(survey, row, console);
    }
    console_print(
        console, CONSOLE_PLAIN,
        "\nThese are estimates. CPU is in percent of a core, over the last ten seconds.\n");
    if (survey->sum.error_bytes > 0)
        console_print(console, CONSOLE_PLAIN,
                      "There are too many names to count each, so a row may lack up to %s.\n",
                      size_cell(survey->sum.error_bytes).text);
    if (survey->hides_names)
        console_print(console, CONSOLE_PLAIN,
                      "Names of keys that this user may not read are left out.\n");
}

/* ---- the subcommand ---- */

static bool survey_and_print(struct console *console, struct remote_node **servers, size_t count)
{
    struct usage_survey survey = { 0 };
    bool is_complete = ask_all(&survey, servers, count);
    if (survey.count > 0) {
        print_result(&survey, console);
        write_result(&survey, &console->result);
    }
    usage_fini(&survey.sum);
    memory_free(survey.shards);
    return is_complete;
}

static bool survey_cluster(struct cluster_run *run)
{
    struct view *view = &run->view;
    view->is_urgent = true;
    if (!view_load(view, run->host, run->port)) return false;
    struct remote_node **owners = (struct remote_node **)memory_alloc(view->count * sizeof(void *));
    size_t count = 0;
    for (size_t i = 0; i < view->count; i++)
        if (!view->servers[i]->self.is_replica && view->servers[i]->self.slots.count > 0)
            owners[count++] = view->servers[i];
    bool is_complete = survey_and_print(view->console, owners, count);
    memory_free((void *)owners);
    if (view_reports_any_missed(view, NEEDS_HEARD)) return false;
    if (count == 0) console_print(view->console, CONSOLE_BAD, "[ERR] No node has slots.\n");
    return is_complete && count > 0;
}

static bool lacks_cluster(struct remote_node *server)
{
    struct bytes argv[] = { BYTES("CLUSTER"), BYTES("NODES") };
    struct resp_value *reply = server_try(server, COUNT_OF(argv), argv);
    bool lacks = reply != NULL && reply->type == RESP_ERROR &&
                 strstr(reply->text.data, "cluster support disabled") != NULL;
    resp_value_destroy(reply);
    return lacks;
}

int subcommand_usage(struct cluster_run *run)
{
    struct console *console = run->view.console;
    struct remote_node *server = server_create(&run->view.options, console, run->host, run->port);
    if (server == NULL) return 1;
    bool is_good =
        lacks_cluster(server) ? survey_and_print(console, &server, 1) : survey_cluster(run);
    server_destroy(server);
    if (is_good) console_print_result(console, true);
    return is_good ? 0 : 1;
}
