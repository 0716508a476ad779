/* The file of the consensus store. It is replaced as a whole, so it needs no framing of records.
 *
 *   | "EIRMETA" | format 1 | identity | term 8 | has vote 1 | [identity] | accepted: value |
 *   | committed is accepted 1 | [committed: value] | CRC-32C of all before 4 | */
#include "cluster/consensus/store.h"

#include "base/crc32c.h"

#define MAGIC    BYTES("EIRMETA")
#define FORMAT   1
#define CRC_SIZE 4

void consensus_store_fini(struct consensus_store *store)
{
    consensus_value_assign(&store->accepted, NULL);
    consensus_value_assign(&store->committed, NULL);
}

static int compare_committed(const struct consensus_store *store)
{
    return stamp_compare(consensus_value_stamp(store->committed),
                         consensus_value_stamp(store->accepted));
}

static bool is_consistent(const struct consensus_store *store)
{
    return consensus_value_stamp(store->accepted).term <= store->term &&
           compare_committed(store) <= 0;
}

void consensus_store_write(const struct consensus_store *store, struct buffer *into)
{
    ensure(is_consistent(store));
    size_t start = into->size;
    buffer_append(into, MAGIC);
    put_number(into, FORMAT, 1);
    put_voter_identity(into, &store->me);
    put_number(into, store->term, 8);
    put_number(into, store->vote.store_id != 0, 1);
    if (store->vote.store_id != 0) put_voter_identity(into, &store->vote);
    put_consensus_value(into, store->accepted);
    bool is_same = compare_committed(store) == 0;
    put_number(into, is_same, 1);
    if (!is_same) put_consensus_value(into, store->committed);
    put_number(into, crc32c(0, bytes_from(buffer_bytes(into), start)), CRC_SIZE);
}

static bool read_fields(struct cursor *cursor, struct consensus_store *store)
{
    take_voter_identity(cursor, &store->me);
    store->term = take_stamp_number(cursor);
    if (take_bool(cursor)) take_voter_identity(cursor, &store->vote);
    store->accepted = take_consensus_value(cursor);
    bool is_same = take_bool(cursor);
    store->committed =
        is_same ? consensus_value_share(store->accepted) : take_consensus_value(cursor);
    return !cursor->failed && cursor->left.size == 0 && is_consistent(store) &&
           is_same == (compare_committed(store) == 0);
}

enum err consensus_store_read(struct bytes file, struct consensus_store *store)
{
    *store = (struct consensus_store){ 0 };
    if (file.size < MAGIC.size + 1 + CRC_SIZE) return ERR_TRUNCATED;
    if (!bytes_starts_with(file, MAGIC)) return ERR_MALFORMED;
    struct bytes body = bytes_of(file.data, file.size - CRC_SIZE);
    struct cursor cursor = { .left = bytes_from(file, body.size) };
    if (take_number(&cursor, CRC_SIZE) != crc32c(0, body)) return ERR_CHECKSUM;

    cursor.left = bytes_from(body, MAGIC.size);
    if (take_number(&cursor, 1) != FORMAT) return ERR_UNSUPPORTED;
    if (read_fields(&cursor, store)) return ERR_NONE;
    consensus_store_fini(store);
    return ERR_MALFORMED;
}

enum err consensus_store_open(struct bytes file, const struct voter_identity *expected,
                              uint64_t fresh_store_id, struct consensus_store *store)
{
    ensure(fresh_store_id != 0);
    ensure(fresh_store_id != expected->store_id);
    enum err err = file.size == 0 ? ERR_NOT_FOUND : consensus_store_read(file, store);
    if (!err && voter_identity_equal(&store->me, expected)) return ERR_NONE;
    if (!err) consensus_store_fini(store);
    *store = (struct consensus_store){ .me = { expected->node, fresh_store_id } };
    return err ? err : ERR_STALE;
}
