/* Options of the process: log, signals, scheduling, and who may do what. */
#include "config/internal.h"
#include <syslog.h>

/* clang-format off */
static const struct config_word supervised_words[] = {
    { "upstart", CONFIG_SUPERVISED_UPSTART },
    { "systemd", CONFIG_SUPERVISED_SYSTEMD },
    { "auto", CONFIG_SUPERVISED_AUTO },
    { "no", CONFIG_SUPERVISED_NO },
    { NULL, 0 },
};

static const struct config_word log_level_words[] = {
    { "debug", LOG_LEVEL_DEBUG },
    { "verbose", LOG_LEVEL_VERBOSE },
    { "notice", LOG_LEVEL_NOTICE },
    { "warning", LOG_LEVEL_WARNING },
    { "nothing", LOG_LEVEL_NOTHING },
    { NULL, 0 },
};

static const struct config_word log_format_words[] = {
    { "legacy", CONFIG_LOG_LEGACY },
    { "logfmt", CONFIG_LOG_LOGFMT },
    { "json", CONFIG_LOG_JSON },
    { NULL, 0 },
};

static const struct config_word log_time_words[] = {
    { "legacy", CONFIG_TIME_LEGACY },
    { "iso8601", CONFIG_TIME_ISO8601 },
    { "milliseconds", CONFIG_TIME_MILLISECONDS },
    { NULL, 0 },
};

static const struct config_word facility_words[] = {
    { "user", LOG_USER },
    { "local0", LOG_LOCAL0 },
    { "local1", LOG_LOCAL1 },
    { "local2", LOG_LOCAL2 },
    { "local3", LOG_LOCAL3 },
    { "local4", LOG_LOCAL4 },
    { "local5", LOG_LOCAL5 },
    { "local6", LOG_LOCAL6 },
    { "local7", LOG_LOCAL7 },
    { NULL, 0 },
};

static const struct config_word oom_words[] = {
    { "no", CONFIG_OOM_NO },
    { "yes", CONFIG_OOM_YES },
    { "relative", CONFIG_OOM_YES },
    { "absolute", CONFIG_OOM_ABSOLUTE },
    { NULL, 0 },
};

static const struct config_word shutdown_words[] = {
    { "default", 0 },
    { "save", CONFIG_SHUTDOWN_SAVE },
    { "nosave", CONFIG_SHUTDOWN_NOSAVE },
    { "now", CONFIG_SHUTDOWN_NOW },
    { "force", CONFIG_SHUTDOWN_FORCE },
    { "safe", CONFIG_SHUTDOWN_SAFE },
    { "failover", CONFIG_SHUTDOWN_FAILOVER },
    { NULL, 0 },
};

static const struct config_word channel_words[] = {
    { "allchannels", CONFIG_CHANNELS_ALL },
    { "resetchannels", CONFIG_CHANNELS_NONE },
    { NULL, 0 },
};

static const struct config_word who_words[] = {
    { "no", CONFIG_WHO_NOBODY },
    { "yes", CONFIG_WHO_EVERYBODY },
    { "local", CONFIG_WHO_LOCAL },
    { NULL, 0 },
};

