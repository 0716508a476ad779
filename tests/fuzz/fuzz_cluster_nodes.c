/* Fuzzes the tools' parser of CLUSTER NODES: the result satisfies its invariants, and no host name
 * contains a control character. */
#include "base/ensure.h"
#include "tools/client/members.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_member(const struct member *member)
{
    ensure(strlen(member->id) == MEMBER_ID_SIZE);
    ensure(member->primary_id[0] == '\0' || strlen(member->primary_id) == MEMBER_ID_SIZE);
    for (const char *at = member->host; *at != '\0'; ++at) ensure(*at > ' ' && *at < 127);
    size_t count = 0;
    struct slot_range range;
    for (size_t from = 0; slot_set_find_range(&member->slots, from, &range); from = range.last + 1)
        count += range.last - range.first + 1;
    ensure(count == member->slots.count);
    for (size_t i = 0; i < member->open_count; ++i) ensure(member->open[i].slot < SLOT_COUNT);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct members members;
    if (!members_read(&members, bytes_of(data, size))) return 0;
    uint8_t digest[SHA1_SIZE];
    ensure(members.count > 0);
    for (size_t i = 0; i < members.count; ++i) check_member(&members.items[i]);
    members_digest(&members, digest);
    members_fini(&members);
    return 0;
}
