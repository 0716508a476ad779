"""Renders the chart in packaging/helm, and runs its pods as processes."""
import base64
import contextlib
import http.server
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import threading
from unittest import mock

import eirtest
from eirtest import wait_until

try:
    import yaml
except ImportError:
    print("skipped: python3-yaml is not installed")
    sys.exit(eirtest.SKIPPED)
if not shutil.which("helm"):
    print("skipped: helm is not installed")
    sys.exit(eirtest.SKIPPED)

CHART = pathlib.Path(eirtest.ROOT, "packaging", "helm")
REQUIRED = {"image": {"repository": "eir", "tag": "1"}, "auth": {"secret": "auth"}}
EVERYTHING = {
    "shards": 1, "mode": "standalone", "auth": {"secret": "auth", "usersSecret": "users"},
    "image": {"repository": "eir", "tag": "1", "pullSecrets": ["pull"]},
    "tls": {"secret": "tls", "authClients": True}, "persistence": {"storageClass": "fast"},
    "backup": {"claim": "backups", "schedule": "0 3 * * *"}, "restore": {"from": "old"},
    "serviceMonitor": {"enabled": True, "labels": {"release": "prometheus"}},
    "networkPolicy": {"clients": [{"podSelector": {"matchLabels": {"app": "shop"}}}],
                      "metrics": [{"namespaceSelector": {}}]},
    "failureDomain": "zone", "strictSpread": True, "priorityClassName": "high",
    "nodeSelector": {"disk": "ssd"}, "tolerations": [{"operator": "Exists"}],
    "affinity": {"nodeAffinity": {}}, "podAnnotations": {"a": "b"},
    "podLabels": {"team": "shop", "eir/role": "other"}}

# A wrapper of the command-line client that stands in for Kubernetes' DNS. The directory $PORTS has
# a file named after each pod, which holds that pod's port.
CLI = r"""#!/bin/bash
words=()
for word; do
    pod=${word%%[.:]*}
    case $word in
        nodes) pod=$(ls "$PORTS" | head -n 1) ;;
        localhost | localhost:6379) pod=$POD_NAME ;;
        *.nodes | *.nodes:6379) ;;
        *) words+=("$word") && continue ;;
    esac
    [ -f "$PORTS/$pod" ] || { echo "$word: Name or service not known" >&2 && exit 1; }
    port=$(cat "$PORTS/$pod")
    if [[ $word = *:6379 ]]; then words+=("127.0.0.1:$port"); else words+=(127.0.0.1 -p "$port"); fi
done
exec "$REAL_CLI" "${words[@]}"
"""


def helm(words, values, chart=CHART):
    return subprocess.run(["helm", *words, chart, "--values", "-"], capture_output=True, text=True,
                          input=json.dumps({**REQUIRED, **values}), check=False)


def objects_of(done):
    """Parses the output of `helm template`. Returns the Kubernetes objects, keyed by
    "Kind/name"."""
    assert done.returncode == 0, done.stderr
    items = [item for item in yaml.safe_load_all(done.stdout) if item]
    objects = {"%s/%s" % (item["kind"], item["metadata"]["name"]): item for item in items}
    assert len(objects) == len(items), "two objects have one name"
    return objects


def render(**values):
    return objects_of(helm(["template", "eir", "--namespace", "shop"], values))


def empty_kubernetes(objects):
    """Returns the replies, by URL path, of a fake Kubernetes API server that knows the kinds of
    `objects` but stores no object."""
    replies = {"/version": {"major": "1", "minor": "33", "gitVersion": "v1.33.0"},
               "/api": {"versions": ["v1"]}, "/apis": {"groups": []}}
    for version, kind in {(item["apiVersion"], item["kind"]) for item in objects}:
        group, _, number = version.rpartition("/")
        path, plural = ("/apis/" if group else "/api/") + version, kind.lower() + "s"
        if group and path not in replies:
            replies["/apis"]["groups"].append(
                {"name": group, "versions": [{"groupVersion": version, "version": number}]})
        replies.setdefault(path, {"groupVersion": version, "resources": []})["resources"].append(
            {"name": plural, "namespaced": True, "kind": kind})
        replies[path + "/namespaces/shop/" + plural] = {"apiVersion": version, "items": [],
                                                        "kind": kind + "List"}
    return replies


