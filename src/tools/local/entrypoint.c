/* The entry point of the slim container image. The entry script of the other image calls it to
 * start the test cluster, and to read a password's file as root.
 *
 * Environment variables can select the test cluster too, because many CI systems pass no arguments
 * to a service. Their names avoid the endings of the variables that Kubernetes and Docker's links
 * set for a service called eir or eir-cluster, such as EIR_CLUSTER_PORT.
 *
 * A password from a variable or file never becomes an argument of a process, because every user of
 * the host can read those. */
#include "tools/local/entrypoint.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "base/number.h"
#include "os/environment.h"
#include "os/program.h"
#include "tools/local/options.h"
#include <stdio.h>
#include <stdlib.h>

#define STATUS_NOT_RUN 127
#define CONFIGURATION  "/usr/local/etc/valkey/valkey.conf"

/* Reads a yes/no environment variable. It accepts true and false too, because YAML turns an
 * unquoted yes into true. */
static bool read_switch(const char *name, bool *is_on)
{
    struct bytes value = bytes_text(environment_find(name) != NULL ? environment_find(name) : "no");
    *is_on =
        bytes_is_word(value, "yes") || bytes_is_word(value, "true") || bytes_is_word(value, "1");
    if (*is_on || bytes_is_word(value, "no") || bytes_is_word(value, "false") ||
        bytes_is_word(value, "0"))
        return true;
    (void)fprintf(stderr, "eir-cli: %s must be yes or no\n", name);
    return false;
}

/* Replaces EIR_PASSWORD_FILE by EIR_PASSWORD, and lets the command-line tools log in with it. This
 * is done for any command, so docker-entrypoint.sh can have root read the file before it changes
 * the user. */
static bool export_password(void)
{
    struct buffer password = { 0 }, error = { 0 };
    bool is_read = environment_password(&password, &error);
    if (!is_read) (void)fprintf(stderr, "eir-cli: %.*s\n", (int)error.size, error.data);
    if (password.size > 0) {
        buffer_append_byte(&password, '\0');
        ensure(setenv("EIR_PASSWORD", password.data, 1) == 0);
        ensure(unsetenv("EIR_PASSWORD_FILE") == 0);
        if (getenv("REDISCLI_AUTH") == NULL)
            ensure(setenv("VALKEYCLI_AUTH", password.data, 0) == 0);
    }
    buffer_fini(&password);
    buffer_fini(&error);
    return is_read;
}

static bool add_variables(struct word_list *argv)
{
    static const struct {
        const char *name, *option;
    } rows[] = { { "EIR_CLUSTER_SHARDS", "--shards=" },
                 { "EIR_CLUSTER_REPLICAS", "--replicas=" },
                 { "EIR_CLUSTER_FIRST_PORT", "--port=" },
                 { "EIR_CLUSTER_HOST", "--announce=" },
                 { "EIR_CLUSTER_PASSWORD", "--option=requirepass=" } };
    for (size_t i = 0; i < COUNT_OF(rows); i++)
        if (environment_find(rows[i].name) != NULL)
            words_adopt(argv, word_format("%s%s", rows[i].option, environment_find(rows[i].name)));

    const char *proxy = environment_find("EIR_CLUSTER_PROXY");
    uint64_t port;
    bool has_proxy = false, has_tls;
    if (proxy != NULL && number_parse_unsigned(bytes_text(proxy), &port) && port > 1)
        words_add(argv, "--proxy-port", proxy, (char *)NULL);
    else if (!read_switch("EIR_CLUSTER_PROXY", &has_proxy))
        return false;
    if (has_proxy) words_add(argv, "--proxy", (char *)NULL);
    if (!read_switch("EIR_CLUSTER_TLS", &has_tls)) return false;
    /* Client certificates are optional: a CI job cannot fetch one from its service container. */
    if (has_tls) words_add(argv, "--tls", "--option", "tls-auth-clients=optional", (char *)NULL);
    return true;
}

static void add_extra_flags(struct word_list *argv)
{
    const char *at = environment_find("VALKEY_EXTRA_FLAGS");
    for (size_t size; at != NULL && *(at += strspn(at, " \t\n")) != '\0'; at += size) {
        size = strcspn(at, " \t\n");
        words_adopt(argv, bytes_copy_text(bytes_of(at, size)));
    }
}

/* The nodes listen on the container's addresses, where published ports arrive. They redirect
 * clients to 127.0.0.1, where the host has those ports, unless `announce` says otherwise. */
