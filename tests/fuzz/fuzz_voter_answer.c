/* Fuzzes the body of a voter's answer about a tenure. Only a replica whose primary is absent reads
 * these answers, so the input goes to such a replica in a toy cluster. No input may make a node
 * serve at once. */
#include "cluster/consensus/group_messages.h"
#include "unit/cluster/toy_group.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { PRIMARY, ASKER, VOTER, NODE_COUNT };

static struct toy *create_without_primary(void)
{
    struct toy *toy = toy_create(NODE_COUNT, 1);
    toy_form(toy, 1);
    toy_set_consensus(toy, PRIMARY, CONSENSUS_YES);
    toy_run(toy, 5000);
    toy_forbid_failover(toy, ASKER);
    toy_forbid_failover(toy, VOTER);
    toy_crash(toy, PRIMARY);
    toy_run(toy, 1000);
    ensure(toy_group(toy, ASKER).mode == MODE_CONSENSUS);
    return toy;
}

static void write_answer(struct toy *toy, struct bytes body, struct buffer *into)
{
    struct group_view view = toy_group(toy, VOTER);
    struct node_id id = toy_id(toy, VOTER);
    const struct metadata_shard *shard = metadata_shard_of(view.metadata, &id);
    struct group_message answer = { .type = GROUP_TENURE_ANSWER,
                                    .incarnation = toy->nodes[VOTER].incarnation,
                                    .group_number = view.group_number,
                                    .version = view.store->committed->stamp.version,
                                    .shard = { shard->id, shard->primary.version },
                                    .body = body };
    group_message_write(&answer, into);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct toy *toy = create_without_primary();
    struct buffer payload = { 0 };
    write_answer(toy, bytes_of(data, size), &payload);
    struct cluster_message *message = message_create_group(buffer_bytes(&payload));
    struct cluster_event event = { .type = CLUSTER_RECEIVED, .message = message };
    for (const struct toy_wire *wire = toy->wires; wire < toy->wires + toy->wire_count; wire++) {
        if (wire->from != VOTER || wire->to != ASKER || !wire->is_up) continue;
        event.link = wire->in;
        break; /* use the first link: any later one between these nodes is only for heartbeats */
    }
    ensure(event.link != 0);
    toy_step(toy, ASKER, event);
    toy_run(toy, 100);
    ensure(!toy_status(toy, ASKER).is_primary);
    message_destroy(message);
    buffer_fini(&payload);
    toy_destroy(toy);
    return 0;
}
