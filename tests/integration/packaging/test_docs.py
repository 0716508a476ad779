"""Runs the commands of the README and of docs/, and checks that they print what the pages show.

Each page runs from top to bottom in one shell, with its own network, mount and process namespaces,
in a directory that looks like a built checkout. A code block names its language:

    sh                every command must succeed
    console           the same for the lines after "$ ", and each must print what follows it.
                      "..." stands for any text, and on a line of its own for any number of lines
    text, yaml, lua   not commands
    python, js, go, java   programs, which need the mark "not run": it names their test, if any

A comment on the line before a block changes how it runs:

    <!-- not run: REASON -->     it cannot run here
    <!-- eventually -->          each command is repeated until it passes
    <!-- on host-a host-b -->    it runs in the background on these hosts: network namespaces on one
                                 bridge, each with a copy of the files that the page has made
    <!-- as root on host-a -->   it runs on each such host in turn, which has the Debian package
                                 and a stand-in for systemd (tests/lib/hosts/packaged_host.sh)
"""
import collections
import glob
import os
import re
import shutil
import subprocess
import tempfile
import time
import unittest

import eirtest
from hosts.environments import may_unshare

HOSTS = ["host-" + letter for letter in "abcdefgh"]
PROGRAMS = {"eir-server": eirtest.eir_server, "tools/eir-cli": eirtest.eir_cli,
            "tools/eir-benchmark": eirtest.eir_benchmark, "tools/eir-check": eirtest.eir_check}
SECONDS = 15 * eirtest.PATIENCE

SETUP = r"""
ip link set lo up
ip link add bridge0 type bridge
ip address add 10.0.0.254/24 dev bridge0
ip link set bridge0 up
mount -t tmpfs none /run
mount --bind "$STATE/hosts" /etc/hosts

add_host() { # host, its address
    [ ! -e "/run/netns/$1" ] || return 0
    ip netns add "$1"
    ip link add "$1" master bridge0 up type veth peer name eth0 netns "$1"
    nsenter --net="/run/netns/$1" sh -ec \
        "ip link set lo up; ip address add $2/24 dev eth0; ip link set eth0 up"
}

start_on() { # host, its address, script
    add_host "$1" "$2"
    mkdir "$STATE/$1"
    find . -maxdepth 1 -type f -exec cp {} "$STATE/$1" \;
    (
        cd "$STATE/$1"
        nsenter --net="/run/netns/$1" bash -ec "$3" || touch "$STATE/$1.failed"
    ) > "$STATE/$1.log" 2>&1 &
}
"""

Block = collections.namedtuple("Block", "line language mark text")
FENCED = re.compile(r"^(?:<!-- ([^\n]*) -->\n)?```(\w*)\n(.*?)^```$", re.M | re.S)
MARK = re.compile(r"|not run: \S+ \S.*|eventually|(as root )?on( (%s))+" % "|".join(HOSTS))


class Mismatch(AssertionError):
    pass


def blocks_of(page):
    """Returns the code blocks of a documentation page that the test runs. Raises Mismatch for code
    that would go untested unnoticed."""
    prose = FENCED.sub("", page)
    stray = re.search(r"\n\n(?: {4}|\t)\S.*|^ *(?:```|~~~).*|<!--.*", prose, re.M)
    if stray:
        raise Mismatch("neither a fenced block nor its mark: " + stray.group().strip())
    blocks = []
    for match in FENCED.finditer(page):
        block = Block(page.count("\n", 0, match.start()) + 1, match[2], match[1] or "", match[3])
        if not MARK.fullmatch(block.mark):
            raise Mismatch("line %d: unknown mark %r" % (block.line, block.mark))
        if block.language in ("python", "js", "go", "java") and block.mark.startswith("not run"):
            continue
        if block.language not in ("sh", "console", "text", "yaml", "lua"):
            raise Mismatch("line %d: unknown language %r" % (block.line, block.language))
        if block.language in ("sh", "console") and not block.mark.startswith("not run"):
            blocks.append(block)
    return blocks


