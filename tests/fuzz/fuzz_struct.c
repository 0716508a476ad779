/* Fuzzes the `struct` library: unpacking packed values and packing them again gives the same
 * bytes. */
#include "lib/c/interpreter.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char check[] =
    "local format, data = ...\n"
    "pcall(struct.size, format)\n"
    "local values = {pcall(struct.unpack, format, data)}\n"
    "if values[1] then pcall(struct.pack, format, unpack(values, 2)) end\n"
    "local is_packed, packed = pcall(struct.pack, format, 1, 2, 'abc', 3, -1.5, 'x')\n"
    "if not is_packed or format:find('[cfdsx!]') then return end\n"
    "if struct.size(format) ~= #packed then error(string.format('%q', format)) end\n"
    "local again = struct.pack(format, struct.unpack(format, packed))\n"
    "if again ~= packed then error(string.format('%q: %q became %q', format, packed, again)) end\n";

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct interpreter *interpreter;
    if (interpreter == NULL) interpreter = interpreter_create();
    struct bytes input = bytes_of(data, size);
    ptrdiff_t at = bytes_index_of(input, '\n');
    size_t format_size = at < 0 ? size : (size_t)at;
    struct bytes parts[] = { bytes_of(data, format_size),
                             bytes_from(input, at < 0 ? size : format_size + 1) };
    interpreter_check(interpreter, check, parts, COUNT_OF(parts));
    return 0;
}
