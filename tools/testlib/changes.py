"""What has changed since the last full run, and which tests that adds to the gate (.ci/run).

    python3 -m testlib.changes left-out         prints the tests that the gate runs only on changes
    python3 -m testlib.changes tests            prints the tests that the changes ask for
    python3 -m testlib.changes builds           prints the same for tools/builds
    python3 -m testlib.changes begin            prints HEAD, unless the tree differs from it
    python3 -m testlib.changes record COMMIT    notes that a full run has passed which began so

The record is a file in the tree, so that a fresh clone knows it. An old record costs time, and no
coverage. Without a usable one, all groups of tests join.
"""
import fnmatch
import os
import re
import subprocess
import sys
from typing import NamedTuple

from . import ROOT

RECORD = ".ci/last_full_run.txt"


class Group(NamedTuple):
    paths: tuple[str, ...]  # what the tests are about; a name stands for all below it
    tests: tuple[str, ...]  # directories and files of tests
    shared: tuple[str, ...] = ()  # tests that also try the server: their usual cases always run
    builds: tuple[str, ...] = ()  # names for tools/builds


GROUPS = {
    "tools": Group(
        paths=("src/tools", "src/node/backup", "src/node/migrate", "src/node/restore",
               "tools/chaos*", "tools/cluster", "tools/figures*", "tests/lib/backups.py",
               "tests/lib/cli.py", "tests/lib/cluster_cli.py", "tests/lib/restores.py",
               "tests/data/rdb", "tests/data/released", "packaging/debian/*backup*"),
        tests=("tests/integration/tools", "tests/integration/backup", "tests/interop/test_cli.py",
               "tests/interop/test_cluster_cli.py", "tests/interop/test_redis_cli.py"),
        shared=("tests/integration/consensus/test_recover_tool.py", "tests/integration/standby")),
    "clients": Group(
        paths=("src/resp", "src/node/proxy", "src/node/relay", "src/node/sentinel",
               "tests/lib/clients", "docs/clients.md", "docs/test-your-application.md"),
        tests=("tests/integration/clients",)),
    "packaging": Group(
        paths=("packaging", "deps", "meson.build", "meson_options.txt", ".dockerignore",
               "valkey.conf", "src/tools/local", "tools/image", "tools/package", "tools/prepare",
               "tools/programs", "tools/release", "tools/slim-image", "tests/packaging",
               "tools/image_archive.py",
               "tests/lib/hosts", "tests/lib/web", "tests/data/released/chart", "LICENSE",
               "docs/kubernetes.md", "docs/troubleshooting.md", "docs/reference/metrics.md"),
        tests=("tests/integration/packaging",), builds=("package", "configure")),
    "manual": Group(paths=("README.md", "CHANGELOG.md", "docs/*.md"),
                    tests=("tests/integration/packaging/test_docs.py",
                           "tests/integration/packaging/test_release.py")),
}
# These files hold cases of every depth, so a new long case would otherwise wait for the full run.
FILES_OF_CASES = ("tests/integration/*/test_*.py", "tests/interop/test_*.py")


class UnknownCommit(Exception):
    """Git does not know a commit, or there is no history."""


def changed_since(root: str, commit: str) -> set[str]:
    """The paths that differ from `commit`, committed or not. A moved file counts at both places."""
    changed: set[str] = set()
    for command in (["diff", "--name-only", "--no-renames", "-z", commit, "--"],
                    ["ls-files", "-z", "--others", "--exclude-standard"]):
        done = subprocess.run(["git", "-C", root, *command], capture_output=True, check=False)
        if done.returncode:
            raise UnknownCommit("git does not know %s" % commit)
        changed.update(map(os.fsdecode, done.stdout.split(b"\0")))
    return changed - {"", RECORD}


def changed_since_full_run(root: str) -> set[str] | None:
    """None if there is no usable record."""
    try:
        with open(os.path.join(root, RECORD), encoding="utf-8", errors="replace") as file:
            commit = file.read().strip()
        # Accept only a commit hash, because a name such as HEAD may later mean another commit.
        return changed_since(root, commit) if re.fullmatch("[0-9a-f]{40,}", commit) else None
    except (FileNotFoundError, UnknownCommit):
        return None


def is_among(path: str, patterns: tuple[str, ...]) -> bool:
    return any(fnmatch.fnmatchcase(path + "/", pattern + "/*") for pattern in patterns)


def joining(root: str) -> tuple[list[str], list[str]]:
    """The tests and the builds that the changes since the last full run add to the gate."""
    changed = changed_since_full_run(root)
    files = {path for path in changed or () if is_among(path, FILES_OF_CASES)}
    # Any other file among the tests of a group may be the input of any of them.
    groups = [group for group in GROUPS.values() if changed is None
              or any(is_among(path, group.paths + group.tests) for path in changed - files)]
    return ([test for group in groups for test in group.tests + group.shared]
            + sorted(path for path in files if os.path.exists(os.path.join(root, path))),
            [name for group in groups for name in group.builds])


def committed_as(root: str) -> str:
    """The hash of HEAD. Empty if the tree differs from that commit, or there is no history."""
    try:
        if changed_since(root, "HEAD"):
            return ""
    except UnknownCommit:
        return ""
    return subprocess.check_output(["git", "-C", root, "rev-parse", "HEAD"], text=True).strip()


def record(root: str, commit: str) -> str:
    """Notes a full run, and returns a sentence about that. `commit` is what committed_as returned
    when the run began."""
    if not commit or commit != committed_as(root):
        return "This full run is not recorded, because the tree was not one commit throughout"
    # Otherwise each commit of the record would be a reason to move it again.
    if changed_since_full_run(root) == set():
        return "Nothing has changed since the last full run"
    with open(os.path.join(root, RECORD), "w", encoding="utf-8") as file:
        print(commit, file=file)
    return "This full run is recorded: commit %s" % RECORD


def main() -> int:
    match sys.argv[1:]:
        case ["left-out"]:
            lines = [test for group in GROUPS.values() for test in group.tests]
        case ["tests"]:
            lines = joining(ROOT)[0]
        case ["builds"]:
            lines = joining(ROOT)[1]
        case ["begin"]:
            lines = [committed_as(ROOT)]
        case ["record", commit]:
            lines = [record(ROOT, commit)]
        case _:
            print(__doc__, file=sys.stderr)
            return 2
    sys.stdout.writelines(line + "\n" for line in lines)
    return 0


if __name__ == "__main__":
    sys.exit(main())
