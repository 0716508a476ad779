/* Writing an RDB string whose content comes in pieces.
 *
 * A sparse bitmap compresses to a hundredth of its size, so such strings must not go without LZF.
 * Its format has no header and refers only backwards, so compressed pieces can simply be joined.
 * But their total size is written first, and so they wait in memory until the last one. */
#include "persist/long_string.h"

#include "base/compress.h"
#include "base/ensure.h"
#include "persist/internal.h"

/* Compression is given up if it has saved nothing in this share of the string, or in the first
 * TRIAL_SIZE_MIN bytes if that is more. Otherwise random bytes would wait in memory as a whole. */
#define TRIAL_SHARE    16
#define TRIAL_SIZE_MIN MIB
/* The compressed form has a tag and a second length. */
#define HEAD_COST 6

static void stop_packing(struct long_string *string)
{
    buffer_fini(&string->packed);
    string->is_packing = false;
    memory_waits_now(MEMORY_SNAPSHOTS, &string->reported, 0);
}

void long_string_fini(struct long_string *string)
{
    stop_packing(string);
}

void long_string_begin(struct long_string *string, struct rdb_writer *out, size_t size)
{
    ensure(string->done == string->size);
    *string = (struct long_string){ .size = size, .is_packing = out->is_compressed };
    if (!string->is_packing) rdb_put_length(out, size);
}

/* LZF makes a piece at most 4 % longer. */
static void pack(struct long_string *string, struct rdb_writer *out, struct bytes piece)
{
    size_t room = piece.size + piece.size / 16 + 64;
    size_t size = lzf_pack(piece, buffer_reserve(&string->packed, room), room);
    if (size == 0) out->err = ERR_INVALID;
    string->packed.size += size;
    memory_waits_now(MEMORY_SNAPSHOTS, &string->reported, string->packed.capacity);
}

/* Writes the pieces so far as the beginning of a plain string. */
static void put_unpacked(struct long_string *string, struct rdb_writer *out)
{
    memory_waits_now(MEMORY_SNAPSHOTS, &string->reported, string->reported + string->done);
    char *text = memory_alloc(string->done);
    if (lzf_unpack(buffer_bytes(&string->packed), text, string->done)) {
        rdb_put_length(out, string->size);
        rdb_put_bytes(out, bytes_of(text, string->done));
    } else {
        out->err = ERR_INVALID;
    }
    memory_free(text);
}

void long_string_put(struct long_string *string, struct rdb_writer *out, struct bytes piece)
{
    ensure(piece.size <= string->size - string->done);
    string->done += piece.size;
    if (!string->is_packing) {
        rdb_put_bytes(out, piece);
        return;
    }
    pack(string, out, piece);
    if (out->err) return;
    bool is_last = string->done == string->size;
    bool is_tried = is_last || string->done >= MAX(string->size / TRIAL_SHARE, TRIAL_SIZE_MIN);
    if (is_tried && string->packed.size + HEAD_COST >= string->done) {
        put_unpacked(string, out);
        stop_packing(string);
    } else if (is_last) {
        rdb_put_packed(out, buffer_bytes(&string->packed), string->size);
        stop_packing(string);
    }
}
