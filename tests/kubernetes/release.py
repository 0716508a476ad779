"""A release of the chart. It is changed only by helm and kubectl, as docs/kubernetes.md says."""
import json
import os
import subprocess
import sys
import time
from typing import Any, Callable, Optional

import yaml

from application import Login
from resp_client import Client, ReplyError

CHART = os.path.normpath(os.path.join(os.path.dirname(__file__), "..", "..", "packaging", "helm"))
IMAGE = {"image.repository": "localhost/eir", "image.tag": "test", "image.pullPolicy": "Never"}
# Helm values that keep each pod's resources low, so that ten pods fit on a small Kubernetes node.
SIZE = {"resources.requests.cpu": "10m", "resources.limits.memory": "256Mi", "maxmemoryPercent": 25}
# minReadySeconds is lower than the chart's default, to keep the scenario short.
PACE = {"minReadySeconds": 5}
PATIENCE_SECONDS = 300


class Failure(Exception):
    pass


def require(condition: object, message: str) -> None:
    if not condition:
        raise Failure(message)


def progress(text: str) -> None:
    print(time.strftime("    %H:%M:%S"), text, file=sys.stderr, flush=True)


def wait_for(obstacle: Callable[[], str], seconds: float = PATIENCE_SECONDS) -> None:
    """Polls `obstacle` until it returns an empty string. Any other result is a reason to keep
    waiting, and is printed now and then."""
    started = shown = time.monotonic()
    while True:
        try:
            reason = obstacle()
        except (OSError, ReplyError) as error:
            reason = repr(error)
        if not reason:
            return
        now = time.monotonic()
        require(now - started < seconds, f"after {seconds} s: {reason}")
        if now - shown > 15:
            progress("waiting: " + reason)
            shown = now
        time.sleep(0.5)


class Namespace:
    def __init__(self, name: str) -> None:
        self.name = name

    def run(self, program: str, *words: str, text: Optional[str] = None) -> str:
        done = subprocess.run([program, "--namespace", self.name, *words], input=text, text=True,
                              capture_output=True, check=False, timeout=2 * PATIENCE_SECONDS)
        require(done.returncode == 0, f"{program} {' '.join(words)}: {done.stdout}{done.stderr}")
        return done.stdout

    def kubectl(self, *words: str) -> str:
        return self.run("kubectl", *words)

    def items(self, kind: str, *words: str) -> dict[str, Any]:
        found = json.loads(self.kubectl("get", kind, "--output=json", *words))["items"]
        return {item["metadata"]["name"]: item for item in found}

    def apply(self, kind: str, name: str, **fields: object) -> None:
        document = dict(fields, apiVersion="v1", kind=kind, metadata={"name": name})
        self.run("kubectl", "apply", "--filename=-", text=json.dumps(document))

    def create(self) -> None:
        self.delete()
        self.kubectl("create", "namespace", self.name)
        self.kubectl("label", "namespace", self.name,
                     "pod-security.kubernetes.io/enforce=restricted")

    def delete(self) -> None:
        # Delete the pods first: deleting a namespace that has pods waits for half their grace
        # period, however soon they end.
        self.kubectl("delete", "cronjobs,jobs,statefulsets", "--all")
        self.kubectl("delete", "pods", "--all")
        self.kubectl("delete", "namespace", self.name, "--ignore-not-found")


