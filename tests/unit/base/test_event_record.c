/* Tests the records that are kept of operator events: which fields they contain, and which they
 * leave out. */
#include "base/event_record.h"

#include "base/memory.h"
#include "lib/unit.h"

#define ID "0123456789012345678901234567890123456789"

TEST(a_record_has_the_facts_as_text)
{
    struct event event = { .kind = EVENT_FAILOVER,
                           .node = { .id = ID },
                           .epoch = 3,
                           .cause = "a\n",
                           .other = { .host = "::1", .port = 7000 },
                           .duration_ms = 20,
                           .silence_ms = -1 };
    for (unsigned i = 0; i <= EVENT_RANGES_MAX; i++)
        event_slots_add(&event.slots, 4 * i, 4 * i + i % 2);
    struct event_record *record = event_record_create(&event, 1, 1000);
    ck_assert_str_eq(record->kind, "failover");
    ck_assert_str_eq(record->node, ID);
    ck_assert_str_eq(record->other, "::1:7000");
    ck_assert_str_eq(record->slots, "0,4-5,8,12-13,16,20-21,24,28-29,...");
    ck_assert_str_eq(record->cause, "a\\x0a");
    struct event_timeline expected = { .detected_ms = 980, .elected_ms = 1000 };
    ck_assert_mem_eq(&record->timeline, &expected, sizeof(expected));
    memory_free(record);
}

#define HANDSHAKE "Received error during handshake to target: "

static const char *const causes[][2] = {
    { "connection refused", "connection refused" },
    { "PSYNC answered: -NOPERM User alice has no permissions",
      "PSYNC answered: -NOPERM *redacted*" },
    { "the source answered: ERR unknown command, with args alice",
      "the source answered: ERR *redacted*" },
    { "The target aborted the migration: -ERR alice",
      "The target aborted the migration: -ERR *redacted*" },
    { "Failed to process command. NOPERM User alice",
      "Failed to process command. NOPERM *redacted*" },
    { HANDSHAKE "-ERR The target lacks database 1", HANDSHAKE "-ERR The target lacks database 1" },
    { HANDSHAKE "-NOPERM User alice", HANDSHAKE "-NOPERM *redacted*" },
    { "key " HANDSHAKE "-ERR alice", "key *redacted*" },
    { "PSYNC answered: -NOMASTERLINK Can't SYNC", "PSYNC answered: -NOMASTERLINK Can't SYNC" },
    { "no snapshot follows: alice", "no snapshot follows: *redacted*" },
    { "key alice: -A appears twice", "key *redacted*" },
    { "invalid function library: alice", "invalid function library *redacted*" },
};

TEST_LOOP(what_a_cause_quotes_is_left_out, 0, COUNT_OF(causes))
{
    struct event event = { .kind = EVENT_SYNC_FAILED, .cause = causes[_i][0] };
    struct event_record *record = event_record_create(&event, 1, 1);
    ck_assert_str_eq(record->cause, causes[_i][1]);
    ck_assert_ptr_null(strstr(record->message, "alice"));
    memory_free(record);
}

TEST(no_kind_shows_a_quote_or_a_private_cause)
{
    for (enum event_kind kind = 0; kind < EVENT_KIND_COUNT; kind++) {
        if (event_level(kind) < LOG_LEVEL_NOTICE) continue;
        struct event event = {
            .kind = kind, .quote = BYTES("alice"), .cause = "alice", .is_cause_private = true
        };
        struct event_record *record = event_record_create(&event, 1, 1);
        ck_assert_ptr_null(strstr(record->message, "alice"));
        ck_assert_ptr_null(strstr(record->cause, "alice"));
        ck_assert_uint_eq(strspn(record->kind, "abcdefghijklmnopqrstuvwxyz-"),
                          strlen(record->kind));
        memory_free(record);
    }
}

TEST(a_long_text_is_cut_between_characters)
{
    char cause[2000] = "x";
    for (size_t at = 1; at + 2 < sizeof(cause); at += 2) memcpy(cause + at, "\xc3\xa4", 2);
    struct event_record *record =
        event_record_create(&(struct event){ .kind = EVENT_SYNC_FAILED, .cause = cause }, 1, 1);
    ck_assert_uint_eq(strlen(record->cause), EVENT_RECORD_TEXT_MAX - 1);
    ck_assert(event_text_is_plain(bytes_text(record->message)));
    memory_free(record);
}
