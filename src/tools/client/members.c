/* The parser of CLUSTER NODES output. A line is
 *
 *     id ip:port@bus-port[,hostname[,name=value]...] flags primary pings pongs epoch link slot...
 *
 * where a slot is a number or a range. The answering node's own line also lists open slots as
 * [slot->-id] and [slot-<-id]. The text comes from a server, so nothing in it is trusted. */
#include "tools/client/members.h"

#include "base/memory.h"
#include "base/number.h"
#include <ctype.h>

#define WORDS_BEFORE_SLOTS 8

static bool take_word(struct bytes *rest, struct bytes *word)
{
    while (rest->size > 0 && rest->data[0] == ' ') *rest = bytes_from(*rest, 1);
    if (rest->size == 0) return false;
    ptrdiff_t end = bytes_index_of(*rest, ' ');
    *word = end < 0 ? *rest : bytes_of(rest->data, (size_t)end);
    *rest = bytes_from(*rest, word->size);
    return true;
}

static bool read_id(struct bytes text, char id[MEMBER_ID_SIZE + 1])
{
    for (size_t i = 0; i < text.size; ++i)
        if ((text.data[i] < '0' || text.data[i] > '9') &&
            (text.data[i] < 'a' || text.data[i] > 'f'))
            return false;
    return text.size == MEMBER_ID_SIZE && bytes_to_text(text, id, MEMBER_ID_SIZE + 1);
}

static bool read_slot(struct bytes text, size_t *slot)
{
    uint64_t number;
    if (!number_parse_unsigned(text, &number) || number >= SLOT_COUNT) return false;
    *slot = (size_t)number;
    return true;
}

static bool read_host(struct bytes text, char host[MEMBER_HOST_MAX])
{
    for (size_t i = 0; i < text.size; ++i)
        if (!isalnum((unsigned char)text.data[i]) && strchr(".:-_%", text.data[i]) == NULL)
            return false;
    return bytes_to_text(text, host, MEMBER_HOST_MAX);
}

/* Reads a node's hostname from CLUSTER NODES. An unusable hostname is ignored, because the node has
 * other addresses too. */
static void read_hostname(struct bytes text, struct member *member)
{
    ptrdiff_t comma = bytes_index_of(text, ',');
    if (comma >= 0) text.size = (size_t)comma;
    if (!read_host(text, member->hostname)) member->hostname[0] = '\0';
}

/* The port follows the last colon, because an IPv6 address contains colons. */
static bool read_address(struct bytes text, struct member *member)
{
    ptrdiff_t comma = bytes_index_of(text, ',');
    if (comma >= 0) {
        read_hostname(bytes_from(text, (size_t)comma + 1), member);
        text.size = (size_t)comma;
    }
    uint64_t bus_port;
    ptrdiff_t at = bytes_index_of(text, '@');
    if (at >= 0) {
        if (!number_parse_unsigned(bytes_from(text, (size_t)at + 1), &bus_port) ||
            bus_port > UINT16_MAX)
            return false;
        member->bus_port = (uint16_t)bus_port;
        text.size = (size_t)at;
    }
    size_t colon = text.size;
    while (colon > 0 && text.data[colon - 1] != ':') --colon;
    uint64_t port;
    if (colon == 0 || !number_parse_unsigned(bytes_from(text, colon), &port) || port > UINT16_MAX)
        return false;
    member->port = (uint16_t)port;
    return read_host(bytes_of(text.data, colon - 1), member->host);
}

static void read_flags(struct bytes text, struct member *member)
{
    member->is_reachable = true;
    while (text.size > 0) {
        ptrdiff_t comma = bytes_index_of(text, ',');
        struct bytes flag = comma < 0 ? text : bytes_of(text.data, (size_t)comma);
        if (bytes_equal(flag, BYTES("myself"))) member->is_myself = true;
        if (bytes_equal(flag, BYTES("fail"))) member->is_failed = true;
        if (bytes_starts_with(flag, BYTES("fail"))) member->is_heard = false;
        if (bytes_equal(flag, BYTES("handshake"))) member->is_in_handshake = true;
        if (bytes_equal(flag, BYTES("slave")) || bytes_equal(flag, BYTES("replica")))
            member->is_replica = true;
        if (bytes_equal(flag, BYTES("noaddr")) || bytes_equal(flag, BYTES("handshake")))
            member->is_reachable = false;
        text = comma < 0 ? BYTES_EMPTY : bytes_from(text, (size_t)comma + 1);
    }
}

