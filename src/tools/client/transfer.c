/* The client side of SYNC: a header line, the snapshot, and then the replication stream. */
#include "tools/client/transfer.h"

#include "base/ensure.h"
#include "base/number.h"
#include "os/channel.h"
#include <stdio.h>

#define READ_SIZE  (256 * KIB)
#define HEADER_MAX 1024

enum err cli_transfer_replconf(struct cli_link *link, const char *option, const char *value)
{
    struct bytes argv[] = { BYTES("REPLCONF"), bytes_text(option), bytes_text(value) };
    struct resp_value *reply;
    fprintf(stderr, "sending REPLCONF %s %s\n", option, value);
    enum err err = cli_link_ask(link, 3, argv, &reply);
    if (err) return err;
    bool is_refused = reply->type == RESP_ERROR;
    if (is_refused) fprintf(stderr, "REPLCONF %s error: %s\n", option, reply->text.data);
    resp_value_destroy(reply);
    return is_refused ? ERR_UNSUPPORTED : ERR_NONE;
}

static enum err receive(struct cli_transfer *transfer)
{
    size_t got;
    char *room = buffer_reserve(&transfer->waiting, READ_SIZE);
    enum err err = channel_receive(&transfer->link->channel, room, READ_SIZE, &got);
    if (!err) transfer->waiting.size += got;
    return err;
}

/* The header is "$1234", or "$EOF:" and a 40-byte marker. Servers use the marker for diskless
 * transfers, to clients that announced "capa eof". */
static bool read_header(struct cli_transfer *transfer, struct bytes line)
{
    struct bytes mark = BYTES("$EOF:");
    if (line.size > 0 && line.data[line.size - 1] == '\r') --line.size;
    if (bytes_starts_with(line, mark) && line.size == mark.size + TRANSFER_MARK_SIZE) {
        transfer->has_mark = true;
        memcpy(transfer->mark, line.data + mark.size, TRANSFER_MARK_SIZE);
        return true;
    }
    /* Reject a size of 0, because even the snapshot of an empty keyspace has some bytes. */
    if (line.size > 1 && line.data[0] == '$' &&
        number_parse_unsigned(bytes_from(line, 1), &transfer->size) && transfer->size > 0)
        return true;
    struct buffer text = { 0 };
    buffer_append_quoted(&text, line);
    fprintf(stderr, "SYNC with primary failed: %.*s\n", (int)text.size - 2, text.data + 1);
    buffer_fini(&text);
    return false;
}

bool cli_transfer_start(struct cli_transfer *transfer, struct cli_link *link)
{
    *transfer = (struct cli_transfer){ .link = link };
    struct bytes sync = BYTES("SYNC");
    enum err err = cli_link_send(link, 1, &sync);
    while (!err) {
        struct bytes waiting = buffer_bytes(&transfer->waiting);
        ptrdiff_t end = bytes_index_of(waiting, '\n');
        if (end == 0) { /* empty lines are keepalives while the primary prepares */
            buffer_consume(&transfer->waiting, 1);
        } else if (end > 0) {
            ensure((size_t)end < waiting.size);
            bool is_right = read_header(transfer, bytes_of(waiting.data, (size_t)end));
            buffer_consume(&transfer->waiting, (size_t)end + 1);
            return is_right;
        } else {
            err = waiting.size > HEADER_MAX ? ERR_MALFORMED : receive(transfer);
        }
    }
    fprintf(stderr, "SYNC with primary failed: %s\n", cli_link_reason(link, err));
    return false;
}

void cli_transfer_end(struct cli_transfer *transfer)
{
    buffer_fini(&transfer->waiting);
}

/* Returns the position of the end marker or, if it is not found, the first position at which it
 * could still begin. */
static size_t find_mark(const struct cli_transfer *transfer, bool *is_found)
{
    struct bytes waiting = buffer_bytes(&transfer->waiting);
    struct bytes mark = bytes_of(transfer->mark, TRANSFER_MARK_SIZE);
    size_t at = 0;
    *is_found = false;
    while (at + mark.size <= waiting.size) {
        ptrdiff_t next = bytes_index_of(bytes_from(waiting, at), mark.data[0]);
        if (next < 0) return waiting.size;
        at += (size_t)next;
        *is_found = bytes_starts_with(bytes_from(waiting, at), mark);
        if (*is_found) return at;
        if (at + mark.size > waiting.size) break;
        ++at;
    }
    return MIN(at, waiting.size);
}

enum err cli_transfer_next(struct cli_transfer *transfer, struct bytes *piece)
{
    struct buffer *waiting = &transfer->waiting;
    *piece = BYTES_EMPTY;
    buffer_consume(waiting, transfer->handed);
    transfer->handed = 0;
    while (!transfer->is_over) {
        size_t count;
        if (transfer->has_mark) {
            count = find_mark(transfer, &transfer->is_over);
        } else {
            count = (size_t)MIN((uint64_t)waiting->size, transfer->size - transfer->passed);
            transfer->is_over = transfer->passed + count == transfer->size;
        }
        if (count > 0 || transfer->is_over) {
            *piece = bytes_of(waiting->data, count);
            transfer->passed += count;
            transfer->handed = count;
            if (transfer->is_over && transfer->has_mark) transfer->handed += TRANSFER_MARK_SIZE;
            return ERR_NONE;
        }
        enum err err = receive(transfer);
        if (err) return err;
    }
    return ERR_NONE;
}
