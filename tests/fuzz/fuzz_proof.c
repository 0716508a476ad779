/* Fuzzes authentication with the cluster secret: without the secret, no sequence of forged or
 * reflected messages is accepted. Each step of the input is one message, without the bus header. */
#include "base/ensure.h"
#include "cluster/codec/auth.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define HEADER_SIZE 16
#define BODY_SIZE   (PROOF_SIZE - HEADER_SIZE)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    for (int variant = 0; variant < 6; variant++) {
        struct authenticator authenticator = { .count = 2, .secrets = { "one", "two" } };
        struct auth proof = { .is_caller = variant & 1, .kind = (enum auth_kind)(variant / 2) };
        struct buffer output = { 0 };
        auth_begin(&proof, &authenticator, &output);
        for (size_t at = 0; at + BODY_SIZE <= size; at += BODY_SIZE) {
            char message[PROOF_SIZE];
            memcpy(message, output.data + output.size - PROOF_SIZE, PROOF_SIZE);
            if (data[at] & 8) memcpy(message + HEADER_SIZE, data + at, BODY_SIZE);
            message[HEADER_SIZE] = (char)((data[at] & 7) | variant / 2 * 16);
            ensure(auth_receive(&proof, &authenticator, bytes_of(message, PROOF_SIZE), &output) !=
                   AUTH_ACCEPTED);
            ensure(!proof.is_proved);
        }
        buffer_fini(&output);
    }
    struct auth proved = { .is_proved = true, .key = "unknown" };
    ensure(!auth_take_ticket(&proved, bytes_of(data, MIN(size, AUTH_TICKET_SIZE))));
    return 0;
}
