/* The commands that the benchmark's sweep measures, in groups. Each group has a script that writes
 * its data.
 *
 * A small collection has 10 or 100 elements and a compact encoding; a large one has 10,000. Quick
 * requests are pipelined; otherwise the time spent in the kernel would hide the command's own. */
#include "tools/benchmark/sweep_rows.h"

/* The start of every Lua script that writes the benchmark's data. id() prints a number as
 * __rand_int__ does. text() gives bytes from `low` to `high` that do not compress, the same on
 * every server. */
#define FILL                                                                                       \
    "local call = redis.call "                                                                     \
    "local function id(i) return string.format('%012d', i) end "                                   \
    "local state = 1 "                                                                             \
    "local function random(n) state = state * 16807 % 2147483647 return state % n end "            \
    "local function text(size, low, high) local t = {} "                                           \
    "  for i = 1, size do t[i] = string.char(low + random(high - low + 1)) end "                   \
    "  return table.concat(t) end "

#define TEN(words) words words words words words words words words words words

/* clang-format off */
static const char strings_fill[] = FILL
    "for i = 0, 9999 do call('SET', 'key:' .. id(i), 'val:' .. id(i)) end "
    "local block = text(16384, 97, 122) "
    "for i = 0, 9 do "
    "  call('SET', '1k:' .. id(i), block:sub(1, 1024)) call('SET', '16k:' .. id(i), block) "
    "  call('SET', '128k:' .. id(i), block:rep(8)) call('SET', '1m:' .. id(i), block:rep(64)) end "
    "call('MSET', 'a', text(500, 97, 122), 'b', text(500, 97, 122))";

static const struct sweep_row strings_rows[] = {
    { "get-16-unpipelined", "GET key:__rand_int__", 1, 10000 },
    { "get-16", "GET key:__rand_int__", 16, 10000 },
    { "get-1k", "GET 1k:__rand_int__", 16, 10 },
    { "get-16k", "GET 16k:__rand_int__", 1, 10 },
    { "get-128k", "GET 128k:__rand_int__", 1, 10 },
    { "get-1m", "GET 1m:__rand_int__", 1, 10 },
    { "set-16-unpipelined", "SET key:__rand_int__ __data__", 1, 10000 },
    { "set-16", "SET key:__rand_int__ __data__", 16, 10000 },
    { "set-1k", "SET 1k:__rand_int__ __data__", 16, 10, KIB },
    { "set-16k", "SET 16k:__rand_int__ __data__", 1, 10, 16 * KIB },
    { "set-128k", "SET 128k:__rand_int__ __data__", 1, 10, 128 * KIB },
    { "set-1m", "SET 1m:__rand_int__ __data__", 1, 10, MIB },
    { "set-ex", "SET session:__rand_int__ __data__ EX 3600", 16, 10000 },
    { "mget-100", "MGET" TEN(TEN(" key:__rand_int__")), 1, 10000 },
    { "mset-10", "MSET" TEN(" key:__rand_int__ __data__"), 16, 10000 },
    { "incr", "INCR count:__rand_int__", 16, 10000 },
    { "incrbyfloat", "INCRBYFLOAT sum:__rand_int__ 0.25", 16, 10000 },
    { "append-10", "DEL log" TEN(" ; APPEND log __data__"), 4, 0, 100 },
    { "getrange-1k", "GETRANGE 128k:__rand_int__ 5000 6023", 16, 10 },
    { "setrange-1k", "SETRANGE 128k:__rand_int__ 5000 __data__", 16, 10, KIB },
    { "lcs-500", "LCS a b", 1 },
    { "lcs-len-500", "LCS a b LEN", 1 },
    { 0 },
};

static const char generic_fill[] = FILL
    "for i = 0, 9999 do call('SET', 'key:' .. id(i), 'val:' .. id(i)) end "
    "for i = 0, 999 do call('RPUSH', 'numbers', random(1000000)) call('RPUSH', 'ids', id(i)) "
    "  call('HSET', 'hash', 'fld:' .. id(i), text(16, 97, 122)) "
    "  call('ZADD', 'zset', random(1000000), 'mbr:' .. id(i)) end "
    "call('SET', 'random', text(16384, 97, 122)) "
    "local t = {} for i = 1, 400 do "
    "  t[i] = '{\"id\":' .. random(1000000) .. ',\"name\":\"' .. text(8, 97, 122) .. "
    "  '\",\"ok\":true}' end "
    "call('SET', 'json', table.concat(t, ','))";

