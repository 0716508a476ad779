/* Internals of the `cjson` library. lib_cjson.c has its Lua interface and settings. */
#ifndef EIR_SCRIPT_CJSON_H
#define EIR_SCRIPT_CJSON_H

#include "base/units.h"
#include <lua.h>

enum cjson_invalid { CJSON_REFUSE, CJSON_ALLOW, CJSON_AS_NULL };

/* Settings. Each table that cjson.new() returns has its own. */
struct cjson_options {
    int sparse_convert; /* encode a sparse array as an object instead of failing */
    /* An array is sparse if its highest index exceeds its number of entries times this ratio; 0: no
     * array is sparse. */
    int sparse_ratio;
    int sparse_safe; /* an array whose highest index is at most this is never sparse */
    int encode_depth, decode_depth;
    int precision;      /* the significant digits of an encoded number */
    int keep_buffer;    /* cjson's option to keep its encoding buffer; ignored, as there is none */
    int encode_invalid; /* enum cjson_invalid: how to encode NaN and infinity */
    int decode_invalid; /* accept NaN, infinity, 0x10, 01 and +1 */
};

/* Pushes the JSON encoding of the value at index 1. */
void cjson_encode(lua_State *lua, const struct cjson_options *options);
/* Pushes the value decoded from the JSON string at index 1. */
void cjson_decode(lua_State *lua, const struct cjson_options *options);

#endif
