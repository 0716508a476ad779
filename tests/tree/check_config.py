#!/usr/bin/python3
"""Holds options to the truth: what does nothing is declared to do nothing.

    tests/tree/check_config.py [ROOT]

- A row without `.unused` names a field of struct config, and code must read that field. Comments
  and the printing of INFO do not count, unless the option is there to be printed.
- What node/core/options.c copies from the configuration into a core must be read in that core.
"""
import glob
import os
import re
import sys

ROW = re.compile(r'\{ \.name = "([^"]+)".*?CONFIG_FIELD\((?:\w+\.)*(\w+)\)(.*?)\},\n', re.S)
COPIED = re.compile(r"^ +\.(\w+) =\s[^;{\n]*config->", re.M)
COMMENT = re.compile(r"/\*.*?\*/", re.S)
# Sentinel obeys the first two, and reads them in INFO.
FOR_INFO = {"replica-priority", "replica-announced", "latency-tracking-info-percentiles"}


def text_of(paths):
    parts = []
    for path in sorted(paths):
        with open(path, encoding="utf-8") as file:
            parts.append(file.read())
    return COMMENT.sub("", "\n".join(parts))


def fields_read(paths):
    return set(re.findall(r"(?:->|(?<=[\w)\]])\.)(\w+)\b(?! = )", text_of(paths)))


def check_options(paths):
    rows_paths = paths("src/config/rows_*.c")
    reports = paths("src/admin/info*.c") | paths("src/admin/metrics.c")
    sources = paths("src/**/*.[ch]") - rows_paths - paths("src/tools/*")
    obeyed, printed = fields_read(sources - reports), fields_read(reports)
    rows = ROW.findall(text_of(rows_paths))
    if len(rows) < 200:
        yield f"only {len(rows)} rows were found: the pattern above needs care"
    for name, field, rest in rows:
        if ".unused" not in rest and field not in (printed if name in FOR_INFO else obeyed):
            yield f"{name} is documented as honoured, and nothing obeys {field}"
    options = paths("src/node/core/options.c")
    in_cores = fields_read(sources - reports - options)
    for field in COPIED.findall(text_of(options)):
        if field not in in_cores:
            yield f"node/core/options.c sets {field}, and nothing reads it"


def main():
    root = sys.argv[1] if len(sys.argv) > 1 else "."

    def paths(pattern):
        return set(glob.glob(os.path.join(root, pattern), recursive=True))

    breaches = list(check_options(paths))
    for breach in breaches:
        print(breach)
    sys.exit(1 if breaches else 0)


main()
