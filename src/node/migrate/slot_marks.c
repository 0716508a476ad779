/* Writes the record of this primary's slots to its stream. */
#include "node/migrate/slot_marks.h"

#include "base/digest.h"
#include "base/number.h"
#include "cluster/view.h"
#include "node/core/state.h"
#include "node/migrate/migrate.h"

uint64_t slots_digest(const struct node *node)
{
    struct slot_marks *marks = &node->migrations->marks;
    const struct slot_set *slots = cluster_peer_slots(node->cluster, 0);
    if (marks->digest == 0 || memcmp(slots, &marks->slots, sizeof(*slots)) != 0) {
        marks->slots = *slots;
        marks->digest = crc64(0, bytes_of(slots, sizeof(*slots))) | 1;
        marks->history[0] = '\0';
    }
    return marks->digest;
}

uint64_t slots_digest_at_rest(const struct node *node)
{
    struct cluster_status status;
    cluster_status(node->cluster, &status);
    bool imports = !list_is_empty(&node->migrations->jobs.imports);
    return imports || status.import_or_migration_open ? PAIR_SLOTS_MOVING : slots_digest(node);
}

/* Each history gets the record before its first write. The predecessor may have lost slots just
 * before it failed, and left their keys to be deleted here. */
void slot_marks_write(struct node *node)
{
    if (node_is_replica(node)) return;
    struct slot_marks *marks = &node->migrations->marks;
    uint64_t digest = slots_digest_at_rest(node);
    const char *history = backlog_lineage(node->backlog)->id;
    if (digest == marks->written && memcmp(history, marks->history, REPL_ID_SIZE) == 0) return;
    marks->written = digest;
    memcpy(marks->history, history, REPL_ID_SIZE);
    char word[sizeof(STREAM_SLOTS_PREFIX) + NUMBER_TEXT_MAX] = STREAM_SLOTS_PREFIX;
    size_t size = strlen(word);
    size += number_print_unsigned(digest, word + size);
    struct bytes words[] = { BYTES("PING"), bytes_of(word, size) };
    backlog_append_control(node->backlog, COUNT_OF(words), words);
}

void slot_marks_switch(struct node *node, enum slot_marks_reader reader, bool is_on)
{
    unsigned *readers = &node->migrations->marks.readers;
    *readers = is_on ? *readers | reader : *readers & ~(unsigned)reader;
    node->before_records = *readers != 0 ? slot_marks_write : NULL;
}
