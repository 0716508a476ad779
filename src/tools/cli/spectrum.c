/* --latency-dist: prints one line per second with a character per latency range. The background
 * colour shows the share of samples in that range. */
#include "tools/cli/modes.h"

#include "os/clock.h"
#include "os/terminal.h"
#include "tools/common/json.h"
#include <stdio.h>

#define PAUSE_US   10000
#define DEFAULT_US 1000000

/* The latency ranges of the display: each has an upper bound in microseconds, and a character that
 * stands for it. */
static const struct {
    uint64_t max_us;
    char mark;
} ranges[] = {
    { 10, '.' },         { 125, '-' },     { 250, '*' },      { 500, '#' },      { 1000, '1' },
    { 2000, '2' },       { 3000, '3' },    { 4000, '4' },     { 5000, '5' },     { 6000, '6' },
    { 7000, '7' },       { 8000, '8' },    { 9000, '9' },     { 10000, 'A' },    { 20000, 'B' },
    { 30000, 'C' },      { 40000, 'D' },   { 50000, 'E' },    { 100000, 'F' },   { 200000, 'G' },
    { 300000, 'H' },     { 400000, 'I' },  { 500000, 'J' },   { 1000000, 'K' },  { 2000000, 'L' },
    { 4000000, 'M' },    { 8000000, 'N' }, { 16000000, 'O' }, { 30000000, 'P' }, { 60000000, 'Q' },
    { UINT64_MAX, '?' },
};

/* From the terminal's 256-colour palette: black through grey and yellow to red. */
static const int colours[] = { 0,   233, 234, 235, 237, 239, 241, 243, 245, 247,
                               144, 143, 142, 184, 226, 214, 208, 202, 196 };

static void print_legend(void)
{
    printf("---------------------------------------------\n"
           ". - * #          .01 .125 .25 .5 milliseconds\n"
           "1,2,3,...,9      from 1 to 9     milliseconds\n"
           "A,B,C,D,E        10,20,30,40,50  milliseconds\n"
           "F,G,H,I,J        .1,.2,.3,.4,.5       seconds\n"
           "K,L,M,N,O,P,Q,?  1,2,4,8,16,30,60,>60 seconds\n"
           "From 0 to 100%%: ");
    for (size_t i = 0; i < COUNT_OF(colours); ++i) printf("\x1b[48;5;%dm ", colours[i]);
    printf("\x1b[0m\n---------------------------------------------\n");
}

/* Returns the colour for a latency range's share of the samples. It rounds up, so that only a range
 * without samples is black. */
static int colour_of(uint64_t count, uint64_t total)
{
    uint64_t steps = COUNT_OF(colours) - 1;
    return colours[(count * steps + total - 1) / total];
}

static void print_line(const uint64_t *counts, uint64_t total)
{
    printf("\x1b[38;5;0m"); /* black text, for the coloured backgrounds */
    for (size_t i = 0; i < COUNT_OF(ranges); ++i)
        printf("\x1b[48;5;%dm%c", colour_of(counts[i], total), ranges[i].mark);
    printf("\x1b[0m\n");
    fflush(stdout);
}

/* Prints the latency ranges that have samples. The highest range has no upper bound. */
static void print_json(const uint64_t *counts)
{
    struct json json = { 0 };
    json_open(&json, NULL, '[');
    for (size_t i = 0; i < COUNT_OF(ranges); ++i) {
        if (counts[i] == 0) continue;
        json_open(&json, NULL, '{');
        if (ranges[i].max_us == UINT64_MAX)
            json_null(&json, "max_us");
        else
            json_integer(&json, "max_us", (int64_t)ranges[i].max_us);
        json_integer(&json, "count", (int64_t)counts[i]);
        json_close(&json, '}');
    }
    json_close(&json, ']');
    json_print(&json);
    json_fini(&json);
}

static bool measure(struct cli_link *link, uint64_t *counts)
{
    struct bytes ping = BYTES("PING");
    struct resp_value *value;
    uint64_t start = clock_ticks();
    enum err err = cli_link_ask_patiently(link, 1, &ping, &value);
    if (err) {
        fprintf(stderr, "Error: %s\n", cli_link_reason(link, err));
        return false;
    }
    resp_value_destroy(value);
    uint64_t taken_us = (clock_ticks() - start) / 1000;
    size_t i = 0;
    while (taken_us > ranges[i].max_us) ++i;
    ++counts[i];
    return true;
}

int cli_latency_dist(struct cli_link *link)
{
    time_us wanted_us = link->options->interval_us;
    uint64_t range = 1000 * (uint64_t)(wanted_us > 0 ? wanted_us : DEFAULT_US);
    uint64_t counts[COUNT_OF(ranges)] = { 0 };
    uint64_t total = 0;
    uint64_t line_count = 0;
    if (cli_link_open(link)) return 1;
    for (uint64_t start = clock_ticks(); measure(link, counts);) {
        ++total;
        if (clock_ticks() - start > range) {
            if (cli_options_wants_json(link->options)) {
                print_json(counts);
            } else {
                if (line_count++ % 20 == 0) print_legend();
                print_line(counts, total);
            }
            memset(counts, 0, sizeof(counts));
            total = 0;
            start = clock_ticks();
        }
        terminal_pause(PAUSE_US);
    }
    return 1;
}
