/* Formatting: the text is read twice, to measure the result and then to write it. */
#include "types/json/format.h"

#include "types/json/text.h"

struct printer {
    const struct json_format *format;
    struct buffer *into; /* the output; NULL: the printer only measures its size */
    size_t size;
};

static void put(struct printer *printer, struct bytes bytes, size_t times)
{
    size_t size = bytes.size * times;
    printer->size += size;
    if (printer->into == NULL || size == 0) return;
    /* Repeating the text by doubling makes a deep indent as cheap as any other text of its size. */
    char *text = buffer_reserve(printer->into, size);
    memcpy(text, bytes.data, bytes.size);
    for (size_t done = bytes.size; done < size; done *= 2)
        memcpy(text + done, text, MIN(done, size - done));
    printer->into->size += size;
}

static void put_line(struct printer *printer, size_t depth)
{
    put(printer, printer->format->newline, 1);
    put(printer, printer->format->indent, depth);
}

static void print(struct printer *printer, struct bytes text, size_t size_max)
{
    const char *end = text.data + text.size;
    size_t depth = 0;
    for (const char *at = text.data, *next; at < end && printer->size <= size_max; at = next) {
        bool is_empty = json_is_opener(*at) && json_is_closer(at[1]);
        bool opens = json_is_opener(*at) && !is_empty;
        bool is_mark = opens || json_is_closer(*at) || *at == ',' || *at == ':';
        next = is_mark ? at + 1 : json_skip(at, end);
        if (json_is_closer(*at)) put_line(printer, --depth);
        put(printer, bytes_of(at, (size_t)(next - at)), 1);
        if (opens || *at == ',') put_line(printer, depth += opens);
        if (*at == ':') put(printer, printer->format->space, 1);
    }
}

bool json_format(struct bytes text, const struct json_format *format, size_t size_max,
                 struct buffer *into)
{
    struct printer measurer = { .format = format };
    print(&measurer, text, size_max);
    if (measurer.size > size_max) return false;
    (void)buffer_reserve(into, measurer.size);
    print(&(struct printer){ .format = format, .into = into }, text, size_max);
    return true;
}
