"""Job queues of frameworks and client libraries that know no cluster, each in a process of its own.

A driver in queues/ is called with ROUTE SETTINGS DATABASE PORT...: the route is `sentinel` or
`address`, the settings are the library's `defaults` or the `timeouts` of docs/standalone.md. It
sends a numbered job every PAUSE_SECONDS, and prints "sent N" for each that the server has
acknowledged and "done N" for each that its worker has run. Odd jobs run at once; even ones stay in
the server until the input says "release". On "pause" the driver of a queue prints "paused N" in
place of sending job N, until "resume". A driver never reconnects by itself: that is left to the
library. It ends when its worker does, or a thread of that. For a cache, a job is a set of entries,
and is done when all have been read back.

EIR_FRAMEWORKS is the directory that find_frameworks of tools/prepare prints. EIR_CLIENT_PYTHON may
name another Python with Celery and redis-py, to try other versions of them."""
import contextlib
import glob
import os
import subprocess
import threading
import time

from clients.node_libraries import modules
from eirtest import wait_until
from forwarder import Forwarder

DRIVERS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "queues")
PACKAGES = ("bullmq", "ioredis", "redis")
UNPACKED = os.environ.get("EIR_FRAMEWORKS", "")
PYTHON = os.environ.get("EIR_CLIENT_PYTHON", UNPACKED + "/bin/python3.13")
RUBY = UNPACKED + "/bin/ruby3.3"
OF_NODE = ("bullmq", "ioredis", "node-redis")
COMMANDS = {"celery": [PYTHON, "with_celery.py"], "redis-py": [PYTHON, "with_redis_py.py"],
            "plain-celery": [PYTHON, "with_plain_celery.py"],
            "rq": [PYTHON, "with_rq.py"], "django": [PYTHON, "with_django.py"],
            "sidekiq": [RUBY, "with_sidekiq.rb"], "rails": [RUBY, "with_rails.rb"],
            **{name: ["node", "with_node.js", name] for name in OF_NODE}}


def why_missing(name):
    """Returns why the framework's driver cannot run here, or None if it can."""
    if name in OF_NODE:
        return None if modules(PACKAGES) else "npm, or its registry, is missing"
    return None if UNPACKED else "EIR_FRAMEWORKS is not set"


def environment_of(name):
    if name in OF_NODE:
        return {"NODE_PATH": os.path.join(modules(PACKAGES), "node_modules")}
    # Let Python cache bytecode: the unpacked packages come without any, and compiling them takes
    # seconds.
    if COMMANDS[name][0] == PYTHON:
        return {"PYTHONDONTWRITEBYTECODE": "", "PYTHONPYCACHEPREFIX": UNPACKED + "/bytecode"}

    def paths(*patterns):
        return ":".join(path for pattern in patterns
                        for path in glob.glob(UNPACKED + "/root/usr/" + pattern))
    return {"RUBYLIB": paths("lib/ruby/vendor_ruby", "lib/ruby/3.3.0", "lib/*/ruby/3.3.0"),
            "GEM_PATH": paths("share/rubygems-integration/*", "lib/ruby/gems/3.3.0")}


class RoundRobin(Forwarder):
    """A load balancer without health checks, so it sends connections even to a frozen node. It does
    skip a node that refuses connections. Otherwise Celery, which needs several successful
    connections in a row, could never connect."""

    def __init__(self, ports):
        self.ports, self.turn = ports, 0
        super().__init__(None)

    def connect(self):
        for _ in self.ports:
            self.turn += 1
            self.target = self.ports[self.turn % len(self.ports)]
            with contextlib.suppress(ConnectionRefusedError):
                return super().connect()
        raise ConnectionRefusedError


