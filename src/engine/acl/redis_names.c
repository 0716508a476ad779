/* The commands and ACL categories that only Redis has. They come from COMMAND LIST and ACL CAT, and
 * for Redis 8.10 and the modules of Redis 8 from their manual. */
#include "engine/acl/redis_names.h"

#define NAME_SIZE_MAX 64

/* clang-format off */
static const char *const names[] = {
    "@array", "@cms", "@cuckoo", "@tdigest", "@timeseries", "@topk",

    "arcount", "ardel", "ardelrange", "arget", "argetrange", "argrep", "arinfo", "arinsert",
    "arlastitems", "arlen", "armget", "armset", "arnext", "arop", "arring", "arscan", "arseek",
    "arset",

    "vadd", "vcard", "vdim", "vemb", "vgetattr", "vinfo", "vismember", "vlinks", "vrandmember",
    "vrange", "vrem", "vsetattr", "vsim",

    "cluster|migration", "digest", "hotkeys|start", "hotkeys|stop", "trimslots", "xcfgset",
    "xidmprecord", "xnack",

    "backup", "backup|abort", "backup|cleanup", "backup|help", "backup|list", "backup|seal",
    "backup|start", "backup|status", "blmovem", "himport", "himport|discard", "himport|discardall",
    "himport|help", "himport|prepare", "himport|set", "lmovem", "sdiffcard", "sunioncard",
};

/* The prefixes of the commands of Redis's modules. Accepting every name with a dot as a module
 * command would hide typos in ACL rules, such as -config.set for -config|set. */
static const char *const prefixes[] = {
    "_ft.", "bf.", "cf.", "cms.", "ft.", "json.", "search.", "tdigest.", "timeseries.", "topk.",
    "ts.",
};
/* clang-format on */

/* Whether `text` has only the characters of a command name. A comma, `+` or `-` would mean that two
 * ACL rules have run together, and the second rule must not be ignored with the first. */
static bool is_command_name(struct bytes text)
{
    for (size_t i = 0; i < text.size; i++) {
        char c = text.data[i];
        bool is_letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
        if (!is_letter && bytes_index_of(BYTES("0123456789_.|"), c) < 0) return false;
    }
    return true;
}

bool acl_name_is_of_redis(struct bytes name)
{
    for (size_t i = 0; i < COUNT_OF(names); i++)
        if (bytes_is_word(name, names[i])) return true;
    if (name.size > NAME_SIZE_MAX || !is_command_name(name)) return false;
    for (size_t i = 0; i < COUNT_OF(prefixes); i++) {
        size_t size = strlen(prefixes[i]);
        if (name.size > size && bytes_is_word(bytes_of(name.data, size), prefixes[i])) return true;
    }
    return false;
}
