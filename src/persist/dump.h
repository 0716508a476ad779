/* One value as DUMP prints it and RESTORE reads it: type, value, version, CRC-64.
 *
 *   | type 1 | value as in a snapshot | version 2, little-endian | crc64 8, little-endian |
 */
#ifndef EIR_PERSIST_DUMP_H
#define EIR_PERSIST_DUMP_H

#include "base/buffer.h"
#include "base/err.h"
#include "keyspace/keyspace.h"
#include "persist/snapshot.h"

/* Appends the payload; ERR_UNSUPPORTED for a value that has no form yet. */
NODISCARD enum err dump_write(const struct entry *entry, bool is_compressed, struct buffer *into);

/* Whether the value has no payload that all programs read. That is true of a stream with a text
 * whose back length has two forms (types/listpack.h); dump_write gives the newer form. */
bool dump_has_two_forms(const struct entry *entry);
/* The same as dump_write, but with the older form. */
NODISCARD enum err dump_write_older(const struct entry *entry, bool is_compressed,
                                    struct buffer *into);

/* The payload for the replication stream. It has version 11, which Redis and Valkey 8 read too,
 * unless the value is a hash with expiring fields. */
NODISCARD enum err dump_write_portable(const struct entry *entry, struct buffer *into);

/* The payload of a stream without its entries, so that XADD can bring them in pieces. It has
 * version 11, which Redis reads too. */
void dump_write_stream_groups(const struct entry *entry, struct buffer *into);

enum dump_checksum {
    DUMP_CHECKSUM_REQUIRED,
    /* Redis leaves it zero when it migrates slots, and so in its replication stream. A zero may
     * also be damage, so this is only for payloads that a primary has already loaded. */
    DUMP_CHECKSUM_OPTIONAL_IN_REDIS,
    DUMP_CHECKSUM_IGNORED,
};

static inline enum dump_checksum dump_checksum_rule(bool is_unchecked, bool is_replayed)
{
    if (is_unchecked) return DUMP_CHECKSUM_IGNORED;
    return is_replayed ? DUMP_CHECKSUM_OPTIONAL_IN_REDIS : DUMP_CHECKSUM_REQUIRED;
}

/* ERR_CHECKSUM unless version and checksum are right ("DUMP payload version or checksum are
 * wrong"). */
NODISCARD enum err dump_verify(struct bytes payload, bool is_relaxed, enum dump_checksum checksum);

/* Of a verified payload. */
int dump_version(struct bytes payload);

/* Any node of a cluster reads it, older ones too; false: only newer ones, or those that check
 * versions loosely. Of a verified payload. */
bool dump_is_common(struct bytes payload);

/* Whether a key's verified payload is common, and no lower version would reach more readers. */
bool dump_is_portable(struct bytes payload);
/* Appends a common payload that is not portable, with the footer of version 11. */
void dump_copy_portable(struct bytes payload, struct buffer *into);

/* Of a verified payload; MODULE_NONE also for a module's type that we cannot read. */
enum module_type dump_module_type(struct bytes payload);

/* What a payload held that the keyspace did not get. */
struct dump_outcome {
    struct snapshot_losses losses;
    char unsupported_type[UNSUPPORTED_TYPE_SIZE]; /* with ERR_UNSUPPORTED */
    bool is_too_deep;                             /* with ERR_TOO_LARGE */
    bool has_two_forms; /* some programs cannot read its back lengths: see types/listpack.h */
};

/* Reads a verified payload and puts its value under the key, over what it held. ERR_MALFORMED
 * ("Bad data format") and ERR_UNSUPPORTED leave the keyspace as it was. `outcome` may be NULL. */
NODISCARD enum err dump_restore(struct keyspace *keyspace, const struct access *access,
                                const struct key *key, struct bytes payload, const struct put *put,
                                struct dump_outcome *outcome);
/* The same, but ERR_TOO_LARGE for a document that exceeds json.max-path-limit or
 * json.max-document-size, and for a Bloom filter beyond bloom_client_limits. */
NODISCARD enum err dump_restore_limited(struct keyspace *keyspace, const struct access *access,
                                        const struct key *key, struct bytes payload,
                                        const struct put *put, struct dump_outcome *outcome);

/* FUNCTION DUMP: in the place of type and value, the code of each library as in a snapshot. */
void dump_write_libraries(const struct bytes *codes, size_t count, bool is_compressed,
                          struct buffer *into);
/* The same in version 11, for the replication stream. */
void dump_write_libraries_portable(const struct bytes *codes, size_t count, struct buffer *into);

struct dump_libraries {
    struct bytes *codes; /* owned; they point into `texts` */
    size_t count;
    struct buffer texts;
};
/* Reads a verified payload. NULL, or what is wrong with it; `into` is to be finished either way. */
const char *dump_read_libraries(struct bytes payload, size_t size_max, struct dump_libraries *into);
void dump_libraries_fini(struct dump_libraries *libraries);

#endif
