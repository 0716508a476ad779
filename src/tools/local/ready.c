/* The health check of a container.
 *
 * It asks /ready on a socket that the server opens for this purpose (os/environment.h), because it
 * cannot know the server's ports, password and certificates. */
#include "tools/local/ready.h"

#include "os/connect.h"
#include "os/directory.h"
#include "os/environment.h"
#include "os/socket.h"
#include "tools/local/options.h"
#include <stdio.h>
#include <string.h>

/* The server answers on a thread of its own, so only a frozen process takes this long. */
#define TIMEOUT_MS 4000
#define ANSWER_MAX (4 * KIB)

/* Reads the whole answer, which ends with the connection, as a text. */
static enum err ask(int fd, char answer[ANSWER_MAX])
{
    size_t size = 0;
    enum err err = connect_send(fd, BYTES("GET /ready HTTP/1.0\r\n\r\n"), TIMEOUT_MS);
    while (!err && size < ANSWER_MAX - 1) {
        size_t got = 0;
        err = connect_receive(fd, answer + size, ANSWER_MAX - 1 - size, TIMEOUT_MS, &got);
        if (!err) size += got;
    }
    answer[size] = '\0';
    return err == ERR_CLOSED ? ERR_NONE : err;
}

static int check_server(int fd)
{
    char answer[ANSWER_MAX];
    const char *head_end = ask(fd, answer) ? NULL : strstr(answer, "\r\n\r\n");
    connect_close(fd);
    if (head_end == NULL) {
        (void)puts("not ready: the server does not answer");
        return 1;
    }
    (void)fputs(head_end + strlen("\r\n\r\n"), stdout);
    return bytes_starts_with(bytes_text(answer), BYTES("HTTP/1.1 200 ")) ? 0 : 1;
}

static int check_cluster(const char *program, int (*run_cli)(int argc, char **argv))
{
    struct word_list argv = { 0 };
    words_add(&argv, program, "--cluster", "local", "status", "--check", (char *)NULL);
    int status = run_cli((int)argv.count, argv.items);
    words_fini(&argv);
    return status == 0 ? 0 : 1;
}

int ready_run(const char *program, int (*run_cli)(int argc, char **argv))
{
    struct socket_address address;
    (void)environment_ready_socket(&address);
    int fd;
    if (!socket_connect_begin(&address, NULL, &fd)) return check_server(fd);
    if (directory_is_real(LOCAL_DIRECTORY)) return check_cluster(program, run_cli);
    (void)puts("not ready: no server runs in this container");
    return 1;
}
