/* The data of the scenario "search", and the ways to load, await and watch a server. A function
 * that returns false has told standard error why. */
#ifndef EIR_TOOLS_BENCHMARK_SEARCH_TRIAL_H
#define EIR_TOOLS_BENCHMARK_SEARCH_TRIAL_H

#include "base/prng.h"
#include "tools/benchmark/compare.h"

#define SEARCH_TRIAL_MATCHES   100 /* the keys that a query for a tag and a range finds */
#define SEARCH_TRIAL_DIMENSION 768

#define SEARCH_CREATE_FOR_HASHES "FT.CREATE i PREFIX 1 doc: SCHEMA tag TAG n NUMERIC text TEXT"
#define SEARCH_CREATE_FOR_VECTORS                                                                  \
    "FT.CREATE i PREFIX 1 doc: SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM 768 DISTANCE_METRIC COSINE"

struct search_trial {
    struct contestant *contestant; /* borrowed */
    uint64_t key_count;            /* at least SEARCH_TRIAL_MATCHES */
    struct prng prng;
};

/* Each appends one request. `number` names the key of an HSET. */
typedef void (*search_writer)(struct search_trial *trial, uint64_t number, struct buffer *into);
void search_write_hash(struct search_trial *trial, uint64_t number, struct buffer *into);
void search_write_vector(struct search_trial *trial, uint64_t number, struct buffer *into);
void search_write_hgetall(struct search_trial *trial, uint64_t number, struct buffer *into);
void search_write_query(struct search_trial *trial, uint64_t number, struct buffer *into);
void search_write_knn(struct search_trial *trial, uint64_t number, struct buffer *into);
/* One DEL of every third key. */
void search_write_deletion(struct search_trial *trial, uint64_t number, struct buffer *into);

struct search_load {
    search_writer write;
    uint64_t count, pipeline;
    uint64_t total; /* what the last query of each pipeline must count; 0: these are no queries */
};
bool search_trial_load(struct search_trial *trial, const struct search_load *load);
/* Sends one inline command, whose reply must count `total` matches unless that is 0. */
bool search_trial_order(struct search_trial *trial, const char *command, uint64_t total);
/* Checks and frees a reply in the same way. NULL means that the connection was lost. */
bool search_trial_take_reply(const struct search_trial *trial, struct resp_value *reply,
                             uint64_t total);

/* Sends BGSAVE, and waits for its end. */
bool search_trial_save(struct search_trial *trial);
/* Returns a count from a reply to FT.INFO, or 0. */
int64_t search_index_count(const struct resp_value *info, const char *name);
/* Waits until the index `i` has this many documents, and no backfill. */
bool search_trial_await_documents(struct search_trial *trial, uint64_t count);
/* Waits until the server is idle and its memory is steady. Returns its used memory. */
uint64_t search_trial_settle(struct search_trial *trial);

struct ping_waits {
    double p999_ms, longest_ms;
    uint64_t count;
};

/* Runs `activity`, while another thread sends a PING each millisecond on its own connection. */
bool search_trial_ping_during(struct search_trial *trial,
                              bool (*activity)(struct search_trial *trial),
                              struct ping_waits *waits);

/* Checks the options, and prints the head of the table, whose title ends with `note`. */
bool search_trial_begin(const struct comparison *comparison, const char *note);

struct search_figure {
    const char *name, *unit, *baseline_name; /* the last is NULL if there is no baseline */
    double value, baseline;
    const struct ping_waits *waits; /* of a row about PINGs */
};
void search_figure_print(struct comparison *comparison, const struct search_trial *trial,
                         const struct search_figure *figure);

#endif
