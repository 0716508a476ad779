"""Tests the cluster of packaging/container/compose.yaml without containers. Its commands run
through the image's entry point, with a port in place of each service."""
import os
import re
import shlex
import subprocess
import sys

import eirtest
from eirtest import wait_until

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

    def place(self, service, ports, port):
        """Returns a server for a Compose service, not started yet. Its PATH has Eir's programs
        under the names that they have in the container image."""
        program, *words = shlex.split(service["entrypoint"] + service["command"])
        words = [re.sub(r"^([\w-]+):6379$", lambda seed: "127.0.0.1:%d" % ports[seed[1]], word)
                 for word in words]
        node = self.new_server(program=os.path.join(FOLDER, program), words=words, port=port)
        programs = os.path.join(node.folder, "programs")
        os.mkdir(programs)
        os.symlink(eirtest.eir_server(), os.path.join(programs, "valkey-server"))
        os.symlink(eirtest.eir_cli(), os.path.join(programs, "eir-cli"))
        client = os.path.join(programs, "valkey-cli")
        with open(client, "w", encoding="utf-8") as file:
            file.write('#!/bin/sh\nexec %s -p %d "$@"\n' % (shlex.quote(eirtest.eir_cli()), port))
        os.chmod(client, 0o755)
        node.environment = dict(service.get("environment", {}))
        flags = node.environment.get("VALKEY_EXTRA_FLAGS", "")
        node.environment.update(PATH=":".join([programs, FOLDER, os.environ["PATH"]]),
                                VALKEY_EXTRA_FLAGS="%s --port %d --bind 127.0.0.1" % (flags, port))
        return node

    def is_healthy(self, service, node):
        done = subprocess.run(["sh", "-c", service["healthcheck"]["test"]], check=False,
                              env={**os.environ, **node.environment})
        return done.returncode == 0

    def start_all(self):
        """Starts all services, waits until their health checks pass, and returns {name: server}."""
        ports = {name: eirtest.free_port() for name in self.services}
        nodes = {name: self.place(service, ports, ports[name])
                 for name, service in self.services.items()}
        self.assertEqual(len(nodes), 6)
        for node in nodes.values():
            node.start(wait=False)
        for name, node in nodes.items():
            wait_until(lambda: self.is_healthy(self.services[name], node), 40,
                       "%s is healthy" % name)
        return nodes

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
                {"VALKEY_EXTRA_FLAGS": "--requirepass secret", "VALKEYCLI_AUTH": "secret"}]
        for index, service in enumerate(self.services.values()):
            service["environment"] = ways[index % 2]
        for node in self.start_all().values():
            with node.client() as client:
                self.assertEqual(client.ask("PING").code, "NOAUTH")
                client.call("AUTH", "secret")
                if client.call("ROLE")[0] == b"slave":
                    wait_until(lambda: client.info("replication")["master_link_status"] == "up")

    def test_each_service_keeps_its_data_in_a_volume_of_its_own(self):
        used = [volume for service in self.services.values() for volume in service["volumes"]]
        named = self.compose["volumes"]
        self.assertEqual(sorted(used), sorted(name + ":/data" for name in named))


if __name__ == "__main__":
    eirtest.main()
