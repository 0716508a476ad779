/* A page of metrics: collects samples, groups them by metric, and prints them. */
#include "admin/metric_text.h"

#include "base/hash.h"
#include "base/memory.h"
#include "base/number.h"
#include "base/text.h"

#define NONE UINT32_MAX

/* A range of the page's label text: `name="value",` for each label. */
struct slice {
    uint32_t start;
    uint32_t size;
};

struct metric_sample {
    struct metric metric;
    struct slice labels;
    struct slice own;
    struct metric_value value;
    /* The quantiles of a summary, or the bucket bounds of a histogram. Their values start at the
     * index `spread` in the page's array `spreads`. */
    struct metric_points points;
    uint32_t spread;
    uint32_t next; /* index of the next sample with the same metric name, or NONE */
    bool is_replaced;
};

struct family {
    uint32_t first, last; /* indexes of the first and last sample with one metric name */
};

struct metric_page {
    struct buffer samples; /* the samples of the /metrics page: an array of struct metric_sample */
    struct buffer text;    /* the text of all labels on the page */
    /* For each quantile of a summary or bucket of a histogram, a struct slice that locates its
     * label in `text`. */
    struct buffer points;
    struct buffer spreads; /* the values of summaries and histograms, as doubles */
    struct slice labels;   /* the labels of the samples that are added next */

    /* The remaining fields are used only while the page is printed. */
    struct buffer families; /* a struct family for each metric name */
    /* The index in `families` of the metric name found last. The next search starts there, because
     * repeated metrics usually keep their order. */
    uint32_t hint;
};

/* The bytes reserved at first for metric samples: enough for a typical node. */
#define SAMPLES_RESERVED (1024 * sizeof(struct metric_sample))

struct metric_page *metric_page_create(void)
{
    struct metric_page *page = memory_alloc_zero(sizeof(*page));
    buffer_reserve(&page->samples, SAMPLES_RESERVED);
    /* Account for the /metrics buffer as reply memory, for which no keys are evicted. Do it now, so
     * that the memory figures in this very response already count it that way. */
    memory_waits(MEMORY_REPLIES, (int64_t)SAMPLES_RESERVED);
    return page;
}

void metric_page_destroy(struct metric_page *page)
{
    memory_waits(MEMORY_REPLIES, -(int64_t)SAMPLES_RESERVED);
    buffer_fini(&page->samples);
    buffer_fini(&page->text);
    buffer_fini(&page->points);
    buffer_fini(&page->spreads);
    buffer_fini(&page->families);
    memory_free(page);
}

/* ---- collecting -------------------------------------------------------------------------- */

/* Returns the size of the UTF-8 character at `text`, or 0 if it is invalid or a control character.
 * Control characters are unsafe because /metrics is also viewed in terminals. */
static size_t character_size(const char *text)
{
    const unsigned char *at = (const unsigned char *)text;
    if (at[0] < ' ' || at[0] == 0x7f || (at[0] == 0xc2 && at[1] < 0xa0)) return 0;
    return text_character_size(bytes_of(text, strnlen(text, 4)));
}

/* Escapes a label value. The format requires UTF-8, and one invalid sample makes the whole scrape
 * fail. Names of commands, hosts and errors can hold any bytes, so invalid ones are written as
 * \\xff. */
static void append_value(const char *value, struct buffer *into)
{
    while (*value != '\0') {
        size_t size = character_size(value);
        if (*value == '"' || *value == '\\') buffer_append_byte(into, '\\');
        if (size > 0)
            buffer_append(into, bytes_of(value, size));
        else if (*value == '\n')
            buffer_append_text(into, "\\n");
        else
            buffer_printf(into, "\\\\x%02x", (unsigned char)*value);
        value += MAX(size, (size_t)1);
    }
}

static struct slice append_labels(struct metric_page *page, const struct metric_label *labels,
                                  size_t count)
{
    struct buffer *text = &page->text;
    size_t start = text->size;
    for (size_t i = 0; i < count; i++) {
        buffer_append_text(text, labels[i].name);
        buffer_append_text(text, "=\"");
        append_value(labels[i].value, text);
        buffer_append_text(text, "\",");
    }
    return (struct slice){ (uint32_t)start, (uint32_t)(text->size - start) };
}

void metric_label(struct metric_page *page, const struct metric_label *labels, size_t count)
{
    page->labels = append_labels(page, labels, count);
}

