"""Runs the tests of a build that is set up. tools/test calls it, and explains the options."""
import argparse
import dataclasses
import os
import signal
import sys

import summary

from . import UsageError, catalog, durations, process, schedule
from .catalog import Test

SOAK_IO_THREADS = 3  # the main thread and two I/O threads, so connections use different threads


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tools/test", usage="see tools/test --help")
    parser.add_argument("--build", required=True)
    depths = parser.add_mutually_exclusive_group()
    depths.add_argument("--quick", action="store_true")
    for depth in "all", "soak":
        depths.add_argument("--" + depth, action="store_const", dest="depth", const=depth,
                            default="usual")
    parser.add_argument("--loop", choices=["epoll", "io_uring"])
    parser.add_argument("--io-threads", type=int)
    parser.add_argument("--jobs", type=int)
    parser.add_argument("--except", action="append", default=[], dest="left_out")
    parser.add_argument("--after")
    parser.add_argument("--list", action="store_true")
    parser.add_argument("--targets", action="store_true")  # .ci/run builds these ahead
    parser.add_argument("--record", action="store_true")
    parser.add_argument("--results")
    parser.add_argument("--server")  # tools/builds tests the eir-server of another build
    parser.add_argument("words", nargs="*")
    options = parser.parse_intermixed_args()
    options.build = os.path.realpath(options.build)
    if options.jobs is None:
        # Run several tests per CPU core: a test's cluster takes about a tenth of a core, and twice
        # that under sanitizers.
        options.jobs = min((3 if catalog.is_sanitized(options.build) else 6) * schedule.CORES, 24)
    if options.after and options.record:
        parser.error("--record needs whole tests, so it does not go with --after")
    if options.jobs < 1:
        parser.error("--jobs must be at least 1")
    if options.io_threads is not None and options.io_threads < 1:
        parser.error("--io-threads must be at least 1")
    return options


def varied(tests: list[Test], variant: str, **settings: str | None) -> list[Test]:
    given = {name: value for name, value in settings.items() if value}
    return [dataclasses.replace(test, variant=variant, environment={**test.environment, **given})
            for test in tests]


def quick_ones(tests: list[Test]) -> list[Test]:
    slow = {name for (_, name), seconds in durations.read().items()
            if seconds >= durations.SECONDS_MIN}
    return [test for test in tests if "quick" in test.suites
            or test.suites[0] in catalog.QUICK_SUITES and test.name not in slow]


def plan(known: list[Test], options: argparse.Namespace) -> list[Test]:
    def at_depth(depth: str) -> list[Test]:
        return catalog.choose(known, options.words, depth, options.left_out)

    tests = at_depth(options.depth)
    if options.depth == "all" and catalog.is_sanitized(options.build):
        # Under sanitizers, simulators and fuzzers keep their usual depth: their long runs would be
        # five times slower, and cover the same code.
        tests = ([test for test in tests if test.waits]
                 + [test for test in at_depth("usual") if not test.waits])
    if options.after:
        tests = catalog.not_yet_run(tests, options.after)
    if not tests:
        raise UsageError("--except and --after leave no test")
    if options.quick:
        tests = quick_ones(tests)
    if not tests:
        raise UsageError("none of these tests is quick")
    tests = varied(tests, os.path.basename(options.results or ""), EIR_DEPTH=options.depth,
                   EIR_LOOP=options.loop, EIR_SERVER=options.server,
                   EIR_IO_THREADS=str(options.io_threads or ""))
    integration = [test for test in tests if test.suites == ("integration",)]
    # At any depth but "usual", repeat the integration tests with epoll, because a server uses
    # io_uring by default.
    if options.depth != "usual" and not options.loop:
        tests += varied(integration, "epoll", EIR_DEPTH="usual", EIR_LOOP="epoll")
    if options.depth == "soak" and not options.io_threads:
        threads = {"EIR_DEPTH": "usual", "EIR_IO_THREADS": str(SOAK_IO_THREADS)}
        tests += varied(integration, "threads", **threads)
        if not options.loop:
            tests += varied(integration, "epoll, threads", EIR_LOOP="epoll", **threads)
    return tests


def main() -> int:
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    options = parse()
    known = catalog.read_tests(options.build)
    try:
        tests = plan(known, options)
    except UsageError as error:
        print("tools/test: %s" % error, file=sys.stderr)
        return 2
    if options.list:
        print("\n".join(sorted(test.title for test in tests)))
        return 0
    if options.targets:
        print("\n".join(sorted({target for test in tests for target in test.targets})))
        return 0
    results = options.results or options.build
    path = os.path.join(results, "meson-logs", "testlog.json")
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w", encoding="utf-8") as log:
        run = schedule.Schedule(options.build, log, options.jobs)
        for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP, signal.SIGPIPE:
            # Under nohup, SIGHUP stays ignored.
            if (number, signal.getsignal(number)) != (signal.SIGHUP, signal.SIG_IGN):
                signal.signal(number, lambda *_: run.interrupt.set())
        try:
            run.run(durations.longest_first(tests, durations.read()))
        except (process.Interrupted, BrokenPipeError):
            print("Interrupted", file=sys.stderr)
            return 130
    if options.record:
        durations.record(run.measured, known)
    lines, status = summary.summarize([results])
    print("\n" + "\n".join(lines))
    return status


if __name__ == "__main__":
    sys.exit(main())
