/* The limits on a client's JSON command: the size of documents, the amount of work, and the size of
 * the reply. */
#ifndef EIR_COMMANDS_JSON_LIMITS_H
#define EIR_COMMANDS_JSON_LIMITS_H

#include "commands/json_request.h"

struct json_limits json_client_limits(const struct call *call);
/* Returns what is left of the command's work budget; negative if the budget is exceeded. */
int64_t json_work_left(struct json_request *request);
size_t json_reply_size_max(struct json_request *request);

/* A JSON reply of up to this size is allowed whatever the limits say. */
#define JSON_REPLY_SMALL (64 * KIB)

static inline enum json_fault json_reply_check(struct json_request *request, size_t size)
{
    bool fits = size <= JSON_REPLY_SMALL || size <= json_reply_size_max(request);
    return fits ? JSON_OK : JSON_TOO_COSTLY;
}

/* Charges the growth of one checked JSON.MSET write to the command's budget, so that one short
 * command cannot fill many documents to their limits. */
enum json_fault json_charge_growth(struct json_request *request);

/* Whether the command names a key more than once. */
bool json_repeats_key(const struct call *call);
/* Visits each document of a JSON.MGET or JSON.MSET once, from the key at this argument on. Returns
 * whether one of those keys is named twice. */
typedef void (*json_document_visit)(void *context, const struct key *key, struct entry *entry);
bool json_each_document(const struct call *call, uint32_t key_index, json_document_visit visit,
                        void *context);
/* Returns the total size of the command's distinct documents. `request->document` must be set. */
size_t json_documents_size(struct json_request *request);

#endif
