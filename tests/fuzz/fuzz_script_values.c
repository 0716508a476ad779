/* Fuzzes the conversion between replies and Lua values: whatever a script returns or raises, its
 * client gets exactly one reply. The input selects the two protocol versions, then describes a
 * value byte by byte; parts of the value are replies of commands. */
#include "fuzz/scripted.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char script[] =
    "local input, at = ARGV[1], 1\n"
    "local function byte() at = at + 1 return input:byte(at) or 0 end\n"
    "local function pick(t) return t[byte() % #t + 1] end\n"
    "local function text() local n = byte() % 12 at = at + n return input:sub(at-n+1, at) end\n"
    "local fields = {'err', 'ok', 'double', 'big_number', 'verbatim_string', 'format', 'string',\n"
    "                'map', 'set', 'ignore_error_stats_update', 1, 2}\n"
    "local calls = {'hset h', 'hgetall h', 'hscan h 0', 'sadd s', 'smembers s', 'zadd z 1.5',\n"
    "               'zrange z 0 -1 withscores', 'zscore z', 'mget k h', 'setrange k 17000',\n"
    "               'xadd x 1-*', 'xrange x - +', 'xinfo stream x full', 'object', 'lolwut 1'}\n"
    "local function value(depth)\n"
    "  local kind, t = byte() % (depth < 8 and 9 or 4), {}\n"
    "  if kind == 0 then return nil\n"
    "  elseif kind == 1 then return text()\n"
    "  elseif kind == 2 then return (struct.unpack('>d', text() .. '12345678'))\n"
    "  elseif kind == 3 then return pick{true, false, cjson.null, type, redis, 0/0, 2^63}\n"
    "  elseif kind == 4 then for i = 1, byte() % 4 do t[i] = value(depth + 1) end\n"
    "  elseif kind == 5 then for i = 0, byte() % 3 do t[pick(fields)] = value(depth + 1) end\n"
    "  elseif kind == 6 then t[value(depth + 1) or 1] = value(depth + 1)\n"
    "  elseif kind == 7 then t.verbatim_string = {format = text(), string = text()}\n"
    "  else\n"
    "    for word in pick(calls):gmatch('%S+') do t[#t + 1] = word end\n"
    "    for i = 1, byte() % 3 do t[#t + 1] = text() end\n"
    "    return redis.pcall(unpack(t))\n"
    "  end\n"
    "  return t\n"
    "end\n"
    "redis.call('del', 'h', 's', 'z', 'k', 'x') redis.setresp(2 + byte() % 2)\n"
    "if byte() % 8 == 7 then error(value(0)) end\n"
    "local all = {} while at < #input do all[#all + 1] = value(0) end return all";

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0) return 0;
    struct scripted *world = scripted_world();
    world->session->writer.protocol = 2 + data[0] % 2;
    ASK(world, BYTES("EVAL"), bytes_text(script), BYTES("0"), bytes_of(data, size));
    ensure(scripts_look(world->scripts).script_count == 1); /* the script has compiled */
    return 0;
}
