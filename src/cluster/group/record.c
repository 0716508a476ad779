/* What nodes.conf keeps of consensus mode. Valkey drops all of it.
 *
 *   eir-self-formed  yes
 *   eir-store        STORE-ID:ANSWERED
 *   eir-group        NUMBER:STANDING:VERSION, the version that the view in this file has reached
 *   eir-rescue       the highest ballot of a rescue of that group that this node has voted for
 *
 * While the file names a group that has not ended, the node stays in it, with or without its
 * metadata file. In classic mode it might serve beside a successor. */
#include "base/number.h"
#include "cluster/codec/conf.h"
#include "cluster/group/internal.h"

static const char *const standing_names[STANDING_COUNT] = {
    [STANDING_PREPARED] = "prepared",
    [STANDING_IN] = "on",
    [STANDING_OFF] = "off",
    [STANDING_CANCELLED] = "cancelled",
    [STANDING_ABANDONED] = "abandoned",
};

void group_write_origin(const struct cluster *cluster, struct buffer *into)
{
    if (cluster->group->is_self_formed) buffer_append_text(into, "yes");
}

bool group_read_origin(struct cluster *cluster, struct bytes text)
{
    cluster->group->is_self_formed = true;
    return bytes_equal(text, BYTES("yes"));
}

void group_write_store(const struct cluster *cluster, struct buffer *into)
{
    const struct group *group = cluster->group;
    if (!group->is_store_saved) return;
    buffer_printf(into, "%llu:%llu", (unsigned long long)group->store_id,
                  (unsigned long long)group->answered);
}

void group_write_record(const struct cluster *cluster, struct buffer *into)
{
    const struct group *group = cluster->group;
    if (group->standing == STANDING_NONE || !group->is_named) return;
    buffer_printf(into, "%llu:%s:%llu", (unsigned long long)group->number,
                  standing_names[group->standing], (unsigned long long)group->applied_version);
}

static bool take_decimal(struct bytes *text, uint64_t *number)
{
    return number_parse_unsigned(conf_take_field(text, ':'), number);
}

bool group_read_store(struct cluster *cluster, struct bytes text)
{
    struct group *group = cluster->group;
    group->is_store_saved = true;
    return take_decimal(&text, &group->store_id) && group->store_id != 0 &&
           number_parse_unsigned(text, &group->answered) && group->answered < STAMP_NUMBER_MAX;
}

bool group_read_record(struct cluster *cluster, struct bytes text)
{
    struct group *group = cluster->group;
    uint64_t number;
    if (!take_decimal(&text, &number) || number == 0 || number >= STAMP_NUMBER_MAX) return false;
    struct bytes name = conf_take_field(&text, ':');
    if (!number_parse_unsigned(text, &group->applied_version)) return false;
    for (unsigned standing = STANDING_PREPARED; standing < STANDING_COUNT; standing++) {
        if (!bytes_equal(name, bytes_text(standing_names[standing]))) continue;
        group->standing = standing;
        group->number = number;
        group->is_named = true;
        return true;
    }
    return false;
}

void group_write_rescue(const struct cluster *cluster, struct buffer *into)
{
    uint64_t promised = cluster->group->rescue.promised;
    if (promised != 0) buffer_printf(into, "%llu", (unsigned long long)promised);
}

bool group_read_rescue(struct cluster *cluster, struct bytes text)
{
    uint64_t promised;
    if (!number_parse_unsigned(text, &promised) || promised >= STAMP_NUMBER_MAX) return false;
    cluster->group->rescue.promised = promised;
    return true;
}
