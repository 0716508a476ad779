/* The relay's introduction and the primary's answers, to and from bytes.
 *
 *   0           16     17      18      19   20     22     24     26    72    118
 *   | challenge | kind | flags | field | 0  | port | port | size | ip  | ip  | users | signature |
 *
 * Numbers are big-endian. The client's end comes first, then the relay's. Addresses are text,
 * padded with zeros; `size` is that of `users`. The signature covers everything before it. */
#include "node/relay/protocol.h"

#include "base/ensure.h"
#include <inttypes.h>
#include <stdio.h>

enum {
    AT_KIND = 16,
    AT_FLAGS,
    AT_FIELD,
    AT_REMOTE_PORT = 20,
    AT_LOCAL_PORT = 22,
    AT_USERS_SIZE = 24,
    AT_REMOTE_IP = 26,
    AT_LOCAL_IP = AT_REMOTE_IP + ADDRESS_IP_SIZE,
    AT_USERS = AT_LOCAL_IP + ADDRESS_IP_SIZE,
};
static_assert(AT_USERS + RELAY_USERS_MAX + SHA256_SIZE == RELAY_INTRODUCTION_MAX, "its size");
enum { IS_TLS = 1, HAS_CERTIFICATE = 2 };

static void write_number(uint8_t *at, size_t number)
{
    at[0] = (uint8_t)(number >> 8);
    at[1] = (uint8_t)number;
}

static uint16_t read_number(const uint8_t *at)
{
    return (uint16_t)(at[0] << 8 | at[1]);
}

void introduction_write(const struct relay_introduction *introduction, const struct auth *key,
                        struct buffer *into)
{
    const struct endpoint_names *names = &introduction->names;
    ensure(introduction->users.size <= RELAY_USERS_MAX);
    uint8_t fixed[AT_USERS] = {
        [AT_KIND] = (uint8_t)key->kind,
        [AT_FLAGS] = (uint8_t)((names->is_tls ? IS_TLS : 0) |
                               (names->has_certificate ? HAS_CERTIFICATE : 0)),
        [AT_FIELD] = (uint8_t)introduction->user_field,
    };
    memcpy(fixed, introduction->challenge, RELAY_CHALLENGE_SIZE);
    write_number(fixed + AT_REMOTE_PORT, names->remote_port);
    write_number(fixed + AT_LOCAL_PORT, names->local_port);
    write_number(fixed + AT_USERS_SIZE, introduction->users.size);
    memcpy(fixed + AT_REMOTE_IP, names->remote_ip, strlen(names->remote_ip));
    memcpy(fixed + AT_LOCAL_IP, names->local_ip, strlen(names->local_ip));

    size_t start = into->size;
    buffer_append(into, bytes_of(fixed, sizeof(fixed)));
    buffer_append(into, introduction->users);
    uint8_t signature[SHA256_SIZE];
    auth_sign(key, bytes_from(buffer_bytes(into), start), signature);
    buffer_append(into, bytes_of(signature, sizeof(signature)));
}

/* The client's IP address goes into CLIENT LIST and the log as it is. It is empty for a client that
 * had already gone when the relay asked for its address. */
static bool read_ip(const uint8_t *at, char ip[ADDRESS_IP_SIZE])
{
    memcpy(ip, at, ADDRESS_IP_SIZE);
    return ip[ADDRESS_IP_SIZE - 1] == 0 && ip[strspn(ip, "0123456789abcdef.:")] == 0;
}

enum relay_read introduction_read(struct bytes input, struct relay_introduction *introduction)
{
    if (input.size < AT_USERS) return RELAY_READ_MORE;
    const uint8_t *data = (const uint8_t *)input.data;
    size_t users_size = read_number(data + AT_USERS_SIZE);
    size_t size = AT_USERS + users_size + SHA256_SIZE;
    if (users_size > RELAY_USERS_MAX || input.size > size) return RELAY_READ_MALFORMED;
    if (input.size < size) return RELAY_READ_MORE;

    uint8_t flags = data[AT_FLAGS];
    if (data[AT_KIND] > AUTH_BY_PRIMARYAUTH || data[AT_FIELD] > CONFIG_TLS_USER_URI)
        return RELAY_READ_MALFORMED;
    if (flags != 0 && flags != IS_TLS && flags != (IS_TLS | HAS_CERTIFICATE))
        return RELAY_READ_MALFORMED;
    if (users_size > 0 && !(flags & HAS_CERTIFICATE)) return RELAY_READ_MALFORMED;
    *introduction = (struct relay_introduction){
        .kind = (enum auth_kind)data[AT_KIND],
        .names = { .remote_port = read_number(data + AT_REMOTE_PORT),
                   .local_port = read_number(data + AT_LOCAL_PORT),
                   .is_tls = (flags & IS_TLS) != 0,
                   .has_certificate = (flags & HAS_CERTIFICATE) != 0 },
        .user_field = (enum config_tls_user)data[AT_FIELD],
        .users = bytes_of(data + AT_USERS, users_size),
        .signed_text = bytes_of(data, AT_USERS + users_size),
        .signature = data + AT_USERS + users_size,
    };
    memcpy(introduction->challenge, data, RELAY_CHALLENGE_SIZE);
    bool has_addresses = read_ip(data + AT_REMOTE_IP, introduction->names.remote_ip) &&
                         read_ip(data + AT_LOCAL_IP, introduction->names.local_ip);
    return has_addresses ? RELAY_READ_DONE : RELAY_READ_MALFORMED;
}

