/* The table of administrative commands, in the order in which COMMAND lists them. */
#include "admin/admin.h"

#include "admin/rows.h"

const struct node_rows admin_rows[] = {
    { .rows = acl_rows },
    { .rows = config_rows },
    { .rows = info_rows },
    { .rows = memory_rows },
    { .rows = usage_rows },
    { .rows = debug_rows },
    { .rows = cluster_rows, .create_alone = cluster_rows_create_alone },
    { .rows = trim_slots_rows, .is_replayed = true },
    { .rows = NULL },
};
