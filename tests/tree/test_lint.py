"""Tests of tools/lint: which files it checks, and what it says when its list is out of date."""
import json
import os
import shutil
import subprocess
import tempfile
import unittest

LINT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "tools", "lint")
LIST = "tests/tree/old_files.txt"
BASE = ".ci/last_full_run.txt"
FAULTY = '"""A file."""\nimport os\n'


class Lint(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.root = folder.name

    def write(self, files):
        for path, text in files.items():
            path = os.path.join(self.root, path)
            os.makedirs(os.path.dirname(path), exist_ok=True)
            with open(path, "w", encoding="utf-8") as file:
                file.write(text)

    def git(self, *words):
        return subprocess.run(["git", "-c", "user.name=a", "-c", "user.email=a", *words], text=True,
                              cwd=self.root, check=True, capture_output=True).stdout

    def lint(self, *words):
        """Runs the linter, and returns its exit status and its lines of output."""
        done = subprocess.run([LINT, "--root", self.root, *words], capture_output=True, text=True,
                              check=False)
        self.assertEqual(done.stderr, "")
        return done.returncode, done.stdout.splitlines()

    def test_a_line_without_a_file_is_named(self):
        self.write({"src/a.c": "", LIST: "src/a.c\n"})
        self.assertEqual(self.lint("list"), (0, []))
        self.write({LIST: "src/a.c\nsrc/b.c\n"})
        status, lines = self.lint("list")
        self.assertEqual((status, len(lines)), (1, 1))
        self.assertIn(LIST + ":2: src/b.c is not there: write where", lines[0])

    @unittest.skipUnless(shutil.which("git") and shutil.which("flake8"), "no git or flake8")
    def test_since_a_commit_only_edited_and_added_files_are_checked(self):
        self.write({"tools/same.py": FAULTY, "tools/edited.py": "", LIST: ""})
        self.git("init")
        self.git("add", ".")
        self.git("commit", "-m", "first")
        self.write({"tools/edited.py": FAULTY, "tools/added.py": FAULTY})
        status, lines = self.lint("--since", "HEAD", "flake8")
        self.assertEqual((status, sorted(line.partition(":")[0] for line in lines)),
                         (1, ["tools/added.py", "tools/edited.py"]))
        self.assertEqual(self.lint("--since", "HEAD~1", "flake8")[0], 77)

    @unittest.skipUnless(shutil.which("git"), "git is not installed")
    def test_a_moved_file_is_followed(self):
        self.write({"src/a.c": "int a;\n", "src/b.c": "int b;\n", LIST: "src/a.c\nsrc/b.c\n"})
        self.git("init")
        self.git("add", ".")
        self.git("commit", "-m", "a")
        self.git("mv", "src/a.c", "src/c.c")
        self.git("commit", "-m", "b")
        self.git("mv", "src/c.c", "src/d.c")
        status, lines = self.lint("list")
        self.assertEqual((status, len(lines)), (1, 1))
        self.assertIn(LIST + ":1: src/a.c is not there: write src/d.c", lines[0])
        self.assertEqual(self.lint("--follow", "list"), (0, []))
        with open(os.path.join(self.root, LIST), encoding="utf-8") as file:
            self.assertEqual(file.read(), "src/d.c\nsrc/b.c\n")

    @unittest.skipUnless(shutil.which("flake8"), "flake8 is not installed")
    def test_old_files_are_not_read(self):
        self.write({"tests/new.py": FAULTY, "tests/data/made.py": FAULTY, "tests/old.py": FAULTY,
                    "tools/program": "#!/usr/bin/python3\n" + FAULTY, LIST: "tests/old.py\n"})
        status, lines = self.lint("flake8")
        self.assertEqual(status, 1)
        self.assertEqual([line.split(": ")[0] for line in lines],
                         ["tests/new.py:2", "tools/program:3"])

    @unittest.skipUnless(shutil.which("mypy"), "mypy is not installed")
    def test_types_are_checked_in_all_python_but_tests(self):
        wrong = 'def f():\n    return len(1)\n'
        bare = "def f():\n    pass\n"
        self.write({"tests/lib/a.py": wrong, "tests/data/wrong.py": wrong, "tools/bare.py": bare,
                    "packaging/new.py": bare, LIST: "tests/data/wrong.py\ntools/bare.py\n"})
        status, lines = self.lint("mypy")
        self.assertEqual((status, {line.split(":")[0] for line in lines}),
                         (1, {"packaging/new.py", "tests/data/wrong.py"}))

    @unittest.skipUnless(shutil.which("clang-tidy-22"), "clang-tidy-22 is not installed")
    def test_a_clean_file_is_checked_again_when_its_header_changes(self):
        row = {"directory": self.root, "file": "src/a.c", "command": "cc -o a.o -c src/a.c"}
        self.write({"src/a.c": '#include "a.h"\nint f(int a) { return a / N; }\n', LIST: "",
                    "src/a.h": "#define N 1\n", "build/compile_commands.json": json.dumps([row]),
                    ".clang-tidy": "Checks: clang-analyzer-core.*\n"})
        words = "--build", os.path.join(self.root, "build"), "analyzer"
        self.assertEqual(self.lint(*words), (0, ["The analyzer reads all new sources"]))
        self.assertEqual(len(os.listdir(os.path.join(self.root, "build/clang-tidy-clean"))), 1)
        self.write({"src/a.h": "#define N 0\n"})
        self.assertEqual([self.lint(*words)[0] for _ in range(2)], [1, 1])

    @unittest.skipUnless(shutil.which("clang-tidy-22"), "clang-tidy-22 is not installed")
    def test_the_analyzer_reads_what_has_changed_since_the_last_full_run(self):
        good, bad = ('#include "b.def"\nint f(int a) { return a / N; }\n',
                     "int f(int a) { return a / 0; }\n")
        rows = [{"directory": self.root, "file": path, "command": "cc -w -o a.o -c " + path}
                for path in ("src/a.c", "src/b.c")]

        def commit(files):
            self.write(files)
            self.git("add", ".")
            self.git("commit", "-m", "change")
            return self.git("rev-parse", "HEAD")

        def analyze(*words):
            return self.lint("--build", os.path.join(self.root, "build"), *words, "analyzer")[0]
        self.git("init")
        first = commit({"src/a.c": bad, "src/b.c": good, "src/b.def": "#define N 1\n", LIST: "",
                        BASE: "HEAD", ".gitignore": "build",
                        "build/compile_commands.json": json.dumps(rows),
                        ".clang-tidy": "Checks: clang-analyzer-core.*\n"})
        self.assertEqual(analyze(), 1)
        commit({BASE: first})
        self.assertEqual([analyze(), analyze("--everywhere")], [0, 1])
        commit({"src/b.c": bad})
        self.assertEqual(analyze(), 1)
        self.write({"src/b.c": good + "\n"})
        self.assertEqual(analyze(), 0)
        commit({BASE: commit({})})
        commit({"src/b.def": "#define N 0\n"})
        self.assertEqual(analyze(), 1)
        commit({"src/b.def": "#define N 1\n", ".clang-tidy": "Checks: clang-analyzer-*\n"})
        self.assertEqual(analyze(), 1)


if __name__ == "__main__":
    unittest.main(verbosity=2)  # verbose, so that the test summary can read the skip reasons
