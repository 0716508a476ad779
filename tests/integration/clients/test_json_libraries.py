"""The JSON interfaces of node-redis, GLIDE and redis-py, in both protocols: alone, and in a cluster
while their slot moves. Debian 12's redis-py has no RESP3; a later one on PYTHONPATH is taken."""
import inspect
import os
import subprocess
import unittest

import eirtest
import slot_moves
from clients.node_libraries import SCRIPTS, WITH_GLIDE, modules
from clients.python_library import redis
from resp_client import key_slot

SLOT = key_slot("{json}")
RECORD = {"n": 1, "s": "é", "t": True, "a": [1, 2, 3], "o": {"n": 2.5}}


class Tours(eirtest.TestCase):
    def move_slot(self, cluster):
        source = cluster.primary_of(SLOT)
        target = next(node for node in cluster.nodes if node is not source)
        slot_moves.move(source, target, SLOT, SLOT)
        self.assertGreater(target.call("CLUSTER", "COUNTKEYSINSLOT", SLOT), 0)

    def tour_node(self, kind, port, meanwhile):
        if (folder := modules(WITH_GLIDE)) is None:
            self.skipTest("skipped: npm, or its registry, is missing")
        tours = [subprocess.Popen(
            ["node", os.path.join(SCRIPTS, "json_tour.js"), library, protocol, kind, str(port)],
            env=dict(os.environ, NODE_PATH=os.path.join(folder, "node_modules")), text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
            for library in ("redis", "glide") for protocol in "23"]
        for tour in tours:
            self.addCleanup(tour.wait)
            self.addCleanup(tour.kill)
        firsts = [next((line for line in tour.stdout if line.startswith(("ready", "failed"))), "")
                  for tour in tours]
        meanwhile()
        for tour, first in zip(tours, firsts):
            tour.stdin.close()
            with tour.stdout:
                said = first + tour.stdout.read()
            self.assertTrue(said.endswith("done\n"), "%s: %s" % (tour.args[2:4], said))

    def test_node_alone(self):
        self.tour_node("alone", self.start_server().port, lambda: None)

    def test_node_while_the_slot_moves(self):
        cluster = self.start_cluster(replicas=0)
        self.tour_node("cluster", cluster.nodes[0].port, lambda: self.move_slot(cluster))

    def tour_python(self, client, is_resp3, meanwhile):
        json, key, other = client.json(), "{json}d", "{json}e"
        self.assertTrue(json.set(key, "$", RECORD))
        self.assertTrue(json.set(other, ".", {"n": 7}))
        meanwhile()
        self.assertIsNone(json.set(key, "$.n", 5, nx=True))
        self.assertEqual(json.get(key), RECORD)
        self.assertEqual(json.get(key, "$..n"), [1, 2.5])
        self.assertEqual(json.mget([key, other], "$.n"), [[1], [7]])
        self.assertEqual((json.objkeys(other), json.objlen(key, "$.o")), (["n"], [1]))
        self.assertEqual(json.arrappend(key, "$.a", 4, {"x": 1}), [5])
        self.assertEqual(json.arrinsert(key, "$.a", 0, 0), [6])
        self.assertEqual(json.arrindex(key, "$.a", 3), [3])
        self.assertEqual(json.arrpop(key, ".a"), {"x": 1})
        self.assertEqual((json.arrtrim(key, "$.a", 1, 2), json.arrlen(key, ".a")), ([2], 2))
        self.assertEqual((json.strappend(key, "x", "$.s"), json.strlen(key, "$.s")), ([3], [3]))
        self.assertEqual(json.toggle(key, "$.t"), [0])
        self.assertEqual(json.numincrby(key, "$.n", 2), [3])
        # In RESP3, redis-py before version 8 passes on the array in which Redis wraps the type.
        self.assertIn(json.type(key, ".o"), ("object", ["object"]) if is_resp3 else ("object",))
        self.assertEqual(json.resp(key, ".a"), ["[", 1, 2])
        self.assertGreater(json.debug("MEMORY", key), 0)
        if hasattr(json, "merge"):
            self.assertTrue(json.mset([(other, "$.m", [])]) and json.merge(other, "$", {"n": None}))
            self.assertEqual(json.get(other), {"m": []})
        self.assertEqual((json.clear(key, "$.a"), json.delete(key, "$.o")), (1, 1))
        self.assertEqual(json.get(key), {"n": 3, "s": "éx", "t": False, "a": []})

    @unittest.skipUnless(redis, "skipped: python3-redis is not installed")
    def test_python(self):
        server, cluster = self.start_server(), self.start_cluster(replicas=0)
        has_resp3 = "protocol" in inspect.signature(redis.Redis.__init__).parameters
        for options in ({}, {"protocol": 3}) if has_resp3 else ({},):
            options.update(host="127.0.0.1", decode_responses=True)
            is_resp3 = "protocol" in options
            with self.subTest(**options):
                with redis.Redis(port=server.port, **options) as client:
                    self.tour_python(client, is_resp3, lambda: None)
                with redis.cluster.RedisCluster(port=cluster.nodes[0].port, **options) as client:
                    self.tour_python(client, is_resp3, lambda: self.move_slot(cluster))


if __name__ == "__main__":
    eirtest.main()
