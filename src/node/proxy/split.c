/* Splits a multi-key command for the proxy: its keys are sorted by slot, and the keys of each slot
 * are forwarded as a command of their own. */
#include "node/proxy/split.h"

#include "base/digest.h"
#include "base/ensure.h"
#include "base/memory.h"
#include "base/number.h"
#include <stdlib.h>

/* One key of a command that is split by slot, or a whole command that is not split. */
struct split_item {
    size_t planned_at; /* the item's index in the merge plan, which follows the request's order */
    uint32_t slot;
    uint32_t command;
    uint32_t argument; /* the index of this item's key in argv; 0: the item is a whole command */
};

/* The arguments that a command's parts divide among them. Each part gets all that follow. */
struct key_arguments {
    uint32_t first, end;
};

static bool find_key_arguments(const struct split_command *command, struct key_arguments *keys)
{
    const struct command_route *route = command->route;
    *keys = (struct key_arguments){ 1 + route->has_count, command->argc - route->has_path };
    ensure(route->key_step > 0 && keys->first < keys->end);
    if (!route->has_count) return (keys->end - keys->first) % route->key_step == 0;
    int64_t count;
    if (!number_parse(command->argv[1], &count)) return false;
    if (count < 1 || count > (keys->end - keys->first) / route->key_step) return false;
    keys->end = keys->first + (uint32_t)count * route->key_step;
    return true;
}

static struct key_arguments key_arguments_of(const struct split_command *command)
{
    struct key_arguments keys;
    bool is_well_formed = find_key_arguments(command, &keys);
    ensure(is_well_formed);
    return keys;
}

bool split_is_well_formed(const struct split_command *command)
{
    struct key_arguments keys;
    return command->route->key_step == 0 || find_key_arguments(command, &keys);
}

bool split_has_condition(const struct split_command *command)
{
    if (!command->route->has_count) return false;
    for (uint32_t i = key_arguments_of(command).end; i < command->argc; i++)
        if (bytes_is_word(command->argv[i], "nx") || bytes_is_word(command->argv[i], "xx"))
            return true;
    return false;
}

static uint32_t key_count_of(const struct split_command *command)
{
    if (command->route->key_step == 0) return 1;
    struct key_arguments keys = key_arguments_of(command);
    return (keys.end - keys.first) / command->route->key_step;
}

/* Fills in `items`, and writes `plan`, which tells merge.c where each key's reply is. The indexes
 * of the parts are added to the plan later. */
static void collect_items(const struct split_command *commands, size_t count,
                          struct split_item *items, uint32_t *plan)
{
    size_t at = 0;
    for (uint32_t index = 0; index < count; index++) {
        const struct split_command *command = &commands[index];
        uint32_t step = command->route->key_step;
        plan[at++] = command->route->merge;
        plan[at++] = key_count_of(command);
        if (step == 0) {
            *items++ = (struct split_item){ at++, (uint32_t)command->slot, index, 0 };
            continue;
        }
        struct key_arguments keys = key_arguments_of(command);
        for (uint32_t i = keys.first; i < keys.end; i += step)
            *items++ = (struct split_item){ at++, key_slot(command->argv[i]), index, i };
    }
}

static int compare_items(const void *left, const void *right)
{
    const struct split_item *a = left, *b = right;
    if (a->slot != b->slot) return a->slot < b->slot ? -1 : 1;
    return a->planned_at < b->planned_at ? -1 : a->planned_at > b->planned_at;
}

static void add_words(struct buffer *words, const struct bytes *first, size_t count)
{
    buffer_append(words, bytes_of(first, count * sizeof(*first)));
}

/* Writes the piece of a split command that goes to the slot of `items[0]`. Returns the number of
 * items in that piece. */
static size_t write_piece(struct buffer *text, const struct split_command *command,
                          const struct split_item *items, size_t count, struct buffer *words)
{
    if (items[0].argument == 0) {
        resp_write_command(text, command->argc, command->argv);
        return 1;
    }
    size_t taken = 0;
    while (taken < count && items[taken].slot == items[0].slot &&
           items[taken].command == items[0].command)
        taken++;
    char digits[NUMBER_TEXT_MAX];
    buffer_clear(words);
    add_words(words, command->argv, 1);
    if (command->route->has_count)
        add_words(words, (struct bytes[]){ bytes_of(digits, number_print_unsigned(taken, digits)) },
                  1);
    for (size_t i = 0; i < taken; i++)
        add_words(words, command->argv + items[i].argument, command->route->key_step);
    uint32_t end = key_arguments_of(command).end;
    add_words(words, command->argv + end, command->argc - end);
    resp_write_command(text, words->size / sizeof(struct bytes), (const void *)words->data);
    return taken;
}

void split_commands(struct request_draft *draft, const struct split_command *commands, size_t count,
                    struct bytes before, struct bytes after)
{
    ensure(draft->plan.size == 0 && draft_part_count(draft) == 0);
    size_t item_count = 0;
    for (size_t i = 0; i < count; i++) item_count += key_count_of(&commands[i]);
    size_t plan_size = (2 * count + item_count) * sizeof(uint32_t);
    uint32_t *plan = (void *)buffer_reserve(&draft->plan, plan_size);
    draft->plan.size = plan_size;
    struct split_item *items = memory_alloc(item_count * sizeof(*items));
    collect_items(commands, count, items, plan);
    qsort(items, item_count, sizeof(*items), compare_items);

    struct buffer words = { 0 };
    for (size_t first = 0, end = 0; first < item_count; first = end) {
        size_t offset = draft->text.size;
        buffer_append(&draft->text, before);
        while (end < item_count && items[end].slot == items[first].slot)
            end += write_piece(&draft->text, &commands[items[end].command], items + end,
                               item_count - end, &words);
        buffer_append(&draft->text, after);
        for (size_t i = first; i < end; i++)
            plan[items[i].planned_at] = (uint32_t)draft_part_count(draft);
        draft_add_part(draft, (struct draft_part){ .offset = offset,
                                                   .size = draft->text.size - offset,
                                                   .slot = (int32_t)items[first].slot });
    }
    buffer_fini(&words);
    memory_free(items);
}