static const struct config_row rows[] = {
    { .name = "daemonize", .kind = &config_bool, CONFIG_FIELD(daemonize), .preset = "no",
      .flags = CONFIG_IMMUTABLE, .area = CONFIG_AREA_PROCESS,
      .text = "Runs the server in the background." },
    { .name = "pidfile", .kind = &config_text, CONFIG_FIELD(pidfile), .preset = "",
      .flags = CONFIG_IMMUTABLE, .area = CONFIG_AREA_PROCESS,
      .text = "File that holds the process id while the server runs." },
    { .name = "supervised", .kind = &config_enum, CONFIG_FIELD(supervised), .preset = "no",
      .words = supervised_words, .flags = CONFIG_IMMUTABLE, .area = CONFIG_AREA_PROCESS,
      .text = "Service manager to notify when the server is ready; auto detects it from the "
              "environment.",
      .more = "A supervised server stays in the foreground, regardless of daemonize." },
    { .name = "dir", .kind = &config_text, CONFIG_FIELD(dir), .preset = "",
      .check = config_check_dir, .flags = CONFIG_PROTECTED, .area = CONFIG_AREA_DIRECTORY,
      .text = "Working directory, which holds the snapshot, the AOF and cluster-config-file.",
      .more = "The default is the directory in which the server is started. A client that may "
              "change it can overwrite other files.",
      .shown = "." },
    { .name = "logfile", .kind = &config_text, CONFIG_FIELD(logfile), .preset = "",
      .flags = CONFIG_IMMUTABLE, .area = CONFIG_AREA_LOG,
      .text = "Log file; empty logs to standard output." },
    { .name = "loglevel", .kind = &config_enum, CONFIG_FIELD(loglevel), .preset = "notice",
      .words = log_level_words, .area = CONFIG_AREA_LOG,
      .text = "Lowest severity that is logged." },
    { .name = "log-format", .kind = &config_enum, CONFIG_FIELD(log_format), .preset = "legacy",
      .words = log_format_words, .area = CONFIG_AREA_LOG,
      .text = "Format of log lines: Valkey's (legacy), key=value pairs (logfmt), or JSON." },
    { .name = "log-timestamp-format", .kind = &config_enum, CONFIG_FIELD(log_timestamp_format),
      .preset = "legacy", .words = log_time_words, .area = CONFIG_AREA_LOG,
      .text = "Format of timestamps in the log." },
    { .name = "syslog-enabled", .kind = &config_bool, CONFIG_FIELD(syslog_enabled), .preset = "no",
      .flags = CONFIG_IMMUTABLE, .area = CONFIG_AREA_LOG,
      .text = "Sends the log to the system logger too." },
    { .name = "syslog-ident", .kind = &config_text, CONFIG_FIELD(syslog_ident), .preset = "valkey",
      .flags = CONFIG_IMMUTABLE, .area = CONFIG_AREA_LOG,
      .text = "Name of the server in the system log." },
    { .name = "syslog-facility", .kind = &config_enum, CONFIG_FIELD(syslog_facility),
      .preset = "local0", .words = facility_words, .flags = CONFIG_IMMUTABLE,
      .area = CONFIG_AREA_LOG,
      .text = "Facility of the system log." },
    { .name = "always-show-logo", .kind = &config_bool, CONFIG_FIELD(always_show_logo),
      .preset = "no", .flags = CONFIG_IMMUTABLE, .area = CONFIG_AREA_PROCESS,
      .text = "Prints the logo at startup even if the output is not a terminal.",
      .unused = "there is no logo" },
    { .name = "hide-user-data-from-log", .kind = &config_bool,
      CONFIG_FIELD(hide_user_data_from_log), .preset = "yes", .area = CONFIG_AREA_LOG,
      .text = "Keeps keys and values out of the log and of crash reports.",
      .unused = "keys and values are never logged" },
    { .name = "crash-log-enabled", .kind = &config_bool, CONFIG_FIELD(crash_log_enabled),
      .preset = "yes", .area = CONFIG_AREA_PROCESS,
      .text = "Writes a report to the log when the server crashes." },
    { .name = "crash-memcheck-enabled", .kind = &config_bool, CONFIG_FIELD(crash_memcheck_enabled),
      .preset = "yes", .area = CONFIG_AREA_PROCESS,
      .text = "Tests the memory of the machine after a crash.",
      .unused = "memory is not tested" },
    { .name = "set-proc-title", .kind = &config_bool, CONFIG_FIELD(set_proc_title), .preset = "yes",
      .flags = CONFIG_IMMUTABLE, .area = CONFIG_AREA_PROCESS,
      .text = "Sets the process title from proc-title-template." },
    { .name = "proc-title-template", .kind = &config_text, CONFIG_FIELD(proc_title_template),
      .preset = "{title} {listen-addr} {server-mode}", .check = config_check_title,
      .area = CONFIG_AREA_PROCESS,
      .text = "Template of the process title." },
    { .name = "oom-score-adj", .kind = &config_enum, CONFIG_FIELD(oom_score_adj), .preset = "no",
      .words = oom_words, .area = CONFIG_AREA_PROCESS,
      .text = "Whether oom-score-adj-values is applied: added to the initial score (yes, relative) "
              "or as given (absolute). It makes the kernel's OOM killer prefer replicas to "
              "primaries." },
    { .name = "oom-score-adj-values", .kind = &config_oom_list, CONFIG_FIELD(oom_score_adj_values),
      .preset = "0 200 800", .min = -2000, .max = 2000, .area = CONFIG_AREA_PROCESS,
      .text = "OOM score adjustments for a primary and for a replica; the third value is not "
              "used." },
    { .name = "disable-thp", .kind = &config_bool, CONFIG_FIELD(disable_thp), .preset = "yes",
      .flags = CONFIG_IMMUTABLE, .area = CONFIG_AREA_PROCESS,
      .text = "Disables transparent huge pages, except for the memory that large-pages requests "
              "them for.",
      .more = "If /sys/kernel/mm/transparent_hugepage/enabled is \"always\", the kernel uses huge "
              "pages everywhere, which increases memory use. With both options at their defaults, "
              "only keys get huge pages. Kernels before 6.18 cannot make this distinction: there "
              "the system setting is left unchanged and the log says so, unless large-pages is "
              "no." },
    { .name = "large-pages", .kind = &config_bool, CONFIG_FIELD(large_pages), .preset = "yes",
      .flags = CONFIG_IMMUTABLE | CONFIG_OURS, .area = CONFIG_AREA_PROCESS,
      .text = "Requests huge pages for keys, for values up to 1 KiB and for the hash table of the "
              "keys.",
      .more = "It applies from the third megabyte on. With a million keys, a GET or SET costs up "
              "to a third less. INFO shows eir_large_page_bytes." },
    { .name = "server-cpulist", .alias = "server_cpulist", .kind = &config_text,
      CONFIG_FIELD(server_cpulist), .preset = "", .flags = CONFIG_IMMUTABLE,
      .area = CONFIG_AREA_PROCESS,
      .text = "CPUs on which the main thread may run.",
      .unused = "threads are not pinned to CPUs" },
    { .name = "bio-cpulist", .alias = "bio_cpulist", .kind = &config_text,
      CONFIG_FIELD(bio_cpulist), .preset = "", .flags = CONFIG_IMMUTABLE,
      .area = CONFIG_AREA_PROCESS,
      .text = "CPUs on which background threads may run.",
      .unused = "threads are not pinned to CPUs" },
    { .name = "aof-rewrite-cpulist", .alias = "aof_rewrite_cpulist", .kind = &config_text,
      CONFIG_FIELD(aof_rewrite_cpulist), .preset = "", .flags = CONFIG_IMMUTABLE,
      .area = CONFIG_AREA_PROCESS,
      .text = "CPUs on which the AOF rewrite thread may run.",
      .unused = "threads are not pinned to CPUs" },
    { .name = "bgsave-cpulist", .alias = "bgsave_cpulist", .kind = &config_text,
      CONFIG_FIELD(bgsave_cpulist), .preset = "", .flags = CONFIG_IMMUTABLE,
      .area = CONFIG_AREA_PROCESS,
      .text = "CPUs on which the snapshot thread may run.",
      .unused = "threads are not pinned to CPUs" },
    { .name = "io-threads", .kind = &config_int, CONFIG_FIELD(io_threads), .preset = "1", .min = 1,
      .max = 256, .area = CONFIG_AREA_PROCESS,
      .text = "Threads that read requests and write replies, the main thread included.",
      .more = "Commands always run on the main thread. Connections move to the other threads only "
              "while it is busy. Eir uses at most 16, and no more than the CPUs that the process "
              "may use." },
    { .name = "prefetch-batch-max-size", .kind = &config_int, CONFIG_FIELD(prefetch_batch_max_size),
      .preset = "16", .max = 128, .area = CONFIG_AREA_PROCESS,
      .text = "Number of keys prefetched into the CPU cache for a batch of commands; 0 or 1 "
              "disables prefetching.",
      .unused = "the batch size is fixed" },
    { .name = "hz", .kind = &config_int, CONFIG_FIELD(hz), .preset = "10", .max = INT32_MAX,
      .least = 1, .most = 500, .flags = CONFIG_NOT_AS_GIVEN, .area = CONFIG_AREA_TIMERS,
      .text = "How many times per second background tasks run.",
      .more = "Values are clamped to the range 1 to 500.",
      .unused = "background tasks run at their own deadlines" },
    { .name = "shutdown-timeout", .kind = &config_int, CONFIG_FIELD(shutdown_timeout_s),
      .preset = "10", .max = INT32_MAX, .area = CONFIG_AREA_PROCESS,
      .text = "Seconds for which a shutdown waits for lagging replicas." },
    { .name = "shutdown-on-sigint", .kind = &config_shutdown_flags,
      CONFIG_FIELD(shutdown_on_sigint), .preset = "default", .words = shutdown_words,
      .area = CONFIG_AREA_PROCESS,
      .text = "What SIGINT does: save, nosave, now, force, safe, failover, or default." },
    { .name = "shutdown-on-sigterm", .kind = &config_shutdown_flags,
      CONFIG_FIELD(shutdown_on_sigterm), .preset = "default", .words = shutdown_words,
      .area = CONFIG_AREA_PROCESS,
      .text = "What SIGTERM does: save, nosave, now, force, safe, failover, or default.",
      .more = "Flags may be combined, as in \"nosave now\". default saves if there are save "
              "points; in a cluster, a primary first fails over to a replica." },
    { .name = "ignore-warnings", .kind = &config_text, CONFIG_FIELD(ignore_warnings), .preset = "",
      .area = CONFIG_AREA_PROCESS,
      .text = "Names of startup warnings that should not stop the server.",
      .unused = "no warning stops this server" },
    { .name = "locale-collate", .kind = &config_text, CONFIG_FIELD(locale_collate), .preset = "",
      .check = config_check_locale, .area = CONFIG_AREA_PROCESS,
      .text = "Locale whose collation SORT ALPHA uses.",
      .unused = "strings are compared byte by byte" },
    { .name = "availability-zone", .kind = &config_text, CONFIG_FIELD(availability_zone),
      .preset = "", .check = config_check_zone, .area = CONFIG_AREA_ANNOUNCE,
      .text = "Availability zone of this node, reported to clients." },
    { .name = "requirepass", .kind = &config_any_bytes, CONFIG_FIELD(requirepass), .preset = "",
      .flags = CONFIG_SECRET, .area = CONFIG_AREA_SECURITY,
      .text = "Password of the default user; empty means that no password is needed.",
      .more = "Clients send it with AUTH or HELLO, in clear text unless they use TLS. Guessing is "
              "fast, so make it long. It may contain any byte, written as \\xHH inside \"...\". A "
              "line such as \"user default on >one >other ~* &* +@all\" sets several passwords and "
              "overrides this option. The variables EIR_PASSWORD and EIR_PASSWORD_FILE override "
              "this file, but not the command line." },
    { .name = "aclfile", .kind = &config_text, CONFIG_FIELD(aclfile), .preset = "",
      .flags = CONFIG_IMMUTABLE, .area = CONFIG_AREA_SECURITY,
      .text = "File with users and their permissions, for ACL LOAD and ACL SAVE.",
      .more = "It has one line per user, such as \"user app on >secret ~app:* +@read\". Without an "
              "ACL file, such lines can go in this file. requirepass applies to the default user "
              "unless a line defines that user." },
    { .name = "acl-pubsub-default", .kind = &config_enum, CONFIG_FIELD(acl_pubsub_default),
      .preset = "resetchannels", .words = channel_words, .area = CONFIG_AREA_SECURITY,
      .text = "Channels that new users may use." },
    { .name = "acllog-max-len", .kind = &config_int, CONFIG_FIELD(acllog_max_len), .preset = "128",
      .max = INT64_MAX, .area = CONFIG_AREA_SECURITY,
      .text = "Maximum number of entries in ACL LOG." },
    { .name = "enable-debug-command", .kind = &config_enum, CONFIG_FIELD(enable_debug_command),
      .preset = "no", .words = who_words, .flags = CONFIG_IMMUTABLE, .area = CONFIG_AREA_SECURITY,
      .text = "Who may use DEBUG: nobody, everybody, or clients on this host." },
    { .name = "enable-module-command", .kind = &config_enum, CONFIG_FIELD(enable_module_command),
      .preset = "no", .words = who_words, .flags = CONFIG_IMMUTABLE, .area = CONFIG_AREA_SECURITY,
      .text = "Who may use MODULE: nobody, everybody, or clients on this host.",
      .unused = "modules are not supported" },
    { .name = "enable-protected-configs", .kind = &config_enum,
      CONFIG_FIELD(enable_protected_configs), .preset = "no", .words = who_words,
      .flags = CONFIG_IMMUTABLE, .area = CONFIG_AREA_SECURITY,
      .text = "Who may change protected options at run time: nobody, everybody, or clients on "
              "this host.",
      .more = "The protected options are dir and dbfilename." },
    { .name = "hash-seed", .kind = &config_text, CONFIG_FIELD(hash_seed), .preset = "",
      .flags = CONFIG_IMMUTABLE, .area = CONFIG_AREA_SECURITY,
      .text = "String from which the hash table seed is derived, so that SCAN returns the same "
              "order on several nodes.",
      .unused = "the seed is random at each start, so that clients cannot choose colliding keys" },
};
/* clang-format on */

const struct config_table config_table_process = {
    .rows = rows,
    .count = COUNT_OF(rows),
    .title = "PROCESS, LOG AND SECURITY",
};
