/* The replies of FT.EXPLAIN, which is one text, and of FT.EXPLAINCLI, which is its lines. */
#include "node/search/query.h"
#include "search/query/explain.h"

static void write_lines(struct call *call, struct bytes text)
{
    struct output_mark mark = resp_begin(call->writer);
    size_t count = 0;
    for (struct bytes line; text.size > 0 && bytes_next_part(&text, '\n', &line); count++)
        reply_bytes(call, line);
    resp_end_array(call->writer, mark, count);
}

void reply_explanation(struct call *call, const struct search_definition *definition,
                       const struct query_style *style)
{
    struct search_request *request = query_request_create(call, definition, style);
    if (request == NULL) return;
    struct buffer text = { 0 };
    struct search_error error;
    if (!search_explain(definition, request, &text, &error))
        reply_error(call, error.text);
    else if (strcmp(call->command->name, "ft.explaincli") == 0)
        write_lines(call, buffer_bytes(&text));
    else
        reply_bytes(call, buffer_bytes(&text));
    buffer_fini(&text);
    search_request_destroy(request);
}
