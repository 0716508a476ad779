"""Tests the cluster of packaging/container/compose.yaml without containers. Its commands run
through the image's entry point, with a port in place of each service."""
import os
import re
import shlex
import shutil
import socket
import subprocess
import sys
import unittest

import eirtest
from eirtest import wait_until
from resp_client import ClusterClient

try:
    import yaml
except ImportError:
    print("skipped: python3-yaml is not installed")
    sys.exit(eirtest.SKIPPED)

FOLDER = os.path.join(eirtest.ROOT, "packaging", "container")


class Compose(eirtest.TestCase):
    def setUp(self):
        super().setUp()
        with open(os.path.join(FOLDER, "compose.yaml"), encoding="utf-8") as file:
            self.compose = yaml.safe_load(file)
        self.services = self.compose["services"]

    def place(self, service, ports, port, project="eir"):
        """Returns a server for a Compose service, not started yet. Its PATH has Eir's programs
        under the names that they have in the container image."""
        line = re.sub(r"\$\{COMPOSE_PROJECT_NAME.*?\}", shlex.quote(project), service["entrypoint"])
        program, *words = shlex.split(line + service["command"])
        words = [re.sub(r"^([\w-]+):6379$", lambda seed: "127.0.0.1:%d" % ports[seed[1]], word)
                 for word in words]
        node = self.new_server(program=os.path.join(FOLDER, program), words=words, port=port)
        programs = os.path.join(node.folder, "programs")
        os.mkdir(programs)
        os.symlink(eirtest.eir_server(), os.path.join(programs, "valkey-server"))
        os.symlink(eirtest.eir_cli(), os.path.join(programs, "eir-cli"))
        # The nodes share one mount namespace here, so their health checks need other names.
        node.environment = dict(service.get("variables", {}), EIR_READY_SOCKET="eir-%d" % port)
        flags = node.environment.get("VALKEY_EXTRA_FLAGS", "")
        node.environment.update(PATH=":".join([programs, FOLDER, os.environ["PATH"]]),
                                VALKEY_EXTRA_FLAGS="%s --port %d --bind 127.0.0.1" % (flags, port))
        return node

    def is_healthy(self, service, node):
        done = subprocess.run(["sh", "-c", service["healthcheck"]["test"]], check=False,
                              stdout=subprocess.DEVNULL, env={**os.environ, **node.environment})
        return done.returncode == 0

    def start_all(self, project="eir"):
        """Starts all services, waits until their health checks pass, and returns {name: server}."""
        ports = {name: eirtest.free_port() for name in self.services}
        nodes = {name: self.place(service, ports, ports[name], project)
                 for name, service in self.services.items()}
        self.assertEqual(len(nodes), 6)
        for node in nodes.values():
            node.start(wait=False)
        self.await_health(nodes)
        return nodes

    def await_health(self, nodes):
        for name, node in nodes.items():
            wait_until(lambda: self.is_healthy(self.services[name], node), 40,
                       "%s is healthy" % name)

    def test_its_services_form_a_cluster(self):
        nodes = self.start_all()
        roles = [node.call("ROLE")[0] for node in nodes.values()]
        self.assertEqual(sorted(roles), [b"master"] * 3 + [b"slave"] * 3)
        with nodes["node-1"].client() as client:
            rows = eirtest.cluster_nodes(client)
        self.assertEqual(sorted(len([row for row in rows if row["primary"] == one["id"]])
                                for one in rows if one["slots"]), [1, 1, 1])
        for name, node in nodes.items():
            self.assertEqual(node.call("CONFIG", "GET", "cluster-member-name")[1], name.encode())

    def test_a_password_is_a_matter_of_the_environment(self):
        """Environment variables alone set up a password, as docs/reference/packaging.md
        describes."""
        ways = [{"EIR_PASSWORD": "secret"},
                {"VALKEY_EXTRA_FLAGS": "--requirepass secret"}]
        for index, service in enumerate(self.services.values()):
            service["variables"] = ways[index % 2]
        for node in self.start_all().values():
            with node.client() as client:
                self.assertEqual(client.ask("PING").code, "NOAUTH")
                client.call("AUTH", "secret")
                if client.call("ROLE")[0] == b"slave":
                    self.assertEqual(client.info("replication")["master_link_status"], "up")

    def test_a_node_of_another_project_stays_out_and_is_not_healthy(self):
        ports = {name: node.port for name, node in self.start_all("prod").items()}
        service = self.services["node-1"]
        stranger = self.place(service, ports, eirtest.free_port(), "staging").start()
        wait_until(lambda: b"has another cluster-name" in stranger.call("CLUSTER", "INFO"))
        # A seed is listed in a handshake for a moment, each time that it is tried.
        flags = {line.split()[2] for line in stranger.call("CLUSTER", "NODES").splitlines()}
        self.assertEqual(flags - {b"handshake"}, {b"myself,master"})
        self.assertFalse(self.is_healthy(service, stranger))

    def test_volumes_without_a_cluster_name_start_and_a_lost_one_is_replaced(self):
        nodes = self.start_all("")
        ports = {name: node.port for name, node in nodes.items()}
        with ClusterClient(list(ports.values())) as client:
            client.call("SET", "a", 1)
        for node in nodes.values():
            node.call("SAVE")
        for node in nodes.values():
            node.kill()
            node.words[node.words.index("--cluster-name") + 1] = "eir"
        for node in nodes.values():
            node.start(wait=False)
        self.await_health(nodes)
        name = next(name for name, node in nodes.items() if node.call("ROLE")[0] == b"slave")
        nodes[name].kill()
        nodes[name] = self.place(self.services[name], ports, ports[name]).start()
        self.await_health(nodes)
        self.assertEqual(nodes[name].call("ROLE")[0], b"slave")
        with ClusterClient(list(ports.values())) as client:
            self.assertEqual(client.call("GET", "a"), b"1")

    def test_the_host_reaches_the_cluster_with_any_client(self):
        with open(os.path.join(FOLDER, "compose.host.yaml"), encoding="utf-8") as file:
            additions = yaml.safe_load(file)["services"]
        published, proxies = set(), [eirtest.free_port() for _ in self.services]
        for (name, service), proxy in zip(self.services.items(), proxies):
            published.add(int(additions[name]["ports"][0].split(":")[1]))
            self.assertIn(service["command"] + " ", additions[name]["command"])
            service["command"] = additions[name]["command"].replace("6380", str(proxy))
        slots = self.start_all()["node-1"].call("CLUSTER", "SLOTS")
        self.assertEqual({tuple(node[:2]) for shard in slots for node in shard[2:]},
                         {(b"127.0.0.1", port) for port in published})
        with eirtest.Client(proxies[0]) as client:
            client.call("SELECT", 1)
            self.assertEqual(wait_until(lambda: client.call("MSET", "a", 1, "b", 2)), "OK")

    @unittest.skipUnless(shutil.which("docker-compose"), "skipped: docker-compose is not installed")
    def test_docker_compose_reads_the_files(self):
        for project, variables in ("eir", {}), ("prod", {"COMPOSE_PROJECT_NAME": "prod"}):
            said = subprocess.check_output(
                ["docker-compose", "-f", "compose.yaml", "-f", "compose.host.yaml", "config"],
                cwd=FOLDER, text=True,
                env=dict(variables, PATH=os.environ["PATH"], EIR_PASSWORD="a"))
            service = yaml.safe_load(said)["services"]["node-6"]
            self.assertRegex(str(service["entrypoint"]), r"--cluster-name\W+" + project)
            self.assertEqual(service["environment"], {"EIR_PASSWORD": "a"})

    def test_a_node_that_is_not_process_1_ignores_daemonize(self):
        port = eirtest.free_port()
        node = self.place(self.services["node-1"], dict.fromkeys(self.services, port), port)
        node.words += ["--daemonize", "yes"]
        with node.start().client() as client:
            self.assertEqual(int(client.info("server")["process_id"]), node.process.pid)

    def test_the_socket_of_the_health_check_shows_nothing_but_readiness(self):
        name = "eir-%d" % os.getpid()
        self.start_server(environment={"EIR_READY_SOCKET": name})
        address = "\0%s-ready-%d" % (name, os.stat("/proc/self/ns/mnt").st_ino)
        with socket.socket(socket.AF_UNIX) as link, link.makefile("rb") as answer:
            link.connect(address.encode().ljust(108, b"\0"))
            link.sendall(b"GET /metrics HTTP/1.0\r\n\r\n")
            self.assertRegex(answer.read(), rb"\r\n\r\n(not )?ready.*\n$")

    def test_each_service_keeps_its_data_in_a_volume_of_its_own(self):
        used = [volume for service in self.services.values() for volume in service["volumes"]]
        named = self.compose["volumes"]
        self.assertEqual(sorted(used), sorted(name + ":/data" for name in named))


if __name__ == "__main__":
    eirtest.main()