static const struct sweep_row generic_rows[] = {
    { "exists", "EXISTS key:__rand_int__", 16, 10000 },
    { "expire", "EXPIRE key:__rand_1st__ 3600 ; TTL key:__rand_1st__", 16, 10000 },
    { "del", "SET new __data__ ; RENAME new old ; DEL old", 16 },
    { "multi", "MULTI ; INCR count ; GET key:__rand_int__ ; EXEC", 16, 10000 },
    { "randomkey", "RANDOMKEY", 16 },
    { "keys-all", "KEYS *", 1 },
    { "keys-prefix", "KEYS key:0000000012*", 1 },
    { "keys-infix", "KEYS *123*", 1 },
    { "scan-100", "SCAN 0 COUNT 100", 1 },
    { "scan-match-1000", "SCAN 0 COUNT 1000 MATCH *7", 1 },
    { "sort-1000", "SORT numbers", 1 },
    { "sort-alpha-1000", "SORT numbers ALPHA LIMIT 0 10", 1 },
    { "sort-by-1000", "SORT ids BY key:* ALPHA GET key:*", 1 },
    { "copy-hash-1000", "COPY hash copy REPLACE", 1 },
    { "copy-zset-1000", "COPY zset copy REPLACE", 1 },
    { "dump-random-16k", "DUMP random", 1 },
    { "dump-json-16k", "DUMP json", 1 },
    { "dump-hash-1000", "DUMP hash", 1 },
    { "dump-zset-1000", "DUMP zset", 1 },
    { "restore-json-16k", "RESTORE copy 0 __reply__ REPLACE", 1, .dumped_key = "json" },
    { "restore-hash-1000", "RESTORE copy 0 __reply__ REPLACE", 1, .dumped_key = "hash" },
    { "restore-zset-1000", "RESTORE copy 0 __reply__ REPLACE", 1, .dumped_key = "zset" },
    { 0 },
};

static const char lists_fill[] = FILL
    "for i = 0, 9999 do call('RPUSH', 'large', 'mbr:' .. id(i)) "
    "  call('RPUSH', 'queue', 'mbr:' .. id(i)) end "
    "for i = 0, 9 do call('RPUSH', 'small', 'mbr:' .. id(i)) end";

static const struct sweep_row lists_rows[] = {
    { "lpush", "LPUSH queue __data__ ; RPOP queue", 16 },
    { "lpop-10", "RPUSH queue" TEN(" __data__") " ; LPOP queue 10", 16 },
    { "lmove", "LMOVE queue queue LEFT RIGHT", 16 },
    { "ltrim", "LPUSH queue __data__ ; LTRIM queue 0 9999", 16 },
    { "lrange-10", "LRANGE small 0 -1", 16 },
    { "lrange-1000", "LRANGE large 5000 5999", 1 },
    { "lindex-10000", "LINDEX large 5000", 16 },
    { "lset-10000", "LSET queue 5000 __data__", 16 },
    { "lpos-10000", "LPOS large mbr:__rand_int__", 1, 10000 },
    { "linsert-10000", "LINSERT large AFTER mbr:__rand_int__ new ; LREM large 1 new", 1, 10000 },
    { 0 },
};

static const char hashes_fill[] = FILL
    "for i = 0, 9999 do call('HSET', 'large', 'fld:' .. id(i), 'val:' .. id(i)) "
    "  call('HSET', 'expiring', 'fld:' .. id(i), 'val:' .. id(i)) end "
    "for i = 0, 99 do call('HSET', 'small', 'fld:' .. id(i), 'val:' .. id(i)) end";

