/* Prints a cluster's shape and the planner's state. The text that explains this state comes from
 * the server, so that all tools say the same. */
#include "tools/cluster/shape.h"

bool shape_is(const struct resp_value *plan, const char *state)
{
    return strcmp(field_text(plan, "state"), state) == 0;
}

void shape_print(const struct resp_value *plan, struct buffer *into)
{
    int64_t slots = field_integer(plan, "slots-to-move");
    const char *reason = field_text(plan, "reason");
    buffer_printf(into, "%s: shards %lld, wanted %lld", field_text(plan, "state"),
                  (long long)field_integer(plan, "shards"),
                  (long long)field_integer(plan, "wanted-shards"));
    if (slots > 0) buffer_printf(into, ", slots to move %lld", (long long)slots);
    if (reason[0] != '\0') buffer_printf(into, "; %s", reason);
}

void shape_write(const struct resp_value *plan, struct json *json)
{
    static const struct {
        const char *field, *name;
    } counts[] = {
        { "shards", "shards" },
        { "wanted-shards", "wanted_shards" },
        { "wanted-replicas", "wanted_replicas" },
        { "degraded-shards", "degraded_shards" },
        { "spares", "spares" },
        { "missing-nodes", "missing_nodes" },
        { "slots-to-move", "slots_to_move" },
    };
    json_text(json, "state", field_text(plan, "state"));
    json_text(json, "reason", field_text(plan, "reason"));
    for (size_t i = 0; i < COUNT_OF(counts); ++i)
        json_integer(json, counts[i].name, field_integer(plan, counts[i].field));
}

void shape_report(struct remote_node *server, struct json *json)
{
    struct bytes argv[] = { BYTES("CLUSTER"), BYTES("PLAN") };
    struct resp_value *plan = server_try(server, COUNT_OF(argv), argv);
    if (plan != NULL && !shape_is(plan, "")) {
        json_open(json, "shape", '{');
        shape_write(plan, json);
        json_close(json, '}');
        struct buffer line = { 0 };
        shape_print(plan, &line);
        if (!shape_is(plan, "ok"))
            console_print(server->console, CONSOLE_WARNING, "[WARNING] The shape is %.*s.\n",
                          (int)line.size, line.data);
        buffer_fini(&line);
    }
    resp_value_destroy(plan);
}
