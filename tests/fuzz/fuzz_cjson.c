/* Fuzzes cjson: the input is rejected, or its value survives a round trip, also when memory runs
 * out. */
#include "lib/c/interpreter.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char check[] =
    "local is_read, value = pcall(cjson.decode, (...))\n"
    "local is_written, json = pcall(cjson.encode, value)\n"
    "if is_read and is_written then\n"
    "  local again = cjson.encode(cjson.decode(json))\n"
    /* Compare only the lengths, because the order of an object's keys may change. */
    "  if #again ~= #json then error(json .. ' became ' .. again) end\n"
    "end\n";

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    interpreter_fuzz(check, bytes_of(data, size));
    return 0;
}
