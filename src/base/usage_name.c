/* Shortens long names, and finds the prefixes of a key.
 *
 * Names are kept in arrays of a fixed size. A name that was merely cut would be summed with all
 * others that begin alike, so it also gets a checksum. */
#include "base/usage_name.h"

#include "base/digest.h"
#include "base/ensure.h"

#define ELLIPSIS      BYTES("\xe2\x80\xa6")
#define ELLIPSIS_SIZE 3u
#define CHECKSUM_SIZE 4u
#define ENDING_SIZE   (ELLIPSIS_SIZE + 2 * CHECKSUM_SIZE)
/* A key with a hash tag of this size still keeps 20 bytes of its beginning. */
#define TAG_MAX 48u
/* A shortened key that needs no room for its hash tag keeps at least so many bytes. */
#define PREFIX_MAX 64u

/* ---- shortening ---- */

/* Returns at most `size` bytes of the name's beginning, without a part of a UTF-8 character. */
static struct bytes head_of(struct bytes name, size_t size)
{
    if (name.size <= size) return name;
    for (int i = 0; i < 3 && size > 0 && ((uint8_t)name.data[size] & 0xc0) == 0x80; i++) size--;
    return bytes_of(name.data, size);
}

static size_t put_part(char *into, size_t at, struct bytes part)
{
    ensure(at + part.size <= USAGE_NAME_MAX);
    if (part.size > 0) memcpy(into + at, part.data, part.size);
    return at + part.size;
}

static struct bytes end_with_checksum(char *into, size_t at, struct bytes name)
{
    uint64_t crc = crc64(0, name);
    uint8_t checksum[CHECKSUM_SIZE];
    char hex[2 * CHECKSUM_SIZE];
    for (size_t i = 0; i < CHECKSUM_SIZE; i++) checksum[i] = (uint8_t)(crc >> 8 * i);
    digest_hex(checksum, CHECKSUM_SIZE, hex);
    at = put_part(into, at, ELLIPSIS);
    return bytes_of(into, put_part(into, at, bytes_of(hex, sizeof(hex))));
}

static struct bytes shorten_to(struct bytes name, size_t size_max, char *into)
{
    if (name.size <= size_max) return name;
    return end_with_checksum(into, put_part(into, 0, head_of(name, size_max - ENDING_SIZE)), name);
}

/* The beginning and the hash tag are kept, since they tell whose key it is. */
static struct bytes shorten_key(struct bytes key, char *into)
{
    if (key.size <= USAGE_NAME_MAX) return key;
    struct bytes tag = key_hash_tag(key), head = head_of(key, USAGE_NAME_MAX - ENDING_SIZE);
    if (tag.size == 0 || tag.data + tag.size < head.data + head.size)
        return shorten_to(key, USAGE_NAME_MAX, into);
    char scratch[USAGE_NAME_MAX];
    size_t before_size = (size_t)(tag.data - key.data) - 1;
    tag = shorten_to(tag, TAG_MAX, scratch);
    size_t room = USAGE_NAME_MAX - ENDING_SIZE - ELLIPSIS_SIZE - 2 - tag.size;
    size_t at = put_part(into, 0, head_of(bytes_of(key.data, before_size), room));
    if (at < before_size) at = put_part(into, at, ELLIPSIS);
    at = put_part(into, at, BYTES("{"));
    at = put_part(into, at, tag);
    return end_with_checksum(into, put_part(into, at, BYTES("}")), key);
}

struct bytes usage_shorten(enum usage_kind kind, struct bytes name, char scratch[USAGE_NAME_MAX])
{
    if (kind == USAGE_KEY) return shorten_key(name, scratch);
    return shorten_to(name, kind == USAGE_TAG ? TAG_MAX : USAGE_NAME_MAX, scratch);
}

/* ---- prefixes ---- */

static bool has_ellipsis_at(struct bytes key, size_t at)
{
    return bytes_starts_with(bytes_of(key.data + at, key.size - at), ELLIPSIS);
}

/* What follows the first ellipsis of a shortened key is no part of the key's beginning. */
static struct bytes true_beginning(struct bytes key)
{
    if (key.size < ENDING_SIZE || !has_ellipsis_at(key, key.size - ENDING_SIZE)) return key;
    size_t size = 0;
    while (!has_ellipsis_at(key, size)) size++;
    return bytes_of(key.data, size);
}

static size_t cut_after(struct bytes key, const char separators[3],
                        struct bytes prefixes[USAGE_PREFIXES_MAX])
{
    size_t count = 0;
    for (size_t i = 1; i < key.size && count < USAGE_PREFIXES_MAX; i++) {
        char byte = key.data[i];
        if (byte == separators[0] || byte == separators[1] || byte == separators[2])
            prefixes[count++] = bytes_of(key.data, i + 1);
    }
    return count;
}

/* Most applications separate the parts of a key by colons, and then use dashes and the like within
 * a part. So those count only in a key that has nothing better. */
size_t usage_find_prefixes(struct bytes key, struct bytes prefixes[USAGE_PREFIXES_MAX])
{
    key = true_beginning(key);
    key.size = MIN(key.size, (size_t)PREFIX_MAX);
    size_t count = cut_after(key, ":/|", prefixes);
    if (count == 0) count = cut_after(key, "._-", prefixes);
    if (count > 0) return count;
    size_t size = 0;
    while (size < key.size && (key.data[size] < '0' || key.data[size] > '9')) size++;
    prefixes[0] = bytes_of(key.data, size);
    return size > 0 && size < key.size;
}