def steps_of(block):
    """Pairs of a command and its expected output, which is None where any will do."""
    if block.language == "sh":
        return [(block.text, None)]
    before, *parts = re.split(r"^\$ ", block.text, flags=re.M)
    if before:
        raise Mismatch("line %d: output without a command" % block.line)
    return [tuple(part.split("\n", 1)) for part in parts]


def shows(expected, output):
    """Whether the output matches the expected text. Empty lines and the kind of line end do not
    count."""
    pattern = "".join(r"(?:.*\n)*" if line == "..." else
                      ".*".join(map(re.escape, line.split("..."))) + r"\n"
                      for line in expected.splitlines())
    lines = [line.strip() + "\n" for line in output.splitlines() if line.strip()]
    return re.fullmatch(pattern, "".join(lines)) is not None


def read(path):
    with open(path, encoding="utf-8", errors="replace") as file:
        return file.read()


def write(path, text):
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)


class Shell:
    """A bash that is the first process of its namespaces, so all that it starts ends with it."""

    def __init__(self, state):
        self.state = state
        checkout = os.path.join(state, "checkout")
        programs = os.path.join(checkout, "build", "src")
        os.makedirs(os.path.join(programs, "tools"))
        for name, path in PROGRAMS.items():
            os.symlink(os.path.abspath(path()), os.path.join(programs, name))
        for name in ("tools", "tests"):
            os.symlink(os.path.join(eirtest.ROOT, name), os.path.join(checkout, name))
        write(os.path.join(state, "hosts"), "127.0.0.1 localhost\n" + "".join(
            "%s %s\n" % (self.address_of(host), host) for host in HOSTS))
        path = os.pathsep.join([programs, os.path.join(programs, "tools"), os.environ["PATH"]])
        environment = {name: value for name, value in os.environ.items()
                       if not re.fullmatch(r"(?i)\w+_proxy|(valkey|redis)cli_\w+", name)}
        self.process = subprocess.Popen(
            "unshare -mnpf --mount-proc --kill-child bash -E -o pipefail".split(), text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, cwd=checkout,
            env=dict(environment, PATH=path, STATE=state, HOME=state),
            preexec_fn=eirtest._die_with_parent)

    @staticmethod
    def address_of(host):
        return "10.0.0.%d" % (HOSTS.index(host) + 1)

    def run(self, script):
        """Runs a shell script. Returns whether all its commands succeeded, and its output."""
        write(os.path.join(self.state, "script"), script + "\n")
        self.process.stdin.write('failed=0; trap failed=1 ERR; . "$STATE/script" < /dev/null '
                                 '> "$STATE/output" 2>&1; echo $failed\n')
        self.process.stdin.flush()
        return self.process.stdout.readline() == "0\n", read(os.path.join(self.state, "output"))

    def expect(self, script, expected=None, seconds=0):
        deadline = time.monotonic() + seconds
        while True:
            succeeded, output = self.run(script)
            if succeeded and (expected is None or shows(expected, output)):
                return
            if time.monotonic() >= deadline:
                raise Mismatch("$ %s\n%s, and printed:\n%s\nThe page shows:\n%s" % (
                    script, "succeeded" if succeeded else "failed", output, expected or ""))
            time.sleep(0.1)

    def start_on(self, hosts, script):
        write(os.path.join(self.state, "background"), script)
        for host in hosts:
            self.expect('start_on %s %s "$(cat "$STATE/background")"'
                        % (host, self.address_of(host)))

    def run_as_root_on(self, hosts, script):
        write(os.path.join(self.state, "foreground"), script)
        for host in hosts:
            self.expect("add_host %s %s" % (host, self.address_of(host)))
            self.expect('bash "%s/tests/lib/hosts/packaged_host.sh" enter %s'
                        ' "$(cat "$STATE/foreground")"' % (eirtest.ROOT, host))

    def host_logs(self):
        paths = [path for pattern in ("*.log", "*.root/opt/run/*.log")
                 for path in glob.glob(os.path.join(self.state, pattern))]
        return "".join("\n--- %s\n%s" % (os.path.relpath(path, self.state), read(path)[-2000:])
                       for path in sorted(paths))

    def close(self):
        self.process.stdin.close()
        self.process.stdout.close()
        self.process.wait()


