/* Parsing a server URI. It follows the client libraries, because users pass their application's URI
 * to the tools. */
#include "tools/common/uri.h"

#include "base/buffer.h"
#include "base/memory.h"
#include "base/number.h"

static int hex_value(char digit)
{
    if (digit >= '0' && digit <= '9') return digit - '0';
    if (digit >= 'a' && digit <= 'f') return digit - 'a' + 10;
    if (digit >= 'A' && digit <= 'F') return digit - 'A' + 10;
    return -1;
}

/* Decodes %XX escapes. Returns NULL for empty text. */
static char *unescape(struct bytes escaped)
{
    if (escaped.size == 0) return NULL;
    struct buffer plain = { 0 };
    for (size_t i = 0; i < escaped.size; ++i) {
        const char *at = escaped.data + i;
        if (*at == '%' && i + 2 < escaped.size && hex_value(at[1]) >= 0 && hex_value(at[2]) >= 0) {
            buffer_append_byte(&plain, (char)(hex_value(at[1]) * 16 + hex_value(at[2])));
            i += 2;
        } else {
            buffer_append_byte(&plain, *at);
        }
    }
    size_t size;
    return buffer_take(&plain, &size);
}

/* Splits `rest` at `byte` and stores the first part in `before`. Returns false if `byte` is
 * missing. */
static bool cut(struct bytes *rest, char byte, struct bytes *before)
{
    ptrdiff_t index = bytes_index_of(*rest, byte);
    if (index < 0) return false;
    *before = bytes_of(rest->data, (size_t)index);
    *rest = bytes_from(*rest, (size_t)index + 1);
    return true;
}

/* Reads a URI's user and password, and returns the text after them. They end at the last '@',
 * because generated passwords often contain an unescaped '@'. */
static struct bytes read_credentials(struct uri *uri, struct bytes text)
{
    size_t end = text.size;
    while (end > 0 && text.data[end - 1] != '@') --end;
    if (end == 0) return text;
    struct bytes password = bytes_of(text.data, end - 1);
    struct bytes user;
    if (cut(&password, ':', &user)) uri->user = unescape(user);
    uri->password = unescape(password);
    return bytes_from(text, end);
}

static bool read_number(struct bytes text, int64_t max, int64_t *number)
{
    return text.size == 0 || (number_parse(text, number) && *number >= 0 && *number <= max);
}

static const char *read_address(struct uri *uri, struct bytes text)
{
    struct bytes host = text;
    struct bytes port = BYTES_EMPTY;
    if (bytes_starts_with(text, BYTES("["))) { /* an IPv6 address, which contains colons */
        text = bytes_from(text, 1);
        if (!cut(&text, ']', &host) || (text.size > 0 && text.data[0] != ':'))
            return "Invalid host in the URI";
        if (text.size > 0) port = bytes_from(text, 1);
    } else if (cut(&text, ':', &host)) {
        port = text;
    }
    uri->host = unescape(host);
    return read_number(port, UINT16_MAX, &uri->port) ? NULL : "Invalid server port.";
}

const char *uri_read(struct uri *uri, struct bytes text)
{
    *uri = (struct uri){ .port = -1, .database = -1 };
    struct bytes scheme;
    if (!cut(&text, ':', &scheme) || !bytes_starts_with(text, BYTES("//")))
        return "Invalid URI scheme";
    uri->is_tls = bytes_is_word(scheme, "valkeys") || bytes_is_word(scheme, "rediss");
    if (!uri->is_tls && !bytes_is_word(scheme, "valkey") && !bytes_is_word(scheme, "redis"))
        return "Invalid URI scheme";

    text = read_credentials(uri, bytes_from(text, 2));
    struct bytes address = text;
    if (cut(&text, '/', &address) && !read_number(text, INT32_MAX, &uri->database))
        return "Invalid database number";
    return read_address(uri, address);
}

void uri_take(char **part, char **option)
{
    if (*part == NULL) return;
    memory_free(*option);
    *option = *part;
    *part = NULL;
}

void uri_fini(struct uri *uri)
{
    memory_free(uri->user);
    memory_free(uri->password);
    memory_free(uri->host);
}
