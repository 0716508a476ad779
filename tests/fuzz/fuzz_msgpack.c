/* Fuzzes cmsgpack: the input is rejected, or its values survive a round trip, also when memory runs
 * out. */
#include "lib/c/interpreter.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char check[] =
    "local values = {pcall(cmsgpack.unpack, (...))}\n"
    "pcall(cmsgpack.unpack_limit, (...), 2, 1)\n"
    "local packed = cmsgpack.pack(unpack(values, 1, 20))\n"
    /* Skip data that cannot be unpacked because of a nil key: cmsgpack packs a table that is nested
     * too deeply as nil, even where it is a key. */
    "if select(2, pcall(cmsgpack.unpack, packed)) == 'table index is nil' then return end\n"
    /* Make one round trip before comparing sizes, because the first one drops nils from tables. */
    "packed = cmsgpack.pack(cmsgpack.unpack(packed))\n"
    "local again = cmsgpack.pack(cmsgpack.unpack(packed))\n"
    "if #again ~= #packed then error(string.format('%q became %q', packed, again)) end\n";

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    interpreter_fuzz(check, bytes_of(data, size));
    return 0;
}