static const struct sweep_row hashes_rows[] = {
    { "hget-100", "HGET small fld:__rand_int__", 16, 100 },
    { "hget-10000", "HGET large fld:__rand_int__", 16, 10000 },
    { "hset-100", "HSET small fld:__rand_int__ __data__", 16, 100 },
    { "hset-10000", "HSET large fld:__rand_int__ __data__", 16, 10000 },
    { "hmget-100", "HMGET small" TEN(" fld:__rand_int__"), 16, 100 },
    { "hincrby", "HINCRBY counts fld:__rand_int__ 1", 16, 10 },
    { "hdel-10000", "HDEL large fld:__rand_1st__ ; HSET large fld:__rand_1st__ __data__", 16,
      10000 },
    { "hexpire-10000", "HEXPIRE expiring 3600 FIELDS 1 fld:__rand_int__", 16, 10000 },
    { "hgetall-100", "HGETALL small", 16 },
    { "hgetall-10000", "HGETALL large", 1 },
    { "hkeys-10000", "HKEYS large", 1 },
    { "hrandfield-10000", "HRANDFIELD large 100 WITHVALUES", 1 },
    { "hscan-10000", "HSCAN large 0 COUNT 100", 1 },
    { 0 },
};

static const char sets_fill[] = FILL
    "for i = 0, 9999 do call('SADD', 'large', 'mbr:' .. id(i)) "
    "  call('SADD', 'large2', 'mbr:' .. id(i + 5000)) call('SADD', 'pool', 'mbr:' .. id(i)) end "
    "for i = 0, 99 do call('SADD', 'small', 'mbr:' .. id(i)) "
    "  call('SADD', 'small2', 'mbr:' .. id(i + 50)) end "
    "for i = 0, 499 do call('SADD', 'integers', '1' .. id(i * 2)) "
    "  call('SADD', 'integers2', '1' .. id(i * 3)) end";

static const struct sweep_row sets_rows[] = {
    { "sadd-10000", "SREM large mbr:__rand_1st__ ; SADD large mbr:__rand_1st__", 16, 10000 },
    { "sismember-100", "SISMEMBER small mbr:__rand_int__", 16, 100 },
    { "sismember-10000", "SISMEMBER large mbr:__rand_int__", 16, 10000 },
    { "smismember-integers", "SMISMEMBER integers" TEN(" 1__rand_int__"), 16, 1000 },
    { "smembers-100", "SMEMBERS small", 16 },
    { "smembers-10000", "SMEMBERS large", 1 },
    { "srandmember-10000", "SRANDMEMBER large 100", 1 },
    { "spop-10000", "SADD pool mbr:__rand_int__ ; SPOP pool", 16, 1000000000 },
    { "sscan-10000", "SSCAN large 0 COUNT 100", 1 },
    { "sinter-100", "SINTER small small2", 1 },
    { "sinter-integers", "SINTER integers integers2", 1 },
    { "sinter-10000", "SINTER large large2", 1 },
    { "sintercard-10000", "SINTERCARD 2 large large2", 1 },
    { "sunion-100", "SUNION small small2", 1 },
    { "sunionstore-10000", "SUNIONSTORE result large large2", 1 },
    { "sdiff-10000", "SDIFF large large2", 1 },
    { 0 },
};

static const char zsets_fill[] = FILL
    "for i = 0, 9999 do call('ZADD', 'large', i, 'mbr:' .. id(i)) "
    "  call('ZADD', 'large2', random(1000000) / 7, 'mbr:' .. id(i + 5000)) "
    "  call('ZADD', 'board', i, 'mbr:' .. id(i)) call('ZADD', 'names', 0, 'mbr:' .. id(i)) end "
    "for i = 0, 99 do call('ZADD', 'small', i, 'mbr:' .. id(i)) "
    "  call('ZADD', 'small2', i, 'mbr:' .. id(i + 50)) end";

