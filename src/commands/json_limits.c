/* The limits of a JSON command grow with the size of its documents, so that reading each of them is
 * always allowed. Giving more paths, or naming a key twice, does not raise the limits. */
#include "commands/json_limits.h"

#include <stdlib.h>

/* Limits how much one command may add to documents. A short write to many matches could otherwise
 * take many times maxmemory. */
static size_t growth_max(const struct call *call)
{
    size_t memory_max = engine_settings(call->engine)->memory_max;
    return memory_max == 0 ? JSON_SIZE_MAX : MIN(MAX(memory_max, MIB), JSON_SIZE_MAX);
}

struct json_limits json_client_limits(const struct call *call)
{
    const struct value_rules *rules = keyspace_value_rules(call->keyspace);
    /* A document must fit into one bulk string, because a slot migration sends it whole. */
    size_t size_max = MIN(growth_max(call), (size_t)engine_settings(call->engine)->bulk_size_max);
    if (rules->json_size_max != 0) size_max = MIN(size_max, rules->json_size_max);
    return (struct json_limits){ .depth_max = MIN(rules->json_depth_max, (unsigned)JSON_DEPTH_MAX),
                                 .size_max = size_max };
}

enum json_fault json_charge_growth(struct json_request *request)
{
    struct json_budget *budget = &request->budget;
    budget->growth += request->plan.growth - MIN(request->plan.growth, request->argument.size);
    bool fits = budget->is_unlimited || budget->growth <= growth_max(request->call);
    return fits ? JSON_OK : JSON_TOO_COSTLY;
}

static int by_bytes(const void *left, const void *right)
{
    return bytes_compare(*(const struct bytes *)left, *(const struct bytes *)right);
}

bool json_each_document(const struct call *call, uint32_t key_index, json_document_visit visit,
                        void *context)
{
    bool repeats_key = false;
    struct bytes *names = memory_alloc(call->argc * sizeof(*names));
    struct access access = *call->access;
    /* The lookups must not delete an expired key, because that could move the keyspace entry that
     * the caller points to. */
    access.ignores_expiry = true;
    size_t count = 0;
    for (uint32_t at = key_index; at + 1 < call->argc; at += (uint32_t)call->command->keys[0].step)
        names[count++] = call_arg(call, at);
    qsort(names, count, sizeof(*names), by_bytes);
    for (size_t i = 0; i < count; i++) {
        if (i > 0 && bytes_equal(names[i - 1], names[i])) {
            repeats_key = true;
            continue;
        }
        struct key key = keyspace_key(call->keyspace, (uint32_t)call->session->db, names[i]);
        struct entry *entry = keyspace_peek(call->keyspace, &access, &key);
        if (entry != NULL && entry_type(entry) == VALUE_JSON) visit(context, &key, entry);
    }
    memory_free(names);
    return repeats_key;
}

static void add_size(void *context, const struct key *key, struct entry *entry)
{
    *(size_t *)context += json_document_size(entry_value(entry));
}

bool json_repeats_key(const struct call *call)
{
    size_t size = 0;
    return json_each_document(call, 1, add_size, &size);
}

size_t json_documents_size(struct json_request *request)
{
    struct json_budget *budget = &request->budget;
    bool has_many_keys = request->call->command->keys[0].last < 0;
    if (has_many_keys && budget->documents_size == 0)
        (void)json_each_document(request->call, 1, add_size, &budget->documents_size);
    /* Update the cached size: an earlier write of this JSON.MSET may have made the document
     * larger. */
    budget->documents_size = MAX(budget->documents_size, json_document_size(request->document));
    return budget->documents_size;
}

int64_t json_work_left(struct json_request *request)
{
    if (request->budget.is_unlimited) return JSON_ANY_WORK;
    return json_work_allowed(json_documents_size(request) + request->argument.size) -
           request->budget.work_done;
}

size_t json_reply_size_max(struct json_request *request)
{
    if (request->budget.is_unlimited) return SIZE_MAX;
    size_t memory_max = engine_settings(request->call->engine)->memory_max;
    size_t room = MIN(call_output_room(request->call), JSON_SELECTED_SIZE_MAX);
    if (memory_max != 0) room = MIN(room, memory_max);
    return MIN(json_documents_size(request) + MAX(room, JSON_REPLY_SMALL), JSON_SELECTED_SIZE_MAX);
}
