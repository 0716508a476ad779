/* Hidden options, for tests and for rare tuning: most are those that Valkey does not list.
 *
 * Third-party tools set them at startup. CONFIG GET returns them only by their exact names, and
 * they are not in valkey.conf. */
#include "config/internal.h"

#define COPIES_REPLIES   "replies are always copied for an I/O thread"
#define SANDBOX_IS_FIXED "scripts never get getfenv, setfenv or newproxy"

/* clang-format off */
static const struct config_row rows[] = {
    { .name = "cluster-ping-interval", .kind = &config_int, CONFIG_FIELD(cluster_ping_interval_ms),
      .preset = "0", .max = INT64_MAX, .flags = CONFIG_HIDDEN, .area = CONFIG_AREA_CLUSTER,
      .text = "Milliseconds between pings to randomly chosen nodes; 0 means one second." },
    { .name = "cluster-message-gossip-perc", .kind = &config_int,
      CONFIG_FIELD(cluster_message_gossip_percent), .preset = "10", .min = 1, .max = 100,
      .flags = CONFIG_HIDDEN, .area = CONFIG_AREA_CLUSTER,
      .text = "Percentage of the known nodes that a ping gossips about." },
    { .name = "aof-disable-auto-gc", .kind = &config_bool, CONFIG_FIELD(aof_disable_auto_gc),
      .preset = "no", .flags = CONFIG_HIDDEN, .area = CONFIG_AREA_APPENDLOG,
      .text = "Keeps obsolete AOF files." },
    { .name = "debug-context", .kind = &config_text, CONFIG_FIELD(debug_context), .preset = "",
      .flags = CONFIG_HIDDEN, .area = CONFIG_AREA_PROCESS,
      .text = "Free text to include in crash reports." },
    { .name = "debug-unreachable-ports", .kind = &config_text,
      CONFIG_FIELD(debug_unreachable_ports), .preset = "", .check = config_check_ports,
      .flags = CONFIG_HIDDEN | CONFIG_OURS | CONFIG_FAULT, .area = CONFIG_AREA_PROCESS,
      .text = "Ports, separated by commas, to which this node cannot connect, as in a network "
              "partition." },
    { .name = "use-exit-on-panic", .kind = &config_bool, CONFIG_FIELD(use_exit_on_panic),
      .preset = "no", .flags = CONFIG_HIDDEN, .area = CONFIG_AREA_PROCESS,
      .text = "Exits after a crash report, without a core file.",
      .unused = "a failed assertion always aborts" },
    { .name = "watchdog-period", .kind = &config_int, CONFIG_FIELD(watchdog_period_ms),
      .preset = "0", .max = INT32_MAX, .flags = CONFIG_HIDDEN, .area = CONFIG_AREA_PROCESS,
      .text = "Milliseconds after which the stack of a running command is logged; 0 disables the "
              "watchdog." },
    { .name = "enable-debug-assert", .kind = &config_bool, CONFIG_FIELD(enable_debug_assert),
      .preset = "no", .flags = CONFIG_IMMUTABLE | CONFIG_HIDDEN, .area = CONFIG_AREA_SECURITY,
      .text = "Enables assertions that are too expensive for production.",
      .unused = "all assertions are always enabled" },
    { .name = "io-threads-always-active", .kind = &config_bool,
      CONFIG_FIELD(io_threads_always_active), .preset = "no", .flags = CONFIG_HIDDEN,
      .area = CONFIG_AREA_PROCESS,
      .text = "Uses the I/O threads even under low load, and beyond the number of CPUs." },
    { .name = "min-io-threads-avoid-copy-reply", .kind = &config_int,
      CONFIG_FIELD(min_io_threads_avoid_copy_reply), .preset = "7", .max = INT32_MAX,
      .flags = CONFIG_HIDDEN, .area = CONFIG_AREA_PROCESS,
      .text = "Minimum number of I/O threads for sending long values without copying.",
      .unused = COPIES_REPLIES },
    { .name = "min-string-size-avoid-copy-reply", .kind = &config_int,
      CONFIG_FIELD(min_string_size_avoid_copy_reply), .preset = "16384", .max = INT32_MAX,
      .flags = CONFIG_HIDDEN, .area = CONFIG_AREA_PROCESS,
      .text = "Minimum size in bytes of a value that is sent without copying.",
      .unused = "the threshold is always 16384 bytes" },
    { .name = "min-string-size-avoid-copy-reply-threaded", .kind = &config_int,
      CONFIG_FIELD(min_string_size_avoid_copy_reply_threaded), .preset = "65536", .max = INT32_MAX,
      .flags = CONFIG_HIDDEN, .area = CONFIG_AREA_PROCESS,
      .text = "Minimum size in bytes of a value that I/O threads send without copying.",
      .unused = COPIES_REPLIES },
    { .name = "lua-enable-deprecated-api", .kind = &config_bool,
      CONFIG_FIELD(lua_enable_deprecated_api), .preset = "no",
      .flags = CONFIG_PROTECTED | CONFIG_HIDDEN, .area = CONFIG_AREA_SECURITY,
      .text = "Gives scripts access to deprecated Lua functions.",
      .unused = SANDBOX_IS_FIXED },
    { .name = "lua-enable-insecure-api", .kind = &config_bool,
      CONFIG_FIELD(lua_enable_insecure_api), .preset = "no",
      .flags = CONFIG_PROTECTED | CONFIG_HIDDEN, .area = CONFIG_AREA_SECURITY,
      .text = "Gives scripts access to Lua functions that can escape the sandbox.",
      .unused = SANDBOX_IS_FIXED },
    { .name = "loading-process-events-interval-bytes", .kind = &config_int,
      CONFIG_FIELD(loading_interval_bytes), .preset = "2097152", .min = 1024, .max = INT32_MAX,
      .flags = CONFIG_HIDDEN, .area = CONFIG_AREA_SNAPSHOT,
      .text = "Maximum bytes of a snapshot that are loaded before clients are served again." },
    { .name = "key-load-delay", .kind = &config_int, CONFIG_FIELD(key_load_delay_us),
      .preset = "0", .min = INT32_MIN, .max = INT32_MAX, .flags = CONFIG_HIDDEN,
      .area = CONFIG_AREA_SNAPSHOT,
      .text = "Microseconds to wait after loading each key; -N waits one microsecond per N keys." },
    { .name = "rdb-key-save-delay", .kind = &config_int, CONFIG_FIELD(rdb_key_save_delay_us),
      .preset = "0", .min = INT32_MIN, .max = INT32_MAX, .flags = CONFIG_HIDDEN,
      .area = CONFIG_AREA_SNAPSHOT,
      .text = "Microseconds to wait after saving each key; -N waits one microsecond per N keys." },
};
/* clang-format on */

const struct config_table config_table_hidden = { .rows = rows, .count = COUNT_OF(rows) };
