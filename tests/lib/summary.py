"""Adds up what tools/test has left in its logs: summary.py [--allowed-skips FILE] BUILD_FOLDER...

A meson test is a program with several cases in it: where its output says how many there were
(Check, unittest), those are counted, else the program counts as one. Prints a line for each suite,
the ten slowest tests, those that passed only when they were repeated, and, last,
"N passed, N failed, N skipped"; exits with 1 when anything failed or nothing ran.
With --allowed-skips, a skipped test or case that FILE does not list counts as failed.
"""
import argparse
import fnmatch
import json
import os
import re
import sys

PASSED, FAILED, SKIPPED = 0, 1, 2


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


def count(entry):
    """[passed, failed, skipped] of one meson test."""
    text = entry.get("stdout", "") + "\n" + entry.get("stderr", "")
    counts = count_check(text) or count_unittest(text)
    result = entry["result"]
    if result == "LATE":  # its repetition counts
        return [0, 0, 0]
    if result in ("SKIP", "IGNORED"):
        return [0, 0, max(1, counts[SKIPPED] if counts else 0)]
    if result in ("OK", "EXPECTEDFAIL"):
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


def unlisted_skips(entry, folder, allowed):
    """One text for each skip that is not allowed. Only eirtest.main() names its skipped cases; a
    skip without a name is never allowed."""
    named = re.findall(r"^Skipped (\S+): (.*)", entry.get("stdout", ""), re.M)
    build = os.path.basename(os.path.normpath(folder))
    found = ["%s: %s" % skip for skip in named
             if not any(all(map(fnmatch.fnmatchcase, (build, *skip), row)) for row in allowed)]
    output = (entry.get("stdout", "") + entry.get("stderr", "")).strip()
    return found + [output.rpartition("\n")[2]] * (count(entry)[SKIPPED] - len(named))


def summarize(folders, allowed_skips=None):
    """(lines to print, exit status)"""
    total, suites, broken = [0, 0, 0], {}, []
    flaky, times = [], []
    for folder in folders:
        for entry in read(folder):
            counts = count(entry)
            if counts[FAILED]:
                broken.append("%s (%s) in %s" % (entry["name"], entry["result"], folder))
            elif entry.get("is_repetition"):
                flaky.append("%s in %s" % (entry["name"], folder))
            times.append((entry.get("duration", 0), entry["name"].partition(" / ")[2]))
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
    lines += ["%-12s %d passed, %d failed, %d skipped" % (name, *counts)
              for name, counts in sorted(suites.items())]
    lines += ["flaky: %s ran out of time, and passed alone" % line for line in flaky]
    lines += ["failed: %s" % line for line in broken]
    lines.append("%d passed, %d failed, %d skipped" % tuple(total))
    return lines, 1 if total[FAILED] or not total[PASSED] else 0


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--allowed-skips", type=read_allowed_skips, metavar="FILE")
    parser.add_argument("folders", nargs="*")
    options = parser.parse_args()
    lines, status = summarize(options.folders, options.allowed_skips)
    print("\n" + "\n".join(lines))
    return status


if __name__ == "__main__":
    sys.exit(main())
