/* Fuzzes the parsers of the saved consensus state, of consensus messages and of the metadata. Input
 * that parses must encode to the same bytes again, and the consensus core must survive any sequence
 * of well-formed messages. The checksums are added here, because a mutation would hardly ever get
 * past them. */
#include "base/crc32c.h"
#include "cluster/consensus/consensus.h"
#include "cluster/consensus/metadata.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct buffer with_checksum(struct bytes input)
{
    struct buffer bytes = { 0 };
    buffer_append(&bytes, input);
    put_number(&bytes, crc32c(0, input), 4);
    return bytes;
}

static void ensure_same(struct buffer *again, struct bytes input)
{
    ensure(bytes_equal(buffer_bytes(again), input));
    buffer_fini(again);
}

static void check_metadata(struct bytes input)
{
    struct metadata *metadata;
    if (metadata_read(input, &metadata)) return;
    struct buffer again = { 0 };
    metadata_write(metadata, &again);
    ensure_same(&again, input);
    metadata_destroy(metadata);
}

/* Gives the consensus core an event. Completes each save that the core asks for at once, and
 * proposes a value if the core has become the leader. */
static void step(struct consensus *core, struct consensus_event event)
{
    for (bool is_saving = true; is_saving; event.type = CONSENSUS_SAVED) {
        struct consensus_effects effects = { 0 };
        consensus_step(core, &event, &effects);
        if (consensus_view(core).must_propose)
            (void)!consensus_propose(core, BYTES("x"), NULL, event.now_ms, &effects);
        is_saving = false;
        for (size_t i = 0; i < effects.count; i++) {
            struct buffer bytes = { 0 };
            is_saving |= effects.items[i].type == CONSENSUS_SAVE;
            if (effects.items[i].type == CONSENSUS_SEND)
                consensus_message_write(&effects.items[i].message, &bytes);
            buffer_fini(&bytes);
        }
        consensus_effects_fini(&effects);
    }
}

static void check_message(struct consensus *core, struct bytes input, time_ms now_ms)
{
    struct buffer bytes = with_checksum(input);
    struct consensus_message message;
    if (!consensus_message_read(buffer_bytes(&bytes), &message)) {
        struct buffer again = { 0 };
        consensus_message_write(&message, &again);
        ensure_same(&again, buffer_bytes(&bytes));
        step(core, (struct consensus_event){ CONSENSUS_RECEIVED, now_ms, &message, NULL, 0 });
        consensus_message_fini(&message);
    }
    buffer_fini(&bytes);
}

/* Reads the fuzzer's input as a saved consensus state, followed by messages for a consensus core
 * that starts from that state. Each part is preceded by its length in two bytes. */
static void check_core(struct bytes input)
{
    struct cursor cursor = { .left = input };
    struct consensus *core = NULL;
    for (time_ms now_ms = 1; cursor.left.size > 0; now_ms += 50) {
        size_t size = take_number(&cursor, 2);
        const char *part = take(&cursor, size);
        if (part == NULL) break;
        if (core != NULL) {
            step(core, (struct consensus_event){ .type = CONSENSUS_TIMEOUT, .now_ms = now_ms });
            check_message(core, bytes_of(part, size), now_ms);
            continue;
        }
        struct buffer file = with_checksum(bytes_of(part, size)), again = { 0 };
        struct consensus_store store;
        if (!consensus_store_read(buffer_bytes(&file), &store)) {
            consensus_store_write(&store, &again);
            ensure_same(&again, buffer_bytes(&file));
            core = consensus_create(&(struct consensus_options){ .seed = 1 }, &store, now_ms);
        }
        buffer_fini(&file);
    }
    if (core != NULL) consensus_destroy(core);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    check_metadata(bytes_of(data, size));
    check_core(bytes_of(data, size));
    return 0;
}
