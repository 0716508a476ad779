"""Adds up what tools/test has left in its logs: summary.py [OPTION]... BUILD_FOLDER...

A meson test is a program with several cases in it: where its output says how many there were
(Check, unittest), those are counted, else the program counts as one. Prints a line for each suite,
the ten slowest tests, why tests were skipped and how to get them, those that passed only when they
were repeated, the expected failures, and, last, "N passed, N failed, N skipped". An expected
failure counts as none of these three.
Exits with 1 when anything failed or nothing ran.
With --allowed-skips FILE, a skipped test or case that FILE does not list counts as failed.
With --flaky-fails, so does one that ran out of time and passed alone.
"""
import argparse
import collections
import fnmatch
import json
import os
import re
import sys

PASSED, FAILED, SKIPPED = 0, 1, 2
INSTALL = "run `tools/test --install` as root"
# What to do about a skip: the first row whose pattern is found in its message.
REMEDIES = [
    ("sanitizer|no such options", "use a build without sanitizers"),
    ("exporter", "install the package prometheus-redis-exporter"),
    (r"\bRedis\b", "put micromamba on the PATH, or name a directory with Redis 8.8 in EIR_REDIS"),
    ("Valkey|EIR_FRAMEWORKS|EIR_SENTINEL", "run as root, with access to Debian's packages"),
    ("last release", "run `tools/test --all` in a clone with the whole history"),
    ("history|git does not know", "use a clone with the whole history"),
    ("helm|actionlint|RedisVL", "put micromamba on the PATH, and " + INSTALL),
    ("installed|missing|debhelper|flake8|there is no|filters", INSTALL),
    ("root|namespaces|networks|mounted|sockets of a child",
     "run as root; in a container, a privileged one"),
    ("other user", "move the checkout to a directory that every user may read"),
    ("", "use a machine that has what they need"),
]


def count_check(text):
    """Cases of Check: "100%: Checks: 17, Failures: 0, Errors: 0"."""
    total = failed = 0
    for checks, failures, errors in re.findall(
            r"^\d+%: Checks: (\d+), Failures: (\d+), Errors: (\d+)", text, re.M):
        total += int(checks)
        failed += int(failures) + int(errors)
    return [total - failed, failed, 0] if total else None


def count_unittest(text):
    """Cases of unittest: "Ran 9 tests in 7.4s" and "FAILED (failures=1, skipped=2)"."""
    ran = sum(int(number) for number in re.findall(r"^Ran (\d+) tests? in", text, re.M))
    if not ran:  # all its cases may belong to a greater depth
        return [0, 0, 0] if "\nRan 0 tests in" in text else None
    counts = {"failures": 0, "errors": 0, "skipped": 0}
    for line in re.findall(r"^(?:OK|FAILED) \(([^)]*)\)", text, re.M):
        for name, number in re.findall(r"(\w+)=(\d+)", line):
            if name in counts:
                counts[name] += int(number)
    # Subtests fail one by one, but were counted as one case.
    failed = min(counts["failures"] + counts["errors"], ran - counts["skipped"])
    return [ran - failed - counts["skipped"], failed, counts["skipped"]]


def expected_failure(entry):
    """The violation that tests/sim/known_failure.py has found as expected, or None."""
    found = re.search(r"^Failed as expected: (.*)\n\Z", entry.get("stdout", ""), re.M)
    return found[1] if found and entry["result"] == "OK" else None


def count(entry):
    """[passed, failed, skipped] of one meson test."""
    text = entry.get("stdout", "") + "\n" + entry.get("stderr", "")
    counts = count_check(text) or count_unittest(text)
    result = entry["result"]
    if result == "LATE":  # its repetition counts
        return [0, 0, 0]
    if expected_failure(entry):
        return [0, 0, 0]
    if result in ("SKIP", "IGNORED"):
        return [0, 0, max(1, counts[SKIPPED] if counts else 0)]
    if result == "OK":
        return counts if counts and counts[FAILED] == 0 else [1, 0, 0]
    counts = counts or [0, 0, 0]
    counts[FAILED] = max(counts[FAILED], 1)
    return counts


def read(folder):
    path = os.path.join(folder, "meson-logs", "testlog.json")
    if not os.path.exists(path):
        yield {"name": "build", "result": "did not build"}
        return
    with open(path, encoding="utf-8", errors="replace") as log:
        for line in log:
            if line.strip():
                yield json.loads(line)


def suite_of(entry):
    """"eir:unit / base/bytes" belongs to unit, and "eir:sim+long / x" to sim."""
    match = re.match(r"(?:[^:/]*:)?([^\s+]+)\S* / ", entry["name"])
    return match.group(1) if match else "other"


