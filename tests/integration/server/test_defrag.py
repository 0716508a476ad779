#!/usr/bin/python3
"""activedefrag with real processes: what deleted keys leave behind goes back to the system."""
import os
import random
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "lib"))
import eirtest  # noqa: E402

COUNT = 60000
VALUE = "v" * 980


def memory(client, name):
    return int(client.info("memory")[name])


def stats(client, name):
    return int(client.info("stats")[name])


class ActiveDefrag(eirtest.TestCase):
    def fill(self, client):
        client.pipeline([("SET", "key:%d" % at, VALUE + str(at)) for at in range(COUNT)])

    def leave_holes(self, client):
        """Writes many keys and deletes nine of ten. Returns those that stay."""
        self.fill(client)
        chance = random.Random(3)
        staying = [at for at in range(COUNT) if chance.random() < 0.1]
        leaving = sorted(set(range(COUNT)) - set(staying))
        client.pipeline([("DEL", "key:%d" % at) for at in leaving])
        return staying

    def check_kept(self, client, staying):
        values = client.pipeline([("GET", "key:%d" % at) for at in staying])
        self.assertEqual(values, [(VALUE + str(at)).encode() for at in staying])

    def check(self, **options):
        server = self.start_server(activedefrag="yes", active_defrag_ignore_bytes="1mb",
                                   active_defrag_cycle_min="50", **options)
        with server.client(timeout=60.0) as client:
            if client.info("memory")["mem_allocator"] == "libc":
                self.skipTest("the allocator of a sanitizer build keeps no pages")
            if "cluster_enabled" in options:
                client.call("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
                eirtest.wait_until(lambda: b"cluster_state:ok" in client.call("CLUSTER", "INFO"))
            before = memory(client, "used_memory_rss")
            staying = self.leave_holes(client)

            def is_given_back():
                client.call("MEMORY", "PURGE")
                grown = memory(client, "used_memory_rss") - before
                return grown < COUNT * len(VALUE) // 3
            eirtest.wait_until(is_given_back, 60)
            eirtest.wait_until(lambda: memory(client, "active_defrag_running") == 0, 60)
            self.assertGreater(stats(client, "active_defrag_key_hits"), 0)
            self.assertGreaterEqual(stats(client, "active_defrag_hits"),
                                    stats(client, "active_defrag_key_hits"))
            self.check_kept(client, staying)

    def test_memory_goes_back_and_keys_stay(self):
        self.check()

    def test_so_it_does_in_a_cluster(self):
        self.check(cluster_enabled="yes")

    def test_a_pass_in_vain_does_not_delay_one_that_is_needed(self):
        """After such a pass there is a minute of rest, unless more memory lies idle by then."""
        server = self.start_server(active_defrag_ignore_bytes="1",
                                   active_defrag_threshold_lower="0")
        with server.client(timeout=60.0) as client:
            if client.info("memory")["mem_allocator"] == "libc":
                self.skipTest("the allocator of a sanitizer build keeps no pages")
            self.fill(client)
            client.call("CONFIG", "SET", "activedefrag", "yes")
            eirtest.wait_until(lambda: stats(client, "total_active_defrag_time") > 0)
            eirtest.wait_until(lambda: memory(client, "active_defrag_running") == 0)
            hits = stats(client, "active_defrag_key_hits")
            staying = self.leave_holes(client)
            eirtest.wait_until(lambda: stats(client, "active_defrag_key_hits") > hits, 30,
                               patience=1)
            self.check_kept(client, staying)

    def test_nothing_moves_until_it_is_switched_on(self):
        server = self.start_server(active_defrag_ignore_bytes="1mb")
        with server.client(timeout=60.0) as client:
            staying = self.leave_holes(client)
            self.assertEqual(memory(client, "active_defrag_running"), 0)
            self.assertEqual(stats(client, "active_defrag_misses"), 0)
            client.call("CONFIG", "SET", "activedefrag", "yes")
            if client.info("memory")["mem_allocator"] != "libc":
                eirtest.wait_until(lambda: stats(client, "active_defrag_hits") > 0, 60)
            client.call("CONFIG", "SET", "activedefrag", "no")
            eirtest.wait_until(lambda: memory(client, "active_defrag_running") == 0, 60)
            self.check_kept(client, staying)


# Lua that adds the member `i` with the text `v` to the key `k`, and Lua that removes it.
TYPES = {
    "string": ("c('SET', k, v)", None),
    "hash": ("c('HSET', k, i, v)", "c('HDEL', k, i)"),
    "hash with expiry": ("c('HSETEX', k, 'EX', 9999, 'FIELDS', 1, i, v)", "c('HDEL', k, i)"),
    "set": ("c('SADD', k, v)", "c('SREM', k, v)"),
    "sorted set": ("c('ZADD', k, i % 1000, v)", "c('ZREM', k, v)"),
    "list": ("c('RPUSH', k, v)", None),
    "stream": ("c('XADD', k, i, 'f', v) redis.pcall('XGROUP', 'CREATE', k, 'g', 0) "
               "c('XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', k, '>')", None),
    "JSON": ("c('JSON.SET', k, '$', '{}', 'NX') c('JSON.SET', k, '$.m' .. i, cjson.encode(v))",
             "c('JSON.DEL', k, '$.m' .. i)"),
}


class EveryType(eirtest.TestCase):
    def check(self, keys):
        """Spreads members over so many keys. Four fifths go: as members where there is one key,
        and else with their keys."""
        for name, (add, remove) in TYPES.items():
            if (keys == 1 and remove is None) or (name == "string" and keys < COUNT):
                continue
            with self.subTest(name):
                server = self.start_server(
                    active_defrag_ignore_bytes="1mb", active_defrag_cycle_min="50",
                    stream_node_max_entries="2", list_max_listpack_size="2",
                    enable_debug_command="yes")
                with server.client(timeout=60.0) as client:
                    self.check_type(client, keys, add, remove if keys == 1 else "c('DEL', k)")
                server.stop()

    def check_type(self, client, keys, add, remove):
        def unused():
            info = client.info("memory")
            return int(info["allocator_active"]) - int(info["allocator_allocated"])
        if client.info("memory")["mem_allocator"] == "libc":
            self.skipTest("the allocator of a sanitizer build keeps no pages")
        for body in (add, "if i %% 5 ~= 0 then %s end" % remove):
            script = ("local c = redis.call for i = ARGV[1], ARGV[2] do "
                      "local k, v = i %% %d, i .. string.rep('v', 600) %s end" % (keys, body))
            for first in range(1, COUNT, 5000):
                client.call("EVAL", script, 0, first, first + 4999)
        eirtest.wait_until(lambda: memory(client, "lazyfree_pending_objects") == 0)
        digest = client.call("DEBUG", "DIGEST")
        client.call("CONFIG", "SET", "activedefrag", "yes")
        eirtest.wait_until(lambda: unused() < COUNT * 600 // 6, 60)
        self.assertEqual(client.call("DEBUG", "DIGEST"), digest)

    @eirtest.long
    def test_small_keys(self):
        self.check(COUNT)

    @eirtest.long
    def test_large_keys(self):
        self.check(10)

    def test_one_key(self):
        self.check(1)


if __name__ == "__main__":
    eirtest.main()
