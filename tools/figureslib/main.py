"""Measures Eir beside Valkey on this machine, which should be idle.

  tools/figures --write               all measurements, into docs/figures.md and docs/figures.json
  tools/figures                       the same, but prints the page
  tools/figures stops shapes-kill     only these, with their raw figures
  tools/figures --from FILE [--write] the page of an earlier run, without measuring
  tools/figures --from FILE NAME...   the same, after measuring these again
  tools/figures --vectors DIR [SET...] [--write]
                                      vector search beside hnswlib, a run of its own, on the data
                                      sets that tools/vector-sets has put there (default: all)
  tools/figures --text [KIND...] [--write]
                                      text search beside Lucene, a run of its own. It needs
                                      liblucene8-java and default-jdk-headless, and fetches its
                                      texts by apt-get into ~/.cache/eir-figures

EIR_SERVER names the server, best a release build (default: the newest build). EIR_PEER names a
directory with valkey-server and valkey-cli (default: the one that tools/test fetches).

A measurement that fails or takes too long is reported at once. The others still run, and the exit
status is 1.
"""
import argparse
import itertools
import json
import os
import pathlib
import re
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator
from functools import partial
from typing import Any

from . import ROOT, corpora, machine, page, runner, text, text_page, vectors
from .page import Results
from .runner import Measurement
from .servers import Figure
from .sizes import FULL, QUICK, Sizes
from .table import MEASUREMENTS, METHOD, SECTIONS
from .text_queries import KINDS, Chooser

PAGE = pathlib.Path(ROOT, "docs", "figures.md")
RESULTS = PAGE.with_suffix(".json")
# The sections that have a run of their own, by their keys in the results. Other runs keep them.
OWN_RUNS = {"text": text_page.section, "vectors": vectors.section}
TEXT_SIZES = [10_000, 1_000_000]

# The named parts of such a section, each as soon as it is measured.
Parts = Iterator[tuple[str, dict[str, Any]]]


def say(line: str) -> None:
    print(line, file=sys.stderr, flush=True)


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="tools/figures", description=__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter,
        epilog="measurements, and their seconds on two quiet cores:\n" + "\n".join(
            "  %-15s %3d" % (one.name, one.seconds) for one in MEASUREMENTS)
        + "\n\nkinds of --text:\n" + "\n".join(
            "  %-15s %s" % (name, text_page.ROWS[name][0]) for name in [*KINDS, text.PING]))
    parser.add_argument("names", nargs="*", metavar="NAME", help="a measurement (default: all)")
    parser.add_argument("--write", action="store_true", help="write the page and its results")
    parser.add_argument("--json", metavar="FILE", type=pathlib.Path,
                        help="keep the raw results there, after each measurement")
    parser.add_argument("--from", dest="earlier", metavar="FILE", type=pathlib.Path,
                        help="take the results of an earlier run")
    parser.add_argument("--quick", action="store_true", help="tiny sizes, to try the tool")
    parser.add_argument("--rounds", type=int, help="rounds of each measurement that has any")
    parser.add_argument("--vectors", metavar="DIR", type=pathlib.Path,
                        help="measure only vector search, and keep the page's other figures")
    parser.add_argument("--vector-args", metavar="WORDS", default="",
                        help="options of eir-benchmark for that, as in --vector-args='-r 50000'")
    parser.add_argument("--text", action="store_true",
                        help="measure only text search, and keep the page's other figures")
    group = parser.add_argument_group("options of --text, of which the first three can be repeated")
    group.add_argument("--corpus", action="append",
                       help="manuals, dictionary, or a file of paragraphs (default: the first two)."
                       " Tune only to manuals, so that dictionary shows whether a gain is general")
    group.add_argument("--documents", action="append", type=int,
                       help="their number (default: 10000 and 1000000)")
    group.add_argument("--variant", action="append", choices=text.VARIANTS, help="(default: all)")
    group.add_argument("--beside", metavar="PROGRAM",
                       help="another eir-server, as a further column for the first variant")
    return parser


def _check_names(parser: argparse.ArgumentParser, names: list[str], known: list[str]) -> None:
    for name in names:
        if name not in known:
            parser.error("no measurement is called %s; there are: %s" % (name, " ".join(known)))


def _check_any_run(parser: argparse.ArgumentParser, options: argparse.Namespace) -> None:
    if options.vector_args and not options.vectors:
        parser.error("--vector-args needs --vectors")
    if not options.text and any([options.corpus, options.documents, options.variant,
                                 options.beside]):
        parser.error("--corpus, --documents, --variant and --beside need --text")
    if options.rounds is not None and options.rounds < 1:
        parser.error("--rounds must be at least 1")


