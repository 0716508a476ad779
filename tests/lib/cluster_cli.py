"""Runs eir-cli --cluster and valkey-cli --cluster, answers their prompts, and returns their
output with placeholders for ids and ports.

valkey-cli reads all of its input at the first question, so an answer must not come before that; and
it asks for ever where the input ends.
"""
import os
import re
import select
import subprocess
import time

import eirtest
from cli import Done

QUESTION = re.compile(r"(\? |: )$")


class Tool:
    """One run of `PROGRAM --cluster WORDS`. `answers` holds the replies to the program's
    interactive prompts."""

    def __init__(self, program, *words, answers=(), environment=None, options=()):
        environment = {**os.environ, "TERM": "dumb", **(environment or {})}
        command = [program, *options, "--cluster", *[str(word) for word in words]]
        self.command, self.answers = command, list(answers)
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        stderr=subprocess.PIPE, env=environment)
        self.text = {self.process.stdout: "", self.process.stderr: ""}
        self.answered = 0  # the offset in the tool's stdout up to which prompts have been answered
        if not self.answers:
            self.process.stdin.close()

    def answer(self):
        out = self.text[self.process.stdout]
        if not self.answers or not QUESTION.search(out[self.answered:]):
            return
        self.answered = len(out)
        self.process.stdin.write(("%s\n" % self.answers.pop(0)).encode())
        self.process.stdin.flush()
        if not self.answers:
            self.process.stdin.close()

    def read(self, until=None, seconds=60.0 * eirtest.PATIENCE):
        """Reads the tool's output until it ends, or until standard output contains the text
        `until`."""
        files, deadline = list(self.text), time.monotonic() + seconds
        while files and not (until and until in self.text[self.process.stdout]):
            ready, _, _ = select.select(files, [], [], max(0, deadline - time.monotonic()))
            if not ready:
                self.process.kill()
                raise AssertionError("%s did not end:\n%s" % (" ".join(self.command),
                                                              "\n".join(self.text.values())))
            for file in ready:
                piece = os.read(file.fileno(), 65536).decode(errors="replace")
                self.text[file] += piece
                if not piece:
                    files.remove(file)
            self.answer()

    def end(self):
        self.read()
        for file in self.text:
            file.close()
        status = self.process.wait()
        return Done(self.text[self.process.stdout], self.text[self.process.stderr], status)


def run(program, *words, **options):
    return Tool(program, *words, **options).end()


def masked(text, nodes):
    """Returns the text with the ids of these nodes replaced by <0>, <1>, ..., and their ports by
    <port 0>, <port 1>, ..."""
    for index, node in enumerate(nodes):
        if node.is_running():
            name = node.id
            text = text.replace(name, "<%d>" % index).replace(name[:8] + "...", "<%d>..." % index)
        text = eirtest.replace_port(text, node.port, "<port %d>" % index)
    return text


def eir(*words, status=0, **options):
    """Runs eir-cli --cluster, and checks that it exits with `status`. Returns its standard output
    followed by its standard error."""
    done = run(eirtest.eir_cli(), *words, **options)
    if done.status != status:
        raise AssertionError("eir-cli --cluster %s gave %d:\n%s%s"
                             % (" ".join(map(str, words)), done.status, done.out, done.err))
    return done.out + done.err
