/* What a node tells of itself in figures: rows, which INFO and /metrics print each in its way.
 *
 * A section is a function that fills rows and hands them to a sink, in INFO's order:
 *
 *     const struct info_row rows[] = {
 *         { "evicted_keys", INT(count), COUNTER("evicted_keys_total", "Evicted keys") },
 *     };
 *     info_add(sink, rows, COUNT_OF(rows));
 *
 * INFO shows rows with a name, /metrics those with a metric. tools/reference reads the rows from
 * the source; a name that is computed is followed by a comment that spells it: as "name". */
#ifndef EIR_ADMIN_INFO_H
#define EIR_ADMIN_INFO_H

#include "admin/metric_text.h"
#include "base/buffer.h"

struct node;
struct node_io_stats;
struct visitor;

struct info_row {
    const char *name; /* of the field; NULL: INFO has none */
    const char *text; /* what INFO shows; NULL: the number */
    int64_t integer;  /* the number, unless is_real */
    double real;
    bool is_real;
    uint8_t places;            /* of a real number in INFO */
    uint32_t parts;            /* so many make one of the metric's unit; 0: it is the same */
    struct metric metric;      /* without a name: /metrics has none */
    struct metric_label label; /* beside those of info_label; without a name: none */
};

/* Values. */
#define INT(value)                  .integer = (int64_t)(value)
#define REAL(value, decimal_places) .real = (value), .is_real = true, .places = (decimal_places)
#define TEXT(value)                 .text = (value)
#define STATE(is_so, yes, no)       .text = (is_so) ? (yes) : (no), .integer = (is_so)

/* Metrics: name and help. */
#define GAUGE(of, about)   .metric = { .name = (of), .help = (about), .type = METRIC_GAUGE }
#define COUNTER(of, about) .metric = { .name = (of), .help = (about), .type = METRIC_COUNTER }
/* The sentence of a field without a metric. Eir's own fields and the constant ones need one. */
#define ABOUT(about) .metric = { .help = (about) }

#define MILLISECONDS .parts = 1000
#define MICROSECONDS .parts = 1000000

struct info_sink {
    struct buffer *info;      /* NULL: the page is filled */
    struct metric_page *page; /* NULL: INFO is printed */
    const struct visitor *visitor; /* who reads the page */
    bool hides_cluster;       /* from this reader: see call_sees_cluster */
    bool hides_primary;       /* see call_sees_primary */
    bool is_for_proxy;        /* to this reader the whole cluster is one primary */
    bool shows_loading;       /* and the primary of the reader's pinned database is away */
};

/* A line for each row. */
void info_add(struct info_sink *sink, const struct info_row *rows, size_t count);
/* One line for all of them: "kind" and "of" make its name, "kindof:name=value,name=value". */
void info_add_line(struct info_sink *sink, const char *kind, const char *of,
                   const struct info_row *rows, size_t count);
/* What the metrics that follow are about; none: of the node as a whole. */
void info_label(struct info_sink *sink, const struct metric_label *labels, size_t count);

/* All of these sections, as `info.c` knows them by name; none: those that INFO shows. */
void info_print(struct node *node, const struct bytes *sections, size_t count, struct buffer *into);
/* Every section, for /metrics. */
void info_measure(struct node *node, struct info_sink *sink);

/* Never NULL. */
const struct node_io_stats *info_io_stats(const struct node *node);

/* info_server.c: what this process is and uses */
void info_server(struct node *node, struct info_sink *sink);
void info_memory(struct node *node, struct info_sink *sink);
/* Returns what a reader is told in place of `port` or `tls-port`. For a client of the proxy that is
 * proxy-port, because the node's own ports would redirect it. */
int64_t info_shown_port(const struct node *node, int64_t port, bool is_for_proxy);
void info_tls(struct node *node, struct info_sink *sink);
void info_engines(struct node *node, struct info_sink *sink);
void info_cpu(struct node *node, struct info_sink *sink);
void info_modules(struct node *node, struct info_sink *sink);
void info_json(struct node *node, struct info_sink *sink);

/* info_search.c */
void info_search(struct node *node, struct info_sink *sink);

/* cluster_consensus.c: a part of CLUSTER INFO */
void info_consensus(const struct node *node, struct info_sink *sink);

/* cluster_shape.c: a part of CLUSTER INFO */
void info_shape(const struct node *node, struct info_sink *sink);

/* info_moves.c: a part of CLUSTER INFO */
void info_slot_migrations(const struct node *node, struct info_sink *sink);

/* info_activity.c: what it does */
void info_clients(struct node *node, struct info_sink *sink);
void info_waits(struct node *node, struct info_sink *sink); /* part of Clients: info_waits.c */
void info_persistence(struct node *node, struct info_sink *sink);
void info_aof(struct node *node, struct info_sink *sink); /* a part of it, in info_aof.c */
void info_stats(struct node *node, struct info_sink *sink);
void info_turns(struct node *node, struct info_sink *sink); /* a part of it, in info_turns.c */
void info_long_script(struct node *node, struct info_sink *sink); /* another, in its own file */
void info_sentinel(struct node *node, struct info_sink *sink);    /* likewise */
void info_keyspace(struct node *node, struct info_sink *sink);

/* info_commands.c: how its commands do */
void info_commandstats(struct node *node, struct info_sink *sink);
void info_latencystats(struct node *node, struct info_sink *sink);
void info_errorstats(struct node *node, struct info_sink *sink);
void info_hotkeys(struct node *node, struct info_sink *sink);

/* info_replication.c: whom it follows and feeds */
void info_replication(struct node *node, struct info_sink *sink);

/* info_cluster.c: the cluster as it sees it */
void info_cluster(struct node *node, struct info_sink *sink);
void info_cluster_info(struct node *node, struct info_sink *sink);

#endif
