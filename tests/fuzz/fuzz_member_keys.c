/* Fuzzes the parser for the file of the members' authentication keys. It must refuse any input that
 * does not consist of whole records. */
#include "base/ensure.h"
#include "node/auth/member_keys.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    ptrdiff_t count = member_keys_count_in(bytes_of(data, size));
    ensure(count == -1 || size == 8 + (size_t)count * (NODE_ID_SIZE + SHA256_SIZE));
    return 0;
}
