/* The pure part of the Sentinel port: views and requests in, replies and events out. */
#include "node/sentinel/client.h"

#include "base/memory.h"
#include "lib/unit.h"

#define NODE_COUNT 3
#define ASK        "SENTINEL GET-MASTER-ADDR-BY-NAME n\r\n"
#define CUT_OFF    " This node cannot name the primary now: cut off\r\n"

/* Node i is host "a", "b" or "c", with port 1 and Sentinel port 2. This node is c. */
enum { C, A, B };

static struct sentinel sentinel;
static struct sentinel_node nodes[NODE_COUNT];
static struct sentinel_client client;
static struct output output;
static struct buffer text;
static bool is_shared;

static void update(int primary, const char *doubt, size_t count)
{
    struct sentinel_view view = { .nodes = memory_alloc(sizeof(nodes)),
                                  .count = count,
                                  .primary = primary,
                                  .doubt = doubt,
                                  .is_doubt_shared = is_shared,
                                  .epoch = (uint64_t)primary,
                                  .quorum = 2 };
    memcpy(view.nodes, nodes, sizeof(nodes));
    for (int i = 0; i < NODE_COUNT; i++) view.nodes[i].is_replica = i != primary;
    monitor_update(&sentinel.monitor, view, sentinel.now_ms);
}

/* Updates the monitor's view, and returns a line for each resulting event, except for events about
 * Sentinels. */
static const char *events_of(int primary, const char *doubt, size_t count)
{
    update(primary, doubt, count);
    struct record_context context = { &sentinel.monitor, "n", &client.reader, sentinel.now_ms };
    buffer_clear(&text);
    for (size_t i = 0; i < sentinel.monitor.event_count; i++) {
        const struct sentinel_event *event = &sentinel.monitor.events[i];
        if (event->role == ROLE_SENTINEL || event->is_repeat) continue;
        buffer_printf(&text, "%s ", records_channel_name(event->channel));
        records_print_event(&context, event, &text);
        buffer_append_byte(&text, '\n');
    }
    buffer_append_byte(&text, 0);
    return text.data;
}

static const char *take_output(void)
{
    buffer_clear(&text);
    output_copy(&output, &text);
    output_consume(&output, output.size);
    buffer_append_byte(&text, 0);
    return text.data;
}

static enum client_state send_text(const char *request)
{
    ck_assert(sentinel_client_feed(&sentinel, &client, bytes_text(request)));
    return sentinel_client_run(&sentinel, &client);
}

static bool publish(void)
{
    const struct monitor *monitor = &sentinel.monitor;
    return sentinel_client_publish(&sentinel, &client, monitor->events, monitor->event_count);
}

static void set_up(void)
{
    sentinel = (struct sentinel){ .name = "n", .now_ms = 1000 };
    is_shared = false;
    for (int i = 0; i < NODE_COUNT; i++) {
        nodes[i] = (struct sentinel_node){
            .ports = { 1, 1 }, .sentinel_port = 2, .is_myself = i == C, .is_connected = true
        };
        memset(nodes[i].id.hex, "cab"[i], NODE_ID_SIZE);
        memset(nodes[i].run_id.hex, '1', NODE_ID_SIZE);
        nodes[i].hosts[0][0] = "cab"[i];
    }
    output_init(&output);
    sentinel_client_init(&sentinel, &client, &(struct sentinel_reader){ .local_ip = "::1" },
                         &output);
    update(A, NULL, NODE_COUNT);
}

static void tear_down(void)
{
    sentinel_client_fini(&client);
    monitor_fini(&sentinel.monitor);
    output_fini(&output);
    buffer_fini(&text);
}

TEST_FIXTURE(set_up, tear_down);

TEST(a_failover_is_told_once_with_the_former_primary_last)
{
    ck_assert_str_eq(events_of(A, NULL, 3), "");
    nodes[A].is_down = true;
    ck_assert_str_eq(events_of(A, "down", 3), "+sdown master n a 1\n");
    nodes[A].is_failed = true;
    ck_assert_str_eq(events_of(A, "down", 3), "+odown master n a 1 #quorum 2/2\n");
    ck_assert_str_eq(events_of(B, "no lease", 3), "");
    ck_assert_str_eq(events_of(B, NULL, 3), "+new-epoch 2\n"
                                            "+switch-master n a 1 b 1\n"
                                            "+slave slave c:1 c 1 @ n b 1\n"
                                            "+slave slave a:1 a 1 @ n b 1\n"
                                            "+sdown slave a:1 a 1 @ n b 1\n");
    ck_assert_str_eq(events_of(B, NULL, 3), "");
    nodes[A].is_down = nodes[A].is_failed = false;
    nodes[A].run_id.hex[0] = '2';
    ck_assert_str_eq(events_of(B, NULL, 3), "+reboot slave a:1 a 1 @ n b 1\n"
                                            "-sdown slave a:1 a 1 @ n b 1\n");
}

TEST(a_switch_brings_a_replica_event_even_if_no_replica_is_left)
{
    update(B, NULL, 3);
    ck_assert_str_eq(events_of(C, NULL, 1), "+new-epoch 0\n"
                                            "+switch-master n b 1 c 1\n"
                                            "+slave slave b:1 b 1 @ n c 1\n");
}