def _check_text(parser: argparse.ArgumentParser, options: argparse.Namespace) -> None:
    _check_names(parser, options.names, [*KINDS, text.PING])
    if options.vectors:
        parser.error("--text and --vectors are separate runs")
    if options.names == [text.PING]:
        parser.error("ping needs a kind of query to run meanwhile")
    if options.write and (options.names or options.quick):
        parser.error("--write needs all kinds, and no --quick")
    if not all(1000 <= count <= 10**7 for count in options.documents or []):
        parser.error("--documents must be from 1,000 to 10,000,000")


def _check(parser: argparse.ArgumentParser, options: argparse.Namespace) -> None:
    _check_names(parser, options.names, [one.name for one in MEASUREMENTS])
    if options.write and options.names and not options.earlier:
        parser.error("--write needs all measurements, or --from for the others")
    if options.earlier and (options.quick or options.rounds is not None):
        parser.error("--from keeps the sizes of the earlier run")


def render(results: Results) -> str:
    return page.render(results, METHOD, SECTIONS) + "".join(
        section(results.get(key, {})) for key, section in OWN_RUNS.items())


def _write_page(results: Results) -> None:
    PAGE.write_text(render(results), encoding="utf-8")
    if results.get("vectors"):
        vectors.PLOT.write_text(vectors.picture(results["vectors"]), encoding="utf-8")


def _load(path: pathlib.Path) -> Results:
    try:
        results: Results = json.loads(path.read_text())
        render(results)
    except (OSError, ValueError, KeyError, TypeError) as error:
        raise machine.Unusable("%s holds no results of tools/figures: %r" % (path, error)) from None
    return results


def _save(results: Results, paths: list[pathlib.Path]) -> None:
    lines = json.dumps(results, indent=1)
    lines = re.sub(r"\[[-+.,e\d\s]*\]", lambda samples: json.dumps(json.loads(samples[0])), lines)
    for path in paths:
        path.write_text(lines + "\n")


def _check_conditions(options: argparse.Namespace) -> None:
    if options.write and not options.quick and machine.optimization() in ("0", "g", "1"):
        raise machine.Unusable("%s is not optimized: set EIR_SERVER to a release build"
                               % os.environ["EIR_SERVER"])
    if not options.quick and (busy := machine.busy_cores()) > 0.2:
        say("Warning: other programs keep %.1f cores busy, which distorts the figures" % busy)


def _begin(options: argparse.Namespace) -> Results:
    machine.find_programs()
    run = machine.describe()
    if options.earlier:
        results = _load(options.earlier)
        if any(run[name] != results["run"][name] for name in ("eir_sha256", "valkey", "machine")):
            raise machine.Unusable("%s is from other programs or another machine" % options.earlier)
        results["repeated"] = sorted({*results["repeated"], *options.names})
        return results
    _check_conditions(options)
    sizes = QUICK if options.quick else FULL
    if count := options.rounds:
        sizes = sizes._replace(rounds=count, slow_rounds=count, cpu_rounds=count, rate_rounds=count)
    kept = json.loads(RESULTS.read_text()) if options.write else {}
    return {"run": run, "is_quick": options.quick, "sizes": sizes._asdict(), "repeated": [],
            "failures": {}, "seconds": {}, "figures": {},
            **{key: kept.get(key, {}) for key in OWN_RUNS}}


def _line(figure: Figure) -> str:
    samples = figure.samples
    spread = " (%.4g to %.4g, of %d)" % (min(samples), max(samples), len(samples))
    return "    %-24s %-7s %.4g%s" % (figure.name, figure.side, statistics.median(samples),
                                      spread if len(samples) > 1 else "")


def _take(figures: dict[str, Any], figure: Figure) -> None:
    figures.setdefault(figure.name, {})[figure.side] = [
        value if isinstance(value, int) else float("%.4g" % value) for value in figure.samples]
    say(_line(figure))


def measure(results: Results, measurement: Measurement) -> None:
    """Runs a measurement, and adds its figures to the results, and its failure if it fails."""
    sizes = Sizes(**results["sizes"])
    # The time limit allows for a machine half as fast, and for an election that has to be repeated.
    seconds_max = (2 * measurement.seconds + 60) * max(1, sizes.rounds / FULL.slow_rounds - 1)
    start = time.monotonic()
    results["failures"].pop(measurement.name, None)
    try:
        runner.run(measurement, sizes, seconds_max, partial(_take, results["figures"]),
                   lambda seconds: say("    %.0f s of at most %.0f" % (seconds, seconds_max)))
    except runner.Failure as failure:
        results["failures"][measurement.name] = str(failure).replace(ROOT + os.sep, "")
        say("FAILED: %s: %s" % (measurement.name, failure))
    results["seconds"][measurement.name] = round(time.monotonic() - start, 1)


