/* Pub/Sub in eir-cli: printing messages as they arrive, between the user's commands.
 *
 * Every (un)subscribe reply includes the number of remaining subscriptions. Channels and patterns
 * share that number, so each count is derived by subtracting the other. The counts are needed
 * because UNSUBSCRIBE without arguments gets one reply per channel, and those replies must be told
 * apart from later ones. */
#include "tools/cli/listen.h"

#include "os/channel.h"
#include "os/terminal.h"
#include "tools/client/format.h"
#include <stdio.h>

enum what {
    CHANNELS,
    PATTERNS,
    SHARD_CHANNELS,
};

static const struct {
    const char *name;
    enum what what;
    bool is_end;
} commands[] = {
    { "subscribe", CHANNELS, false },        { "unsubscribe", CHANNELS, true },
    { "psubscribe", PATTERNS, false },       { "punsubscribe", PATTERNS, true },
    { "ssubscribe", SHARD_CHANNELS, false }, { "sunsubscribe", SHARD_CHANNELS, true },
};

bool cli_listen_is_wanted(struct bytes name)
{
    for (size_t i = 0; i < COUNT_OF(commands); ++i)
        if (bytes_is_word(name, commands[i].name)) return true;
    return false;
}

bool cli_listen_is_subscribed(const struct cli_link *link)
{
    return link->subscribed[CHANNELS] + link->subscribed[PATTERNS] +
               link->subscribed[SHARD_CHANNELS] >
           0;
}

bool cli_listen_note(struct cli_link *link, const struct resp_value *value)
{
    if (!resp_value_is_aggregate(value) || value->count != 3) return false;
    if (value->items[2].type != RESP_INTEGER || value->items[2].integer < 0) return false;
    uint64_t count = (uint64_t)value->items[2].integer;
    for (size_t i = 0; i < COUNT_OF(commands); ++i) {
        if (!bytes_equal(value->items[0].text, bytes_text(commands[i].name))) continue;
        enum what what = commands[i].what;
        uint64_t others = what == SHARD_CHANNELS ? 0 : link->subscribed[1 - what];
        link->subscribed[what] = count > others ? count - others : 0;
        return true;
    }
    return false;
}

uint64_t cli_listen_answer_count(const struct cli_link *link, size_t argc, const struct bytes *argv)
{
    if (argc > 1) return argc - 1;
    for (size_t i = 0; i < COUNT_OF(commands); ++i)
        if (commands[i].is_end && bytes_is_word(argv[0], commands[i].name))
            return MAX(link->subscribed[commands[i].what], 1);
    return 1;
}

bool cli_listen_is_message(const struct cli_link *link, const struct resp_value *value)
{
    if (link->protocol == 3 || !cli_listen_is_subscribed(link) || value->count < 3) return false;
    struct bytes kind = value->items[0].text;
    return bytes_equal(kind, BYTES("message")) || bytes_equal(kind, BYTES("pmessage")) ||
           bytes_equal(kind, BYTES("smessage"));
}

/* --- Between commands --- */

/* Prints everything received so far, including what arrived with the last reply. Does not block. */
static enum err print_received(struct cli_link *link)
{
    char piece[4096];
    size_t got = 0;
    struct connect_ready news;
    enum err err = channel_wait(&link->channel, false, 0, &news);
    if (!err && news.can_read) err = channel_receive(&link->channel, piece, sizeof(piece), &got);
    if (!err) resp_reader_feed(link->reader, bytes_of(piece, got));
    for (;;) {
        struct resp_value *value;
        enum resp_result result = cli_link_take(link, &value);
        if (result == RESP_BROKEN) return ERR_MALFORMED;
        if (result == RESP_MORE) return err;
        cli_listen_note(link, value);
        cli_format_print(link->options, value);
        resp_value_destroy(value);
    }
}

static enum err print_until_input(struct cli_link *link, bool shows_waiting)
{
    struct terminal_ready ready = { 0 };
    enum err err = print_received(link);
    while (!err && !ready.has_typed && !terminal_is_interrupted() &&
           cli_listen_is_subscribed(link)) {
        if (shows_waiting)
            printf("Reading messages... (press Ctrl-C to quit or any key to type command)\r");
        fflush(stdout);
        if (link->channel.plain.size == 0) err = terminal_wait(link->channel.fd, &ready);
        if (shows_waiting) printf("\x1b[K");
        fflush(stdout);
        if (!err) err = print_received(link);
    }
    return err;
}

static void print_lost(struct cli_link *link, enum err err)
{
    fprintf(stderr, "Error: %s\n", cli_link_reason(link, err));
    link->has_lost_command = true;
    cli_link_close(link);
}

void cli_listen_until_input(struct cli_link *link)
{
    enum err err = print_until_input(link, false);
    if (err) print_lost(link, err);
}

void cli_listen_until_key(struct cli_link *link)
{
    terminal_catch_interrupt();
    enum err err = print_until_input(link, true);
    bool is_interrupted = terminal_is_interrupted();
    terminal_release_interrupt();
    if (is_interrupted) {
        printf("Closing current connection. Ready to reconnect to Valkey server...\n");
        if (cli_link_open(link)) return; /* on failure, cli_link_open has printed the error */
    } else if (err) {
        print_lost(link, err);
    }
}
