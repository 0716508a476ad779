/* The parser for the head of an HTTP/1.x request (RFC 9112, sections 2 to 5).
 *
 * The connection is closed after one response, so the parser needs to know neither the length of a
 * body nor where the next request begins. That avoids a large class of bugs in HTTP servers. */
#include "os/http_head.h"

#include "base/number.h"

/* Takes a line off the input, without its end: CRLF, or LF alone, as RFC 9112, 2.2 allows. */
static bool take_line(struct bytes input, size_t *at, struct bytes *line)
{
    struct bytes rest = bytes_from(input, *at);
    ptrdiff_t end = bytes_index_of(rest, '\n');
    if (end < 0) return false;
    *line = bytes_of(rest.data, (size_t)end);
    *at += line->size + 1;
    if (line->size > 0 && line->data[line->size - 1] == '\r') line->size--;
    return true;
}

static bool is_visible(struct bytes word)
{
    for (size_t i = 0; i < word.size; i++)
        if (word.data[i] <= ' ' || word.data[i] > '~') return false;
    return word.size > 0;
}

static struct bytes before(struct bytes bytes, char end)
{
    ptrdiff_t at = bytes_index_of(bytes, end);
    return at < 0 ? bytes : bytes_of(bytes.data, (size_t)at);
}

/* Reads the target of a request: "/path?query", or "http://host/path?query", which every server
 * must accept (RFC 9112, 3.2.2). */
static void read_target(struct bytes target, struct http_head *head)
{
    static const struct bytes scheme = { .data = "http://", .size = 7 };
    if (bytes_starts_with(target, scheme)) {
        target = bytes_from(target, scheme.size);
        head->host = before(target, '/');
        ptrdiff_t slash = bytes_index_of(target, '/');
        target = slash < 0 ? BYTES("/") : bytes_from(target, (size_t)slash);
    }
    head->path = before(target, '?');
}

/* Reads the request line: "METHOD target HTTP/1.x", with one space between the parts. */
static bool read_first_line(struct bytes line, struct http_head *head)
{
    head->method = before(line, ' ');
    if (!is_visible(head->method) || head->method.size == line.size) return false;
    struct bytes rest = bytes_from(line, head->method.size + 1);
    struct bytes target = before(rest, ' ');
    if (!is_visible(target) || target.size == rest.size) return false;
    struct bytes version = bytes_from(rest, target.size + 1);
    if (version.size != 8 || !bytes_starts_with(version, BYTES("HTTP/1."))) return false;
    read_target(target, head);
    return true;
}

/* Parses seconds such as "10" or "0.5". Returns 0 for anything else. */
static time_ms read_timeout(struct bytes text)
{
    double seconds;
    if (!number_parse_double(text, &seconds) || !(seconds > 0 && seconds <= 3600)) return 0;
    return MAX((time_ms)(seconds * 1000), 1);
}

/* Reads the value of an Authorization field: the word Basic, and the login in Base64. */
static void read_login(struct bytes value, struct http_login *login)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    struct bytes scheme = before(value, ' ');
    struct bytes code = before(bytes_trim(bytes_from(value, scheme.size)), '=');
    login->size = 0;
    if (!bytes_is_word(scheme, "basic") || code.size * 3 / 4 > HTTP_LOGIN_MAX) return;
    size_t size = 0;
    unsigned bits = 0, bit_count = 0;
    for (size_t i = 0; i < code.size; i++) {
        ptrdiff_t digit = bytes_index_of(bytes_of(digits, sizeof(digits) - 1), code.data[i]);
        if (digit < 0) return;
        bits = (bits & 0xff) << 6 | (unsigned)digit;
        bit_count += 6;
        if (bit_count < 8) continue;
        bit_count -= 8;
        login->text[size++] = (char)(bits >> bit_count & 0xff);
    }
    login->size = size;
}

/* The Host fields that the parser has seen so far. */
struct hosts {
    struct bytes last;
    size_t count;
};

/* Whether proxies add the HTTP header field of this name. Forwarded and Via are standard (RFC 7239,
 * RFC 9110); the other names are only conventions. */
static bool is_added_by_proxies(struct bytes name)
{
    static const char *const names[] = {
        "forwarded",
        "via",
        "forwarded-for",
        "x-forwarded",
        "x-real-ip",
        "x-client-ip",
        "client-ip",
        "true-client-ip",
        "cf-connecting-ip",
        "x-cluster-client-ip",
        "x-original-forwarded-for",
        "x-envoy-external-address",
    };
    static const char prefix[] = "x-forwarded-";
    for (size_t i = 0; i < COUNT_OF(names); i++)
        if (bytes_is_word(name, names[i])) return true;
    return bytes_is_word(bytes_of(name.data, MIN(name.size, sizeof(prefix) - 1)), prefix);
}

/* Reads a header field of the form "Name: value". */
static bool read_field(struct bytes line, struct http_head *head, struct hosts *hosts)
{
    struct bytes name = before(line, ':');
    if (name.size == line.size || !is_visible(name)) return false;
    struct bytes value = bytes_trim(bytes_from(line, name.size + 1));
    if (bytes_is_word(name, "x-prometheus-scrape-timeout-seconds"))
        head->timeout_ms = read_timeout(value);
    if (bytes_is_word(name, "authorization")) read_login(value, &head->login);
    if (bytes_is_word(name, "host")) *hosts = (struct hosts){ value, hosts->count + 1 };
    head->is_forwarded |= is_added_by_proxies(name);
    return true;
}

enum http_verdict http_head_parse(struct bytes input, struct http_head *head)
{
    *head = (struct http_head){ .size = 0 };
    struct bytes line;
    do {
        if (!take_line(input, &head->size, &line)) return HTTP_PARTIAL;
    } while (line.size == 0); /* leading empty lines are ignored (RFC 9112, 2.2) */
    if (!read_first_line(line, head)) return HTTP_MALFORMED;
    struct hosts hosts = { .count = 0 };
    for (;;) {
        if (!take_line(input, &head->size, &line)) return HTTP_PARTIAL;
        if (line.size == 0) break;
        if (!read_field(line, head, &hosts)) return HTTP_MALFORMED;
    }
    /* A host in the request target takes precedence over the Host field (RFC 9112, section
     * 3.2.2). */
    if (head->host.size == 0 && hosts.count == 1) head->host = hosts.last;
    return HTTP_COMPLETE;
}