/* Reads an open slot: [93-<-id] is importing, and [93->-id] is migrating. */
static bool read_open(struct bytes text, struct member *member)
{
    ptrdiff_t dash = bytes_index_of(text, '-');
    size_t slot;
    if (dash < 1 || text.data[text.size - 1] != ']') return false;
    if (!read_slot(bytes_of(text.data + 1, (size_t)dash - 1), &slot)) return false;
    struct bytes rest = bytes_from(text, (size_t)dash);
    rest.size -= 1;
    struct open_slot open = { .slot = (uint16_t)slot,
                              .is_importing = bytes_starts_with(rest, BYTES("-<-")) };
    if (!open.is_importing && !bytes_starts_with(rest, BYTES("->-"))) return false;
    if (!read_id(bytes_from(rest, 3), open.other_id)) return false;
    if (member->open_count >= SLOT_COUNT) return false;
    member->open = memory_realloc(member->open, (member->open_count + 1) * sizeof(open));
    member->open[member->open_count++] = open;
    return true;
}

static bool read_range(struct bytes text, struct member *member)
{
    if (text.data[0] == '[') return read_open(text, member);
    size_t first;
    size_t last;
    ptrdiff_t dash = bytes_index_of(text, '-');
    if (!read_slot(dash < 0 ? text : bytes_of(text.data, (size_t)dash), &first)) return false;
    last = first;
    if (dash >= 0 && !read_slot(bytes_from(text, (size_t)dash + 1), &last)) return false;
    if (first > last) return false;
    slot_set_add_range(&member->slots, first, last);
    return true;
}

static bool read_line(struct bytes line, struct member *member)
{
    struct bytes words[WORDS_BEFORE_SLOTS];
    for (size_t i = 0; i < COUNT_OF(words); ++i)
        if (!take_word(&line, &words[i])) return false;
    if (!read_id(words[0], member->id) || !read_address(words[1], member)) return false;
    member->is_heard = bytes_equal(words[7], BYTES("connected"));
    read_flags(words[2], member);
    if (member->is_replica && !read_id(words[3], member->primary_id)) member->primary_id[0] = '\0';
    if (!number_parse(words[6], &member->epoch)) return false;
    struct bytes word;
    while (take_word(&line, &word))
        if (!read_range(word, member)) return false;
    return true;
}

bool members_read(struct members *members, struct bytes text)
{
    *members = (struct members){ 0 };
    size_t capacity = 0;
    while (text.size > 0) {
        ptrdiff_t end = bytes_index_of(text, '\n');
        struct bytes line = bytes_trim(end < 0 ? text : bytes_of(text.data, (size_t)end));
        text = end < 0 ? BYTES_EMPTY : bytes_from(text, (size_t)end + 1);
        if (line.size == 0) continue;
        if (members->count == capacity) {
            capacity = capacity * 2 + 8;
            members->items = memory_realloc(members->items, capacity * sizeof(*members->items));
        }
        struct member *member = &members->items[members->count++];
        *member = (struct member){ 0 };
        if (!read_line(line, member) || members->count > MEMBERS_MAX) {
            members_fini(members);
            return false;
        }
    }
    return members->count > 0;
}

void member_fini(struct member *member)
{
    memory_free(member->open);
    member->open = NULL;
    member->open_count = 0;
}

void members_fini(struct members *members)
{
    for (size_t i = 0; i < members->count; ++i) member_fini(&members->items[i]);
    memory_free(members->items);
    *members = (struct members){ 0 };
}

struct node_addresses member_addresses(const struct member *member)
{
    return (struct node_addresses){ {
        [ADDRESS_LISTED] = { member->host, member->port },
        [ADDRESS_HOSTNAME] = { member->hostname, member->port },
        [ADDRESS_INNER] = { member->inner_host, member->inner_port },
    } };
}

struct member *members_find_myself(const struct members *members)
{
    for (size_t i = 0; i < members->count; ++i)
        if (members->items[i].is_myself) return &members->items[i];
    return NULL;
}

void members_digest(const struct members *members, uint8_t digest[SHA1_SIZE])
{
    const struct member **owners = memory_alloc_zero(SLOT_COUNT * sizeof(*owners));
    for (size_t i = 0; i < members->count; ++i) {
        const struct slot_bitmap *slots = &members->items[i].slots;
        struct slot_range range;
        for (size_t from = 0; slot_set_find_range(slots, from, &range); from = range.last + 1)
            for (size_t slot = range.first; slot <= range.last; ++slot)
                owners[slot] = &members->items[i];
    }
    struct buffer text = { 0 };
    for (size_t slot = 0; slot < SLOT_COUNT; ++slot)
        if (slot == 0 || owners[slot] != owners[slot - 1])
            buffer_printf(&text, "%zu %s\n", slot, owners[slot] != NULL ? owners[slot]->id : "-");
    sha1(buffer_bytes(&text), digest);
    buffer_fini(&text);
    memory_free(owners);
}
