/* Writing slot sets as JSON ranges, the format of a backup's nodes.json. */
#include "tools/cluster/json.h"

void json_slots(struct json *json, const char *name, const struct slot_bitmap *slots)
{
    json_open(json, name, '[');
    struct slot_range range;
    for (size_t from = 0; slot_set_find_range(slots, from, &range); from = range.last + 1) {
        json_open(json, NULL, '[');
        json_integer(json, NULL, (int64_t)range.first);
        json_integer(json, NULL, (int64_t)range.last);
        json_close(json, ']');
    }
    json_close(json, ']');
}
