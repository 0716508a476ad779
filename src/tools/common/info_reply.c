/* The tools' reader of INFO. Names must match in full: "loading" is not "async_loading". */
#include "tools/common/info_reply.h"

#include "base/number.h"

bool info_reply_next(struct bytes *rest, struct bytes *name, struct bytes *value)
{
    for (struct bytes line; bytes_next_part(rest, '\n', &line);) {
        if (bytes_index_of(line, ':') <= 0 || !bytes_next_part(&line, ':', name)) continue;
        *value = bytes_trim(line);
        return true;
    }
    return false;
}

struct bytes info_reply_find(const struct resp_value *info, const char *name)
{
    struct bytes rest = info != NULL ? info->text : BYTES_EMPTY, found, value;
    while (info_reply_next(&rest, &found, &value))
        if (bytes_equal(found, bytes_text(name))) return value;
    return BYTES_EMPTY;
}

bool info_reply_equals(const struct resp_value *info, const char *name, const char *value)
{
    return bytes_equal(info_reply_find(info, name), bytes_text(value));
}

int64_t info_reply_integer(const struct resp_value *info, const char *name, int64_t fallback)
{
    int64_t number;
    return number_parse(info_reply_find(info, name), &number) ? number : fallback;
}

uint64_t info_reply_unsigned(const struct resp_value *info, const char *name)
{
    uint64_t number;
    return number_parse_unsigned(info_reply_find(info, name), &number) ? number : 0;
}
