/* Asking every node of a cluster that may be down, for --cluster recover. */
#ifndef EIR_TOOLS_CLUSTER_RECOVER_SURVEY_H
#define EIR_TOOLS_CLUSTER_RECOVER_SURVEY_H

#include "tools/cluster/recover_plan.h"
#include "tools/cluster/run.h"

struct recover_survey {
    struct recover_node *nodes; /* owned; all nodes, starting with the one the user named */
    size_t count;
    struct recover_plan plan;
    char summary[512];       /* the summary of the cluster's health; empty if no node gives one */
    char refusal[512];       /* why a node refuses writes; or empty */
    char classic_reason[80]; /* why consensus mode is off */
    struct route route;
    struct console muted; /* hides connection errors, since an absent node is no error here */
};

/* Asks every node that any other node lists. False, with an error printed, if the entry node does
 * not answer. The survey must not be moved, and needs recover_survey_fini in any case. */
bool recover_survey_init(struct recover_survey *survey, const struct cluster_run *run);
void recover_survey_fini(struct recover_survey *survey);
struct recover_node *recover_survey_find(const struct recover_survey *survey, const char *id);

#endif
