/* Fuzzes the tools' input: a URI, a time, lines of text, INFO, and the input of --pipe, whose
 * result must not depend on how it is split. */
#include "base/ensure.h"
#include "base/text.h"
#include "tools/cli/requests.h"
#include "tools/common/info_reply.h"
#include "tools/common/since.h"
#include "tools/common/uri.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Returns false if the input is not RESP. */
static bool pass_through(struct bytes input, size_t piece_size, struct buffer *into)
{
    struct resp_value done = { .type = RESP_SIMPLE, .text = BYTES("OK") };
    struct cli_requests requests;
    cli_requests_init(&requests);
    for (size_t at = 0; at < input.size; at += piece_size) {
        buffer_append(&requests.input, bytes_of(input.data + at, MIN(piece_size, input.size - at)));
        do {
            cli_requests_take(&requests, into);
        } while (requests.barrier != CLI_BARRIER_NONE &&
                 cli_requests_pass_barrier(&requests, &done));
    }
    bool is_broken = requests.is_broken;
    cli_requests_fini(&requests);
    return !is_broken;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct bytes input = bytes_of(data, size);
    struct uri uri;
    if (uri_read(&uri, input) == NULL) ensure(uri.port <= UINT16_MAX && uri.database <= INT32_MAX);
    uri_fini(&uri);
    struct since since;
    if (since_read(input, 1800000000000, &since))
        ensure(since.wall_ms > -86400000 && since.wall_ms < (time_ms)1 << 48);

    struct bytes password, again;
    if (text_find_password(input, &password) == NULL) {
        ensure(password.size > 0 && bytes_index_of(password, '\n') < 0);
        if (text_find_password(password, &again) == NULL) ensure(bytes_equal(password, again));
    }

    struct bytes rest = input;
    for (struct bytes line; text_next_line(&rest, &line);)
        ensure(text_character_size(text_skip_bom(line)) <= line.size);
    rest = input;
    for (struct bytes name, value; info_reply_next(&rest, &name, &value);)
        ensure(name.size > 0 && name.size + value.size < size);

    struct buffer whole = { 0 };
    struct buffer pieces = { 0 };
    if (pass_through(input, size, &whole) && pass_through(input, 1, &pieces))
        ensure(bytes_equal(buffer_bytes(&whole), buffer_bytes(&pieces)));
    ensure(whole.size <= size);
    buffer_fini(&whole);
    buffer_fini(&pieces);
    return 0;
}
