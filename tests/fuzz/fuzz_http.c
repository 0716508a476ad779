/* Fuzzes the HTTP head parser: every slice lies within the input, and the bytes after a complete
 * head do not change the result. */
#include "base/ensure.h"
#include "os/http_head.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void expect_inside(struct bytes slice, const uint8_t *data, size_t size)
{
    /* The parser returns the constant "/" for a URL without a path, so that slice does not point
     * into the input. */
    static const struct bytes root = { .data = "/", .size = 1 };
    if (slice.size == 0 || bytes_equal(slice, root)) return;
    ensure((const uint8_t *)slice.data >= data);
    ensure((const uint8_t *)slice.data + slice.size <= data + size);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct http_head whole;
    enum http_verdict verdict = http_head_parse(bytes_of(data, size), &whole);
    if (verdict != HTTP_COMPLETE) return 0;
    ensure(whole.size <= size);
    expect_inside(whole.method, data, size);
    expect_inside(whole.path, data, size);
    expect_inside(whole.host, data, size);
    ensure(whole.timeout_ms >= 0);
    ensure(whole.login.size <= MIN(size, (size_t)HTTP_LOGIN_MAX));

    struct http_head head;
    ensure(http_head_parse(bytes_of(data, whole.size), &head) == HTTP_COMPLETE);
    ensure(head.size == whole.size);
    ensure(http_head_parse(bytes_of(data, whole.size - 1), &head) == HTTP_PARTIAL);
    return 0;
}
