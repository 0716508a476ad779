/* --replica: prints the commands that a primary sends to its replicas, one per line, as CSV. It
 * requests an empty initial snapshot. */
#include "tools/cli/modes.h"

#include "os/channel.h"
#include "resp/reply.h"
#include "tools/client/format.h"
#include "tools/client/transfer.h"
#include <stdio.h>

#define ACK_MS 1000

static bool skip_snapshot(struct cli_transfer *transfer)
{
    if (transfer->has_mark)
        fprintf(
            stderr,
            "Full resync with primary, discarding bytes of bulk transfer until EOF marker...\n");
    else
        fprintf(stderr, "Full resync with primary, discarding %llu bytes of bulk transfer...\n",
                (unsigned long long)transfer->size);
    struct bytes piece;
    enum err err = ERR_NONE;
    while (!err && !transfer->is_over) err = cli_transfer_next(transfer, &piece);
    /* One more call releases the last piece of the snapshot. */
    if (!err) err = cli_transfer_next(transfer, &piece);
    if (err) {
        fprintf(stderr, "Error reading RDB payload while Full resyncing: %s\n",
                cli_link_reason(transfer->link, err));
        return false;
    }
    if (transfer->has_mark)
        fprintf(stderr, "Full resync done after %llu bytes. Logging commands from primary.\n",
                (unsigned long long)transfer->passed);
    else
        fprintf(stderr, "Full resync done. Logging commands from primary.\n");
    return true;
}

/* After a diskless sync, the primary sends commands only once the replica has acknowledged. It
 * ignores acknowledgements until it has seen the transfer end, so they are repeated until data
 * arrive. */
static enum err acknowledge(struct cli_link *link)
{
    struct connect_ready ready = { 0 };
    struct buffer request = { 0 };
    resp_write_words(&request, "REPLCONF", "ACK", "0", (char *)NULL);
    fprintf(stderr, "sending REPLCONF ACK 0\n");
    enum err err = ERR_NONE;
    while (!err && !ready.can_read) {
        err = channel_send(&link->channel, buffer_bytes(&request));
        if (!err) err = channel_wait(&link->channel, false, ACK_MS, &ready);
    }
    buffer_fini(&request);
    return err;
}

static enum err print_commands(struct cli_link *link)
{
    struct cli_options as_csv = *link->options;
    if (!cli_options_wants_json(&as_csv)) as_csv.format = CLI_FORMAT_CSV;
    for (;;) {
        struct resp_value *value;
        enum err err = cli_link_read(link, &value);
        if (err) return err;
        struct buffer line = { 0 };
        cli_format_reply(&as_csv, value, &line);
        fwrite(line.data, 1, line.size, stdout);
        fflush(stdout);
        buffer_fini(&line);
        resp_value_destroy(value);
    }
}

int cli_replica(struct cli_link *link)
{
    struct cli_transfer transfer = { 0 };
    if (cli_link_open(link)) return 1;
    enum err err = cli_transfer_replconf(link, "capa", "eof");
    if (!err || err == ERR_UNSUPPORTED) err = cli_transfer_replconf(link, "rdb-filter-only", "");
    /* A server that lacks the snapshot filter is accepted; it then sends the full snapshot. */
    if (err == ERR_UNSUPPORTED) err = ERR_NONE;
    bool is_good = !err && cli_transfer_start(&transfer, link) && skip_snapshot(&transfer);
    if (is_good) {
        bool has_begun = transfer.waiting.size > 0;
        resp_reader_feed(link->reader, buffer_bytes(&transfer.waiting));
        if (transfer.has_mark && !has_begun) err = acknowledge(link);
        if (!err) err = print_commands(link);
    }
    cli_transfer_end(&transfer);
    if (err) fprintf(stderr, "Error: %s\n", cli_link_reason(link, err));
    return 1; /* this mode ends only by a lost connection or Ctrl-C */
}
