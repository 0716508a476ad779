/* Pieces of an arena do not overlap, and what it takes is known beforehand. */
#include "base/arena.h"

#include "base/memory.h"
#include "base/prng.h"
#include "lib/expect.h"
#include <string.h>

#define PIECE_COUNT 3000

TEST(pieces_keep_their_bytes_and_growth_is_foretold)
{
    static unsigned char *pieces[PIECE_COUNT];
    static size_t sizes[PIECE_COUNT];
    struct prng prng;
    prng_init(&prng, 1);
    struct arena arena = { 0 };
    size_t used_before = memory_used(), asked = 0;
    for (size_t i = 0; i < PIECE_COUNT; i++) {
        sizes[i] = prng_below(&prng, i % 500 == 0 ? 300 * KIB : i % 10 == 0 ? 3000 : 100);
        size_t foretold = arena.bytes + arena_growth(&arena, sizes[i]);
        pieces[i] = memset(arena_alloc(&arena, sizes[i]), (unsigned char)i, sizes[i]);
        asked += sizes[i];
        expect((uintptr_t)pieces[i] % ARENA_ALIGNMENT == 0);
        expect(arena.bytes == foretold);
        expect(arena.bytes == memory_used() - used_before);
        expect(arena.bytes <= 2 * asked + 4 * KIB);
    }
    for (size_t i = 0; i < PIECE_COUNT; i++)
        for (size_t at = 0; at < sizes[i]; at += 7) expect(pieces[i][at] == (unsigned char)i);
    arena_fini(&arena);
    expect(arena.bytes == 0);
    expect(memory_used() == used_before);
}

TEST(empty_pieces_have_addresses_of_their_own)
{
    struct arena arena = { 0 };
    void *first = arena_alloc(&arena, 0);
    expect(first != NULL);
    expect(arena_alloc(&arena, 0) != first);
    arena_fini(&arena);
}

TEST(a_large_piece_leaves_the_room_to_small_ones)
{
    struct arena arena = { 0 };
    char *first = arena_alloc(&arena, 8);
    (void)arena_alloc(&arena, 64 * KIB - 8);
    expect(arena_alloc(&arena, 8) == first + 8);
    arena_fini(&arena);
}
