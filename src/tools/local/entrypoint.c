/* The entry point of the slim container image. The entry script of the other image calls it to
 * start the test cluster, and for a password.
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
#include "os/disk.h"
#include "os/program.h"
#include "tools/local/options.h"
#include <stdio.h>
#include <stdlib.h>

#define STATUS_NOT_RUN    127
#define PASSWORD_FILE_MAX (4 * KIB)

/* An empty variable counts as unset: that is how a CI system passes a variable which it lacks. */
static const char *variable(const char *name)
{
    const char *value = getenv(name);
    return value != NULL && value[0] != '\0' ? value : NULL;
}

/* Reads a yes/no environment variable. It accepts true and false too, because YAML turns an
 * unquoted yes into true. */
static bool read_switch(const char *name, bool *is_on)
{
    struct bytes value = bytes_text(variable(name) != NULL ? variable(name) : "no");
    *is_on =
        bytes_is_word(value, "yes") || bytes_is_word(value, "true") || bytes_is_word(value, "1");
    if (*is_on || bytes_is_word(value, "no") || bytes_is_word(value, "false") ||
        bytes_is_word(value, "0"))
        return true;
    (void)fprintf(stderr, "eir-cli: %s must be yes or no\n", name);
    return false;
}

/* Returns why the file has no password, or NULL. Editors and `echo` end a file with a line break,
 * so the last one is no part of the password. */
static const char *read_password_file(const char *path, struct buffer *password)
{
    struct disk *disk = os_disk_create();
    enum err err = disk_read_whole(disk, path, PASSWORD_FILE_MAX, password);
    os_disk_destroy(disk);
    if (err) return err_text(err);
    if (password->size > 0 && password->data[password->size - 1] == '\n') {
        password->size--;
        if (password->size > 0 && password->data[password->size - 1] == '\r') password->size--;
    }
    /* An empty password would admit everybody. */
    if (password->size == 0) return "the file is empty";
    if (bytes_index_of(buffer_bytes(password), '\0') >= 0) return "the file has a zero byte";
    buffer_append_byte(password, '\0');
    return NULL;
}

/* Replaces EIR_PASSWORD_FILE by EIR_PASSWORD, and lets the command-line tools log in with it. This
 * is done for any command, so docker-entrypoint.sh can have root read the file before it changes
 * the user. */
static bool export_password(void)
{
    const char *path = variable("EIR_PASSWORD_FILE");
    if (path != NULL) {
        struct buffer password = { 0 };
        const char *why = variable("EIR_PASSWORD") != NULL ? "EIR_PASSWORD is set too"
                                                           : read_password_file(path, &password);
        if (why != NULL)
            (void)fprintf(stderr, "eir-cli: cannot use EIR_PASSWORD_FILE %s: %s\n", path, why);
        else
            ensure(setenv("EIR_PASSWORD", password.data, 1) == 0);
        buffer_fini(&password);
        if (why != NULL) return false;
        ensure(unsetenv("EIR_PASSWORD_FILE") == 0);
    }
    const char *password = variable("EIR_PASSWORD");
    if (password != NULL && getenv("REDISCLI_AUTH") == NULL)
        ensure(setenv("VALKEYCLI_AUTH", password, 0) == 0);
    return true;
}

static bool add_variables(struct word_list *argv)
{
    static const struct {
        const char *name, *option;
    } rows[] = { { "EIR_CLUSTER_SHARDS", "--shards=" },
                 { "EIR_CLUSTER_REPLICAS", "--replicas=" },
                 { "EIR_CLUSTER_FIRST_PORT", "--port=" },
                 { "EIR_CLUSTER_HOST", "--announce=" },
                 { "EIR_PASSWORD", "--option=requirepass=" },
                 { "EIR_CLUSTER_PASSWORD", "--option=requirepass=" } };
    for (size_t i = 0; i < COUNT_OF(rows); i++)
        if (variable(rows[i].name) != NULL)
            words_adopt(argv, word_format("%s%s", rows[i].option, variable(rows[i].name)));

    const char *proxy = variable("EIR_CLUSTER_PROXY");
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
    const char *at = variable("VALKEY_EXTRA_FLAGS");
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

static bool add_password(struct word_list *argv)
{
    if (variable("EIR_PASSWORD") == NULL) return true;
    struct buffer text = { 0 }, path = { 0 };
    server_option_print_password(bytes_text(variable("EIR_PASSWORD")), &text);
    enum err err = program_hand_over(buffer_bytes(&text), &path);
    if (err) {
        (void)fprintf(stderr, "eir-cli: cannot pass the password on: %s\n", err_text(err));
    } else {
        words_add(argv, "--include", (char *)NULL);
        words_adopt(argv, bytes_copy_text(buffer_bytes(&path)));
    }
    buffer_fini(&path);
    buffer_fini(&text);
    return !err;
}

static bool is_question(const char *word)
{
    return strcmp(word, "--version") == 0 || strcmp(word, "-v") == 0 ||
           strcmp(word, "--help") == 0 || strcmp(word, "-h") == 0;
}

/* The entry point's own options stand between the configuration file and the container's options.
 * So they override the file, and those options override them. */
static bool list_server(const char *server, char **words, struct word_list *argv)
{
    if (variable("EIR_CLUSTER_PASSWORD") != NULL)
        (void)fputs("eir-cli: EIR_CLUSTER_PASSWORD is ignored without EIR_CLUSTER=yes\n", stderr);
    words_add(argv, server, (char *)NULL);
    bool asks = words[0] != NULL && is_question(words[0]);
    /* Protected mode is turned off, since a container's clients are never local. That is left to a
     * configuration file, if there is one. */
    if (asks || (words[0] != NULL && strncmp(words[0], "--", 2) != 0))
        words_add(argv, *words++, (char *)NULL);
    else
        words_add(argv, "--protected-mode", "no", (char *)NULL);
    if (!asks && !add_password(argv)) return false;
    for (; *words != NULL; words++) words_add(argv, *words, (char *)NULL);
    return true;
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
        is_good = *is_cluster
                      ? list_cluster(program, words + has_server, true, argv)
                      : list_server(has_server ? words[0] : "eir-server", words + has_server, argv);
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