def read_allowed_skips(path):
    """[(build, case, message)], patterns as in the shell: see .ci/allowed_skips.txt."""
    with open(path, encoding="utf-8") as file:
        lines = [line for line in file if line.strip() and not line.startswith("#")]
    return [tuple(field.strip() for field in line.split("|", 2)) for line in lines]


def skips_of(entry):
    """(case, message) of each skip. Only eirtest.main() names its skipped cases; for the others the
    case is None, and the message is that of unittest, or else the last line of the output."""
    output = (entry.get("stdout", "") + "\n" + entry.get("stderr", "")).strip()
    named = re.findall(r"^Skipped (\S+): (.*)", output, re.M)
    missing = count(entry)[SKIPPED] - len(named)
    messages = re.findall(r"\.\.\. skipped ['\"](.*)['\"]$", output, re.M) if not named else []
    messages += [output.rpartition("\n")[2]] * missing
    return named + [(None, message) for message in messages[:max(missing, 0)]]


def unlisted_skips(entry, folder, allowed):
    """One text for each skip that is not allowed. A skip without a name is never allowed."""
    build = os.path.basename(os.path.normpath(folder))
    return ["%s: %s" % (case, message) if case else message for case, message in skips_of(entry)
            if not case or not any(all(map(fnmatch.fnmatchcase, (build, case, message), row))
                                   for row in allowed)]


def explain_skips(messages):
    """Lines: each remedy, with the messages that it answers and how often they came."""
    by_remedy = collections.defaultdict(collections.Counter)
    for message in messages:
        remedy = next(remedy for pattern, remedy in REMEDIES if re.search(pattern, message))
        by_remedy[remedy][message.removeprefix("skipped: ")] += 1
    lines = []
    for remedy, reasons in sorted(by_remedy.items()):
        lines.append("Skipped; to get them, %s:" % remedy)
        lines += ["%9d  %s" % (number, reason) for reason, number in reasons.most_common()]
    return lines


def summarize(folders, allowed_skips=None, flaky_fails=False):
    """(lines to print, exit status)"""
    total, suites, broken = [0, 0, 0], {}, []
    flaky, expected, times, skips = [], [], [], []
    for folder in folders:
        for entry in read(folder):
            counts = count(entry)
            if counts[FAILED]:
                broken.append("%s (%s) in %s" % (entry["name"], entry["result"], folder))
            elif entry.get("is_repetition"):
                flaky.append("%s in %s" % (entry["name"], folder))
                if flaky_fails:
                    counts = [0, 1, 0]
                    broken.append("%s (flaky) in %s" % (entry["name"], folder))
            if violation := expected_failure(entry):
                expected.append("%s in %s: %s" % (entry["name"], folder, violation))
            times.append((entry.get("duration", 0), entry["name"].partition(" / ")[2]))
            skips += [message for _, message in skips_of(entry)]
            if allowed_skips is not None:
                for skip in unlisted_skips(entry, folder, allowed_skips):
                    counts[SKIPPED] = max(counts[SKIPPED] - 1, 0)
                    counts[FAILED] += 1
                    broken.append("%s in %s has a skip that is not allowed: %s"
                                  % (entry["name"], folder, skip))
            suite = suites.setdefault(suite_of(entry), [0, 0, 0])
            for index, number in enumerate(counts):
                total[index] += number
                suite[index] += number
    lines = ["The slowest tests:"] + ["%7.1f s  %s" % row for row in sorted(times)[:-11:-1]]
    lines += explain_skips(skips)
    lines += ["%-12s %d passed, %d failed, %d skipped" % (name, *counts)
              for name, counts in sorted(suites.items())]
    if expected:
        lines.append("%d failed as expected:" % len(expected))
        lines += ["    " + line for line in expected]
    lines += ["flaky: %s ran out of time, and passed alone" % line for line in flaky]
    lines += ["failed: %s" % line for line in broken]
    lines.append("%d passed, %d failed, %d skipped" % tuple(total))
    return lines, 1 if total[FAILED] or not (total[PASSED] or expected) else 0


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--allowed-skips", type=read_allowed_skips, metavar="FILE")
    parser.add_argument("--flaky-fails", action="store_true")
    parser.add_argument("folders", nargs="*")
    options = parser.parse_args()
    lines, status = summarize(options.folders, options.allowed_skips, options.flaky_fails)
    print("\n" + "\n".join(lines))
    return status


if __name__ == "__main__":
    sys.exit(main())
