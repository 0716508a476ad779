/* eir-benchmark: puts load on a server, or compares servers. Its options are those of
 * valkey-benchmark, and a few more. */
#include "tools/benchmark/options.h"
#include "tools/benchmark/run.h"
#include "tools/benchmark/scenarios.h"
#include "tools/common/version.h"
#include <stdio.h>

static int run(const struct benchmark_options *options)
{
    if (options->shows_help) {
        benchmark_options_print_help();
        return 0;
    }
    if (options->shows_version) {
        version_print("eir-benchmark");
        return 0;
    }
    if (options->verb >= BENCHMARK_COMPARE) return benchmark_scenario(options);
    return benchmark_run(options);
}

int main(int argc, char **argv)
{
    struct benchmark_options options;
    int status = benchmark_options_read(&options, argc, argv) ? run(&options) : 1;
    if (fflush(stdout) != 0 || ferror(stdout)) {
        fprintf(stderr, "Error writing to standard output: the output is incomplete\n");
        status = 1;
    }
    benchmark_options_fini(&options);
    return status;
}
