/* Members' names: which are valid, and their section of the metadata.
 *
 *   | n 4 | n x (member 2, is succeeded 1, name) |
 *   name    | size 1 | characters |
 *
 * Members are named by their index, in ascending order. */
#include "cluster/consensus/metadata.h"

void put_member_name(struct buffer *into, const char *name)
{
    struct bytes text = bytes_text(name);
    ensure(text.size > 0 && text.size <= MEMBER_NAME_MAX);
    put_number(into, text.size, 1);
    buffer_append(into, text);
}

/* Names are printed in logs and replies, so they have no space and no control character. */
void take_member_name(struct cursor *cursor, char name[MEMBER_NAME_MAX + 1])
{
    memset(name, 0, MEMBER_NAME_MAX + 1);
    size_t size = take_number(cursor, 1);
    if (size == 0 || size > MEMBER_NAME_MAX) cursor->failed = true;
    const char *text = take(cursor, size);
    for (size_t i = 0; text != NULL && i < size; i++)
        if (text[i] <= ' ' || text[i] > '~') cursor->failed = true;
    if (text != NULL && !cursor->failed) memcpy(name, text, size);
}

void put_names(struct buffer *into, const struct metadata *metadata)
{
    size_t count = 0;
    for (size_t i = 0; i < metadata->member_count; i++) count += metadata->members[i].name[0] != 0;
    if (count == 0) return;
    put_number(into, count, 4);
    for (size_t i = 0; i < metadata->member_count; i++) {
        const struct metadata_member *member = &metadata->members[i];
        ensure(member->name[0] != 0 || !member->is_succeeded);
        if (member->name[0] == 0) continue;
        put_number(into, i, 2);
        put_number(into, member->is_succeeded, 1);
        put_member_name(into, member->name);
    }
}

void take_names(struct cursor *cursor, struct metadata *metadata)
{
    size_t lowest = 0;
    for (uint32_t left = take_count(cursor, metadata->member_count, 5); left > 0; left--) {
        size_t index = take_number(cursor, 2);
        if (index < lowest || index >= metadata->member_count) cursor->failed = true;
        if (cursor->failed) return;
        metadata->members[index].is_succeeded = take_bool(cursor);
        take_member_name(cursor, metadata->members[index].name);
        lowest = index + 1;
    }
    if (lowest == 0) cursor->failed = true;
}
