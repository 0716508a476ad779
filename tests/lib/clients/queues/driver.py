"""Common code of the Python drivers, the programs that exercise each job framework. frameworks.py
describes a driver's arguments and output."""
import ctypes
import itertools
import os
import signal
import sys
import threading
import time

ROUTE, SETTINGS, DATABASE, *PORTS = sys.argv[1:]
HOST = "127.0.0.1"
PR_SET_PDEATHSIG = 1


def say(word, number):
    os.write(1, b"%s %d\n" % (word.encode(), number))


def persist(work, *words):
    """Calls `work`, and returns whether it succeeded. An error is only printed, as by an
    application that goes on with the same client."""
    try:
        work(*words)
        return True
    except Exception as error:
        os.write(2, b"%r\n" % error)
        time.sleep(0.1)
        return False


def start(send, release):
    may_send = threading.Event()
    may_send.set()

    def produce():
        for number in itertools.count(1):
            if not may_send.is_set():
                say("paused", number)
                may_send.wait()
            if persist(send, "live" if number % 2 else "held", number):
                say("sent", number)
            time.sleep(float(os.environ["PAUSE_SECONDS"]))

    def obey():
        orders = {"pause": may_send.clear, "resume": may_send.set, "release": release}
        for line in sys.stdin:
            persist(orders[line.strip()])
        os._exit(0)
    for work in produce, obey:
        threading.Thread(target=work, daemon=True).start()


def start_apart(send, release):
    """Like start(), but gives the worker a process of its own. This is for a worker that forks,
    which is not safe beside the producer's threads. Returns only in the worker's process. That
    process and its children end when the driver's process does."""
    prctl = ctypes.CDLL(None).prctl
    os.register_at_fork(after_in_child=lambda: prctl(PR_SET_PDEATHSIG, signal.SIGKILL))
    if worker := os.fork():
        start(send, release)
        os.waitpid(worker, 0)
        os.write(2, b"the worker has ended\n")
        os._exit(1)


def end_with_thread(event):
    """Ends the process when a thread dies of an exception. Otherwise the worker might still run
    jobs, and no test would notice."""
    threading.__excepthook__(event)
    os._exit(1)


threading.excepthook = end_with_thread
