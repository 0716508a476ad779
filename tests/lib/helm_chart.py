"""Renders the chart in packaging/helm, and runs its pods as processes."""
import base64
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys

import eirtest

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


def helm(words, values, chart=CHART):
    return subprocess.run(["helm", *words, chart, "--values", "-"], capture_output=True, text=True,
                          input=json.dumps({**REQUIRED, **values}), check=False)


def objects_of(done):
    """What `helm template` has printed, by "Kind/name"."""
    assert done.returncode == 0, done.stderr
    items = [item for item in yaml.safe_load_all(done.stdout) if item]
    objects = {"%s/%s" % (item["kind"], item["metadata"]["name"]): item for item in items}
    assert len(objects) == len(items), "two objects have one name"
    return objects


def render(**values):
    return objects_of(helm(["template", "eir", "--namespace", "shop"], values))


def pods_of(objects):
    specs = {name: item.get("spec", {}) for name, item in objects.items()}
    specs = {name: spec.get("jobTemplate", {}).get("spec", spec) for name, spec in specs.items()}
    return {name: spec["template"] for name, spec in specs.items() if "template" in spec}


def selected(objects, labels):
    return {name for name, pod in pods_of(objects).items()
            if labels.items() <= pod["metadata"]["labels"].items()}


def environment_of(pod):
    return {item["name"]: item["value"] for item in pod["spec"]["containers"][0]["env"]
            if "value" in item}


def moved(text, folder):
    """The text with the paths of a pod's mounts in the folder."""
    return re.sub(r"(?<![^ \"=])/(data|etc|run|secrets|backup)\b", folder + r"\g<0>", text)


def write_files(folder, files):
    for file, text in files.items():
        path = pathlib.Path(folder, file)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)


def new_pod(test, objects, password, name="eir-0", seed="{port}", more=()):
    """A node with the rendered start script and configuration, and the mounts in its folder."""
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