static const struct sweep_row zsets_rows[] = {
    { "zadd-100", "ZADD small __rand_int__ mbr:__rand_int__", 16, 100 },
    { "zadd-10000", "ZADD board __rand_int__ mbr:__rand_int__", 16, 10000 },
    { "zincrby-10000", "ZINCRBY board 1.5 mbr:__rand_int__", 16, 10000 },
    { "zscore-10000", "ZSCORE large mbr:__rand_int__", 16, 10000 },
    { "zrank-10000", "ZRANK large mbr:__rand_int__", 16, 10000 },
    { "zcount-10000", "ZCOUNT large __rand_int__ +inf", 16, 10000 },
    { "zpopmin-10000", "ZADD large -1 first ; ZPOPMIN large", 16 },
    { "zremrangebyscore", "ZADD large -1 a -2 b -3 c ; ZREMRANGEBYSCORE large -inf -1", 16 },
    { "zrange-100", "ZRANGE small 0 -1 WITHSCORES", 16 },
    { "zrange-1000", "ZRANGE large2 5000 5999 WITHSCORES", 1 },
    { "zrangebyscore-10", "ZRANGEBYSCORE large __rand_int__ +inf LIMIT 0 10", 16, 9000 },
    { "zrangebylex-10", "ZRANGEBYLEX names [mbr:__rand_int__ + LIMIT 0 10", 16, 9000 },
    { "zrangestore-100", "ZRANGESTORE result small 0 -1", 1 },
    { "zrangestore-5000", "ZRANGESTORE result large 0 4999", 1 },
    { "zrandmember-10000", "ZRANDMEMBER large 100", 1 },
    { "zscan-10000", "ZSCAN large 0 COUNT 100", 1 },
    { "zunion-100", "ZUNION 2 small small2 WITHSCORES", 1 },
    { "zunionstore-10000", "ZUNIONSTORE result 2 large large2", 1 },
    { "zinterstore-10000", "ZINTERSTORE result 2 large large2", 1 },
    { "zdiff-10000", "ZDIFF 2 large large2", 1 },
    { 0 },
};

static const char streams_fill[] = FILL
    "for i = 1, 10000 do call('XADD', 'large', i .. '-0', 'name', 'val:' .. id(i), 'count', i) end "
    "call('XGROUP', 'CREATE', 'large', 'group', 0) "
    "call('XREADGROUP', 'GROUP', 'group', 'reader', 'COUNT', 1000, 'STREAMS', 'large', '>') "
    "call('XGROUP', 'CREATE', 'queue', 'group', 0, 'MKSTREAM')";

static const struct sweep_row streams_rows[] = {
    { "xadd", "XADD capped MAXLEN ~ 1000 * name __data__ count 1", 16 },
    { "xrange-10", "XRANGE large __rand_int__ + COUNT 10", 16, 9000 },
    { "xrange-1000", "XRANGE large 5000 + COUNT 1000", 1 },
    { "xrevrange-100", "XREVRANGE large + - COUNT 100", 1 },
    { "xread-10", "XREAD COUNT 10 STREAMS large 5000", 16 },
    { "xreadgroup", "XADD queue MAXLEN ~ 1000 * name __data__ ; "
                    "XREADGROUP GROUP group reader NOACK STREAMS queue >", 16 },
    { "xpending-100", "XPENDING large group - + 100", 1 },
    { "xautoclaim-100", "XAUTOCLAIM large group reader 0 0 COUNT 100", 1 },
    { "xinfo", "XINFO STREAM large", 16 },
    { 0 },
};

static const char bitmaps_fill[] = FILL
    "call('MSET', 'a', text(8192, 0, 255):rep(16), 'b', text(8192, 0, 255):rep(16)) "
    "call('SET', 'small', text(1024, 0, 255)) call('SETBIT', 'last', 1048575, 1)";

static const struct sweep_row bitmaps_rows[] = {
    { "setbit", "SETBIT b 54321 1 ; GETBIT b 12345", 16 },
    { "bitfield", "BITFIELD b INCRBY u8 800 1 GET i16 64", 16 },
    { "bitcount-1k", "BITCOUNT small", 16 },
    { "bitcount-128k", "BITCOUNT a", 4 },
    { "bitpos-128k", "BITPOS last 1", 4 },
    { "bitop-and-128k", "BITOP AND result a b", 4 },
    { "bitop-not-128k", "BITOP NOT result a", 4 },
    { 0 },
};

static const char hyperloglog_fill[] = FILL
    "for i = 0, 19999 do call('PFADD', 'dense', i) call('PFADD', 'dense2', i + 10000) end "
    "for i = 0, 199 do call('PFADD', 'sparse', id(i)) call('PFADD', 'sparse2', id(i + 100)) end";

static const struct sweep_row hyperloglog_rows[] = {
    { "pfadd-sparse", "PFADD sparse __rand_int__", 16, 200 },
    { "pfadd-dense", "PFADD dense __rand_int__", 16, 1000000 },
    { "pfcount-cached", "PFCOUNT dense", 16 },
    { "pfcount-sparse", "PFCOUNT sparse sparse2", 4 },
    { "pfcount-dense", "PFCOUNT dense dense2", 4 },
    { "pfmerge-dense", "PFMERGE result dense dense2", 4 },
    { 0 },
};

