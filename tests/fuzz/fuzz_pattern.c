/* Fuzzes the pattern matcher against Lua's own: the same results and errors, within a step
 * limit. */
#include "base/ensure.h"
#include "lib/c/interpreter.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char check[] =
    "local subject, pattern, replacement, start = ...\n"
    "start = #start - 3\n"
    "local function line(...)\n"
    "  local t = {...}\n"
    "  for i = 1, select('#', ...) do t[i] = tostring(t[i]) end\n"
    "  return table.concat(t, '\\1')\n"
    "end\n"
    "local function all(gmatch)\n"
    "  local t = {}\n"
    "  for a, b, c in gmatch(subject, pattern) do t[#t + 1] = line(a, b, c) end\n"
    "  return line(unpack(t))\n"
    "end\n"
    "local function same(what, ours, theirs)\n"
    "  if ours ~= theirs then\n"
    "    error(string.format('%s(%q, %q, %d): ours %q, theirs %q', what, subject, pattern, start, "
    "ours, theirs))\n"
    "  end\n"
    "end\n"
    "for _, name in ipairs{'find', 'match'} do\n"
    "  same(name, line(pcall(string[name], subject, pattern, start)),\n"
    "       line(pcall(stock[name], subject, pattern, start)))\n"
    "end\n"
    "same('plain', line(pcall(string.find, subject, pattern, start, true)),\n"
    "     line(pcall(stock.find, subject, pattern, start, true)))\n"
    "same('gmatch', line(pcall(all, string.gmatch)), line(pcall(all, stock.gmatch)))\n"
    "for _, r in ipairs{replacement, function(...) return #line(...) > 3 and line(...) end,\n"
    "                   {a = 'x', b = 5, ab = false}} do\n"
    "  same('gsub', line(pcall(string.gsub, subject, pattern, r)),\n"
    "       line(pcall(stock.gsub, subject, pattern, r)))\n"
    "  same('gsub', line(pcall(string.gsub, subject, pattern, r, start)),\n"
    "       line(pcall(stock.gsub, subject, pattern, r, start)))\n"
    "end\n";

/* Takes the next line of the input. It is truncated, because Lua's own matcher is slow on long
 * ones. */
static struct bytes take_part(struct bytes *input, size_t size_max)
{
    ptrdiff_t at = bytes_index_of(*input, '\n');
    size_t size = at < 0 ? input->size : (size_t)at;
    struct bytes part = bytes_of(input->data, MIN(size, size_max));
    *input = bytes_from(*input, at < 0 ? size : size + 1);
    return part;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct interpreter *interpreter;
    if (interpreter == NULL) interpreter = interpreter_create();
    struct bytes input = bytes_of(data, size);
    struct bytes parts[4];
    parts[0] = take_part(&input, 14);
    parts[1] = take_part(&input, 18);
    parts[2] = take_part(&input, 10);
    parts[3] = take_part(&input, 8);
    interpreter->steps = 0;
    ensure(interpreter_check(interpreter, check, parts, COUNT_OF(parts)));
    bool has_back_reference = false; /* a back-reference (%1) disables the matcher's memoization */
    for (size_t i = 1; i < parts[1].size; ++i)
        has_back_reference =
            has_back_reference ||
            (parts[1].data[i - 1] == '%' && parts[1].data[i] >= '0' && parts[1].data[i] <= '9');
    ensure(has_back_reference || interpreter->steps < 200000);
    return 0;
}