void metric_add(struct metric_page *page, const struct metric *metric,
                const struct metric_label *own, const struct metric_value *value)
{
    const struct metric_sample sample = {
        .metric = *metric,
        .labels = page->labels,
        .own = own->name != NULL ? append_labels(page, own, 1) : (struct slice){ 0 },
        .value = *value,
        .next = NONE,
    };
    buffer_append(&page->samples, bytes_of(&sample, sizeof(sample)));
}

struct metric_points metric_points(struct metric_page *page, const char *label,
                                   const char *const *texts, size_t count)
{
    uint32_t first = (uint32_t)(page->points.size / sizeof(struct slice));
    for (size_t i = 0; i < count; i++) {
        struct slice slice = append_labels(page, &(struct metric_label){ label, texts[i] }, 1);
        buffer_append(&page->points, bytes_of(&slice, sizeof(slice)));
    }
    return (struct metric_points){ first, (uint32_t)count };
}

void metric_add_spread(struct metric_page *page, const struct metric *metric,
                       struct metric_points points, const double *values)
{
    const struct metric_sample sample = {
        .metric = *metric,
        .labels = page->labels,
        .points = points,
        .spread = (uint32_t)(page->spreads.size / sizeof(double)),
        .next = NONE,
    };
    buffer_append(&page->samples, bytes_of(&sample, sizeof(sample)));
    buffer_append(&page->spreads, bytes_of(values, (points.count + 2) * sizeof(double)));
}

/* ---- grouping ----------------------------------------------------------------------------- */

static struct metric_sample *sample_at(const struct metric_page *page, uint32_t index)
{
    return (struct metric_sample *)page->samples.data + index;
}

static struct family *family_at(const struct metric_page *page, uint32_t index)
{
    return (struct family *)page->families.data + index;
}

static uint32_t family_count(const struct metric_page *page)
{
    return (uint32_t)(page->families.size / sizeof(struct family));
}

/* Finds the family of samples with this metric name. Returns NULL if there is none yet. */
static struct family *find_family(struct metric_page *page, const char *name)
{
    uint32_t count = family_count(page);
    for (uint32_t i = 0; i < count; i++) {
        uint32_t at = (page->hint + i) % count;
        struct family *family = family_at(page, at);
        const char *other = sample_at(page, family->first)->metric.name;
        if (other != name && strcmp(other, name) != 0) continue;
        page->hint = at;
        return family;
    }
    return NULL;
}

static struct bytes slice_bytes(const struct metric_page *page, struct slice slice)
{
    return bytes_of(page->text.data + slice.start, slice.size);
}

static bool is_same_series(const struct metric_page *page, const struct metric_sample *a,
                           const struct metric_sample *b)
{
    const char *suffix = a->metric.suffix != NULL ? a->metric.suffix : "";
    return strcmp(a->metric.name, b->metric.name) == 0 &&
           strcmp(suffix, b->metric.suffix != NULL ? b->metric.suffix : "") == 0 &&
           bytes_equal(slice_bytes(page, a->labels), slice_bytes(page, b->labels)) &&
           bytes_equal(slice_bytes(page, a->own), slice_bytes(page, b->own));
}

static uint64_t series_hash(const struct metric_page *page, const struct metric_sample *sample)
{
    static const struct hash_key key = { { 0 } };
    uint64_t labels = hash_bytes(&key, slice_bytes(page, sample->labels));
    uint64_t own = hash_bytes(&key, slice_bytes(page, sample->own));
    return hash_integer(labels + hash_bytes(&key, bytes_text(sample->metric.name))) + own;
}

/* Keeps only the last sample of each series; Prometheus would take the first. A replica that has
 * reconnected has two connections for a while, and the newer one matters. */
static void drop_replaced(struct metric_page *page, uint32_t count)
{
    uint32_t room = 16;
    while (room < 2 * count) room *= 2;
    /* A hash table of the samples seen so far. A used cell holds a sample's index plus 1. */
    uint32_t *seen = memory_alloc_zero(room * sizeof(*seen));
    for (uint32_t at = 0; at < count; at++) {
        struct metric_sample *sample = sample_at(page, at);
        uint32_t place = (uint32_t)series_hash(page, sample) & (room - 1);
        while (seen[place] != 0 && !is_same_series(page, sample_at(page, seen[place] - 1), sample))
            place = (place + 1) & (room - 1);
        if (seen[place] != 0) sample_at(page, seen[place] - 1)->is_replaced = true;
        seen[place] = at + 1;
    }
    memory_free(seen);
}

