/* The words and options of eir-cli --cluster: what to do with which cluster, and how. */
#ifndef EIR_TOOLS_CLIENT_CLUSTER_OPTIONS_H
#define EIR_TOOLS_CLIENT_CLUSTER_OPTIONS_H

#include "base/units.h"

struct cluster_options {
    const char *subcommand; /* NULL: no --cluster */
    char **words; /* borrowed: what stands behind the verb, or behind the options if that is
                     nothing */
    size_t word_count;
    char **weights; /* borrowed: node=weight */
    size_t weight_count;
    int64_t replicas;
    int64_t slots;
    int64_t timeout_ms;
    int64_t pipeline; /* keys a MIGRATE; 0: as many as go quickly */
    double threshold; /* percent */
    const char *from;
    const char *from_user;
    const char *from_password;
    const char *to;
    const char *primary_id;
    bool asks_from_password;
    bool says_yes;
    bool replaces;
    bool copies;
    bool simulates;
    bool is_replica;
    bool uses_empty_primaries;
    bool searches_owners;
    bool fixes_with_unreachable;
    bool only_primaries;
    bool only_replicas;
};

void cluster_options_init(struct cluster_options *options);
/* Takes the words that belong to the verb, if it has none yet: how many of `argv` these are. */
size_t cluster_options_take_words(struct cluster_options *options, size_t argc, char **argv);
/* Takes the option argv[0] with its values: how many words these are. 0: there is no such option,
 * or it lacks its value; -1: the value is wrong, which was said on standard error. */
int cluster_options_take(struct cluster_options *options, size_t argc, char **argv);

#endif