@contextlib.contextmanager
def serve_kubernetes(replies):
    """Serves `replies` on loopback, and yields its URL."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            reply = replies.get(self.path.partition("?")[0])
            self.send_response_only(200 if reply else 404)
            self.send_header("Content-Type", "application/json" if reply else "text/plain")
            self.end_headers()
            self.wfile.write(json.dumps(reply).encode() if reply else b"")

    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server, \
            tempfile.TemporaryDirectory() as cache, mock.patch.dict(os.environ, KUBECACHEDIR=cache):
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield "http://127.0.0.1:%d" % server.server_port
        finally:
            server.shutdown()


def helm_in_cluster(values, stored=(), words=(), chart=CHART, kinds=None):
    """Runs `helm template` as `helm install` renders: a mock Kubernetes API, which has the objects
    `stored`, answers the templates' `lookup` calls."""
    others = [{"apiVersion": "v1", "kind": kind} for kind in ("Secret", "PersistentVolumeClaim")]
    replies = empty_kubernetes([*(kinds or render()).values(), *others])
    for item in stored:
        path = "/api%s/%s/namespaces/shop/%ss" % ("s" * ("/" in item["apiVersion"]),
                                                  item["apiVersion"], item["kind"].lower())
        replies[path]["items"].append(item)
        replies[path + "/" + item["metadata"]["name"]] = item
    with serve_kubernetes(replies) as url:
        return helm(["template", "eir", "--namespace", "shop", "--dry-run=server", "--kubeconfig",
                     os.devnull, "--disable-openapi-validation", "--kube-apiserver", url, *words],
                    values, chart)


def render_in_cluster(**values):
    return objects_of(helm_in_cluster(values, kinds=render(**values)))


def pods_of(objects):
    specs = {name: item.get("spec", {}) for name, item in objects.items()}
    specs = {name: spec.get("jobTemplate", {}).get("spec", spec) for name, spec in specs.items()}
    return {name: spec["template"] for name, spec in specs.items() if "template" in spec}


def config_of(objects):
    """The eir.conf of the nodes, which each pod has as an annotation."""
    return next(pod["metadata"]["annotations"]["eir/config"]
                for name, pod in pods_of(objects).items() if name.startswith("StatefulSet/"))


def selected(objects, labels):
    return {name for name, pod in pods_of(objects).items()
            if labels.items() <= pod["metadata"]["labels"].items()}


def environment_of(pod):
    return {item["name"]: item["value"] for item in pod["spec"]["containers"][0]["env"]
            if "value" in item}


def moved(text, folder):
    """Returns `text` with `folder` put before each path of a pod's mounts."""
    return re.sub(r"(?<![^ \"=])/(data|etc|run|secrets|backup|transfer)\b", folder + r"\g<0>", text)


def write_files(folder, files):
    for file, text in files.items():
        path = pathlib.Path(folder, file)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)


