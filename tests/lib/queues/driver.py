"""What the drivers in Python share. frameworks.py says how a driver is called, and what it says."""
import itertools
import os
import sys
import threading
import time

ROUTE, SETTINGS, DATABASE, *PORTS = sys.argv[1:]
HOST = "127.0.0.1"


def say(word, number):
    os.write(1, b"%s %d\n" % (word.encode(), number))


def persist(work, *words):
    """An application reports an error, and goes on with the same client."""
    try:
        work(*words)
        return True
    except Exception as error:
        os.write(2, b"%r\n" % error)
        time.sleep(0.1)
        return False


def start(send, release):
    def produce():
        for number in itertools.count(1):
            if persist(send, "live" if number % 2 else "held", number):
                say("sent", number)
            time.sleep(float(os.environ["PAUSE_SECONDS"]))

    def obey():
        for _ in sys.stdin:
            persist(release)
        os._exit(0)
    for work in produce, obey:
        threading.Thread(target=work, daemon=True).start()
