"""LangChain, LangGraph, mem0, Redis OM, GLIDE, node-redis and RedisVL at their default settings. No
model is called: the programs have a stand-in for embeddings.

EIR_REDISVL is the directory that find_redisvl of tools/prepare prints."""
import os
import subprocess
import tempfile
import unittest

import eirtest
import proxies
from clients.node_libraries import SCRIPTS, WITH_GLIDE, modules

PACKAGES = ("@langchain/core", "@langchain/langgraph", "@langchain/langgraph-checkpoint",
            "@langchain/langgraph-checkpoint-redis", "@langchain/redis", "better-sqlite3",
            "iovalkey", "mem0ai", "pg", "redis@4", "redis-om", "zod")
# mem0 names the clients of all its stores as peers. It loads that of SQLite, but does not use it.
NPM_OPTIONS = ("--ignore-scripts", "--legacy-peer-deps")


@eirtest.long
class Applications(eirtest.TestCase):
    def check(self, application, port=None):
        folder = (modules(WITH_GLIDE) if application in ("node-redis", "glide")
                  else modules(PACKAGES, NPM_OPTIONS, seconds=600))
        if folder is None:
            self.skipTest("skipped: npm, or its registry, is missing")
        port = port or self.start_server().port
        with tempfile.TemporaryDirectory() as home:
            done = subprocess.run(
                ["node", os.path.join(SCRIPTS, "search_apps.js"), application, str(port)],
                env=dict(os.environ, NODE_PATH=os.path.join(folder, "node_modules"), HOME=home,
                         MEM0_TELEMETRY="false", LANGSMITH_TRACING="false"),
                cwd=home, capture_output=True, text=True, timeout=120 * eirtest.PATIENCE,
                check=False)
        self.assertTrue(done.stdout.endswith("done\n"), done.stdout + done.stderr)

    def test_langchain(self):
        self.check("langchain")

    def test_the_checkpoints_of_langgraph(self):
        self.check("langgraph-checkpoints")

    def test_the_store_of_langgraph(self):
        self.check("langgraph-store")

    def test_mem0_with_its_store_for_redis(self):
        self.check("mem0-redis")

    def test_mem0_with_its_store_for_valkey(self):
        self.check("mem0-valkey")

    def test_redis_om(self):
        self.check("redis-om")

    def test_the_points_and_fuzzy_words_of_redis_om(self):
        self.check("redis-om-points")

    def test_the_facets_and_reports_of_node_redis(self):
        self.check("node-redis")

    def test_glide(self):
        self.check("glide")

    def test_glide_on_the_proxy_port(self):
        cluster = proxies.start_cluster(1, 3)
        self.addCleanup(cluster.cleanup)
        self.check("glide", proxies.proxy_port(cluster.nodes[0]))


@eirtest.long
@unittest.skipUnless(os.environ.get("EIR_REDISVL"), "there is no RedisVL")
class RedisVl(eirtest.TestCase):
    def check(self, port):
        for job in "filters", "keywords", "hybrid", "fusion", "router":
            with self.subTest(job):
                done = subprocess.run(
                    [os.path.join(os.environ["EIR_REDISVL"], "python"), "-I",
                     os.path.join(os.path.dirname(SCRIPTS), "with_redisvl.py"), job, str(port)],
                    capture_output=True, text=True, timeout=60 * eirtest.PATIENCE, check=False)
                self.assertEqual(done.stdout, "done\n", done.stderr)

    def test_one_server(self):
        self.check(self.start_server().port)

    def test_three_shards_on_the_proxy_port(self):
        cluster = proxies.start_cluster(3, 1)
        self.addCleanup(cluster.cleanup)
        self.check(proxies.proxy_port(cluster.nodes[0]))


if __name__ == "__main__":
    eirtest.main()
