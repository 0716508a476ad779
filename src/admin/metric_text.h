/* The Prometheus text format: metrics, each with its help text, type and samples.
 *
 * The event loop fills a page, and another thread prints it. So adding a sample only records it,
 * and all formatting is left to the printing thread. Samples may be added in any order; they are
 * grouped by metric when printed, as the format requires. */
#ifndef EIR_ADMIN_METRIC_TEXT_H
#define EIR_ADMIN_METRIC_TEXT_H

#include "base/buffer.h"

enum metric_type { METRIC_GAUGE, METRIC_COUNTER, METRIC_SUMMARY, METRIC_HISTOGRAM };

/* All texts of a metric are static. */
struct metric {
    const char *name; /* the name is printed after "redis_", unless it begins with "eir_" */
    const char *help; /* the metric's description: one line without a full stop */
    enum metric_type type;
    const char *suffix; /* the end of a sample's name: "_sum", "_count", "_bucket" or NULL */
};

struct metric_label {
    const char *name;
    const char *value; /* the label's value, which may be any text; it is copied */
};

struct metric_value {
    union {
        int64_t integer;
        double real;
    };
    uint32_t parts; /* the metric's value is divided by this when printed, unless this is 0 */
    bool is_real;
};

struct metric_page;

struct metric_page *metric_page_create(void);
void metric_page_destroy(struct metric_page *page);
/* Sets the labels of all samples that follow, until it is called again. */
void metric_label(struct metric_page *page, const struct metric_label *labels, size_t count);
/* Adds a sample of a metric to the page. `own` is an additional label for this sample only; there
 * is none if its name is NULL. */
void metric_add(struct metric_page *page, const struct metric *metric,
                const struct metric_label *own, const struct metric_value *value);

/* The quantiles of a summary (label "quantile") or the bounds of a histogram (label "le"). They are
 * stored once for all metrics that share them. */
struct metric_points {
    uint32_t first, count;
};
struct metric_points metric_points(struct metric_page *page, const char *label,
                                   const char *const *texts, size_t count);
/* Adds a whole summary or histogram: a value for each point, then the sum and the count. */
void metric_add_spread(struct metric_page *page, const struct metric *metric,
                       struct metric_points points, const double *values);

void metric_page_print(struct metric_page *page, struct buffer *into);

#endif
