"""python3-redis in tests: the module (None where it is not installed), and a writer thread."""
import logging
import threading

from eirtest import pace, wait_until

try:
    import redis
    import redis.cluster
except ImportError:
    redis = None


# Silence redis-py's logger, which reports each lost connection.
logging.getLogger("redis").addHandler(logging.NullHandler())


class LibraryWriter(threading.Thread):
    """Writes with the library's own cluster client, which is never recreated."""

    def __init__(self, client, prefix="library"):
        super().__init__(daemon=True)
        self.client = client
        self.prefix = prefix
        self.acknowledged = {}
        self.count = 0
        self.errors = []
        self.ends = threading.Event()

    def run(self):
        number = 0
        while not self.ends.is_set():
            pace()
            number += 1
            key = "%s:%d" % (self.prefix, number % 200)
            try:
                self.client.set(key, number)
            except (redis.RedisError, redis.exceptions.RedisClusterException) as error:
                self.errors.append(error)
                continue
            self.acknowledged[key] = number
            self.count += 1

    def wait_progress(self, writes, seconds=40.0):
        target = self.count + writes
        wait_until(lambda: self.count >= target, seconds, "%d more writes" % writes)
