"""Tests which tests join the gate of CI, and when a full run is recorded."""
import glob
import pathlib
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tools"))
from testlib import changes  # noqa: E402

TOOLS, CLIENTS, PACKAGING, MANUAL = ([*group.tests, *group.shared]
                                     for group in changes.GROUPS.values())
ALL = TOOLS + CLIENTS + PACKAGING + MANUAL


class Changes(unittest.TestCase):
    def setUp(self):
        self.root = self.enterContext(tempfile.TemporaryDirectory())
        self.git("init")
        self.first = self.commit({"src/tools/cli/a.c": "a", "tests/interop/test_old.py": "old"})
        self.commit({changes.RECORD: self.first + "\n"})

    def git(self, *words):
        return subprocess.run(["git", "-c", "user.name=a", "-c", "user.email=a", *words], text=True,
                              cwd=self.root, check=True, capture_output=True).stdout.strip()

    def write(self, files):
        for name, text in files.items():
            path = pathlib.Path(self.root, name)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text)

    def commit(self, files):
        self.write(files)
        self.git("add", ".")
        self.git("commit", "-m", "change")
        return self.git("rev-parse", "HEAD")

    def joining(self):
        return changes.joining(self.root)[0]

    def recorded_after(self, commit):
        changes.record(self.root, commit)
        return pathlib.Path(self.root, changes.RECORD).read_text().strip()

    def test_a_change_of_the_server_adds_nothing(self):
        self.commit({"src/cluster/a.c": "", "src/tools_of_another_kind.c": ""})
        self.assertEqual(changes.joining(self.root), ([], []))

    def test_a_change_counts_until_the_next_full_run(self):
        self.commit({"src/tools/cli/a.c": "b"})
        last = self.commit({"src/cluster/a.c": ""})
        self.assertEqual(self.joining(), TOOLS)
        self.assertEqual(self.recorded_after(last), last)
        self.assertEqual(self.joining(), [])

    def test_edited_and_new_files_count_before_they_are_committed(self):
        self.write({"src/tools/cli/a.c": "b", "tests/lib/clients/néw one.py": ""})
        self.assertEqual(self.joining(), TOOLS + CLIENTS)

    def test_a_file_that_has_moved_away_counts(self):
        self.git("mv", "src/tools/cli/a.c", "src/a.c")
        self.commit({})
        self.assertEqual(self.joining(), TOOLS)

    def test_packaging_brings_its_builds(self):
        self.commit({"packaging/debian/control": ""})
        self.assertEqual(changes.joining(self.root), (PACKAGING, ["package", "configure"]))

    def test_an_input_of_tests_brings_its_group_and_a_file_of_cases_only_itself(self):
        self.commit({"tests/integration/packaging/test_a.py": ""})
        self.assertEqual(self.joining(), ["tests/integration/packaging/test_a.py"])
        self.commit({"tests/integration/packaging/values.yaml": ""})
        self.assertEqual(self.joining(), PACKAGING + ["tests/integration/packaging/test_a.py"])

    def test_a_changed_file_of_cases_joins_and_a_deleted_one_does_not(self):
        self.git("rm", "tests/interop/test_old.py")
        self.commit({"tests/integration/server/test_new.py": ""})
        self.assertEqual(self.joining(), ["tests/integration/server/test_new.py"])

    def test_all_groups_join_without_a_usable_record(self):
        for text in "", "HEAD", "0" * 40, "--cached":
            self.write({changes.RECORD: text})
            self.assertEqual(self.joining(), ALL, text)
        pathlib.Path(self.root, changes.RECORD).unlink()
        self.assertEqual(self.joining(), ALL)

    def test_a_run_is_recorded_only_if_the_tree_is_still_its_commit(self):
        second = self.commit({"src/a.c": "faulty"})
        self.write({"src/a.c": "repaired"})
        self.assertEqual(self.recorded_after(second), self.first)
        self.commit({})
        self.assertEqual(self.recorded_after(second), self.first)
        self.assertEqual(self.recorded_after("HEAD"), self.first)

    def test_a_run_that_began_with_uncommitted_changes_is_not_recorded(self):
        self.commit({"src/a.c": "faulty"})
        self.write({"src/a.c": "repaired"})
        began = changes.committed_as(self.root)
        self.git("stash")
        self.assertEqual(self.recorded_after(began), self.first)

    def test_the_commit_of_the_record_does_not_move_it_again(self):
        self.assertEqual(self.recorded_after(self.git("rev-parse", "HEAD")), self.first)


class Groups(unittest.TestCase):
    def test_every_path_exists(self):
        """A path that has moved would keep its tests out of the gate unnoticed."""
        paths = ALL + [path for group in changes.GROUPS.values() for path in group.paths]
        self.assertEqual([path for path in paths if not glob.glob(path, root_dir=ROOT)], [])


if __name__ == "__main__":
    unittest.main()
