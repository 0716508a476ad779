/* Fuzzes a pair of TLS links. The input decides where the handshake and the records are split, and
 * which byte is corrupted. Splits change nothing, and corruption never yields a wrong plaintext
 * byte. */
#include "base/ensure.h"
#include "os/tls.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct tls_setup *setups[2]; /* one TLS configuration each for TLS 1.2 and TLS 1.3 */

struct network {
    const uint8_t *cuts;
    size_t cut_count;
    size_t piece_count;
    size_t carried;
    size_t damaged_at; /* the offset of the transmitted byte to corrupt; SIZE_MAX: none */
};

static void carry(struct network *network, struct tls_link *from, struct tls_link *to,
                  struct buffer *plain)
{
    struct buffer *wire = tls_wire(from);
    size_t damage = network->damaged_at - network->carried;
    if (damage < wire->size) wire->data[damage] = (char)(wire->data[damage] ^ network->cuts[0]);
    network->carried += wire->size;
    for (size_t at = 0, size; at < wire->size; at += size) {
        size = 1u + network->cuts[network->piece_count++ % network->cut_count];
        size = MIN(size, wire->size - at);
        if (tls_receive(to, bytes_of(wire->data + at, size), plain))
            ensure(network->damaged_at != SIZE_MAX);
    }
    buffer_clear(wire);
}

static struct tls_setup *setup_of(unsigned version)
{
    struct tls_options options = { .server = { .certificate_file = CERTIFICATE, .key_file = KEY },
                                   .protocols = version == 0 ? "TLSv1.2" : "TLSv1.3",
                                   .trusts_all = true,
                                   .resumes = true };
    struct buffer why = { 0 };
    if (setups[version] == NULL) setups[version] = tls_setup_create(&options, &why);
    ensure(setups[version] != NULL);
    return setups[version];
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < 4) return 0;
    struct network network = { .cuts = data + 3, .cut_count = size - 3, .damaged_at = SIZE_MAX };
    if (data[0] & 2) network.damaged_at = (data[1] * 256u + data[2]) % 2500;
    const struct tls_setup *setup = setup_of(data[0] & 1u);
    struct tls_link *links[] = { tls_connect(setup, NULL), tls_accept(setup, TLS_ASKS_NOTHING) };
    struct buffer sent[2] = { 0 }, got[2] = { 0 };
    ensure(!tls_receive(links[0], BYTES_EMPTY, &got[1]));
    for (int step = 0; step < 8; step++) {
        int side = step % 2;
        if (tls_is_ready(links[side])) {
            tls_send(links[side], bytes_of(data, size));
            buffer_append(&sent[side], bytes_of(data, size));
        }
        carry(&network, links[side], links[!side], &got[side]);
    }
    for (int side = 0; side < 2; side++) {
        ensure(bytes_starts_with(buffer_bytes(&sent[side]), buffer_bytes(&got[side])));
        if (network.damaged_at == SIZE_MAX) ensure(got[side].size == sent[side].size);
        if (network.damaged_at == SIZE_MAX) ensure(got[side].size > 0);
        tls_destroy(links[side]);
        buffer_fini(&sent[side]);
        buffer_fini(&got[side]);
    }
    return 0;
}
