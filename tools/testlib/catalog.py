"""Lists the tests of a build, and selects those to run by depth of testing, suite, path and name
pattern."""
import dataclasses
import fnmatch
import json
import os
import re
from collections.abc import Sequence
from typing import Any

from . import ROOT, UsageError

QUICK_SUITES = {"unit", "sim", "tree"}
PROCESS_SUITES = {"integration", "interop"}
# For each depth of testing, the labels of the tests that it skips. A test's labels are its Meson
# suites after the first; tests/meson.build explains them.
LEFT_OUT = {"usual": {"long", "soak"}, "all": {"short", "soak"}, "soak": {"short"}}
# CI asks for tests by these labels, and must get all of them, whatever depth each has.
LABELS_OF_ANY_DEPTH = {"plants", "linters", "fresh"}


@dataclasses.dataclass(frozen=True)
class Test:
    name: str
    suites: tuple[str, ...]
    command: tuple[str, ...]
    environment: dict[str, str]
    seconds_max: float  # the time limit; it applies to each case, if the test has cases
    sources: tuple[str, ...] = ()  # the absolute paths of the test's source files
    targets: tuple[str, ...] = ()  # the ninja targets to build for the test
    has_cases: bool = False  # the test has cases, which it runs by tests/lib/cases.py
    cases: tuple[str, ...] = ()  # patterns of cases to run; empty: all at the chosen test depth
    cases_done: tuple[str, ...] = ()  # the names of cases to leave out, since they have run
    part: int = 0
    parts: int = 1
    variant: str = ""

    @property
    def waits(self) -> bool:
        """Whether the test runs in real time, and so must get the processor without delay."""
        return self.suites[0] in PROCESS_SUITES or "waits" in self.suites

    @property
    def title(self) -> str:
        return (self.name + (":" + ",".join(self.cases) if self.cases else "")
                + (" (%d of %d)" % (self.part + 1, self.parts) if self.parts > 1 else "")
                + (" (%s)" % self.variant if self.variant else ""))


def text_of(path: str) -> str:
    with open(path, encoding="utf-8") as file:
        return file.read()


def introspect(build: str, subject: str) -> Any:
    return json.loads(text_of(os.path.join(build, "meson-info", "intro-%s.json" % subject)))


def is_sanitized(build: str) -> bool:
    return any(option["name"] == "b_sanitize" and option["value"] not in ("none", [])
               for option in introspect(build, "buildoptions"))


def read_tests(build: str) -> list[Test]:
    targets = {target["id"]: target for target in introspect(build, "targets")}
    slowness = 4 if is_sanitized(build) else 1
    tests = []
    for row in introspect(build, "tests"):
        needed = [targets[name] for name in row["depends"]]
        scripts = [word for word in row["cmd"][1:2] if os.path.isfile(word)]
        sources = scripts or [path for target in needed for group in target["target_sources"]
                              for path in group.get("sources", [])]
        suites = tuple(suite.partition(":")[2] for suite in row["suite"])
        tests.append(Test(
            row["name"], suites, tuple(row["cmd"]), row["env"], row["timeout"] * slowness,
            tuple(map(os.path.realpath, sources)),
            tuple(os.path.relpath(target["filename"][0], build) for target in needed),
            suites[0] in PROCESS_SUITES and os.path.basename(sources[0]).startswith("test_")))
    return tests


def below(tests: list[Test], path: str) -> list[Test]:
    return [test for test in tests
            if any((source + "/").startswith(path + "/") for source in test.sources)]


def importers(tests: list[Test], path: str) -> list[Test]:
    line = r"^(import|from) %s\b" % re.escape(os.path.basename(path).removesuffix(".py"))
    return [test for test in tests
            if test.has_cases and re.search(line, text_of(test.sources[0]), re.M)]


def about(tests: list[Test], path: str) -> list[Test]:
    """Returns the tests for a path in src/: those whose names contain one of the path's
    directories. For a layer that the simulators run, the simulators are included."""
    words = os.path.relpath(path if os.path.isdir(path) else os.path.dirname(path),
                            os.path.join(ROOT, "src")).split("/")
    if words == ["."]:
        return tests
    is_simulated = words[0] in ("cluster", "node", "repl")
    return [test for test in tests if any("/" + word in test.name for word in words)
            or is_simulated and "sim" in test.suites]


def matching(tests: list[Test], word: str) -> list[Test]:
    in_suite = [test for test in tests if word in test.suites]
    if in_suite:
        return in_suite
    for path in (os.path.realpath(os.path.join(start, word)) for start in (".", ROOT)):
        if os.path.exists(path) and (path + "/").startswith(ROOT + "/src/"):
            return about(tests, path)
        if os.path.exists(path) and (path == ROOT or (path + "/").startswith(ROOT + "/tests/")):
            return below(tests, path) or importers(tests, path)
    return ([test for test in tests if test.name == word]
            or [test for test in tests if fnmatch.fnmatchcase(test.name, "*%s*" % word)]
            or [test for test in tests if fnmatch.filter(
                (os.path.relpath(source, ROOT) for source in test.sources), "*%s*" % word)]
            or [dataclasses.replace(test, cases=(word + "*",)) for test in tests if test.has_cases
                and word.startswith("test_") and "def " + word in text_of(test.sources[0])])


def choose(tests: list[Test], words: list[str], depth: str,
           left_out: Sequence[str] = ()) -> list[Test]:
    """Returns the tests that `words` select at this depth (thoroughness) of testing. If a word
    matches only tests that this depth skips, it selects them anyway."""
    def within_depth(found: list[Test]) -> list[Test]:
        return [test for test in found if not LEFT_OUT[depth].intersection(test.suites)]

    unwanted = set()
    for word in left_out:
        found = matching(tests, word)
        if not found or any(test.cases for test in found):
            raise UsageError("no whole test fits '%s'; --list --all shows them" % word)
        unwanted.update({test.name for test in found})
    chosen = {}
    for word in words:
        name, _, cases = word.partition(":")
        found = matching(tests, name) if name else []
        if cases:
            found = [dataclasses.replace(test, cases=tuple(cases.split(",")))
                     for test in found if test.has_cases]
        if not found:
            raise UsageError("no test fits '%s'; --list --all shows them" % word)
        if name not in LABELS_OF_ANY_DEPTH:
            found = within_depth(found) or found
        chosen.update({test.title: test for test in found})
    return [test for test in (chosen.values() if words else within_depth(tests))
            if test.name not in unwanted]


def not_yet_run(tests: list[Test], results: str) -> list[Test]:
    """Leaves out the programs and the cases that have a result in the log of an earlier run."""
    path = os.path.join(results, "meson-logs", "testlog.json")
    done: dict[str, list[str]] = {}
    for entry in map(json.loads, text_of(path).splitlines() if os.path.exists(path) else ()):
        done.setdefault(entry["test"], []).extend(entry["cases"])
    return [dataclasses.replace(test, cases_done=tuple(done.get(test.name, ())))
            for test in tests if test.has_cases or test.name not in done]