class Release:
    def __init__(self, namespace: Namespace, name: str, login: Login,
                 values: dict[str, object]) -> None:
        self.namespace, self.name, self.login = namespace, name, login
        self.values: dict[str, Any] = {"shards": 3, "replicas": 1, **IMAGE, **SIZE, **PACE,
                                       **values}
        self.selector = f"--selector=app.kubernetes.io/instance={name},eir/role"

    def helm(self, verb: str, *words: str) -> str:
        progress(" ".join(["helm", verb, self.name, *words]))
        return self.namespace.run("helm", verb, self.name, *words)

    def deploy(self, verb: str, changes: dict[str, object], wait: bool = True,
               chart: str = CHART) -> None:
        """Runs helm install or helm upgrade. The changed chart values are remembered only if that
        succeeds."""
        progress(" ".join(["helm", verb, self.name, *(f"{k}={v}" for k, v in changes.items())]))
        values = {**self.values, **changes}
        self.namespace.run("helm", verb, self.name, chart, *(["--wait"] if wait else []),
                           *(f"--set={name}={value}" for name, value in values.items()))
        self.values = values

    def run_hooks(self, objects: list[Any], events: set[str]) -> None:
        hooks = [(int(notes["helm.sh/hook-weight"]), item["metadata"]["name"], item)
                 for item in objects if (notes := item["metadata"].get("annotations") or {})
                 and events & set(notes.get("helm.sh/hook", "").split(","))]
        for _, name, job in sorted(hooks):
            self.namespace.kubectl("delete", "job", name, "--ignore-not-found")
            self.namespace.run("kubectl", "create", "--filename=-", text=json.dumps(job))
            wait_for(lambda: "" if self.namespace.items("jobs")[name]["status"].get("conditions")
                     else name + " runs")
            require(self.namespace.items("jobs")[name]["status"].get("succeeded"),
                    self.namespace.kubectl("logs", "job/" + name))

    def sync(self) -> None:
        """Deploys the chart as Argo CD does: applies the output of `helm template`, and runs all
        hooks except those for a rollback."""
        progress("sync " + self.name)
        values = [f"--set={name}={value}" for name, value in self.values.items()]
        text = self.namespace.run("helm", "template", self.name, CHART, *values)
        objects = [item for item in yaml.safe_load_all(text) if item]
        self.run_hooks(objects, {"pre-install", "pre-upgrade"})
        for item in objects:
            if "helm.sh/hook" not in (item["metadata"].get("annotations") or {}):
                self.namespace.run("kubectl", "apply", "--filename=-", text=json.dumps(item))
        self.await_rollout()
        self.run_hooks(objects, {"post-install", "post-upgrade"})

    def await_rollout(self) -> None:
        self.namespace.kubectl("rollout", "status", "statefulset", f"--timeout={PATIENCE_SECONDS}s",
                               f"--selector=app.kubernetes.io/instance={self.name}")

    def revision(self) -> str:
        status = self.namespace.run("helm", "status", self.name, "--output=json")
        return str(json.loads(status)["version"])

    def pods(self) -> dict[str, Any]:
        return self.namespace.items("pods", self.selector)

    def pod_ids(self) -> set[str]:
        return {pod["metadata"]["uid"] for pod in self.pods().values()}

    def wanted_pods(self) -> list[str]:
        count = self.values["shards"] * (1 + self.values["replicas"])
        witness = [f"{self.name}-witness-0"] if count == 2 else []
        return sorted([f"{self.name}-{index}" for index in range(count)] + witness)

    def restart(self) -> None:
        progress("kubectl rollout restart")
        before = self.pod_ids()
        selector = f"--selector=app.kubernetes.io/instance={self.name}"
        self.namespace.kubectl("rollout", "restart", "statefulset", selector)
        self.await_rollout()
        require(not before & self.pod_ids(), "some pods were not replaced")

    def node(self, pod: str) -> Client:
        client = self.login.connect(
            f"{pod}.{self.name}-nodes.{self.namespace.name}.svc.cluster.local", timeout=3)
        client.call("CLIENT", "CAPA", "cluster-view")
        return client

    def node_obstacle(self, pod: str) -> str:
        with self.node(pod) as client:
            info = {**client.info("replication"), **client.cluster_info()}
            nodes = [line.split() for line in client.text("CLUSTER", "NODES").splitlines()]
        wanted = {"cluster_state": "ok", "eir_shape_state": "ok", "eir_spares": 0,
                  "cluster_size": self.values["shards"],
                  "eir_replicas_wanted": self.values["replicas"]}
        for name, value in wanted.items():
            if info[name] != str(value):
                return f"{pod} has {name}:{info[name]}"
        if info["role"] == "slave" and info["master_link_status"] != "up":
            return f"{pod} does not replicate"
        listed = sorted(node[1].partition(",")[2].partition(".")[0] for node in nodes)
        if listed != self.wanted_pods():
            return f"{pod} lists {listed}"
        dead = [node[:3] for node in nodes if "fail" in node[2] or node[7] != "connected"]
        return f"{pod} lists the dead nodes {dead}" if dead else ""

    def obstacle(self) -> str:
        """Returns why the cluster has not settled. The text is empty if all pods are ready, and
        each lists exactly these pods as members, in the wanted shape."""
        pods = self.pods()
        if sorted(pods) != self.wanted_pods():
            return f"the pods are {sorted(pods)}"
        for name, pod in pods.items():
            container, = pod["status"].get("containerStatuses", [{}])
            require(not container.get("restartCount"), f"the container of {name} has restarted")
            if not container.get("ready") or "deletionTimestamp" in pod["metadata"]:
                return f"{name} is not ready"
        return next(filter(None, map(self.node_obstacle, pods)), "")

    def settle(self) -> None:
        # Wait at most three minutes. After ten the cluster would remove dead nodes by itself, which
        # must not be what makes the test pass.
        wait_for(self.obstacle, 180)