static const char geo_fill[] = FILL
    "for i = 0, 9999 do "
    "  call('GEOADD', 'places', 13 + random(100000) / 100000, 52 + random(100000) / 100000, "
    "       'mbr:' .. id(i)) end";

static const struct sweep_row geo_rows[] = {
    { "geoadd", "GEOADD moving 13.__rand_int__ 52.5 mbr:__rand_int__", 16, 10000 },
    { "geopos-10", "GEOPOS places" TEN(" mbr:__rand_int__"), 16, 10000 },
    { "geodist", "GEODIST places mbr:__rand_int__ mbr:__rand_int__", 16, 10000 },
    { "geohash", "GEOHASH places mbr:__rand_int__", 16, 10000 },
    { "geosearch-radius", "GEOSEARCH places FROMLONLAT 13.5 52.5 BYRADIUS 5 km ASC", 1 },
    { "geosearch-box", "GEOSEARCH places FROMLONLAT 13.5 52.5 BYBOX 10 10 km WITHCOORD WITHDIST",
      1 },
    { "geosearch-nearest", "GEOSEARCH places FROMLONLAT 13.5 52.5 BYRADIUS 20 km ASC COUNT 10", 1 },
    { 0 },
};

/* The data for the JSON workloads: a record of 1 kB with 32 members, as a document and as a string;
 * and two documents of 10 MB, an array and an object of such records. The fill script uses pcall,
 * so that it also runs on a compared server without JSON. That server then fails each JSON
 * workload, and gets no result. */
#define RECORD_MEMBERS(n)                                                                          \
    "\"name" n "\":\"Abcdefgh Ijklmnopqr\",\"id" n "\":1234567,\"price" n "\":19.99,\"mail" n      \
    "\":\"abcdefgh.ijklmnopqr@example.org\",\"ok" n "\":true,\"tags" n "\":[\"red\",\"green\"],"   \
    "\"note" n "\":\"Abcdefghij klmno pqrst uvwxyz abcde fghij klmno pqrst uvwxyz abcd efghijkl "  \
    "mnopq rstuvw xyz abcdefghi jklm\",\"n" n "\":7"
#define RECORD                                                                                     \
    "{" RECORD_MEMBERS("0") "," RECORD_MEMBERS("1") "," RECORD_MEMBERS("2") ","                    \
    RECORD_MEMBERS("3") "}"

static const char json_fill[] = FILL
    "local record = '" RECORD "' "
    "for i = 0, 9 do call('SET', 'text:' .. id(i), record) "
    "  redis.pcall('JSON.SET', '1k:' .. id(i), '$', record) end "
    "local members = {} for i = 0, 9999 do members[i + 1] = '\"' .. id(i) .. '\":' .. record end "
    "redis.pcall('JSON.SET', 'object', '$', '{' .. table.concat(members, ',') .. '}') "
    "redis.pcall('JSON.SET', 'array', '$', '[' .. (record .. ','):rep(9999) .. record .. ']')";

static const struct sweep_row json_rows[] = {
    { "json-as-string-get-1k", "GET text:__rand_int__", 16, 10 },
    { "json-as-string-set-1k", "SET text:__rand_int__ '" RECORD "'", 16, 10 },
    { "json-get-1k", "JSON.GET 1k:__rand_int__ $", 16, 10 },
    { "json-set-1k", "JSON.SET 1k:__rand_int__ $ '" RECORD "'", 16, 10 },
    { "json-get-field-1k", "JSON.GET 1k:__rand_int__ $.id2", 16, 10 },
    { "json-get-field-10m", "JSON.GET object $.__rand_int__.id2", 16, 10000 },
    { "json-set-field-1k", "JSON.SET 1k:__rand_int__ $.id2 7654321", 16, 10 },
    { "json-set-field-10m", "JSON.SET object $.__rand_int__.id2 7654321", 16, 10000 },
    { "json-set-element-10m", "JSON.SET array $[__rand_int__].id2 7654321", 16, 10000 },
    { "json-arrpop-10m", "JSON.ARRAPPEND array $ 1 ; JSON.ARRPOP array $", 16 },
    { "json-filter-100", "JSON.GET array $[0:100][?(@.id0>5)].n0", 1 },
    { 0 },
};

