/* Reads the arguments, starts a server. */
#include "base/compatible.h"
#include "base/log.h"
#include "base/memory.h"
#include "config/config.h"
#include "os/append.h"
#include "os/daemon.h"
#include "os/disk.h"
#include "os/environment.h"
#include "os/memory_limit.h"
#include "os/pipe_file.h"
#include "os/process.h"
#include "server/face.h"
#include "server/log_file.h"
#include "server/manager.h"
#include "server/server.h"
#include <stdio.h>

static int print_version(void)
{
    struct memory_stats stats;
    memory_stats_read(&stats);
    /* Test tools choose the features to use by the first number, or by that behind " v=". */
    printf("Eir server v=%s eir_version=%s malloc=%s bits=64\n", VALKEY_VERSION, EIR_VERSION,
           stats.allocator);
    return 0;
}

static int print_usage(int code)
{
    printf("Usage: eir-server [/path/to/eir.conf] [options] [-]\n"
           "       eir-server - (read the configuration from standard input)\n"
           "       eir-server [/path/to/eir.conf] [options] --check-config\n"
           "       eir-server -v or --version\n"
           "       eir-server -h or --help\n"
           "\n"
           "Every option of the configuration file may be given as --option value.\n"
           "EIR_PASSWORD, or the file that EIR_PASSWORD_FILE names, gives requirepass.\n"
           "Without a file in the command, that of EIR_CONFIG_FILE is read if it exists.\n"
           "With --check-config the server reads the configuration, opens the files that a start\n"
           "opens, says what is wrong, and exits with 0 or 1. It loads no data, writes nothing,\n"
           "opens no port, and may run beside the node.\n"
           "\n"
           "Examples:\n"
           "       eir-server                 listen on port 6379\n"
           "       eir-server --port 7777     listen on another port\n"
           "       eir-server /etc/eir/eir.conf --loglevel verbose\n"
           "       eir-server --port 7000 --dir /var/lib/eir/7000 --cluster-enabled yes \\\n"
           "           --cluster-seeds 127.0.0.1:7000 --cluster-shards 3 \\\n"
           "           --cluster-replicas-per-shard 1\n"
           "                                  one of six nodes that form a cluster automatically;\n"
           "                                  each needs its own port and its own, existing "
           "directory\n");
    return code;
}

/* Other things that valkey-server can be, by the word that asks for them. True when one was asked
 * for: as configuration lines they would be told to be misspelt. */
static bool refuse_modes(int count, char *const *words)
{
    static const char *const modes[][2] = {
        { "--sentinel", "There is no Sentinel mode: cluster nodes fail over by themselves.\n"
                        "For clients of Sentinel, set sentinel-port on the nodes "
                        "(docs/standalone.md). Outside a cluster, valkey-sentinel can monitor this "
                        "server as it does Valkey" },
        { "--check-system", "There is no system check; the server logs problems at startup" },
        { "--test-memory", "There is no memory test; use memtester" },
    };
    for (int i = 1; i < count; i++)
        for (size_t j = 0; j < COUNT_OF(modes); j++)
            if (strcmp(words[i], modes[j][0]) == 0) {
                fprintf(stderr, "%s: %s.\n", modes[j][0], modes[j][1]);
                return true;
            }
    return false;
}

static void warn(void *context, bool is_grave, const char *message)
{
    (void)context;
    if (is_grave)
        log_warning("%s", message);
    else
        log_notice("%s", message);
}

static bool read_password(struct buffer *password)
{
    struct buffer error = { 0 };
    bool is_read = environment_password(password, &error);
    if (!is_read) fprintf(stderr, "eir-server: %.*s\n", (int)error.size, error.data);
    buffer_fini(&error);
    return is_read;
}

static bool load(struct config *config, int count, char *const *words)
{
    struct buffer password = { 0 };
    if (!read_password(&password)) return false;
    struct config_arguments arguments;
    struct config_error error;
    config_arguments_init(&arguments, count, words);
    arguments.password = buffer_bytes(&password);
    if (arguments.file == NULL && !arguments.wants_input && environment_config_file() != NULL)
        arguments.file = memory_copy_text(environment_config_file());
    config_error_init(&error);
    struct buffer input = { 0 };
    if (arguments.wants_input) {
        os_read_input(&input);
        pipe_file_note_input_read();
    }

    char directory[4096] = "";
    enum err err = process_working_directory(directory, sizeof(directory));
    struct disk *disk = os_disk_create();
    bool is_loaded =
        err == ERR_NONE &&
        config_load(config, disk, directory, &arguments, buffer_bytes(&input), &error) &&
        config_fits_memory(config, memory_limit("", process_memory_total()), &error);
    if (!is_loaded) {
        struct buffer report = { 0 };
        config_error_print(&error, &report);
        config_error_advise(&error, &report);
        fwrite(report.data, 1, report.size, stderr);
        buffer_fini(&report);
    }
    os_disk_destroy(disk);
    buffer_fini(&input);
    buffer_fini(&password);
    config_error_fini(&error);
    config_arguments_fini(&arguments);
    return is_loaded;
}

/* These files are read after the server has become a daemon. */
static bool names_input(const struct config *config)
{
    const char *names[] = {
        config->aclfile,          config->cluster_secret_file,  config->tls_cert_file,
        config->tls_key_file,     config->tls_client_cert_file, config->tls_client_key_file,
        config->tls_ca_cert_file, config->tls_dh_params_file,
    };
    for (size_t i = 0; i < COUNT_OF(names); i++)
        if (pipe_file_is_input(names[i])) return true;
    return false;
}