def _measure_all(results: Results, names: list[str], paths: list[pathlib.Path]) -> None:
    chosen = [one for one in MEASUREMENTS if one.name in names or not names]
    start = time.monotonic()
    for index, measurement in enumerate(chosen):
        left = ", about %d s to go" % sum(one.seconds for one in chosen[index:])
        say("[%d/%d] %s (%.0f s so far%s)" % (index + 1, len(chosen), measurement.name,
                                              time.monotonic() - start,
                                              "" if results["is_quick"] else left))
        measure(results, measurement)
        _save(results, paths)
    say("Done in %.0f s" % (time.monotonic() - start))


def _measure_vectors(options: argparse.Namespace) -> Parts:
    present = [name for name in vectors.SETS if vectors.base_file(options.vectors, name).exists()]
    if not present or not set(options.names) <= set(present):
        raise machine.Unusable("%s has these data sets: %s. tools/vector-sets makes them"
                               % (options.vectors, " ".join(present) or "none"))
    if options.quick or options.rounds:
        raise machine.Unusable("--vectors takes its sizes from --vector-args")
    machine.find_programs()
    _check_conditions(options)
    for name in options.names or present:
        say("[%s]" % name)
        yield name, vectors.measure(options.vectors, name, options.vector_args.split())


def _measure_text(options: argparse.Namespace) -> Parts:
    machine.find_programs()
    _check_conditions(options)
    effort = text.Effort(1, 0, 0) if options.quick else text.Effort()
    effort = effort._replace(rounds=options.rounds or effort.rounds)
    names = options.names or [*KINDS, text.PING]
    program = options.beside and os.path.abspath(options.beside)
    other = program and "Eir " + machine.version(program)
    for corpus, count in itertools.product(
            options.corpus or corpora.CORPORA,
            options.documents or TEXT_SIZES[:1 if options.quick else None]):
        say("[%s %d] choosing the queries" % (corpus, count))
        texts = corpora.paragraphs(corpus)
        if not texts:
            raise machine.Unusable("%s has no paragraphs" % corpus)
        documents = corpora.documents(texts, count)
        chooser = Chooser(documents)
        queries = {kind: chooser.queries(kind) for kind in KINDS if kind in names}
        for index, variant in enumerate(options.variant or text.VARIANTS):
            name = "%s %d %s" % (corpus, count, variant)
            say("[%s]" % name)
            beside = None if index else program
            part = {"run": machine.describe(), "corpus": corpus, "paragraphs": len(texts),
                    "documents": count, "variant": variant, "other": beside and other,
                    "figures": {}}
            for figure in text.measure(text.Setup(documents, variant, queries, text.PING in names,
                                                  beside, effort)):
                _take(part["figures"], figure)
            yield name, part


def _own_run(options: argparse.Namespace, paths: list[pathlib.Path]) -> None:
    """Replaces the measured parts of a section, saves the results after each, and prints them."""
    key, parts = (("text", _measure_text(options)) if options.text
                  else ("vectors", _measure_vectors(options)))
    results = _load(options.earlier or RESULTS)
    _save(results, paths)
    measured = {}
    for name, part in parts:
        measured[name] = results.setdefault(key, {})[name] = part
        _save(results, paths)
        if options.write:
            _write_page(results)
    print(OWN_RUNS[key](measured).lstrip(), end="")


def main() -> int:
    parser = _parser()
    options = parser.parse_args()
    paths = [path for path in (options.json, options.write and RESULTS) if path]
    _check_any_run(parser, options)
    if options.text:
        _check_text(parser, options)
    if options.text or options.vectors:
        try:
            _own_run(options, paths)
        except (text.Failure, ConnectionError) as error:
            say("FAILED: %s" % error)
            return 1
        except (machine.Unusable, OSError) as error:
            parser.error(str(error))
        except subprocess.CalledProcessError:
            return 1  # that program has said why
        except KeyboardInterrupt:
            return 130
        return 0
    _check(parser, options)
    measures = options.names or not options.earlier
    try:
        results = _begin(options) if measures else _load(options.earlier)
        _save(results, paths)  # save now, so that an unwritable path fails before the benchmark
    except (machine.Unusable, OSError) as error:
        parser.error(str(error))
    try:
        if measures:
            _measure_all(results, options.names, paths)
    except KeyboardInterrupt:
        return 130
    if options.write:
        _write_page(results)
    elif options.earlier or not options.names:
        print(render(results), end="")
    if results["failures"]:
        say("FAILED: %s. `--from FILE NAME...` measures them again."
            % " ".join(results["failures"]))
    return 1 if results["failures"] else 0