void relay_challenge_print(connection_number number, char text[RELAY_CHALLENGE_SIZE + 1])
{
    (void)snprintf(text, RELAY_CHALLENGE_SIZE + 1, "%016" PRIx64, number);
}

enum relay_read relay_question_read(struct bytes input, connection_number *number)
{
    if (input.size < RELAY_QUESTION.size + RELAY_CHALLENGE_SIZE) return RELAY_READ_MORE;
    struct bytes digits = bytes_from(input, RELAY_QUESTION.size);
    if (!bytes_starts_with(input, RELAY_QUESTION) || digits.size != RELAY_CHALLENGE_SIZE)
        return RELAY_READ_MALFORMED;
    *number = 0;
    for (size_t i = 0; i < digits.size; i++) {
        ptrdiff_t digit = bytes_index_of(BYTES("0123456789abcdef"), digits.data[i]);
        if (digit < 0) return RELAY_READ_MALFORMED;
        *number = *number << 4 | (uint64_t)digit;
    }
    return RELAY_READ_DONE;
}

enum relay_read relay_answer_read(struct bytes input, struct relay_answer *answer)
{
    if (input.size == 0) return RELAY_READ_MORE;
    if (input.data[0] != '+' && input.data[0] != '-') return RELAY_READ_MALFORMED;
    size_t end = 1;
    while (end < input.size && input.data[end] >= ' ' && input.data[end] <= '~') end++;
    if (end + 2 > RELAY_ANSWER_MAX) return RELAY_READ_MALFORMED;
    if (end < input.size && input.data[end] != '\r') return RELAY_READ_MALFORMED;
    if (end + 2 > input.size) return RELAY_READ_MORE;
    if (input.data[end + 1] != '\n') return RELAY_READ_MALFORMED;
    *answer = (struct relay_answer){ .is_error = input.data[0] == '-',
                                     .text = bytes_of(input.data + 1, end - 1),
                                     .size = end + 2 };
    return RELAY_READ_DONE;
}

enum handshake_step relay_handshake_read(struct bytes input, bool is_introduced, struct bytes *text)
{
    struct relay_answer answer;
    enum relay_read result = relay_answer_read(input, &answer);
    if (result == RELAY_READ_MORE) return HANDSHAKE_INCOMPLETE;
    if (result != RELAY_READ_DONE) return HANDSHAKE_UNEXPECTED;
    bool is_again = answer.is_error && bytes_starts_with(answer.text, BYTES(RELAY_AGAIN));
    *text = bytes_from(answer.text, is_again ? strlen(RELAY_AGAIN) : 0);
    if (answer.is_error) return is_again ? HANDSHAKE_TRY_AGAIN : HANDSHAKE_REFUSED;
    if (is_introduced && bytes_starts_with(input, RELAY_ACCEPTED)) return HANDSHAKE_ACCEPTED;
    bool is_challenge = text->size == RELAY_CHALLENGE_SIZE && answer.size == input.size;
    return !is_introduced && is_challenge ? HANDSHAKE_CHALLENGED : HANDSHAKE_UNEXPECTED;
}

struct bytes standby_hello_print(unsigned slot, char text[STANDBY_HELLO_SIZE + 1])
{
    ensure(slot < SLOT_COUNT);
    (void)snprintf(text, STANDBY_HELLO_SIZE + 1, "%s%05u\r\n", STANDBY_HELLO.data, slot);
    return bytes_of(text, STANDBY_HELLO_SIZE);
}

enum relay_read standby_hello_read(struct bytes input, unsigned *slot)
{
    if (bytes_starts_with(STANDBY_HELLO, input)) return RELAY_READ_MORE;
    if (!bytes_starts_with(input, STANDBY_HELLO)) return RELAY_READ_MALFORMED;
    if (input.size < STANDBY_HELLO_SIZE) return RELAY_READ_MORE;
    *slot = 0;
    for (size_t i = STANDBY_HELLO.size; i < STANDBY_HELLO_SIZE - 2; i++) {
        if (input.data[i] < '0' || input.data[i] > '9') return RELAY_READ_MALFORMED;
        *slot = *slot * 10 + (unsigned)(input.data[i] - '0');
    }
    return *slot < SLOT_COUNT ? RELAY_READ_DONE : RELAY_READ_MALFORMED;
}
