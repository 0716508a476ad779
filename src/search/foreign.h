/* Applies the commands by which RediSearch and valkey-search replicate their definitions. */
#ifndef EIR_SEARCH_FOREIGN_H
#define EIR_SEARCH_FOREIGN_H

#include "search/catalog.h"

enum foreign_outcome {
    FOREIGN_APPLIED,
    FOREIGN_DROPPED, /* Eir cannot honour the definition, and has no index of that name now */
    FOREIGN_UNKNOWN, /* the command says nothing that Eir can keep */
};

struct foreign_loss {
    struct buffer name; /* owned; of the index */
    struct search_error error;
};

/* `argv` begins with the command's name, and `db` is the selected database. The command must be one
 * that writes no key. After FOREIGN_DROPPED, `loss` says what and why; it begins with all zero. */
enum foreign_outcome foreign_apply(struct search_catalog *catalog, const struct keyspace *keyspace,
                                   uint32_t db, const struct bytes *argv, size_t argc,
                                   struct foreign_loss *loss);

/* Returns a copy of the definition for a replica with valkey-search. That must index the keys which
 * it has, and refuses some options that change no result. NULL: its words would be misread. */
struct search_definition *foreign_for_valkey(const struct search_definition *definition);

#endif