static bool list_cluster(const char *program, char **words, bool are_for_server,
                         struct word_list *argv)
{
    /* The file may have a password, which must not be dropped in silence. */
    if (environment_config_file() != NULL) {
        (void)fprintf(stderr,
                      "eir-cli: the test cluster does not read %s. Remove that, and give its "
                      "options as arguments\n",
                      environment_config_file());
        return false;
    }
    words_add(argv, program, "--cluster", "local", "up", "--foreground", "--option", "bind=* -::*",
              "--option", "protected-mode=no", "--option", "cluster-announce-ip=127.0.0.1",
              "--option", "http-port=0", "--option", "http-bind=0.0.0.0", (char *)NULL);
    if (!add_variables(argv)) return false;
    if (are_for_server) words_add(argv, "--", (char *)NULL);
    for (; *words != NULL; words++) {
        if (bytes_equal(bytes_of(*words, strcspn(*words, "= ")), BYTES("--dir"))) {
            (void)fputs("eir-cli: the cluster is kept in the working directory; use --workdir\n",
                        stderr);
            return false;
        }
        words_add(argv, *words, (char *)NULL);
    }
    words_add(argv, "--", (char *)NULL);
    return true;
}

static bool is_file(const char *word)
{
    size_t size = strlen(word);
    return size >= strlen(".conf") && strcmp(word + size - strlen(".conf"), ".conf") == 0;
}

static bool names_server(const char *word)
{
    const char *name = strrchr(word, '/') != NULL ? strrchr(word, '/') + 1 : word;
    return strcmp(name, "eir-server") == 0 || strcmp(name, "valkey-server") == 0 ||
           strcmp(name, "redis-server") == 0;
}

static bool is_question(const char *word)
{
    return strcmp(word, "--version") == 0 || strcmp(word, "-v") == 0 ||
           strcmp(word, "--help") == 0 || strcmp(word, "-h") == 0;
}

static void list_server(const char *server, char **words, struct word_list *argv)
{
    if (environment_find("EIR_CLUSTER_PASSWORD") != NULL)
        (void)fputs("eir-cli: EIR_CLUSTER_PASSWORD is ignored without EIR_CLUSTER=yes\n", stderr);
    ensure(setenv("EIR_FOREGROUND", "yes", 1) == 0);
    ensure(setenv("EIR_READY_SOCKET", "eir", 0) == 0);
    words_add(argv, server, (char *)NULL);
    if (words[0] != NULL && strcmp(words[0], "--check-config") == 0)
        words_add(argv, *words++, (char *)NULL);
    /* A variable that is not set leaves an empty word in the place of the file. */
    if (words[0] != NULL && words[0][0] == '\0') words++;
    bool needs_file =
        words[0] == NULL || (strncmp(words[0], "--", 2) == 0 && !is_question(words[0]));
    /* Protected mode is turned off, since a container's clients are never local. That is left to a
     * configuration file, if there is one. */
    if (needs_file && environment_config_file() == NULL)
        words_add(argv, "--protected-mode", "no", (char *)NULL);
    for (; *words != NULL; words++) words_add(argv, *words, (char *)NULL);
}

static bool list_command(const char *program, char **words, struct word_list *argv,
                         bool *is_cluster)
{
    bool is_good = true;
    bool has_server = words[0] != NULL && names_server(words[0]);
    *is_cluster = words[0] != NULL && strcmp(words[0], "cluster") == 0;
    if (*is_cluster) {
        is_good = list_cluster(program, words + 1, false, argv);
    } else if (words[0] == NULL || has_server || words[0][0] == '-' || is_file(words[0])) {
        if (!read_switch("EIR_CLUSTER", is_cluster)) return false;
        if (*is_cluster)
            is_good = list_cluster(program, words + has_server, true, argv);
        else
            list_server(has_server ? words[0] : "eir-server", words + has_server, argv);
    } else {
        for (; *words != NULL; words++) words_add(argv, *words, (char *)NULL);
        return true;
    }
    add_extra_flags(argv);
    return is_good;
}

int entrypoint_run(const char *program, char **words, int (*run_cli)(int argc, char **argv))
{
    struct word_list argv = { 0 };
    bool is_cluster = false;
    ensure(setenv("EIR_CONFIG_FILE", CONFIGURATION, 0) == 0);
    bool is_good = export_password() && list_command(program, words, &argv, &is_cluster);
    int status = 1;
    if (is_good && is_cluster) {
        /* This command line may hold the password, so it stays in the process's memory. */
        status = run_cli((int)argv.count, argv.items);
    } else if (is_good) {
        enum err err = program_become(argv.items);
        (void)fprintf(stderr, "eir-cli: cannot run %s: %s\n", argv.items[0], err_text(err));
        status = STATUS_NOT_RUN;
    }
    words_fini(&argv);
    return status;
}