def new_pod(test, objects, password, name="eir-0", seed="{port}", more=()):
    """Returns a server that stands in for a pod. It uses the start script and configuration
    rendered from the Helm chart, and its own directory holds the pod's mounted volumes."""
    pod = pods_of(objects)["StatefulSet/eir"]
    args = [moved(word, "{folder}") for word in pod["spec"]["containers"][0].get("args", [])]
    start = '[ -z "$CONFIG" ] || CONFIG=$0$CONFIG; exec sh "$0/etc/eir/start" "$@"'
    node = test.new_server(
        program="sh", words=["-c", start, "{folder}", *args, "--port", "{port}", "--http-port", "0",
                             "--bind", "127.0.0.1", "--cluster-seeds", "127.0.0.1:%s" % seed,
                             *more],
        environment={**environment_of(pod), "POD_NAME": name, "DOMAIN": "nodes",
                     "POD_IP": "127.0.0.1", "NODE_NAME": "host-a", "MEMORY_LIMIT": str(10 << 30),
                     "PATH": os.path.dirname(eirtest.eir_server()) + ":" + os.environ["PATH"]})
    files = {"etc/eir/" + file: text for file, text in objects["ConfigMap/eir"]["data"].items()}
    files["etc/eir-pod/eir.conf"] = pod["metadata"]["annotations"]["eir/config"]
    files = {file: moved(text, node.folder) for file, text in files.items()}
    files.update({"secrets/users/users.acl": "user app on >app +ping", "run/eir/users.acl": ""})
    if password is not None:
        files.update({"secrets/auth/password": password, "secrets/auth/cluster-secret": "secret"})
    if "Secret/eir-secret-options" in objects:
        files["secrets/options/secret.conf"] = base64.b64decode(
            objects["Secret/eir-secret-options"]["data"]["secret.conf"]).decode()
    write_files(node.folder, files)
    return node


class JobsCase(eirtest.TestCase):
    """A base class for tests that run the scripts of the Helm chart's Kubernetes Jobs against real
    nodes."""

    password = "a"

    def setUp(self):
        super().setUp()
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.mounts = folder.name
        write_files(self.mounts, {"bin/eir-cli": CLI, "secrets/auth/password": "a",
                                  "bin/sleep": '#!/bin/sh\necho "sleep $1"; exec /bin/sleep 0.1'})
        for name in "eir-cli", "sleep":
            os.chmod(f"{self.mounts}/bin/{name}", 0o755)
        for name in "ports", "data/node", "backup":
            os.makedirs(f"{self.mounts}/{name}")
        self.environment = {
            "DOMAIN": "nodes", "PORTS": self.mounts + "/ports", "REAL_CLI": eirtest.eir_cli(),
            "PATH": ":".join([self.mounts + "/bin", os.path.dirname(eirtest.eir_server()),
                              os.environ["PATH"]])}

    def hook(self, name, objects, status=0, **environment):
        """Runs the command of the chart's job `name`, checks its exit status, and returns its
        output."""
        pod = pods_of(objects)[("CronJob" if name == "backup" else "Job") + "/eir-" + name]
        config = pod["metadata"]["annotations"].get("eir/config", "")
        write_files(self.mounts, {"etc/eir-pod/eir.conf": moved(config, self.mounts)})
        own = {key: moved(value, self.mounts) for key, value in environment_of(pod).items()}
        done = subprocess.run([moved(word, self.mounts)
                               for word in pod["spec"]["containers"][0]["command"]],
                              env={**own, **self.environment, **environment}, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        self.assertEqual(done.returncode, status, done.stdout)
        return done.stdout

    def start(self, objects):
        nodes = []
        for index in range(objects["StatefulSet/eir"]["spec"]["replicas"]):
            seed = nodes[0].port if nodes else "{port}"
            nodes.append(new_pod(self, objects, self.password, f"eir-{index}", seed).start())
            write_files(self.mounts, {f"ports/eir-{index}": str(nodes[-1].port)})
        wanted = {"cluster_state": "ok", "eir_shape_state": "ok" if len(nodes) > 1 else "none"}
        for node in nodes:
            wait_until(lambda: wanted.items() <= self.state(node).items(), what="the cluster forms")
        return nodes

    def state(self, node):
        with node.client(password=self.password) as client:
            return {**client.cluster_info(), **client.info("replication")}

    @staticmethod
    def stop(*nodes):
        for node in nodes:
            node.process.terminate()
            node.process.wait()
