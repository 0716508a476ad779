/* Tests the parser of CLUSTER NODES with valid and malformed text. */
#include "tools/client/members.h"

#include "base/memory.h"
#include "lib/unit.h"

#define ID_A "0123456789abcdef0123456789abcdef01234567"
#define ID_B "89abcdef0123456789abcdef0123456789abcdef"
#define ID_C "fedcba9876543210fedcba9876543210fedcba98"

static bool is_read(const char *text)
{
    struct members members;
    if (!members_read(&members, bytes_text(text))) return false;
    members_fini(&members);
    return true;
}

TEST(a_cluster_is_read)
{
    struct members members;
    ck_assert(members_read(
        &members,
        BYTES(ID_A " 10.0.0.1:7000@17000,a.example,shard-id=1 myself,master - 0 0 3 connected "
                   "0-99 200 [5->-" ID_B "] [77-<-" ID_C "]\n" ID_B " ::1:7001@17001 slave " ID_A
                   " 0 1700000000000 3 connected\n" ID_C
                   " :0@0 master,noaddr - 0 0 7 disconnected 300-16383\n")));
    ck_assert_uint_eq(members.count, 3);
    const struct member *myself = members_find_myself(&members);
    ck_assert_str_eq(myself->id, ID_A);
    ck_assert_str_eq(myself->host, "10.0.0.1");
    ck_assert_uint_eq(myself->port, 7000);
    ck_assert_uint_eq(myself->bus_port, 17000);
    ck_assert_int_eq(myself->epoch, 3);
    ck_assert_uint_eq(myself->slots.count, 101);
    ck_assert_uint_eq(myself->open_count, 2);
    ck_assert(!myself->open[0].is_importing && myself->open[1].is_importing);
    ck_assert_uint_eq(myself->open[1].slot, 77);
    ck_assert_str_eq(myself->open[1].other_id, ID_C);

    const struct member *replica = &members.items[1];
    ck_assert(replica->is_replica && replica->is_reachable);
    ck_assert_str_eq(replica->host, "::1");
    ck_assert_uint_eq(replica->port, 7001);
    ck_assert_str_eq(replica->primary_id, ID_A);
    ck_assert(!members.items[2].is_reachable);
    ck_assert_str_eq(members.items[2].host, "");
    members_fini(&members);
}

TEST(what_is_no_cluster_is_refused)
{
    static const char *const texts[] = {
        "",
        "hello\n",
        /* Invalid: this line of CLUSTER NODES lacks the link state. */
        ID_A " 10.0.0.1:7000@17000 master - 0 0 3\n",
        "0123 10.0.0.1:7000@17000 master - 0 0 3 connected\n",      /* invalid: a short node id */
        "X" ID_A " 10.0.0.1:7000@17000 master - 0 0 3 connected\n", /* the id is malformed */
        ID_A " 10.0.0.1@17000 master - 0 0 3 connected\n",          /* the client port is missing */
        ID_A " 10.0.0.1:70000@17000 master - 0 0 3 connected\n",    /* the port is out of range */
        ID_A " 10.0.0.1:7000@99999 master - 0 0 3 connected\n",
        ID_A " \033[2J:7000@17000 master - 0 0 3 connected\n", /* a terminal escape sequence */
        ID_A " 10.0.0.1:7000@17000 master - 0 0 x connected\n",
        ID_A " 10.0.0.1:7000@17000 master - 0 0 3 connected 16384\n", /* slot number too high */
        ID_A " 10.0.0.1:7000@17000 master - 0 0 3 connected 0-16384\n",
        ID_A " 10.0.0.1:7000@17000 master - 0 0 3 connected 9-8\n",
        ID_A " 10.0.0.1:7000@17000 master - 0 0 3 connected [5->-" ID_B "\n",
        ID_A " 10.0.0.1:7000@17000 master - 0 0 3 connected [5->-abc]\n",
        ID_A " 10.0.0.1:7000@17000 master - 0 0 3 connected [5-=-" ID_B "]\n",
        ID_A " 10.0.0.1:7000@17000 master - 0 0 3 connected [\n",
    };
    for (size_t i = 0; i < COUNT_OF(texts); ++i)
        ck_assert_msg(!is_read(texts[i]), "was read: %s", texts[i]);
    ck_assert(is_read(ID_A " 10.0.0.1:7000 master - 0 0 3 connected"));
}

TEST(a_host_name_has_a_greatest_length)
{
    struct buffer text = { 0 };
    buffer_append_text(&text, ID_A " ");
    for (size_t i = 0; i < MEMBER_HOST_MAX; ++i) buffer_append_byte(&text, 'a');
    buffer_append_text(&text, ":7000@17000 myself,master - 0 0 3 connected");
    struct members members;
    ck_assert(!members_read(&members, buffer_bytes(&text)));
    buffer_fini(&text);
}

static void digest_of(const char *text, uint8_t digest[SHA1_SIZE])
{
    struct members members;
    ck_assert(members_read(&members, bytes_text(text)));
    members_digest(&members, digest);
    members_fini(&members);
}

TEST(only_owners_of_slots_make_views_differ)
{
    uint8_t first[SHA1_SIZE], second[SHA1_SIZE], third[SHA1_SIZE];
    digest_of(ID_A " 10.0.0.1:7000@17000 myself,master - 0 0 3 connected 0-8\n" ID_B
                   " 10.0.0.1:7001@17001 master - 0 0 4 connected 9-16383\n",
              first);
    /* This CLUSTER NODES text must give the same digest as the first, because the slot owners are
     * the same. Line order, epochs, split ranges and an extra replica must not matter. */
    digest_of(ID_B " 10.0.0.1:7001@17001 myself,master - 0 9 5 connected 9-99 100-16383\n" ID_C
                   " 10.0.0.1:7002@17002 slave " ID_B " 0 0 5 connected\n" ID_A
                   " 10.0.0.1:7000@17000 master - 0 0 3 connected 0-8\n",
              second);
    ck_assert_mem_eq(first, second, SHA1_SIZE);
    digest_of(ID_A " 10.0.0.1:7000@17000 myself,master - 0 0 3 connected 0-9\n" ID_B
                   " 10.0.0.1:7001@17001 master - 0 0 4 connected 10-16383\n",
              third);
    ck_assert_mem_ne(first, third, SHA1_SIZE);
}
