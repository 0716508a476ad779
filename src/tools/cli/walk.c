/* The SCAN loop, and pipelined requests about the keys that it returns. */
#include "tools/cli/walk.h"

#include "base/memory.h"
#include "os/channel.h"
#include "os/terminal.h"
#include "resp/reply.h"
#include <stdio.h>

/* Maximum number of pipelined requests. Their replies are short and always fit into the socket
 * buffers, so neither side blocks waiting for the other to read. */
#define ASK_MAX 256

/* In modes that inspect keys, -i pauses after this many SCAN calls. */
#define STEPS_BETWEEN_PAUSES 100

static bool fail(struct cli_walk *walk, const char *what, enum err err)
{
    /* Ctrl-C while waiting for the server is not a failure: the keys seen so far get a summary. */
    if (terminal_is_interrupted()) return false;
    fprintf(stderr, "%s: %s\n", what, cli_link_reason(walk->link, err));
    walk->has_failed = true;
    return false;
}

static bool read_total(struct cli_walk *walk)
{
    struct bytes dbsize = BYTES("DBSIZE");
    struct resp_value *value;
    enum err err = cli_link_ask(walk->link, 1, &dbsize, &value);
    if (err) return fail(walk, "Couldn't determine DBSIZE", err);
    bool is_known = value->type == RESP_INTEGER && value->integer >= 0;
    if (is_known)
        walk->total = (uint64_t)value->integer;
    else
        fprintf(stderr, "Couldn't determine DBSIZE: %s\n",
                value->type == RESP_ERROR ? value->text.data : "unexpected reply to DBSIZE");
    resp_value_destroy(value);
    return is_known;
}

/* Sends READONLY, without which a cluster replica does not serve its keys. The reply is ignored,
 * because other kinds of server may reject the command. */
static bool read_from_replicas(struct cli_walk *walk)
{
    struct bytes readonly = BYTES("READONLY");
    struct resp_value *value;
    enum err err = cli_link_ask(walk->link, 1, &readonly, &value);
    if (err) return fail(walk, "READONLY", err);
    resp_value_destroy(value);
    return true;
}

bool cli_walk_start(struct cli_walk *walk, struct cli_link *link, bool wants_total)
{
    *walk = (struct cli_walk){ .link = link };
    buffer_append_text(&walk->cursor, "0");
    if (cli_link_open(link)) return false;
    terminal_catch_interrupt();
    if (!wants_total) return true;
    return read_from_replicas(walk) && read_total(walk);
}

void cli_walk_end(struct cli_walk *walk)
{
    resp_value_destroy(walk->page);
    buffer_fini(&walk->cursor);
}

static void forget_page(struct cli_walk *walk)
{
    if (walk->keys != NULL) walk->seen += walk->keys->count;
    resp_value_destroy(walk->page);
    walk->page = NULL;
    walk->keys = NULL;
}

/* A reply to SCAN is [cursor, [key ...]]. */
static bool take_page(struct cli_walk *walk)
{
    const struct resp_value *page = walk->page;
    if (page->count != 2 || !resp_value_is_aggregate(&page->items[1])) {
        fprintf(stderr, "SCAN error: %s\n",
                page->type == RESP_ERROR ? page->text.data : "unexpected reply to SCAN");
        walk->has_failed = true;
        return false;
    }
    walk->keys = &page->items[1];
    buffer_clear(&walk->cursor);
    buffer_append(&walk->cursor, page->items[0].text);
    walk->is_over = bytes_equal(page->items[0].text, BYTES("0"));
    ++walk->steps;
    return true;
}

bool cli_walk_next(struct cli_walk *walk)
{
    const struct cli_options *options = walk->link->options;
    forget_page(walk);
    if (walk->is_over || walk->has_failed) return false;
    bool is_listing = options->mode == CLI_MODE_SCAN;
    if (walk->steps > 0 && options->interval_us > 0 &&
        (is_listing || walk->steps % STEPS_BETWEEN_PAUSES == 0))
        terminal_pause(options->interval_us);
    if (terminal_is_interrupted()) return false;

    struct bytes argv[6] = { BYTES("SCAN"), buffer_bytes(&walk->cursor) };
    size_t argc = 2;
    if (options->has_pattern) {
        argv[argc++] = BYTES("MATCH");
        argv[argc++] = buffer_bytes(&options->pattern);
    }
    if (options->count != NULL) {
        argv[argc++] = BYTES("COUNT");
        argv[argc++] = bytes_text(options->count);
    }
    enum err err = cli_link_ask(walk->link, argc, argv, &walk->page);
    if (err) return fail(walk, "SCAN error", err);
    return take_page(walk);
}

double cli_walk_percent(const struct cli_walk *walk)
{
    if (walk->total == 0) return 0;
    return MIN(100.0, 100.0 * (double)walk->seen / (double)walk->total);
}

/* --- Requests about keys --- */

/* Reads the replies for the keys whose indexes are in `asked`. */
static bool read_answers(struct cli_walk *walk, const size_t *asked, size_t count,
                         cli_walk_answer *answer, void *context)
{
    for (size_t i = 0; i < count; ++i) {
        struct resp_value *value;
        enum err err = cli_link_read_reply(walk->link, &value);
        if (err) return fail(walk, "Error", err);
        bool goes_on = answer(context, asked[i], value);
        resp_value_destroy(value);
        if (!goes_on) walk->has_failed = true;
        if (!goes_on) return false;
    }
    return true;
}

bool cli_walk_ask(struct cli_walk *walk, cli_walk_question *question, cli_walk_answer *answer,
                  void *context)
{
    struct buffer requests = { 0 };
    size_t asked[ASK_MAX];
    bool is_good = true;
    for (size_t next = 0; is_good && next < walk->keys->count;) {
        size_t count = 0;
        buffer_clear(&requests);
        for (; next < walk->keys->count && count < ASK_MAX; ++next) {
            struct bytes argv[CLI_WALK_WORDS];
            size_t argc = question(context, next, argv);
            if (argc == 0) continue;
            resp_write_command(&requests, argc, argv);
            asked[count++] = next;
        }
        enum err err = channel_send(&walk->link->channel, buffer_bytes(&requests));
        is_good =
            err ? fail(walk, "Error", err) : read_answers(walk, asked, count, answer, context);
    }
    buffer_fini(&requests);
    return is_good;
}
