"""Podman and a registry for a test, apart from any that the machine has.

The test process gets a network namespace of its own, so Podman's bridge and packet filters vanish
with it, and no other registry can be reached. Storage, state and settings are in one directory."""
import base64
import json
import os
import pathlib
import socket
import subprocess
import sys
import unittest

import certificates
import eirtest
from hosts import namespaces

APART = "EIR_TEST_IS_APART"
REGISTRY = "127.0.0.1:5000"
LOGIN = {"REGISTRY_USER": "publisher", "REGISTRY_PASSWORD": "a: b"}
HTPASSWD = "publisher:$2b$04$z1LhEkLUqEy04V.sVaSFre8mbOD1E5HhKYST6Xy4uRCuzsgkE9Omm\n"  # by bcrypt
# runc, because crun 1.8 does not start where both versions of cgroups are mounted. Podman would
# raise a container's limits, for which the test may lack the privilege, so lower ones are named.
CONTAINERS_CONF = """
[containers]
default_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]
log_driver = "k8s-file"
http_proxy = false
[network]
network_config_dir = "{folder}/networks"
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
tmp_dir = "{folder}/state"
lock_type = "file"
"""
# The driver vfs copies layers instead of mounting them, so it needs no support from the kernel.
STORAGE_CONF = """
[storage]
driver = "vfs"
graphroot = "{folder}/storage"
runroot = "{folder}/run"
"""


def start(case: type[unittest.TestCase], log: pathlib.Path, *command: str) -> None:
    with open(log, "wb") as file:
        process = subprocess.Popen(command, stdout=file, stderr=file,
                                   preexec_fn=eirtest._die_with_parent)
    case.addClassCleanup(process.wait)
    case.addClassCleanup(process.kill)


def await_listener(family: int, address: str | tuple[str, int]) -> None:
    def is_open() -> bool:
        with socket.socket(family) as link:
            return link.connect_ex(address) == 0
    eirtest.wait_until(is_open, 60, "%s is open" % (address,))


def restart_apart() -> None:
    """Runs this program anew, with mounts and processes of its own. So no container outlives it,
    nor Podman's monitor of an `exec`, which stays for five minutes. The shell reaps orphans."""
    if os.environ.get(APART) != "yes":
        os.environ[APART] = "yes"
        os.execvp("unshare", ["unshare", "--mount", "--pid", "--kill-child", "--mount-proc", "sh",
                              "-c", '"$@"; exit', "sh", sys.executable, "-B", *sys.argv])


def isolate(folder: pathlib.Path) -> None:
    """Moves this process away from the machine's network, and from what its container tools keep
    in /run and /var/lib."""
    assert os.environ.get(APART) == "yes" and os.getppid() == 1, "restart_apart comes first"
    namespaces.enter_new().ip("link set lo up")
    for path in "/run", "/var/lib/cni", "/var/lib/containers":
        os.makedirs(path, exist_ok=True)
        subprocess.run(["mount", "-t", "tmpfs", "none", path], check=True)
    for name in list(os.environ):
        if name.lower().endswith("_proxy") or name.startswith(
                ("CONTAINER", "DOCKER_", "HELM_", "KUBE", "TESTCONTAINERS_", "XDG_")):
            del os.environ[name]
    os.environ["HOME"] = str(folder)


def start_registry(case: type[unittest.TestCase], folder: pathlib.Path) -> None:
    """Starts a registry with TLS and a login, and makes this process's programs trust it."""
    authority = certificates.Authority(str(folder / "ca"))
    (folder / "htpasswd").write_text(HTPASSWD)
    (folder / "registry.yml").write_text(json.dumps({
        "version": 0.1, "storage": {"filesystem": {"rootdirectory": str(folder / "registry")}},
        "auth": {"htpasswd": {"realm": "test", "path": str(folder / "htpasswd")}},
        "http": {"addr": REGISTRY, "tls": dict(zip(("certificate", "key"), authority.identity))}}))
    start(case, folder / "registry.log", "docker-registry", "serve", str(folder / "registry.yml"))
    host, port = REGISTRY.split(":")
    await_listener(socket.AF_INET, (host, int(port)))
    os.environ["SSL_CERT_FILE"] = authority.ca


def log_in(folder: pathlib.Path) -> None:
    """Lets Podman, skopeo and Helm pull from the registry."""
    entry = {"auth": base64.b64encode(":".join(LOGIN.values()).encode()).decode()}
    (folder / "login.json").write_text(json.dumps({"auths": {REGISTRY: entry}}))
    for name in "REGISTRY_AUTH_FILE", "HELM_REGISTRY_CONFIG":
        os.environ[name] = str(folder / "login.json")


def start_podman(case: type[unittest.TestCase], folder: pathlib.Path) -> None:
    """Sets Podman up, and serves Docker's API for Testcontainers, which is told to use only that
    socket and to start no container of its own."""
    for name, text in (("CONTAINERS_CONF", CONTAINERS_CONF), ("CONTAINERS_REGISTRIES_CONF", ""),
                       ("CONTAINERS_STORAGE_CONF", STORAGE_CONF)):
        (folder / name).write_text(text.format(folder=folder))
        os.environ[name] = str(folder / name)
    path = str(folder / "podman.sock")
    os.environ.update(DOCKER_HOST="unix://" + path, TESTCONTAINERS_RYUK_DISABLED="true",
                      TESTCONTAINERS_HOST_OVERRIDE="127.0.0.1")
    start(case, folder / "podman.log", "podman", "system", "service", "--time=0", "unix://" + path)
    await_listener(socket.AF_UNIX, path)
