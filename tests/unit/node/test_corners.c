/* Corner cases of commands and scripts that need a whole node, in virtual time. */
#include "lib/c/shell.h"
#include "lib/unit.h"
#include <stdio.h>

static struct shell shell;
static struct memory_disk *disk;

static void set_up(void)
{
    log_set_level(LOG_LEVEL_NOTHING);
    disk = memory_disk_create();
    shell_start(&shell, disk, "appendonly no\nenable-debug-command local");
}

static void tear_down(void)
{
    shell_kill(&shell);
    memory_disk_destroy(disk);
}

TEST_FIXTURE(set_up, tear_down);

/* The reply to the last of these inline requests must contain this text. */
static void expect_part(const char *lines, const char *part)
{
    char request[512];
    (void)snprintf(request, sizeof(request), "%s\r\n", lines);
    const char *answer = shell_ask(&shell, 0, request);
    ck_assert_msg(strstr(answer, part) != NULL, "%s: %s", lines, answer);
}

TEST(a_long_string_may_hold_an_opening_bracket)
{
    expect_part("EVAL 'return [[a[[b]]' 0", "$4\r\na[[b\r\n");
    expect_part("EVAL 'return [[[[]=]]' 0", "$4\r\n[[]=\r\n");
    expect_part("EVAL 'return \"\\\"[[\" .. [==[]]]==] .. [[[[]]' 0", "$7\r\n\"[[]][[\r\n");
    expect_part("EVAL \"-- '[[\\n--[[ [[\\n]] return x\" 0", "user_script:3:");
    expect_part("EVAL 'return loadstring(ARGV[1])()' 0 'return [[[[]]'", "$2\r\n[[\r\n");
    expect_part("EVAL 'return [[ [[' 0", "unfinished long string");
}

TEST(the_largest_random_number_stays_in_range)
{
    expect_part("EVAL 'math.randomseed(-495151153) return math.random(6)' 0", ":1\r\n");
}

TEST(codes_of_scripts_leave_room_for_those_of_the_server)
{
    for (int i = 0; i < 200; i++) {
        char line[64];
        (void)snprintf(line, sizeof(line), "EVAL 'return {err = \"E%d x\"}' 0", i);
        expect_part(line, "-E");
    }
    expect_part("SET k v\r\nLPUSH k v\r\nINFO errorstats", "errorstat_WRONGTYPE:count=1");
    expect_part("INFO errorstats", "errorstat_ERRORSTATS_OVERFLOW:count=72");
}

TEST(a_script_gets_the_members_of_a_set_in_order)
{
    expect_part("SADD s b a c\r\nEVAL \"return redis.call('sort', 's', 'by', 'nosort')\" 0",
                "a\r\n$1\r\nb\r\n$1\r\nc");
}

TEST(a_switch_lets_scripts_call_what_is_harmless_of_debug)
{
    const char *script =
        "EVAL \"redis.setresp(3) return redis.call('debug', 'protocol', 'attrib')\" 0";
    expect_part(script, "not allowed from script");
    expect_part("DEBUG SET-DISABLE-DENY-SCRIPTS 1", "+OK");
    expect_part(script, "Some real reply following the attribute");
    expect_part("EVAL \"return redis.call('debug', 'reload')\" 0", "not allowed from script");
    expect_part("EVAL \"return redis.call('eval', '', 0)\" 0", "not allowed from script");
    expect_part("DEBUG SET-DISABLE-DENY-SCRIPTS 0", "+OK");
    expect_part(script, "not allowed from script");
}

TEST(trimmed_entries_are_no_lag)
{
    expect_part("XADD x 1 a b\r\nXADD x 2 a b\r\nXADD x 3 a b\r\nXGROUP CREATE x g 0\r\n"
                "XREADGROUP GROUP g c COUNT 1 STREAMS x >\r\nXINFO GROUPS x",
                "lag\r\n:2");
    expect_part("XTRIM x MAXLEN 1\r\nXINFO GROUPS x", "lag\r\n:1");
    expect_part("XTRIM x MAXLEN 0\r\nXINFO STREAM x FULL", "lag\r\n:0");
}

TEST(a_flush_empties_the_tracking_table_when_nobody_tracks)
{
    expect_part("CLIENT TRACKING on\r\nGET k\r\nCLIENT TRACKING off\r\nINFO",
                "tracking_total_keys:1");
    expect_part("FLUSHALL\r\nINFO", "tracking_total_keys:0");
}

TEST(touch_touches_after_client_no_touch)
{
    expect_part("SET k v\r\nCLIENT NO-TOUCH on", "+OK");
    shell_pass(&shell, 5000);
    expect_part("GET k\r\nOBJECT IDLETIME k", ":5\r\n");
    expect_part("TOUCH k\r\nOBJECT IDLETIME k", ":0\r\n");
}

TEST(the_slow_log_hides_the_user_for_the_primary)
{
    expect_part(
        "CONFIG SET slowlog-log-slower-than 0\r\nCONFIG SET masteruser bob\r\nSLOWLOG GET 1",
        "masteruser\r\n$10\r\n(redacted)");
}

TEST(info_counts_expiry_cycles_that_were_cut_short)
{
    expect_part("EVAL \"for i = 1, 300 do redis.call('set', i, 1, 'px', 50) end\" 0\r\nINFO",
                "expired_time_cap_reached_count:0");
    shell_pass(&shell, 500);
    expect_part("INFO", "expired_time_cap_reached_count:1");
}

TEST(info_counts_checked_payloads_and_the_keys_that_a_replica_expires)
{
    expect_part("EVAL \"redis.call('set', 'a', 1) "
                "redis.call('restore', 'b', 0, redis.call('dump', 'a'))\" 0\r\nINFO",
                "dump_payload_sanitizations:1");
    expect_part("CONFIG SET replica-read-only no\r\nREPLICAOF 127.0.0.1 1", "+OK");
    expect_part("SET k v EX 100\r\nINFO", "slave_expires_tracked_keys:1");
}