TEST(a_question_waits_only_at_the_beginning_of_a_doubt)
{
    update(A, "down", 3);
    ck_assert_int_eq(send_text("PING\r\n" ASK "PING\r\n"), CLIENT_WAITS);
    ck_assert_str_eq(take_output(), "+PONG\r\n");
    update(B, NULL, 3);
    ck_assert_int_eq(send_text(""), CLIENT_IDLE);
    ck_assert_str_eq(take_output(), "*2\r\n$1\r\nb\r\n$1\r\n1\r\n+PONG\r\n");

    update(B, "cut off", 3);
    sentinel.now_ms += SENTINEL_DOUBT_WAIT_MS - 1;
    update(B, "cut off", 3);
    ck_assert_int_eq(send_text(ASK), CLIENT_WAITS);
    sentinel.now_ms++;
    ck_assert_int_eq(send_text("SENTINEL MASTERS\r\nSENTINEL MASTER n\r\n"), CLIENT_IDLE);
    ck_assert_str_eq(take_output(), "-IDONTKNOW" CUT_OFF "-LOADING" CUT_OFF "-IDONTKNOW" CUT_OFF);
    send_text("SENTINEL REPLICAS n\r\n");
    ck_assert_ptr_null(strstr(take_output(), "\r\nb\r\n"));
}

TEST(the_port_listens_unless_another_node_may_know_better)
{
    static const struct {
        time_ms after_ms;
        const char *doubt;
        bool is_shared;
        bool is_listening;
    } steps[] = {
        { 0, "down", false, true },        { SENTINEL_DOUBT_WAIT_MS - 1, "down", false, true },
        { 1, "down", false, false },       { 1, "replaced", true, true },
        { 60000, "replaced", true, true }, { 1, "no quorum", false, false },
        { 1, NULL, false, true },
    };
    for (size_t i = 0; i < COUNT_OF(steps); i++) {
        sentinel.now_ms += steps[i].after_ms;
        is_shared = steps[i].is_shared;
        update(A, steps[i].doubt, 3);
        ck_assert_msg(sentinel.monitor.is_listening == steps[i].is_listening, "step %zu", i);
    }
}

TEST(a_node_that_is_out_of_touch_lists_no_members)
{
    update(A, "cut off", 1 + A);
    sentinel.now_ms += SENTINEL_DOUBT_WAIT_MS;
    update(A, "cut off", 1 + A);
    send_text("SENTINEL REPLICAS n\r\nSENTINEL SENTINELS n\r\n");
    ck_assert_str_eq(take_output(), "-IDONTKNOW" CUT_OFF "-IDONTKNOW" CUT_OFF);
}

TEST_LOOP(the_end_of_a_doubt_is_a_switch_only_for_who_subscribed_during_it, 0, 2)
{
    if (_i == 0) send_text("SUBSCRIBE +switch-master\r\n");
    update(A, "cut off", 3);
    if (_i == 1) send_text("SUBSCRIBE +switch-master\r\n");
    take_output();
    update(A, NULL, 3);
    ck_assert(publish());
    ck_assert_str_eq(take_output(), _i == 0 ? ""
                                            : "*3\r\n$7\r\nmessage\r\n$14\r\n+switch-master\r\n"
                                              "$9\r\nn a 1 a 1\r\n");
}

TEST(a_replica_without_data_is_down_and_a_hidden_one_is_absent)
{
    nodes[B].lacks_data = nodes[C].is_hidden = true;
    ck_assert_str_eq(events_of(A, NULL, 3), "+sdown slave b:1 b 1 @ n a 1\n");
    send_text("SENTINEL REPLICAS n\r\n");
    const char *reply = take_output();
    ck_assert_mem_eq(reply, "*1\r\n", 4);
    ck_assert_ptr_nonnull(strstr(reply, "\r\ns_down,slave\r\n"));
}

TEST(a_node_that_does_not_know_its_address_gives_the_one_that_was_reached)
{
    nodes[C].hosts[0][0] = 0;
    ck_assert_str_eq(events_of(A, NULL, 3), "+slave slave [::1]:1 ::1 1 @ n a 1\n");
}

TEST(a_subscriber_that_does_not_read_is_dropped)
{
    send_text("PSUBSCRIBE *\r\n");
    int primary = A;
    do {
        ck_assert_uint_le(output.size, SENTINEL_OUTPUT_MAX);
        primary = A + B - primary;
        update(primary, NULL, 3);
    } while (publish());
    ck_assert_uint_le(output.size, SENTINEL_OUTPUT_MAX + KIB);
    ck_assert_uint_eq(sentinel.counters.dropped, 1);
}

TEST(a_failover_goes_to_the_most_advanced_replica_and_not_during_a_doubt)
{
    sentinel.password = BYTES("s");
    nodes[B].can_take_over = nodes[C].can_take_over = true;
    nodes[B].offset = 7;
    update(A, "cut off", 3);
    ck_assert_int_eq(send_text("AUTH s\r\nSENTINEL FAILOVER n\r\n"), CLIENT_IDLE);
    ck_assert_ptr_nonnull(strstr(take_output(), "cut off"));
    update(A, NULL, 3);
    ck_assert_int_eq(send_text("SENTINEL FAILOVER n\r\n"), CLIENT_WANTS_FAILOVER);
    ck_assert(node_id_equal(&client.successor, &nodes[B].id));
}
