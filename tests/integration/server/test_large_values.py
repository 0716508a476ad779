"""A short command that asks for a large value does not take a server far beyond maxmemory."""
import eirtest
from eirtest import wait_until

MB = 1 << 20


class LargeValues(eirtest.TestCase):
    def begin(self, maxmemory, policy):
        server = self.start_server(maxmemory=maxmemory * MB, maxmemory_policy=policy)
        self.client = self.enterContext(server.client())

    def memory(self, name):
        return int(self.client.info("memory")[name])

    def is_refused(self, size):
        reply = self.client.ask("SETRANGE", "large", size, "x")
        self.client.call("DEL", "large")
        return str(reply).startswith("OOM")

    def test_eviction_must_be_able_to_make_room(self):
        self.begin(40, "volatile-lru")
        self.client.pipeline([("SET", i, "v" * 10000) for i in range(2400)])
        wait_until(lambda: self.is_refused(20 * MB))
        self.assertFalse(self.is_refused(4 * MB))

    def test_a_cache_refuses_a_value_that_could_not_stay_beside_the_servers_own_memory(self):
        self.begin(20, "allkeys-lru")
        wait_until(lambda: self.is_refused(20 * MB - 1000))
        self.assertFalse(self.is_refused(8 * MB))

    def test_a_long_string_grows_by_little_more_than_was_asked(self):
        self.begin(50, "noeviction")
        self.client.call("SETRANGE", "large", 30 * MB, "x")
        before = self.memory("used_memory")
        self.client.call("SETRANGE", "large", 33 * MB, "x")
        self.assertLess(self.memory("used_memory") - before, 12 * MB)


if __name__ == "__main__":
    eirtest.main()
