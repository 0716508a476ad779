/* --rdb and --functions-rdb: downloading a snapshot with the replication protocol. */
#include "tools/cli/modes.h"

#include "base/number.h"
#include "os/disk.h"
#include "os/terminal.h"
#include "tools/client/sync_file.h"
#include "tools/client/transfer.h"
#include <stdio.h>

static void print_start(const char *path, const struct sync_file *state)
{
    if (state->size == 0)
        fprintf(stderr,
                "SYNC sent to primary, writing bytes of bulk transfer until EOF marker to '%s'\n",
                path);
    else
        fprintf(stderr, "SYNC sent to primary, writing %llu bytes to '%s'\n",
                (unsigned long long)state->size, path);
}

/* Updates one progress line in place. */
static void show_progress(const struct sync_file *state)
{
    char received[NUMBER_TEXT_MAX];
    char size[NUMBER_TEXT_MAX];
    number_print_human(state->received, received);
    number_print_human(state->size, size);
    if (state->size == 0)
        fprintf(stderr, "\r\x1b[K%s", received);
    else
        fprintf(stderr, "\r\x1b[K%s of %s", received, size);
}

static void on_progress(const char *path, const struct sync_file *state)
{
    bool is_terminal = terminal_is_attached(TERMINAL_ERROR);
    if (!state->is_over) {
        if (state->received == 0) print_start(path, state);
        if (state->received > 0 && is_terminal) show_progress(state);
        return;
    }
    if (is_terminal) fprintf(stderr, "\r\x1b[K");
    if (state->size > 0)
        fprintf(stderr, "Transfer finished with success.\n");
    else
        fprintf(stderr, "Transfer finished with success after %llu bytes\n",
                (unsigned long long)state->received);
}

/* Older servers reject the REPLCONF options and send commands after the snapshot. That is harmless,
 * because the snapshot's end is detected. */
static enum err request_all(struct cli_link *link)
{
    enum err err = cli_transfer_replconf(link, "capa", "eof");
    if (!err || err == ERR_UNSUPPORTED) err = cli_transfer_replconf(link, "rdb-only", "1");
    return err == ERR_UNSUPPORTED ? ERR_NONE : err;
}

/* A server that rejects the filter for functions is an error: the file would contain keys too. */
static enum err request_functions(struct cli_link *link)
{
    enum err err = request_all(link);
    if (!err) err = cli_transfer_replconf(link, "rdb-filter-only", "functions");
    if (err == ERR_UNSUPPORTED)
        fprintf(stderr, "Failed requesting functions only RDB from server, aborting\n");
    return err;
}

int cli_rdb(struct cli_link *link)
{
    const struct cli_options *options = link->options;
    if (cli_link_open(link)) return 1;
    struct disk *disk = os_disk_create();
    bool is_whole = options->mode == CLI_MODE_RDB;
    enum err err = sync_file_fetch(link, disk, options->path,
                                   is_whole ? request_all : request_functions, on_progress);
    os_disk_destroy(disk);
    return err ? 1 : 0;
}
