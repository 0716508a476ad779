"""Runs eir-cli as users and scripts do, and compares it with valkey-cli if that is available.

    class Keys(cli.TestCase):
        def test_keys_are_listed(self):
            for server in self.servers():
                self.same(server, "--scan", "--pattern", "a*")

`same` runs both clients with the same arguments and compares their output and exit status. Without
a peer it runs only eir-cli. It returns eir-cli's result, for further assertions.
"""
import collections
import os
import pty
import select
import signal
import socket
import subprocess
import threading
import time

import eirtest

Done = collections.namedtuple("Done", "out err status")


def run(program, *args, data=None, text=False, status=None, env=None,
        seconds=30.0 * eirtest.PATIENCE, **options):
    """Runs a client until it exits, with `data` as its input. Input and output are bytes unless
    `text` is set. If `status` is given, any other exit status fails the test. `env` adds to the
    environment, and `options` go to subprocess.run."""
    done = subprocess.run([program, *map(str, args)], input=data or ("" if text else b""),
                          text=text, check=False, timeout=seconds,
                          env={**os.environ, **(env or {})},
                          **{"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, **options})
    assert status in (None, done.returncode), done
    return Done(done.stdout, done.stderr, done.returncode)


def eir(*args, **options):
    """Runs eir-cli, with the options of `run`."""
    return run(eirtest.eir_cli(), *args, **options)


class TestCase(eirtest.TestCase):
    def servers(self, **options):
        """Starts and returns an Eir server and, if valkey-server is available, a Valkey server."""
        programs = [eirtest.eir_server(), eirtest.peer("valkey-server")]
        return [self.start_server(program=program, **options) for program in programs if program]

    def ours(self, server, *args, **options):
        return eir("-p", server.port, *args, **options)

    def same(self, server, *args, mask=lambda text: text, before=lambda: None, **options):
        """Checks that eir-cli and valkey-cli give the same result, and returns that of eir-cli.
        `mask` hides what may differ; `before` runs before each client."""
        done = []
        for program in (eirtest.eir_cli(), eirtest.peer("valkey-cli")):
            if program:
                before()
                out, err, status = run(program, "-p", server.port, *args, **options)
                done.append(Done(mask(out), mask(err), status))
        self.assertEqual(done[0], done[-1], "%s, arguments: %r" % (server.name, args))
        return done[0]


class Prompt:
    """Runs eir-cli, or another command-line client, interactively on a pseudo-terminal."""

    def __init__(self, *args, home, program=None, terminal="dumb", env=None):
        program = program or eirtest.eir_cli()
        self.pid, self.fd = pty.fork()
        if self.pid == 0:
            # Restores SIGINT, which is ignored if the tests run as a background job.
            signal.signal(signal.SIGINT, signal.SIG_DFL)
            os.execve(program, [program, *map(str, args)],
                      {**os.environ, "HOME": home, "TERM": terminal, "LC_ALL": "C.UTF-8",
                       **(env or {})})
        self.text = ""

    def type(self, text):
        os.write(self.fd, text.encode())

    def expect(self, text, seconds=10.0 * eirtest.PATIENCE):
        """Reads until the text arrives. Returns and consumes the output before it."""
        deadline = time.monotonic() + seconds
        while text not in self.text:
            ready, _, _ = select.select([self.fd], [], [], max(0, deadline - time.monotonic()))
            try:
                piece = os.read(self.fd, 4096).decode(errors="replace") if ready else ""
            except OSError:
                piece = ""
            if not piece:
                raise AssertionError("%r did not come, only %r" % (text, self.text))
            self.text += piece
        before, self.text = self.text.split(text, 1)
        return before

    def wait(self):
        """Waits for the exit status; the output until then stays in `text`."""
        try:
            while piece := os.read(self.fd, 4096):
                self.text += piece.decode(errors="replace")
        except OSError:  # the other end of the terminal is closed
            pass
        _, status = os.waitpid(self.pid, 0)
        os.close(self.fd)
        return os.waitstatus_to_exitcode(status)

    def end(self):
        self.type("quit\r")
        return self.wait()


def stay_silent(connection):
    """Used in place of a reply of the Mock server: sends nothing, and waits until the client
    disconnects."""
    while connection.recv(65536):
        pass


class Mock:
    """A server that answers each request with the next of `replies`, and then disconnects. A reply
    may be a function that gets the connection."""

    def __init__(self, *replies):
        self.replies = replies
        self.port = eirtest.free_port()
        self.address = "127.0.0.1:%d" % self.port
        self.name = "mock"
        self.listener = socket.create_server(("127.0.0.1", self.port))
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        while True:
            try:
                connection, _ = self.listener.accept()
            except OSError:
                return
            threading.Thread(target=self.answer, args=(connection,), daemon=True).start()

    def answer(self, connection):
        with connection:
            try:
                for reply in self.replies:
                    if not connection.recv(65536):
                        return
                    if callable(reply):
                        reply(connection)
                    else:
                        connection.sendall(reply)
            except OSError:
                pass  # the client has left

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()