static const char scripts_fill[] = FILL
    "for i = 0, 9999 do call('SET', 'key:' .. id(i), 'val:' .. id(i)) end "
    "for i = 0, 999 do call('RPUSH', 'names', text(16, 97, 122)) end "
    "local t = {} for i = 1, 50 do t[i] = { id = i, name = text(16, 97, 122), price = i / 4 } end "
    "call('SET', 'json', cjson.encode(t))";

static const struct sweep_row scripts_rows[] = {
    { "script-return", "EVALSHA __reply__ 0", 16, .script = "return 1" },
    { "script-get", "EVALSHA __reply__ 1 key:__rand_int__", 16, 10000,
      .script = "return redis.call('GET', KEYS[1])" },
    { "script-limiter", "EVALSHA __reply__ 1 rate:__rand_int__ 600", 16, 10000,
      .script = "local count = redis.call('INCR', KEYS[1]) "
                "if count == 1 then redis.call('EXPIRE', KEYS[1], ARGV[1]) end return count" },
    { "script-calls-100", "EVALSHA __reply__ 1 key:__rand_int__ __data__", 1, 10000,
      .script = "for i = 1, 50 do redis.call('SET', KEYS[1], ARGV[1]) "
                "redis.call('GET', KEYS[1]) end return 1" },
    { "script-loop", "EVALSHA __reply__ 0", 1,
      .script = "local sum = 0 for i = 1, 5000 do sum = sum + math.floor(i / 7) end return sum" },
    { "script-strings", "EVALSHA __reply__ 0", 1,
      .script = "local t = {} for i = 1, 200 do t[i] = string.format('job:%d', i) .. ':lock' end "
                "return #table.concat(t, ',')" },
    { "script-sort-1000", "EVALSHA __reply__ 1 names", 1,
      .script = "local t = redis.call('LRANGE', KEYS[1], 0, -1) table.sort(t) return t[1]" },
    { "script-cjson", "EVALSHA __reply__ 1 json", 1,
      .script = "return cjson.encode(cjson.decode(redis.call('GET', KEYS[1])))" },
    { "script-cmsgpack", "EVALSHA __reply__ 1 names", 1,
      .script = "return #cmsgpack.unpack(cmsgpack.pack(redis.call('LRANGE', KEYS[1], 0, 99)))" },
    { 0 },
};

static const struct sweep_row server_rows[] = {
    { "ping", "PING", 16 },
    { "publish", "PUBLISH channel __data__", 16 },
    { "hello", "HELLO 2", 16 },
    { "info", "INFO", 1 },
    { "info-all", "INFO ALL", 1 },
    { "info-replication", "INFO REPLICATION", 1 },
    { "command", "COMMAND", 1 },
    { "command-docs", "COMMAND DOCS", 1 },
    { "client-list", "CLIENT LIST", 1 },
    { "config-get-one", "CONFIG GET maxmemory", 16 },
    { "config-get-all", "CONFIG GET *", 1 },
    { "memory-stats", "MEMORY STATS", 1 },
    { 0 },
};

static const struct sweep_row cluster_rows[] = {
    { "cluster-slots", "CLUSTER SLOTS", 1 },
    { "cluster-shards", "CLUSTER SHARDS", 1 },
    { "cluster-nodes", "CLUSTER NODES", 1 },
    { "cluster-info", "CLUSTER INFO", 1 },
    { 0 },
};

const struct sweep_group sweep_groups[] = {
    { "strings", strings_fill, strings_rows },
    { "generic", generic_fill, generic_rows },
    { "lists", lists_fill, lists_rows },
    { "hashes", hashes_fill, hashes_rows },
    { "sets", sets_fill, sets_rows },
    { "zsets", zsets_fill, zsets_rows },
    { "streams", streams_fill, streams_rows },
    { "bitmaps", bitmaps_fill, bitmaps_rows },
    { "hyperloglog", hyperloglog_fill, hyperloglog_rows },
    { "geo", geo_fill, geo_rows },
    { "json", json_fill, json_rows },
    { "scripts", scripts_fill, scripts_rows },
    { "server", "", server_rows },
    { "cluster", "", cluster_rows, .is_clustered = true },
};
/* clang-format on */

const size_t sweep_group_count = COUNT_OF(sweep_groups);