static void group(struct metric_page *page)
{
    uint32_t count = (uint32_t)(page->samples.size / sizeof(struct metric_sample));
    drop_replaced(page, count);
    for (uint32_t at = 0; at < count; at++) {
        if (sample_at(page, at)->is_replaced) continue;
        struct family *family = find_family(page, sample_at(page, at)->metric.name);
        if (family != NULL) {
            sample_at(page, family->last)->next = at;
            family->last = at;
            continue;
        }
        const struct family made = { .first = at, .last = at };
        buffer_append(&page->families, bytes_of(&made, sizeof(made)));
        page->hint = family_count(page) - 1;
    }
}

/* ---- printing ----------------------------------------------------------------------------- */

static void print_name(const struct metric *metric, struct buffer *into)
{
    bool is_ours = strncmp(metric->name, "eir_", 4) == 0;
    if (!is_ours) buffer_append_text(into, "redis_");
    buffer_append_text(into, metric->name);
}

static void print_value(const struct metric_value *value, struct buffer *into)
{
    if (!value->is_real && value->parts <= 1) {
        buffer_append_int(into, value->integer);
        return;
    }
    double real = value->is_real ? value->real : (double)value->integer;
    char text[NUMBER_DOUBLE_MAX];
    size_t size = number_print_double(real / MAX(value->parts, 1u), text);
    buffer_append(into, bytes_of(text, size));
}

/* Prints one line: the name, the shared labels, the sample's own label, and the value. */
static void print_line(const struct metric_page *page, const struct metric_sample *sample,
                       const char *suffix, struct slice own, const struct metric_value *value,
                       struct buffer *into)
{
    print_name(&sample->metric, into);
    if (suffix != NULL) buffer_append_text(into, suffix);
    if (sample->labels.size + own.size > 0) {
        buffer_append_byte(into, '{');
        buffer_append(into, slice_bytes(page, sample->labels));
        buffer_append(into, slice_bytes(page, own));
        into->data[into->size - 1] = '}'; /* overwrites the comma after the last label */
    }
    buffer_append_byte(into, ' ');
    print_value(value, into);
    buffer_append_byte(into, '\n');
}

/* Whether the quantile or bucket bound at index `count` repeats an earlier one. The configured
 * percentiles may contain duplicates. */
static bool is_duplicate(const struct metric_page *page, const struct slice *points, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        if (bytes_equal(slice_bytes(page, points[i]), slice_bytes(page, points[count])))
            return true;
    return false;
}

static void print_spread(const struct metric_page *page, const struct metric_sample *sample,
                         struct buffer *into)
{
    const struct slice *points = (const struct slice *)page->points.data + sample->points.first;
    const double *values = (const double *)page->spreads.data + sample->spread;
    const char *suffix = sample->metric.type == METRIC_HISTOGRAM ? "_bucket" : NULL;
    uint32_t count = sample->points.count;
    for (uint32_t i = 0; i < count; i++) {
        struct metric_value value = { .real = values[i], .is_real = true };
        if (!is_duplicate(page, points, i))
            print_line(page, sample, suffix, points[i], &value, into);
    }
    struct metric_value sum = { .real = values[count], .is_real = true };
    print_line(page, sample, "_sum", (struct slice){ 0 }, &sum, into);
    struct metric_value all = { .real = values[count + 1], .is_real = true };
    print_line(page, sample, "_count", (struct slice){ 0 }, &all, into);
}

static void print_sample(const struct metric_page *page, const struct metric_sample *sample,
                         struct buffer *into)
{
    if (sample->points.count > 0)
        print_spread(page, sample, into);
    else
        print_line(page, sample, sample->metric.suffix, sample->own, &sample->value, into);
}

static void print_family(const struct metric_page *page, const struct family *family,
                         struct buffer *into)
{
    static const char *const types[] = {
        [METRIC_GAUGE] = " gauge\n",
        [METRIC_COUNTER] = " counter\n",
        [METRIC_SUMMARY] = " summary\n",
        [METRIC_HISTOGRAM] = " histogram\n",
    };
    const struct metric *metric = &sample_at(page, family->first)->metric;
    buffer_append_text(into, "# HELP ");
    print_name(metric, into);
    buffer_append_byte(into, ' ');
    buffer_append_text(into, metric->help);
    buffer_append_text(into, "\n# TYPE ");
    print_name(metric, into);
    buffer_append_text(into, types[metric->type]);
    for (uint32_t at = family->first; at != NONE; at = sample_at(page, at)->next)
        print_sample(page, sample_at(page, at), into);
}

void metric_page_print(struct metric_page *page, struct buffer *into)
{
    if (page->families.size == 0) group(page);
    for (uint32_t i = 0; i < family_count(page); i++) print_family(page, family_at(page, i), into);
}
