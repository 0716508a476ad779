/* Forwarded requests in memory. A request is kept until it is answered, since it may be sent
 * again. */
#include "node/proxy/request.h"

#include "base/ensure.h"
#include "base/memory.h"

#define DRAFT_KEPT (64 * KIB)

void draft_fini(struct request_draft *draft)
{
    buffer_fini(&draft->text);
    buffer_fini(&draft->parts);
    buffer_fini(&draft->plan);
}

void draft_add_part(struct request_draft *draft, struct draft_part part)
{
    ensure(part.offset + part.size <= draft->text.size);
    buffer_append(&draft->parts, bytes_of(&part, sizeof(part)));
}

size_t draft_part_count(const struct request_draft *draft)
{
    return draft->parts.size / sizeof(struct draft_part);
}

static void draft_clear(struct request_draft *draft)
{
    struct buffer *buffers[] = { &draft->text, &draft->parts, &draft->plan };
    for (size_t i = 0; i < COUNT_OF(buffers); i++) {
        buffers[i]->size = 0;
        if (buffers[i]->capacity > DRAFT_KEPT) buffer_fini(buffers[i]);
    }
}

struct proxy_request *proxy_request_create(struct request_draft *draft)
{
    size_t count = draft_part_count(draft);
    ensure(count > 0);
    size_t plan_at = sizeof(struct proxy_request) + count * sizeof(struct request_part);
    size_t text_at = plan_at + draft->plan.size;
    size_t size = text_at + draft->text.size;
    struct proxy_request *request = memory_alloc(size);
    char *block = (char *)request;
    *request = (struct proxy_request){ .size = size,
                                       .part_count = (uint32_t)count,
                                       .open_count = (uint32_t)count,
                                       .plan = (const void *)(block + plan_at),
                                       .plan_count = draft->plan.size / sizeof(uint32_t),
                                       .text = bytes_of(block + text_at, draft->text.size) };
    if (draft->plan.size > 0) memcpy(block + plan_at, draft->plan.data, draft->plan.size);
    memcpy(block + text_at, draft->text.data, draft->text.size);
    const struct draft_part *parts = (const void *)draft->parts.data;
    for (size_t i = 0; i < count; i++)
        request->parts[i] =
            (struct request_part){ .request = request,
                                   .text =
                                       bytes_of(block + text_at + parts[i].offset, parts[i].size),
                                   .detail = parts[i].detail,
                                   .slot = parts[i].slot };
    memory_waits(MEMORY_QUERIES, (int64_t)size);
    draft_clear(draft);
    return request;
}

void proxy_request_destroy(struct proxy_request *request)
{
    for (uint32_t i = 0; i < request->part_count; i++)
        if (request->parts[i].reply.data != NULL) buffer_fini(&request->parts[i].reply);
    if (request->replacement.data != NULL) buffer_fini(&request->replacement);
    if (request->invalidations.data != NULL) buffer_fini(&request->invalidations);
    memory_waits(MEMORY_QUERIES, -(int64_t)request->size);
    memory_free_sized(request, request->size);
}
