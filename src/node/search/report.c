/* Writes and reads the reports of primaries on their definitions. */
#include "node/search/report.h"

#include "base/number.h"
#include "cluster/view.h"
#include "index_format/record.h"
#include "node/core/indexes.h"
#include "node/core/state.h"
#include "resp/read.h"

void report_reply(struct call *call, const struct index_report *report)
{
    const struct node *node = node_of(call);
    struct buffer text = { 0 };
    char outcome = (char)('0' + report->outcome);
    index_records_add(&text, bytes_of(node->run_id, sizeof(node->run_id)));
    char time[NUMBER_TEXT_MAX];
    index_records_add(&text, bytes_of(time, number_print(indexes_time(node), time)));
    index_records_add(&text, report->is_settled ? BYTES("1") : BYTES("0"));
    index_records_add(&text, bytes_of(&outcome, 1));
    index_records_add(&text, report->error);
    buffer_append(&text, report->list);
    reply_bytes(call, buffer_bytes(&text));
    buffer_fini(&text);
}

bool report_read(struct bytes reply, struct index_report *report)
{
    struct resp_head head;
    if (resp_head_read(reply, &head) != RESP_READY || head.type != RESP_BULK) return false;
    if (head.number < 0 || (uint64_t)head.number > reply.size - head.consumed) return false;
    struct bytes time, settled, outcome;
    *report =
        (struct index_report){ .list = bytes_of(reply.data + head.consumed, (size_t)head.number) };
    if (!index_records_next(&report->list, &report->run_id) ||
        !index_records_next(&report->list, &time) || !number_parse(time, &report->time) ||
        !index_records_next(&report->list, &settled) ||
        !index_records_next(&report->list, &outcome) || outcome.size != 1 ||
        !index_records_next(&report->list, &report->error))
        return false;
    report->is_settled = bytes_equal(settled, BYTES("1"));
    report->outcome = (uint8_t)(outcome.data[0] - '0');
    return true;
}

struct bytes report_first(const struct index_report *report)
{
    struct bytes list = report->list, first;
    return index_records_next(&list, &first) ? first : BYTES_EMPTY;
}

bool reports_have_failed(const struct gather *gather, struct buffer *error)
{
    ensure(gather_state(gather) != GATHER_WAITS);
    if (gather_state(gather) == GATHER_FAILED) {
        buffer_printf(error, "%s", gather_error(gather));
        return true;
    }
    for (size_t i = 0; i < gather_part_count(gather); i++) {
        struct bytes reply = gather_part_at(gather, i).reply;
        struct index_report report;
        if (report_read(reply, &report)) continue;
        struct resp_head head;
        bool is_error = resp_head_read(reply, &head) == RESP_READY && head.type == RESP_ERROR;
        buffer_append(error, is_error ? head.text : BYTES("ERR a shard's reply is malformed"));
        return true;
    }
    return false;
}

struct index_report report_at(const struct gather *gather, size_t index)
{
    struct index_report report;
    bool is_read = report_read(gather_part_at(gather, index).reply, &report);
    ensure(is_read);
    return report;
}

bool members_lack_search(const struct node *node, bool is_of_owners)
{
    for (size_t i = 1; i < cluster_peer_count(node->cluster); i++) {
        if (!cluster_peer_lacks_search(node->cluster, i)) continue;
        struct cluster_peer_view peer;
        cluster_peer_view(node->cluster, i, &peer);
        if (is_of_owners ? peer.slot_count > 0 : !peer.is_witness) return true;
    }
    return false;
}
