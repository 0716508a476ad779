/* Keeps the state of the node's services, and calls the callbacks in each struct service. */
#include "node/core/service.h"

#include "base/memory.h"
#include "node/core/state.h"

/* Runs the following statement with `row` pointing to each service of a list in turn. */
#define EACH_ROW(list)                                                                             \
    for (const struct service *const *at = (list), *row = *at; row != NULL; row = *++at)

static void append_if(bool has_function, const struct service **list, const struct service *row)
{
    if (!has_function) return;
    while (*list != NULL) list++;
    *list = row;
}

static void add_steps(struct services *services, const struct service *row)
{
    for (int phase = 0; phase < PHASE_COUNT; phase++) {
        service_step *end = services->steps[phase];
        while (*end != NULL) end++;
        *end = row->turn[phase];
    }
}

static void add_connections(struct services *services, const struct connection_handler *handler)
{
    ensure(handler->kind < CONNECTION_KIND_COUNT);
    ensure(services->connections[handler->kind] == NULL);
    ensure(handler->received != NULL || handler->kind == CONNECTION_PROXIED);
    ensure(handler->closed != NULL || handler->kind == CONNECTION_PROXIED);
    services->connections[handler->kind] = handler;
}

static void add_row(struct services *services, const struct service *row)
{
    ensure(row->name != NULL);
    for (size_t i = 0; services->rows[i] != NULL; i++) ensure(services->rows[i] != row);
    append_if(true, services->rows, row);
    add_steps(services, row);
    append_if(row->deadline != NULL, services->with_deadline, row);
    append_if(row->is_busy != NULL, services->with_is_busy, row);
    append_if(row->take_records != NULL, services->with_take_records, row);
    append_if(row->take_publication != NULL, services->with_take_publication, row);
    append_if(row->add_facts != NULL, services->with_add_facts, row);
    if (row->connections != NULL) add_connections(services, row->connections);
    if (row->append_records == NULL) return;
    ensure(services->appender == NULL);
    services->appender = row;
}

void services_init(struct node *node, const struct service *const *rows, size_t count)
{
    struct services *services = &node->services;
    ensure(count <= SERVICES_MAX);
    memset(services, 0, sizeof(*services));
    for (size_t i = 0; i < count; i++) {
        add_row(services, rows[i]);
        if (rows[i]->size == 0) continue;
        void *state = services->states[i] = memory_alloc_zero(rows[i]->size);
        /* `field` is the offset in struct node of the pointer to the service's state. 0 means that
         * there is no such pointer, since offset 0 holds the node's magic number. */
        if (rows[i]->field != 0) memcpy((char *)node + rows[i]->field, &state, sizeof(state));
    }
}

void services_fini(struct node *node)
{
    for (size_t i = 0; i < SERVICES_MAX; i++) memory_free(node->services.states[i]);
}

void *service_state(const struct node *node, const struct service *service)
{
    const struct services *services = &node->services;
    size_t index = 0;
    while (services->rows[index] != service && services->rows[index] != NULL) index++;
    ensure(services->rows[index] != NULL); /* fails if node.c does not list the service */
    ensure(service->size > 0);
    return services->states[index];
}

/* ---- lifetime ----------------------------------------------------------------------------- */

void services_create(struct node *node)
{
    EACH_ROW(node->services.rows)
    {
        if (row->create != NULL) row->create(node);
    }
}

enum err services_open(struct node *node, char *why)
{
    EACH_ROW(node->services.rows)
    {
        enum err err = row->open != NULL ? row->open(node, why) : ERR_NONE;
        if (err) return err;
    }
    return ERR_NONE;
}

void services_begin(struct node *node)
{
    EACH_ROW(node->services.rows)
    {
        if (row->begin != NULL) row->begin(node);
    }
}

void services_destroy(struct node *node)
{
    EACH_ROW(node->services.rows)
    {
        if (row->destroy != NULL) row->destroy(node);
    }
}

void services_configure(struct node *node, enum config_stage stage, uint32_t areas)
{
    EACH_ROW(node->services.rows)
    {
        if (row->configure != NULL) row->configure(node, stage, areas);
    }
}

/* ---- in every turn ------------------------------------------------------------------------ */

void services_run_phase(struct node *node, enum phase phase)
{
    for (const service_step *step = node->services.steps[phase]; *step != NULL; step++)
        (*step)(node);
}

time_ms services_deadline(const struct node *node)
{
    time_ms earliest_ms = TIME_NEVER;
    EACH_ROW(node->services.with_deadline)
    {
        time_ms due_ms = row->deadline(node);
        earliest_ms = MIN(earliest_ms, due_ms);
    }
    return earliest_ms;
}

bool services_are_busy(const struct node *node)
{
    EACH_ROW(node->services.with_is_busy)
    {
        if (row->is_busy(node)) return true;
    }
    return false;
}

void services_take_records(struct node *node)
{
    EACH_ROW(node->services.with_take_records) row->take_records(node);
}

void services_take_publication(struct node *node, const struct publication *publication)
{
    EACH_ROW(node->services.with_take_publication) row->take_publication(node, publication);
}

void services_add_facts(const struct node *node, struct cluster_facts *facts,
                        const struct cluster_facts *told)
{
    EACH_ROW(node->services.with_add_facts) row->add_facts(node, facts, told);
}

/* ---- role and slots ----------------------------------------------------------------------- */

void services_role_changed(struct node *node)
{
    EACH_ROW(node->services.rows)
    {
        if (row->role_changed != NULL) row->role_changed(node);
    }
}

void services_slots_changed(struct node *node, struct permit *permit)
{
    EACH_ROW(node->services.rows)
    {
        if (row->slots_changed != NULL) row->slots_changed(node, permit);
    }
}

void services_slot_lost(struct node *node, unsigned slot)
{
    EACH_ROW(node->services.rows)
    {
        if (row->slot_lost != NULL) row->slot_lost(node, slot);
    }
}

void services_take_effect(struct node *node, const struct cluster_effect *effect)
{
    EACH_ROW(node->services.rows)
    {
        if (row->take_effect != NULL) row->take_effect(node, effect);
    }
}

void services_add_stats(const struct node *node, struct node_stats *stats)
{
    EACH_ROW(node->services.rows)
    {
        if (row->add_stats != NULL) row->add_stats(node, stats);
    }
}

/* ---- snapshots ---------------------------------------------------------------------------- */

void services_write_aux(const struct node *node, struct snapshot_options *options, bool is_streamed)
{
    EACH_ROW(node->services.rows)
    {
        if (row->write_aux != NULL) row->write_aux(node, options, is_streamed);
    }
}

void services_read_aux(struct node *node, const struct snapshot_result *result, bool is_full_sync)
{
    EACH_ROW(node->services.rows)
    {
        if (row->read_aux != NULL) row->read_aux(node, result, is_full_sync);
    }
}

bool services_await_snapshot_file(const struct node *node)
{
    EACH_ROW(node->services.rows)
    {
        if (row->awaits_snapshot_file != NULL && row->awaits_snapshot_file(node)) return true;
    }
    return false;
}
