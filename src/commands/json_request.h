/* The state of a JSON command while it works on one document. */
#ifndef EIR_COMMANDS_JSON_REQUEST_H
#define EIR_COMMANDS_JSON_REQUEST_H

#include "engine/call.h"
#include "types/json/plan.h"
#include "types/json/select.h"

/* The origin of a JSON command, which decides by whose rules it is interpreted. */
enum json_writer {
    JSON_BY_CLIENT,
    /* A JSON command replayed from a primary or an AOF, in the form that Eir writes. It is
     * interpreted by the rules of Eir 0.4. */
    JSON_BY_EIR,
    JSON_BY_MODULE, /* a JSON command from a primary or AOF, in the form a JSON module writes */
};

/* Counts the work of one JSON command over all its paths and keys, to limit it. Starts zeroed. */
struct json_budget {
    int64_t work_done;
    /* Total size of the documents at the command's distinct keys; 0: not computed yet. */
    size_t documents_size;
    size_t growth;       /* bytes that a JSON.MSET adds, beyond the size of its values */
    size_t effects_size; /* total bytes of the writes replicated in place of the command */
    /* The index of the JSON.MSET argument from which on replicas get whole documents instead of
     * single writes; 0: none. */
    uint32_t unsent_index;
    bool is_unlimited;
};

struct json_request {
    struct call *call;
    enum json_writer writer;
    uint32_t key_index;
    struct key key;
    struct entry *entry; /* the key's entry in the keyspace; NULL: the key does not exist */
    struct json_document *document; /* the JSON document stored at the key */
    struct json_budget budget;
    struct json_path path;
    struct json_selection selection;
    struct json_plan plan;
    struct json_span argument; /* where the command's JSON arguments are stored in `plan` */
    int64_t numbers[2];        /* the command's integer operands, such as array indexes */
    /* Whether this is a JSON.ARRTRIM with a negative bound, and then the start and stop that have
     * the same result in the last array that it matched. */
    bool has_negative_bound;
    int64_t absolute_bounds[2];
};

#endif
