/* Lists of ids, as bitmaps and as sorted arrays, in the smallest slices. */
#include "base/memory.h"
#include "base/prng.h"
#include "search/index/id_list.h"
#include <stdlib.h>
#include <string.h>

#define ID_COUNT 3000

static int compare_ids(const void *a, const void *b)
{
    uint64_t left = *(const uint64_t *)a, right = *(const uint64_t *)b;
    return (left > right) - (left < right);
}

TEST_LOOP(a_list_gives_its_ids_in_order_however_far_apart_they_are, 0, 24)
{
    static uint64_t ids[ID_COUNT];
    struct prng prng;
    prng_init(&prng, (uint64_t)_i);
    size_t count = (size_t[]){ 0, 1, 40, ID_COUNT }[_i % 4];
    unsigned span_bits = (unsigned[]){ 0, 6, 15, 21, 23, 48 }[_i / 4];
    struct id_bounds bounds = { count, 1000, 999 + ((uint64_t)1 << span_bits) };
    void *room = memory_alloc(id_list_room_size(bounds));
    memset(room, 0xff, id_list_room_size(bounds));
    struct id_list list;
    id_list_init(&list, bounds, room);
    while (!id_list_prepare(&list, &(int64_t){ 1 })) continue;
    for (size_t i = 0; i < count; i++) {
        ids[i] = bounds.first + prng_below(&prng, (uint64_t)1 << span_bits);
        id_list_add(&list, ids[i]);
    }
    id_list_add(&list, bounds.last + 1);
    while (!id_list_sort(&list, &(int64_t){ 1 })) continue;

    qsort(ids, count, sizeof(*ids), compare_ids);
    size_t at = 0;
    for (uint64_t id = 1; id != ID_END;) {
        while (at < count && ids[at] < id) at++;
        uint64_t found = id_list_seek(&list, id), next = at < count ? ids[at] : ID_END;
        if (found < id || found > next || (found == id) != (next == id))
            ck_abort_msg("the seek of %llu is wrong", (unsigned long long)id);
        id = found > id ? found : id + 1 + prng_below(&prng, 3);
    }
    memory_free(room);
}
