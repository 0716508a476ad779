/* A primary's reply to another node's question about definitions. It is one bulk string of
 * netstrings: the five first fields, and then those of the list. */
#ifndef EIR_NODE_SEARCH_REPORT_H
#define EIR_NODE_SEARCH_REPORT_H

#include "node/proxy/gather.h"

struct index_report {
    struct bytes run_id; /* of the process that reports */
    int64_t time;        /* of its definitions (index_format/time.h) */
    bool is_settled;     /* see indexes_are_settled */
    uint8_t outcome;     /* of a decision: enum change_outcome */
    struct bytes error;  /* of a decision */
    struct bytes list;   /* records or names, in the form of index_format/record.h */
};

/* The function fills in `run_id` and `time`. */
void report_reply(struct call *call, const struct index_report *report);
/* The report borrows from the reply. False: the reply is an error, or malformed. */
bool report_read(struct bytes reply, struct index_report *report);
/* Returns the first item of the report's list, or no bytes. */
struct bytes report_first(const struct index_report *report);

/* For a gather that has ended: returns false if each part has a report, and else describes the
 * failure as an error for a client. */
bool reports_have_failed(const struct gather *gather, struct buffer *error);
/* Only if they have not failed. */
struct index_report report_at(const struct gather *gather, size_t index);

/* Whether a member that holds data cannot search; with `is_of_owners`, a primary with slots. */
bool members_lack_search(const struct node *node, bool is_of_owners);

#endif
