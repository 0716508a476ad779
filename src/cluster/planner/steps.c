/* Writing the plan: its steps, what it waits for, and its notes. */
#include "cluster/planner/internal.h"

#include <stdarg.h>
#include <stdio.h>

struct plan_step *step_add(struct census *census, enum step_action action, enum step_reason reason,
                           const struct census_member *node, const struct census_member *target)
{
    ensure(step_is_mark(action) == (target == NULL));
    ensure(!node->shard->is_taken && (target == NULL || !target->shard->is_taken));
    if (steps_are_full(census)) return NULL;
    struct plan_step *step = &census->plan->steps[census->plan->step_count++];
    *step = (struct plan_step){ .action = action,
                                .reason = reason,
                                .node = node->entry->identity.node };
    node->shard->is_taken = true;
    if (target == NULL) return step;
    step->target = target->entry->identity.node;
    if (action == STEP_ADD_REPLICA && target->facts->has_load) step->bytes = target->shard->bytes;
    target->shard->is_taken = true;
    return step;
}

__attribute__((format(printf, 2, 0))) static void add_note(struct plan *plan, const char *format,
                                                           va_list arguments)
{
    if (plan->note_count == PLAN_NOTES_MAX) return;
    (void)vsnprintf(plan->notes[plan->note_count++], PLAN_TEXT_MAX, format, arguments);
}

void plan_wait(struct census *census, const char *format, ...)
{
    struct plan *plan = census->plan;
    va_list arguments;
    va_start(arguments, format);
    if (plan->reason[0] == 0)
        (void)vsnprintf(plan->reason, sizeof(plan->reason), format, arguments);
    else
        add_note(plan, format, arguments);
    va_end(arguments);
}

void plan_note(struct census *census, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    add_note(census->plan, format, arguments);
    va_end(arguments);
}

void plan_await_loads(struct census *census)
{
    census->plan->needs_loads = census->is_changing = true;
}

void plan_await_pinned_databases(struct census *census, const struct census_member *member,
                                 const struct census_member *other)
{
    plan_wait(census, "node %.40s differs in cluster-pinned-databases from node %.40s",
              ID_OF(member), ID_OF(other));
}
