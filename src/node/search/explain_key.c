/* FT.EXPLAINKEY: why a key is or is not in an index.
 *
 * Every shard has the definition, and only the key's own shard knows the rest. So unlike the other
 * search commands, this one is routed by its key, and asks no other node. */
#include "node/search/fetch.h"
#include "node/search/query.h"

static const struct {
    const char *status, *reason;
} answers[] = {
    [KEY_INDEXED] = { "indexed", "The key is in the index" },
    [KEY_ABSENT] = { "no such key", "The key does not exist in this database" },
    [KEY_EXPIRED] = { "expired", "The key has expired" },
    [KEY_OTHER_PREFIX] = { "other prefix", "The key begins with none of the index's prefixes" },
    [KEY_OTHER_TYPE] = { "other type" },
    [KEY_FILTERED] = { "filtered", "The index's FILTER is false for the key" },
    [KEY_FILTER_FAILED] = { "filter failed" },
    [KEY_NOT_YET_INDEXED] = { "not yet indexed", "The index is still being built" },
    [KEY_SKIPPED] = { "skipped", "The index has SKIPINITIALSCAN, and the key has not been written "
                                 "since FT.CREATE" },
};

static void reply_reason(struct call *call, const struct search_definition *definition,
                         const struct key_explanation *explanation)
{
    if (explanation->status == KEY_OTHER_TYPE)
        resp_bulk_format(call->writer, "The key has the type %s, but the index is ON %s",
                         explanation->type_name, definition->is_json ? "JSON" : "HASH");
    else if (explanation->status == KEY_FILTER_FAILED)
        reply_text(call, explanation->error.text);
    else if (explanation->status == KEY_NOT_YET_INDEXED && explanation->is_paused)
        reply_text(call, "Building the index has paused, since memory is above maxmemory");
    else if (explanation->status == KEY_INDEXED && explanation->document->misfit_count > 0)
        reply_text(call, "The key is in the index, without the fields that are left out");
    else
        reply_text(call, answers[explanation->status].reason);
}

static const char *state_of_field(const struct search_field *field,
                                  const struct search_value *values, size_t count)
{
    if (count == 0) return "missing";
    if (field->flags & FIELD_NOINDEX) return "not searchable: the field has NOINDEX";
    if (field->type == FIELD_NUMERIC || (field->flags & FIELD_INDEXEMPTY)) return "indexed";
    for (size_t i = 0; i < count; i++)
        if (values[i].text.size > 0) return "indexed";
    return "not searchable: the value is empty, and the field lacks INDEXEMPTY";
}

static void reply_fields(struct call *call, const struct search_definition *definition,
                         const struct key_explanation *explanation)
{
    const struct search_document *document = explanation->document;
    reply_map(call, definition->field_count);
    size_t end = 0, misfit = 0;
    for (size_t i = 0; i < definition->field_count; i++) {
        size_t start = end;
        while (end < document->value_count && document->values[end].field == i) end++;
        const struct search_field *field = &definition->fields[i];
        reply_bytes(call, field->name);
        if (misfit < document->misfit_count && document->misfits[misfit].field == i)
            resp_bulk_format(call->writer, "left out: %s", document->misfits[misfit++].reason.text);
        else if (start < end && i >= explanation->ready_field_count)
            reply_text(call, answers[KEY_NOT_YET_INDEXED].status);
        else
            reply_text(call, state_of_field(field, start < end ? &document->values[start] : NULL,
                                            end - start));
    }
}

/* The reply shows the definition, so the user needs the same rights as for FT.INFO. */
void ft_explain_key(struct call *call)
{
    const char *why_unknown =
        index_find(call, call_arg(call, 1)) == NULL ? indexes_why_unknown(call) : NULL;
    if (why_unknown != NULL) {
        reply_error_format(call, "TRYAGAIN %s", why_unknown);
        return;
    }
    struct catalog_entry *entry = query_find_index(call);
    if (entry == NULL) return;
    struct key key = call_key(call, 2);
    struct key_explanation explanation;
    catalog_set_failure_time(index_catalog(call), call_wall_us(call));
    catalog_explain_key(entry, &key, call->wall_ms, &explanation);

    reply_map(call, 3);
    reply_text(call, "status");
    reply_text(call, answers[explanation.status].status);
    reply_text(call, "reason");
    reply_reason(call, catalog_definition(entry), &explanation);
    reply_text(call, "fields");
    if (explanation.status == KEY_INDEXED)
        reply_fields(call, catalog_definition(entry), &explanation);
    else
        reply_map(call, 0);
}
