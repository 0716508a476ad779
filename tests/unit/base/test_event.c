/* Tests events: every kind can be printed, a copied event owns its strings, and text from users is
 * never interpreted. */
#include "base/event.h"

#include "base/memory.h"
#include "lib/unit.h"
#include <ctype.h>

#define ID_A "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define ID_B "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"

#define expect_text(expected, ...)                                                                 \
    do {                                                                                           \
        char *text_ = event_text(&(struct event){ .kind = __VA_ARGS__ });                          \
        ck_assert_str_eq(text_, expected);                                                         \
        memory_free(text_);                                                                        \
    } while (0)

static const struct event_node node_a = { ID_A, "10.0.0.1", 7000, true };
static const struct event_node node_b = { ID_B, "::1", 7001, false };

/* This test also finds unknown placeholders in the events' texts, because event_text aborts on
 * one. */
TEST(every_kind_has_a_level_and_a_sentence_of_its_own_that_begins_with_a_capital)
{
    struct event event = { .node = node_a, .other = node_b, .cause = "Cause" };
    char *texts[EVENT_KIND_COUNT];
    for (unsigned kind = 0; kind < EVENT_KIND_COUNT; kind++) {
        event.kind = kind;
        const char *text = texts[kind] = event_text(&event);
        ck_assert_int_lt(event_level(kind), LOG_LEVEL_NOTHING);
        /* Each event's text must begin with a capital letter, after any leading "== " as in
         * Valkey's "== CRITICAL ==". */
        ck_assert_msg(isupper((unsigned char)text[strspn(text, "= ")]), "%s", text);
        ck_assert_msg(strpbrk(text, "{}%\n") == NULL, "%s", text);
        for (unsigned earlier = 0; earlier < kind; earlier++)
            ck_assert_msg(event_level(earlier) != event_level(kind) ||
                              strcmp(texts[earlier], text) != 0,
                          "twice: %s", text);
    }
    for (unsigned kind = 0; kind < EVENT_KIND_COUNT; kind++) memory_free(texts[kind]);
}

TEST(a_node_is_named_by_what_is_known_of_it)
{
    expect_text("Primary " ID_A " (10.0.0.1:7000) marked FAIL, reported by " ID_B " (::1:7001)",
                EVENT_NODE_FAILURE_REPORTED, .node = node_a, .other = node_b);
    expect_text("Replica " ID_B " (address unknown) marked FAIL, reported by another node",
                EVENT_NODE_FAILURE_REPORTED, .node = { .id = ID_B });
    expect_text("Replica host:1 marked FAIL, reported by 10.0.0.2", EVENT_NODE_FAILURE_REPORTED,
                .node = { .id = "", .host = "host", .port = 1 }, .other = { .host = "10.0.0.2" });
    expect_text("Address updated for node " ID_A ", now 10.0.0.1:7000 (bus port 17000)",
                EVENT_NODE_ADDRESS_CHANGED, .node = node_a, .cause = "bus port 17000");
}

TEST(a_noun_agrees_with_its_number)
{
    expect_text("The nodes have formed cluster 00000000000000ff: 3 shards with 1 replica each",
                EVENT_FORMED, .cluster_id = 255, .count = 3, .total = 1);
    expect_text("The nodes have formed cluster 00000000000000ff: 1 shard with 0 replicas each",
                EVENT_FORMED, .cluster_id = 255, .count = 1, .total = 0);
}

#define expect_slots(expected, set)                                                                \
    expect_text("Slot migration job started: exporting " expected " to another node",              \
                EVENT_EXPORT_STARTED, .name = BYTES("job"), .slots = (set))

TEST(slots_are_shown_as_ranges_and_counted_beyond_the_first_few)
{
    struct event_slots slots = { 0 };
    expect_slots("no slots", slots);
    event_slots_add(&slots, 0, 0);
    expect_slots("slot 0", slots);
    event_slots_add(&slots, 2, 8);
    expect_slots("slots 0,2-8", slots);
    for (unsigned slot = 10; slot < 16384; slot += 2) event_slots_add(&slots, slot, slot);
    expect_slots("slots 0,2-8,10,12,14,16,18,20 and 8181 more", slots);
}

TEST(text_of_users_forges_no_line_and_is_no_placeholder)
{
    expect_text("== CRITICAL == This replica failed: "
                "a\\x0d\\x0a\\x00\\x1b[2J\\x7f {node} %s \xc3\xa9 \\xff\\xc2\\x9b\\xe2",
                EVENT_STREAM_ERROR, .cause = "replica failed",
                .quote = BYTES("a\r\n\0\x1b[2J\x7f {node} %s \xc3\xa9 \xff\xc2\x9b\xe2"));
    expect_text("Disconnecting replica a\\x0ab:1: c\\x0ad", EVENT_REPLICA_DROPPED,
                .node = { .host = "a\nb", .port = 1 }, .cause = "c\nd");
}

TEST(a_copy_owns_its_texts_and_cuts_long_ones)
{
    char source[2 * EVENT_TEXT_MAX] = { 0 };
    memset(source, 'a', sizeof(source) - 1);
    struct event_node node = { .id = source, .host = source, .port = 1 };
    struct bytes three = bytes_of(source, 3);
    struct event *copy = event_copy(&(struct event){ .kind = EVENT_VOTE_GRANTED,
                                                     .node = node,
                                                     .other = node,
                                                     .epoch = 7,
                                                     .cause = source,
                                                     .name = three,
                                                     .other_name = three,
                                                     .quote = three });
    memset(source, 'x', sizeof(source));
    ck_assert_uint_eq(copy->epoch, 7);
    ck_assert_str_eq(copy->node.id, ID_A);
    ck_assert_str_eq(copy->other.id, ID_A);
    ck_assert_uint_eq(strspn(copy->node.host, "a"), EVENT_TEXT_MAX);
    ck_assert_str_eq(copy->other.host, copy->node.host);
    ck_assert_str_eq(copy->cause, copy->node.host);
    ck_assert(bytes_equal(copy->name, BYTES("aaa")));
    ck_assert(bytes_equal(copy->other_name, BYTES("aaa")));
    ck_assert(bytes_equal(copy->quote, BYTES("aaa")));
    memory_free(copy);
}
