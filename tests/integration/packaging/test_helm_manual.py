"""Tests those commands and values of docs/kubernetes.md that can be judged without Kubernetes."""
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import unittest

import eirtest
from eirtest import wait_until
from hosts import helm_chart

MANUAL = pathlib.Path(eirtest.ROOT, "docs/kubernetes.md").read_text("utf-8").replace("\\\n", "")


class Manual(eirtest.TestCase):
    def test_no_wait_of_helm_ends_after_its_default_of_five_minutes(self):
        waits = re.findall(r"(?m)^helm .* --wait.*", MANUAL)
        self.assertGreater(len(waits), 1)
        self.assertEqual([line for line in waits if " --timeout " not in line], [])

    def test_every_command_names_the_version_as_all_releases_of_helm_take_it(self):
        text = MANUAL + "".join(pathlib.Path(eirtest.ROOT, page).read_text("utf-8")
                                for page in ("README.md", "docs/install.md"))
        commands = re.findall(r"(?m)^helm (?:install|upgrade) .*", text)
        self.assertGreater(len(commands), 3)
        self.assertEqual([line for line in commands if " --version " not in line], [])
        self.assertNotRegex(text, r"oci://\S+:VERSION")

    def test_a_password_that_was_saved_on_windows_is_the_same(self):
        objects = helm_chart.render(shards=1, replicas=0)
        node = helm_chart.new_pod(self, objects, "\ufeffone\r\ntwo\r\n\r\n").start()
        with node.client() as client:
            self.assertEqual([client.ask("AUTH", word) == "OK" for word in ("one", "two", "\r")],
                             [True, True, False])

    def test_the_pod_for_development_serves_any_client(self):
        values = re.search(r"\| one pod for development.* `(.*)` \|", MANUAL)[1]
        objects = helm_chart.objects_of(helm_chart.helm(["template", "eir", "--set", values], {}))
        port = eirtest.free_port()
        more = ["--primary-port", str(port)] * ("standalone" in values)
        node = helm_chart.new_pod(self, objects, None, more=more).start()
        target = objects["Service/eir"]["spec"]["ports"][0]["targetPort"]
        with eirtest.Client({"primary": port, "client": node.port}[target]) as client:
            wait_until(lambda: client.call("SET", "a", 1))
            self.assertEqual(client.call("MGET", "a", "b"), [b"1", None])

    @unittest.skipUnless(shutil.which("kubectl"), "skipped: kubectl is not installed")
    def test_the_wait_for_a_backup_ends_with_the_job(self):
        command = shlex.split(re.search(r"(?m)^kubectl wait .*", MANUAL)[0], comments=True)
        job = {"apiVersion": "batch/v1", "kind": "Job",
               "metadata": {"name": "backup-now", "namespace": "shop", "uid": "1"}}
        replies = helm_chart.empty_kubernetes([job])
        replies["/apis/batch/v1/namespaces/shop/jobs/backup-now"] = job
        with helm_chart.serve_kubernetes(replies) as url:
            for condition in None, "Complete", "Failed":
                job["status"] = ({"conditions": [{"type": condition, "status": "True"}]}
                                 if condition else {"active": 1})
                # With this timeout, kubectl looks only once.
                done = subprocess.run([*command, "--timeout=0", "--namespace=shop", "--server", url,
                                       "--kubeconfig", os.devnull], capture_output=True, text=True,
                                      check=False)
                self.assertIn("condition met" if condition else "condition not met",
                              done.stdout + done.stderr)


if __name__ == "__main__":
    eirtest.main()
