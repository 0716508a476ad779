"""Tests the generated shell completion scripts: which words bash and zsh offer for a partial
command line."""
import os
import shutil
import subprocess
import tempfile
import unittest

import eirtest

MAKER = os.path.join(eirtest.ROOT, "packaging", "completion", "completion.py")
REFERENCE = os.path.join(eirtest.ROOT, "valkey.conf")
FILES = ["(files)"]

# Each of these shell programs takes the completion script and the words of a command line, and
# prints the completions that are offered.
BASH = """source "$1"; shift; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); files=yes
compopt() { files=; }
"_${1//-/_}"
[ -z "$files" ] || echo '(files)'; printf '%s\\n' "${COMPREPLY[@]}"
"""
ZSH = """script=$1; shift; words=("$@"); CURRENT=$#
_files() { echo '(files)' }
compadd() { shift; print -rl -- ${(M)@:#${words[CURRENT]}*} }
() { source $script }
"""


class Bash(unittest.TestCase):
    shell, driver = "bash", BASH

    @classmethod
    def setUpClass(cls):
        cls.folder = tempfile.mkdtemp(prefix="eirtest-completion-")
        cls.addClassCleanup(shutil.rmtree, cls.folder)
        for words in ([eirtest.eir_cli()], [eirtest.eir_benchmark()], [eirtest.eir_check()],
                      [eirtest.eir_server(), REFERENCE]):
            with open(os.path.join(cls.folder, os.path.basename(words[0])), "wb") as file:
                subprocess.run([MAKER, cls.shell, *words], check=True, stdout=file)

    def offered(self, line):
        words = line.split(" ")
        done = subprocess.run([self.shell, "-c", self.driver, self.shell,
                               os.path.join(self.folder, words[0]), *words],
                              capture_output=True, text=True, check=False)
        self.assertEqual(done.stderr, "")
        return done.stdout.split()

    def test_what_is_offered(self):
        for line, offered in (
                ("eir-cli --no-a", ["--no-auth-warning"]),
                ("eir-cli -p ", []),
                ("eir-cli --cacert ", FILES),
                ("eir-cli -p 7000 --cluster res", ["reshard", "restore"]),
                ("eir-cli --cluster backup a:1 --cluster-k", ["--cluster-keep"]),
                ("eir-cli --cluster check a:1 --cluster-k", []),
                ("eir-cli --cluster check --js", ["--json"]),
                ("eir-cli --cluster backup a:1 --cluster-keep ", []),
                ("eir-cli --cluster backup a:1 ", FILES),
                ("eir-cli --cluster local sta", ["status", "start"]),
                ("eir-cli --cluster local up --st", ["--standalone"]),
                ("eir-cli --cluster local up --dir ", FILES),
                ("eir-benchmark --cluster --thr", ["--threads"]),
                ("eir-check --fo", ["--format"]),
                ("eir-check --ao", ["--aof"]),
                ("eir-check --json ", FILES),
                ("eir-server --cluster-see", ["--cluster-seeds"]),
                ("eir-server --appendonly ", ["yes", "no"]),
                ("eir-server --aclfile ", FILES),
                ("eir-server --vers", ["--version"]),
                ("eir-server ", FILES)):
            self.assertEqual(self.offered(line), offered, line)

    def test_every_option_of_the_server_is_offered(self):
        self.assertGreater(len(self.offered("eir-server --")), 200)


@unittest.skipUnless(shutil.which("zsh"), "skipped: zsh is not installed")
class Zsh(Bash):
    shell, driver = "zsh", ZSH


if __name__ == "__main__":
    eirtest.main()