static bool enter_directory(const struct config *config)
{
    if (config->dir[0] != 0) {
        enum err err = process_change_directory(config->dir);
        if (err) {
            fprintf(stderr, "Can't chdir to '%s': %s\n", config->dir, err_text(err));
            return false;
        }
    }
    return true;
}

static bool has_log(const struct config *config, const char *(*refusal_of)(const char *path))
{
    const char *refusal = config->logfile[0] != 0 ? refusal_of(config->logfile) : NULL;
    if (refusal != NULL) {
        fprintf(stderr,
                "\n*** FATAL CONFIG FILE ERROR (Version " VALKEY_VERSION ") ***\n"
                "Can't open the log file: %s (logfile %s)\n",
                refusal, config->logfile);
        return false;
    }
    return true;
}

static bool settle(const struct config *config)
{
    if (!enter_directory(config) || !has_log(config, os_append_refusal)) return false;
    if (manager_of(config) == HOST_PARENT) {
        enum err err = daemon_begin(names_input(config));
        if (err) {
            fprintf(stderr, "Can't become a daemon: %s\n", err_text(err));
            return false;
        }
    }
    return true;
}

/* A daemon has a pid file even where none is configured. */
static const char *pid_file_of(const struct config *config)
{
    if (config->pidfile[0] != 0) return config->pidfile;
    return manager_of(config) == HOST_PARENT ? "/var/run/valkey.pid" : "";
}

/* Where users are declared, or other machines get in, the node has more to say
 * (node/clients/acl_store.c). */
static void warn_of_open_default(const struct config *config)
{
    if (config->aclfile[0] != '\0' || config->users.count > 0 || config_is_exposed(config)) return;
    if (config->requirepass.size == 0)
        log_warning("The default user has no password: every local client has full access. "
                    "Set requirepass");
}

static int serve(struct config *config, struct face *face)
{
    struct log_file *log_file = log_file_open(config);
    char *pid_file = memory_copy_text(pid_file_of(config));
    char text[32];
    snprintf(text, sizeof(text), "%ld\n", process_id());
    if (pid_file[0] != 0 && !os_write_file(pid_file, bytes_text(text)))
        log_warning("Failed to write the pid file %s", pid_file);
    log_notice("Eir %s is starting, compatible with Valkey %s, PID: %ld", EIR_VERSION,
               VALKEY_VERSION, process_id());
    config_warnings(config, warn, NULL);
    warn_of_open_default(config);
    if (config->daemonize && environment_needs_foreground())
        log_warning("daemonize is ignored, because the container ends with this process");
    log_notice("Running mode=%s, port=%d.", config->cluster_enabled ? "cluster" : "standalone",
               (int)config_port(config, false));
    int code = server_run(config, log_file, face);
    if (code != 0) log_file_tell_start(log_file);
    if (pid_file[0] != 0) os_remove_file(pid_file);
    memory_free(pid_file);
    log_file_close(log_file);
    return code;
}

/* Removes --check-config wherever it stands, even in the place of a value: behind a variable of a
 * script that is empty, it must not become a password and start a server. */
static bool take_check_flag(int *count, char **words)
{
    int kept = 1;
    for (int i = 1; i < *count; i++)
        if (strcmp(words[i], "--check-config") != 0) words[kept++] = words[i];
    if (kept >= *count) return false;
    *count = kept;
    return true;
}

static void tell(void *context, enum log_level level, const char *message)
{
    fprintf(stderr, "%s\n", message);
}

static int check(int count, char *const *words)
{
    struct config *config = config_create();
    if (!load(config, count, words) || !enter_directory(config)) {
        config_destroy(config);
        return 1;
    }
    log_set_sink(tell, NULL);
    config_warnings(config, warn, NULL);
    log_set_level(LOG_LEVEL_WARNING);
    bool can_log = has_log(config, os_append_forecast);
    if (!server_check(config) || !can_log) return 1;
    printf("The configuration is valid\n");
    return 0;
}

/* How it was started, to be started so again (DEBUG RESTART). */
struct start {
    char executable[4096];
    char directory[4096];
};

static void start_init(struct start *start)
{
    process_executable(start->executable, sizeof(start->executable));
    if (process_working_directory(start->directory, sizeof(start->directory)))
        start->directory[0] = '\0';
}

/* Directly behind the name of an option, --help is that option's value. */
static bool asks_for_help(int count, char *const *words)
{
    for (int i = 1; i < count; i++)
        if (strcmp(words[i], "--help") == 0 && strncmp(words[i - 1], "--", 2) != 0) return true;
    return false;
}

int main(int count, char **words)
{
    if (count == 2) {
        if (strcmp(words[1], "-v") == 0 || strcmp(words[1], "--version") == 0)
            return print_version();
        if (strcmp(words[1], "-h") == 0) return print_usage(0);
    }
    if (asks_for_help(count, words)) return print_usage(0);
    if (refuse_modes(count, words)) return 1;
    if (take_check_flag(&count, words)) return check(count - 1, words + 1);
    struct start start;
    start_init(&start);
    struct config *config = config_create();
    if (!load(config, count - 1, words + 1) || !settle(config)) {
        config_destroy(config);
        return 1;
    }
    struct face face = { .role = FACE_PRIMARY };
    if (config->set_proc_title) face.title = process_title_take(count, words);
    face.program = words[0];
    int code = serve(config, &face);
    if (code != NODE_RESTARTS) return code;
    process_restart(start.executable, start.directory, words);
    return 1;
}