class Program:
    """A child process that takes commands on its standard input. The constructor starts a thread
    that consumes its output by the subclass's `read` method."""

    def __init__(self, command, environment, folder=None):
        self.process = subprocess.Popen(
            command, cwd=folder, env={**os.environ, **environment}, stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace")
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    def read(self):
        raise NotImplementedError

    def cleanup(self):
        self.process.kill()
        self.process.wait()
        self.reader.join()
        self.process.stdin.close()
        self.process.stdout.close()


class Driver(Program):
    """A process that runs jobs with one framework. It exits when its standard input ends."""

    def __init__(self, name, route, settings, database, ports, pause_seconds=0.25, job_seconds=0):
        self.library, self.settings, self.database = name, settings, database
        self.name = "%s by %s, with %s" % (name, route, settings)
        self.sent, self.done, self.lines = [], set(), []
        self.repeated = set()  # jobs that have run more than once
        self.is_paused = False
        super().__init__([*COMMANDS[name], route, settings, str(database), *map(str, ports)],
                         {**environment_of(name), "PAUSE_SECONDS": str(pause_seconds),
                          "JOB_SECONDS": str(job_seconds)}, DRIVERS)

    def read(self):
        for line in self.process.stdout:
            word, _, number = line.strip().partition(" ")
            if word not in ("sent", "done", "paused") or not number.isdigit():
                self.lines.append(line)
            elif word == "paused":
                self.is_paused = True
            elif word == "sent":
                self.sent.append(int(number))
            elif int(number) in self.done:
                self.repeated.add(int(number))
            else:
                self.done.add(int(number))

    def works_since(self, count):
        """Whether, after its first `count` jobs, the driver has sent both an immediate and a
        delayed job, and has run one of the new jobs."""
        jobs = self.sent[count:]
        return not self.done.isdisjoint(jobs) and any(number % 2 == 0 for number in jobs)

    def release(self):
        self.order("release")

    def resume(self):
        self.is_paused = False
        self.order("resume")

    def order(self, word):
        # Ignore a broken pipe: if the client program has exited, wait_for reports that and its
        # cause.
        with contextlib.suppress(BrokenPipeError):
            os.write(self.process.stdin.fileno(), word.encode() + b"\n")

    def waiting_live_jobs(self):
        return {number for number in self.sent if number % 2} - self.done

    def report(self):
        return "---- %s: status %s, last sent %s, last done %s, odd and not done %s\n%s" % (
            self.name, self.process.poll(), self.sent[-1:], sorted(self.done)[-1:],
            sorted(self.waiting_live_jobs())[:10], "".join(self.lines[-15:]))


def wait_for(drivers, condition, what, seconds=30):
    """Waits until every driver (a process that runs a job framework) meets `condition`, which is
    called for all of them at each poll. A timeout reports the drivers that do not meet it. Fails at
    once if a driver has exited."""
    def do_all_meet_it():
        ended = [driver.report() for driver in drivers if not driver.reader.is_alive()]
        assert not ended, "\n".join(["a worker has ended before: " + what, *ended])
        return all([condition(driver) for driver in drivers])
    wait_until(do_all_meet_it, seconds,
               lambda: "\n".join([what, *(one.report() for one in drivers if not condition(one))]))


def wait_working(drivers, when):
    """Waits until each job queue library's test program (driver) has sent a new job and run it.
    Returns how many jobs each had sent before."""
    began = time.monotonic()
    # Count one job more than each driver has reported, because it may be sending one right now.
    counts = {driver: len(driver.sent) + 1 for driver in drivers}
    wait_for(drivers, lambda driver: driver.works_since(counts[driver]), "all work " + when, 60)
    print("All work %s: %.1f s" % (when, time.monotonic() - began))
    return counts


def pause_until_idle(drivers, primary):
    """Stops sending jobs. Returns when the workers have finished all jobs, and block at the primary
    for new ones."""
    def is_idle(driver):
        if not driver.is_paused or driver.waiting_live_jobs():
            return False
        with primary.client() as client:
            client.call("SELECT", driver.database)
            # The worker is not idle while it has unacknowledged jobs, because Celery would run them
            # again.
            if client.call("EXISTS", "unacked"):
                return False
            rows = [dict(field.split("=", 1) for field in line.split())
                    for line in client.text("CLIENT", "LIST").splitlines()]
        return any(row["db"] == str(driver.database) and "b" in row["flags"] for row in rows)
    for driver in drivers:
        driver.order("pause")
    wait_for(drivers, is_idle, "all are idle")


def check_jobs_run_once(jobs):
    """Lets the queue libraries run the jobs that they have held back in the server, and checks that
    each runs exactly once. `jobs` maps each library's test program (driver) to a set of job
    numbers."""
    released = {}

    def has_run_all(driver):
        # Release the held jobs again every two seconds, because an attempt may fail.
        if time.monotonic() > released.get(driver, 0) + 2:
            released[driver] = time.monotonic()
            driver.release()
        return jobs[driver] <= driver.done
    wait_for(list(jobs), has_run_all, "all jobs have run", 60)
    for driver in jobs:
        repeated = driver.repeated & jobs[driver]
        assert not repeated, "%s has repeated the jobs %s" % (driver.name, sorted(repeated))
