/* The output of --cluster recover: what it has found on the nodes, and its plan for recovery. */
#ifndef EIR_TOOLS_CLUSTER_RECOVER_REPORT_H
#define EIR_TOOLS_CLUSTER_RECOVER_REPORT_H

#include "tools/cluster/json.h"
#include "tools/cluster/recover_survey.h"

void recover_print_plan(struct console *console, const struct recover_survey *survey);
/* Prints warnings about refused requests and unusable nodes that remain although the cluster
 * serves. */
void recover_print_warnings(struct console *console, const struct recover_survey *survey);
/* Writes the recovery plan as fields of a JSON object that the caller has begun. */
void recover_write_plan(struct json *json, const struct recover_survey *survey);
/* Appends a sentence that explains what prevents the cluster's recovery. */
void recover_explain(const struct recover_survey *survey, struct buffer *into);
/* Appends a message that asks the user to list the absent nodes in --cluster-stopped. Returns false
 * if no node needs to be listed. */
bool recover_explain_stopped(const struct recover_survey *survey, struct buffer *into);

#endif
