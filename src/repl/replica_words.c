/* A replica's texts: how it describes itself in the replication handshake, and the names of its
 * states. */
#include "repl/replica_words.h"

#include "base/ensure.h"
#include "base/number.h"
#include "base/release.h"
#include "repl/internal.h"
#include "resp/reply.h"

#include <inttypes.h>
#include <stdio.h>

const char *replica_state_text(enum replica_state state)
{
    static const char *const texts[] = {
        [REPLICA_IDLE] = "none",
        [REPLICA_WAITING] = "connect",
        [REPLICA_CONNECTING] = "connecting",
        [REPLICA_HANDSHAKE] = "handshake",
        [REPLICA_SYNC] = "handshake",
        [REPLICA_TRANSFER] = "sync",
        [REPLICA_CONNECTED] = "connected",
    };
    ensure(state < COUNT_OF(texts));
    return texts[state];
}

void replica_write_capabilities(const struct replica_options *options, struct output *output)
{
    char standalone[sizeof(CAPABILITY_STANDALONE) + NUMBER_TEXT_MAX];
    (void)snprintf(standalone, sizeof(standalone), CAPABILITY_STANDALONE "%d",
                   options->database_count);
    char process[sizeof(CAPABILITY_PROCESS) + NUMBER_TEXT_MAX];
    (void)snprintf(process, sizeof(process), CAPABILITY_PROCESS "%" PRIu64, options->incarnation);
    char release[sizeof(CAPABILITY_RELEASE) + NUMBER_TEXT_MAX];
    (void)snprintf(release, sizeof(release), CAPABILITY_RELEASE "%d", RELEASE);
    /* Only for 0.6: it asks for each of the six words that follow `release`. */
    const char *names[] = { "eof",
                            "psync2",
                            release,
                            CAPABILITY_REDIS,
                            CAPABILITY_REDIS_8_10,
                            "eir-json",
                            "eir-bloom",
                            "eir-back-lengths",
                            options->node_id[0] != '\0' ? CAPABILITY_FUNCTIONS : NULL,
                            options->hides_cluster ? standalone : NULL,
                            options->incarnation != 0 ? process : NULL,
                            options->is_link_safe ? "skip-rdb-checksum" : NULL,
                            options->wants_packed ? "lz4" : NULL,
                            options->takes_heartbeats ? PAIR_HEARTBEAT_WORD : NULL,
                            options->is_standby ? CAPABILITY_STANDBY : NULL,
                            options->is_slotless ? CAPABILITY_NO_SLOTS : NULL };
    struct bytes words[1 + 2 * COUNT_OF(names)] = { BYTES("REPLCONF") };
    size_t count = 1;
    for (size_t i = 0; i < COUNT_OF(names); i++) {
        if (names[i] == NULL) continue;
        words[count++] = BYTES("capa");
        words[count++] = bytes_text(names[i]);
    }
    resp_output_command(output, count, words);
}

/* The pinned databases are sent as a REPLCONF option and not as a capability, so that the answer
 * tells whether the primary supports them. */
void replica_write_pinned(const struct replica_options *options, struct output *output)
{
    struct buffer text = { 0 };
    database_set_print(&options->pinned, &text);
    struct bytes words[] = { BYTES("REPLCONF"), BYTES("eir-pinned"), buffer_bytes(&text) };
    resp_output_command(output, COUNT_OF(words), words);
    buffer_fini(&text);
}
