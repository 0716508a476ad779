/* The checker of SCAN (scans.h). */
#include "scans.h"

#include "look.h"
#include "operator.h"
#include <stdio.h>

#define NAME_SIZE 24

static unsigned group_of(unsigned key)
{
    return key < KEY_COUNT ? key / KEYS_A_GROUP : (key - KEY_COUNT) / FILLERS_A_GROUP;
}

static const char *name_of(const struct deep *deep, unsigned key, char name[NAME_SIZE])
{
    if (key < KEY_COUNT) return deep->ledger->keys[key];
    snprintf(name, NAME_SIZE, "%s%u", deep->ledger->keys[group_of(key) * KEYS_A_GROUP], key);
    return name;
}

static unsigned owner_of(struct deep *deep, unsigned key)
{
    return look_owner(deep, deep->ledger->slots[group_of(key)]);
}

void scans_write_fillers(struct deep *deep)
{
    char name[NAME_SIZE];
    for (unsigned key = KEY_COUNT; key < SCANNED_KEYS; key++)
        operator_call(deep, owner_of(deep, key), "SET %s filler,", name_of(deep, key, name));
}

/* Returns a number derived from the first write in the key's value. The number changes if the key
 * is lost and created again. Returns 0 if the key counts as absent. */
static uint64_t mark_of(struct deep *deep, unsigned key)
{
    char name[NAME_SIZE];
    unsigned owner = owner_of(deep, key);
    if (owner == DEEP_NOBODY || !deep->nodes[owner].has_loaded) return 0;
    struct bytes value = look_value(deep, owner, name_of(deep, key, name));
    if (value.size == 0) return 0;
    unsigned first = key < KEY_COUNT ? ledger_token(deep->ledger, key, value, 0) : UINT32_MAX;
    bool is_new = first != UINT32_MAX && ledger_write_at(deep->ledger, first)->state != WRITE_OLD;
    if (exempt_if(EXEMPT_SCAN_OF_NEW_KEY, is_new)) return 0;
    return (uint64_t)first + 1;
}

void scan_begin(struct deep *deep, struct scan *scan, unsigned database)
{
    *scan = (struct scan){ .database = database };
    for (unsigned key = 0; key < SCANNED_KEYS; key++)
        if (ledger_database(deep->ledger->keys[group_of(key) * KEYS_A_GROUP]) == database)
            scan->marks[key] = mark_of(deep, key);
}

void scan_take(struct deep *deep, struct scan *scan, const struct resp_value *reply)
{
    char name[NAME_SIZE];
    if (reply->count != 2 || !number_parse_unsigned(reply->items[0].text, &scan->cursor)) {
        deep_violate(deep, "wrong reply: SCAN has got no cursor");
        return;
    }
    const struct resp_value *keys = &reply->items[1];
    for (unsigned key = 0; key < SCANNED_KEYS && keys->count > 0; key++) {
        if (scan->marks[key] == 0) continue;
        const char *owed = name_of(deep, key, name);
        for (size_t i = 0; i < keys->count; i++)
            if (strcmp(keys->items[i].text.data, owed) == 0) scan->marks[key] = 0;
    }
    if (scan->cursor != 0) return;
    deep->ledger->counts.proxy_scans++;
    for (unsigned key = 0; key < SCANNED_KEYS; key++)
        if (scan->marks[key] != 0 && scan->marks[key] == mark_of(deep, key))
            deep_violate(deep, "missed key: a SCAN has not returned %s", name_of(deep, key, name));
}
