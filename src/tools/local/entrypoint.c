/* The entry point of the slim container image. The entry script of the other image calls it to
 * start the test cluster.
 *
 * Environment variables can select the test cluster too, because many CI systems pass no arguments
 * to a service. Their names avoid the endings of the variables that Kubernetes and Docker's links
 * set for a service called eir or eir-cluster, such as EIR_CLUSTER_PORT. */
#include "tools/local/entrypoint.h"

#include "base/memory.h"
#include "base/number.h"
#include "os/program.h"
#include "tools/local/words.h"
#include <stdio.h>
#include <stdlib.h>

#define STATUS_NOT_RUN 127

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
 * clients to 127.0.0.1, where the host has those ports, unless `announce` says otherwise.
 * docker-healthcheck.sh knows the cluster by the beginning of this command. */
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

static void list_server(const char *server, char **words, struct word_list *argv)
{
    if (variable("EIR_CLUSTER_PASSWORD") != NULL)
        (void)fputs("eir-cli: EIR_CLUSTER_PASSWORD is ignored without EIR_CLUSTER=yes\n", stderr);
    words_add(argv, server, (char *)NULL);
    /* Protected mode is turned off, since a container's clients are never local. The option is left
     * out with a configuration file, which it would override, and with --version or --help, which
     * must come first. */
    const char *first = words[0] != NULL ? words[0] : "--";
    if (strncmp(first, "--", 2) == 0 && strcmp(first, "--version") != 0 &&
        strcmp(first, "--help") != 0)
        words_add(argv, "--protected-mode", "no", (char *)NULL);
    for (; *words != NULL; words++) words_add(argv, *words, (char *)NULL);
}

static bool list_command(const char *program, char **words, struct word_list *argv)
{
    bool wants_cluster, is_good = true;
    bool has_server = words[0] != NULL && names_server(words[0]);
    if (words[0] != NULL && strcmp(words[0], "cluster") == 0) {
        is_good = list_cluster(program, words + 1, false, argv);
    } else if (words[0] == NULL || has_server || words[0][0] == '-' || is_file(words[0])) {
        if (!read_switch("EIR_CLUSTER", &wants_cluster)) return false;
        if (wants_cluster)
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

int entrypoint_run(const char *program, char **words)
{
    struct word_list argv = { 0 };
    int status = 1;
    if (list_command(program, words, &argv)) {
        enum err err = program_become(argv.items);
        (void)fprintf(stderr, "eir-cli: cannot run %s: %s\n", argv.items[0], err_text(err));
        status = STATUS_NOT_RUN;
    }
    words_fini(&argv);
    return status;
}