def run_page(page):
    with tempfile.TemporaryDirectory(prefix="eir-docs-") as state:
        shell = Shell(state)
        try:
            shell.expect(SETUP)
            for block in blocks_of(page):
                if block.mark.startswith("on "):
                    shell.start_on(block.mark.split()[1:], block.text)
                    continue
                if block.mark.startswith("as root on "):
                    shell.run_as_root_on(block.mark.split()[3:], block.text)
                    continue
                for script, expected in steps_of(block):
                    shell.expect(script, expected, SECONDS if block.mark == "eventually" else 0)
            if glob.glob(os.path.join(state, "*.failed")):
                raise Mismatch("a command on a host failed")
        except Mismatch as mismatch:
            raise Mismatch(str(mismatch) + shell.host_logs()) from None
        finally:
            shell.close()


needs_namespaces = unittest.skipUnless(
    may_unshare() and all(map(shutil.which, ["ip", "nsenter", "jq", "curl", "openssl", "make"])),
    "skipped: needs root, iproute2, jq, curl, openssl and make")


class Pages(unittest.TestCase):
    """Tests the documentation's examples. add_test adds one test method for each page."""


def add_test(path):
    def test(_):
        if blocks_of(read(path)):
            run_page(read(path))

    # The test's name includes the page's directory, because some pages of the internals have the
    # file name of a guide.
    name = os.path.relpath(path, eirtest.ROOT).removeprefix("docs/").removesuffix(".md")
    name = name.replace("/", "_").lower()
    assert not hasattr(Pages, "test_" + name), name
    setattr(Pages, "test_" + name, needs_namespaces(test))


for found in [os.path.join(eirtest.ROOT, "README.md"),
              *glob.glob(os.path.join(eirtest.ROOT, "docs", "**", "*.md"), recursive=True)]:
    add_test(found)


class Runner(unittest.TestCase):
    """Tests the runner of the documentation's examples, so that no page can pass by accident."""

    def test_code_that_would_escape_is_refused(self):
        for page in ("Text\n\n    apt install eir\n", "```\napt install eir\n```\n",
                     "```bash\ntrue\n```\n", "<!-- not run: -->\n```sh\ntrue\n```\n",
                     "<!-- eventually -->\n\n```sh\ntrue\n```\n", "- a\n  ```sh\n  true\n  ```\n",
                     "```python\nprint()\n```\n"):
            with self.subTest(page), self.assertRaises(Mismatch):
                blocks_of(page)
        self.assertEqual(blocks_of("<!-- not run: needs apt -->\n```sh\napt install\n```\n"), [])

    def test_output_is_compared_whole(self):
        self.assertTrue(shows("...\na ... c\n", "first\r\n\na b c\r\n"))
        for expected, output in (("OK\n", "NOT OK\n"), ("OK\n", "OK\nmore\n"), ("", "text\n"),
                                 ("a ... c\n", "a b\nb c\n"), ("...\nOK\n", "")):
            self.assertFalse(shows(expected, output), (expected, output))

    @needs_namespaces
    def test_a_failing_command_or_other_output_fails_the_page(self):
        run_page("```sh\nword=one\n```\n\n```console\n$ echo $word\none\n```\n")
        for page in ("```sh\nfalse\ntrue\n```\n", "```sh\nfalse | cat\n```\n",
                     "```sh\nno-such-program\n```\n", "```console\n$ echo one\ntwo\n```\n",
                     "<!-- on host-a -->\n```sh\nfalse\n```\n\n```sh\nwait\n```\n",
                     "<!-- as root on host-a -->\n```sh\nsystemctl start eir@none\ntrue\n```\n"):
            with self.subTest(page), self.assertRaises(Mismatch):
                run_page(page)


if __name__ == "__main__":
    eirtest.main()
