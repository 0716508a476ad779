/* What a turn hands out: the list of effects. */
#include "node/core/effects.h"

#include "base/memory.h"
#include "node/core/state.h"

void node_effects_init(struct node_effects *effects)
{
    *effects = (struct node_effects){ .items = NULL };
}

void node_effects_clear(struct node_effects *effects)
{
    effects->count = 0;
}

void node_effects_fini(struct node_effects *effects)
{
    memory_free(effects->items);
    *effects = (struct node_effects){ .items = NULL };
}

struct node_effect *node_add_effect(struct node *node, enum node_effect_type type)
{
    struct node_effects *effects = node->effects;
    ensure(effects != NULL);
    if (effects->count == effects->capacity) {
        effects->capacity = effects->capacity ? effects->capacity * 2 : 64;
        effects->items =
            memory_realloc(effects->items, effects->capacity * sizeof(struct node_effect));
    }
    struct node_effect *effect = &effects->items[effects->count++];
    /* Not the host name: it is 256 bytes that most effects do not use. */
    memset(effect, 0, offsetof(struct node_effect, host));
    effect->host[0] = 0;
    effect->port = 0;
    effect->is_tls = false;
    effect->token = 0;
    effect->count = 0;
    effect->garbage = NULL;
    effect->work = NULL;
    effect->type = type;
    return effect;
}

void node_submit_job(struct node *node, struct node_job *job)
{
    ensure(job->queue < QUEUE_COUNT);
    node_add_effect(node, NODE_RUN)->work = job;
}

void node_job_ran(struct node *node, struct node_job *job)
{
    if (job->done != NULL) job->done(node, job);
    job->destroy(job);
}

void node_free_later(struct node *node, void *garbage, void (*garbage_free)(void *garbage))
{
    if (garbage == NULL) return;
    if (node->effects == NULL) {
        garbage_free(garbage); /* before the first turn, or after the last */
        return;
    }
    struct node_effect *effect = node_add_effect(node, NODE_FREE);
    effect->garbage = garbage;
    effect->garbage_free = garbage_free;
}
