/* What all types share to defragment a value: counted moves, and loops that can be resumed. */
#include "types/vacate.h"

#include "base/ensure.h"
#include "base/memory.h"
#include "base/slabs.h"
#include "base/table_inline.h"

void vacate_count(struct vacate *vacate, bool is_moved)
{
    vacate->moved += is_moved;
    vacate->stayed += !is_moved;
}

void *vacate_object(struct vacate *vacate, void *object, size_t size)
{
    void *moved = slabs_vacate(object, size);
    vacate_count(vacate, moved != object);
    return moved;
}

void *vacate_block(struct vacate *vacate, void *block)
{
    if (block == NULL) return NULL;
    void *moved = memory_vacate(block, memory_usable(block));
    vacate_count(vacate, moved != block);
    return moved;
}

bool vacate_next(struct vacate *vacate, unsigned level, size_t count, size_t *index)
{
    ensure(level < VACATE_LEVELS);
    if (vacate->has_more) return false;
    size_t *left = &vacate->cursor.left[level];
    if (*left == 0 || *left > count + 1) *left = count + 1;
    if (*left == 1) return false;
    vacate->has_more = vacate->has_advanced && vacate->moved + vacate->stayed >= vacate->limit;
    *index = *left - 2;
    return !vacate->has_more;
}

void vacate_done(struct vacate *vacate, unsigned level, size_t index)
{
    if (vacate->has_more) return;
    ensure(index + 1 < vacate->cursor.left[level]); /* or the loop would never end */
    vacate->cursor.left[level] = index + 1;
    while (++level < VACATE_LEVELS) vacate->cursor.left[level] = 0;
    vacate->has_advanced = true;
}

struct table_visit {
    struct vacate *vacate;
    vacate_entry move;
    void *context;
};

static void prefetch_cell(void *context, const struct table_cell *cell)
{
    (void)context;
    __builtin_prefetch(table_cell_entry(cell));
}

static void vacate_cell(void *context, const struct table_cell *cell)
{
    const struct table_visit *visit = context;
    void *entry = table_cell_entry(cell);
    void *moved = visit->move(visit->vacate, visit->context, entry);
    if (moved != entry) table_cell_set_entry((struct table_cell *)(uintptr_t)cell, moved);
}

void vacate_table(struct vacate *vacate, struct table **place, vacate_entry move, void *context)
{
    if (*place == NULL) return;
    struct table *table = *place = vacate_object(vacate, *place, sizeof(**place));
    struct table_visit visit = { vacate, move, context };
    for (size_t bucket; vacate_next(vacate, 0, table_bucket_count(table), &bucket);) {
        table_visit_bucket(table, bucket, prefetch_cell, NULL);
        vacate->moved += table_vacate_bucket(table, bucket);
        table_visit_bucket(table, bucket, vacate_cell, &visit);
        vacate_done(vacate, 0, bucket);
    }
}
