/* The largest users of memory and CPU time on the status page: the sums of what the primaries with
 * slots report. */
#include "admin/status/internal.h"

#include "base/json.h"
#include "base/text.h"

#define ROWS_MAX 5 /* of each kind */

static void print_row(struct json *json, const struct status *status, const struct usage_row *row)
{
    json_open(json, NULL, '{');
    if (row->kind != USAGE_DATABASE && status->usage.is_named) {
        struct buffer name = { 0 };
        text_append_quoted(&name, usage_row_name(row));
        json_bytes(json, "name", buffer_bytes(&name));
        buffer_fini(&name);
    } else if (row->kind != USAGE_DATABASE) {
        json_null(json, "name");
    }
    json_integer(json, "db", row->db);
    usage_print_amounts(json, &row->amounts);
    json_close(json, '}');
}

void status_print_usage(struct json *json, struct status *status)
{
    if (status->usage.report_count == 0) {
        json_null(json, "usage");
        return;
    }
    struct usage_report *sum = &status->usage.sum;
    usage_merge(sum);
    usage_drop_redundant(sum);
    usage_keep_largest(sum, ROWS_MAX);
    json_open(json, "usage", '{');
    json_boolean(json, "complete", status->usage.report_count == status->usage.shard_count);
    usage_print_amounts(json, &sum->total);
    for (enum usage_kind kind = 0; kind <= USAGE_PREFIX; kind++) {
        json_open(json, usage_kind_name(kind), '[');
        for (size_t i = 0; i < sum->count; i++)
            if (sum->rows[i].kind == kind) print_row(json, status, &sum->rows[i]);
        json_close(json, ']');
    }
    json_close(json, '}');
}
