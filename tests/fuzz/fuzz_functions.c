/* Fuzzes FUNCTION RESTORE: a rejected payload changes nothing, and an accepted one can be dumped
 * and restored. The input is one byte for the policy, then a payload without its footer. */
#include "fuzz/scripted.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct bytes dump(struct scripted *world)
{
    struct bytes reply = ASK(world, BYTES("FUNCTION"), BYTES("DUMP"));
    reply.size -= 2;
    return bytes_from(reply, (size_t)bytes_index_of(reply, '\n') + 1);
}

static bool restore(struct scripted *world, struct bytes payload, const char *policy)
{
    return ASK(world, BYTES("FUNCTION"), BYTES("RESTORE"), payload, bytes_text(policy)).data[0] ==
           '+';
}

#define FOOTER "\x50\0\0\0\0\0\0\0\0\0"
#define FIRST  "\xf5\x39#!lua name=t\nserver.register_function('f',function() end)"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const policies[] = { "APPEND", "REPLACE", "FLUSH" };
    if (size == 0) return 0;
    struct scripted *world = scripted_world();
    struct buffer payload = { 0 }, expected = { 0 };
    ensure(restore(world, BYTES(FIRST FOOTER), "FLUSH"));
    buffer_append(&expected, dump(world));
    buffer_append(&payload, bytes_of(data + 1, size - 1));
    buffer_append(&payload, BYTES(FOOTER));
    if (restore(world, buffer_bytes(&payload), policies[data[0] % COUNT_OF(policies)])) {
        ASK(world, BYTES("FUNCTION"), BYTES("LIST"), BYTES("WITHCODE"));
        buffer_clear(&expected);
        buffer_append(&expected, dump(world));
        ensure(restore(world, buffer_bytes(&expected), "FLUSH"));
    }
    ensure(bytes_equal(dump(world), buffer_bytes(&expected)));
    buffer_fini(&payload);
    buffer_fini(&expected);
    return 0;
}
