#!/usr/bin/python3
"""Runs the Helm chart through an operator's tasks on a real Kubernetes, under a writing client.

    tests/kubernetes/node up
    tests/kubernetes/scenario.py [STEP]...
    tests/kubernetes/node down

After each step, every acknowledged key must be there, and every node must list exactly the running
pods. A step installs the release that it needs, so any can run alone. The first failure ends the
run, and leaves its namespace for `tests/kubernetes/node run kubectl`. CI does not run this.
"""
import argparse
import base64
import hashlib
import os
import pathlib
import secrets
import ssl
import subprocess
import sys
import tempfile
import time
from typing import Any, Callable, Optional

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "lib"))
sys.dont_write_bytecode = True

from application import PROXY_PORT, Caller, Connections, Login, Writer, lost_keys  # noqa: E402
from certificates import Authority, context_of  # noqa: E402
from release import CHART, Failure, Namespace, Release, progress, require, wait_for  # noqa: E402
from resp_client import ReplyError  # noqa: E402

# The git commit of the last release.
RELEASED = "ea702338befc298e8e2038dc31ffa2f0115054ec"
KINDS: dict[str, dict[str, object]] = {
    "store": {"tls.secret": "tls", "tls.authClients": "true", "auth.usersSecret": "users",
              "scaling.timeoutSeconds": 15},
    "cache": {"persistence.enabled": "false"},
    "standalone": {"mode": "standalone", "shards": 1},
}


class Site:
    """A test installation: a Kubernetes namespace with its Secrets, the Helm release `eir` of the
    given `kind`, and a client that writes to it."""

    def __init__(self, kind: str, folder: str) -> None:
        self.kind = kind
        self.namespace = Namespace("scenario-" + kind)
        self.namespace.create()
        # End the password with characters that are special in a shell or a configuration file, to
        # reveal quoting bugs.
        self.password = secrets.token_hex(16) + " \"'$#\\x"
        self.cluster_secret = secrets.token_hex(32)
        self.set_auth([self.password], [self.cluster_secret])
        self.namespace.apply("Secret", "users", stringData={
            "users.acl": "user reader on >reading ~key:* +get\n"})
        self.authority = Authority(os.path.join(folder, secrets.token_hex(4)))
        self.set_certificate("first")
        self.release = self.new_release("eir", {})
        self.release.deploy("install", {})
        self.release.settle()
        self.writer = Writer(self.release.login)
        self.first_key = 0  # keys before this number were lost legitimately
        self.writer.start()
        self.await_writes()

    def new_release(self, name: str, values: dict[str, object]) -> Release:
        values = {"auth.secret": "auth", **KINDS[self.kind], **values}
        tls: Optional[ssl.SSLContext] = None
        if "tls.secret" in values:
            tls = context_of(self.authority.ca, self.authority.identity)
        login = Login(f"{name}.{self.namespace.name}.svc.cluster.local", self.password, tls)
        return Release(self.namespace, name, login, values)

    def set_auth(self, passwords: list[str], cluster_secrets: list[str]) -> None:
        self.namespace.apply("Secret", "auth", stringData={
            "password": "\n".join(passwords), "cluster-secret": "\n".join(cluster_secrets)})

    def set_certificate(self, name: str) -> bytes:
        """Issues a certificate and stores it in the TLS Secret. Returns the certificate in DER
        form, as a client would receive it."""
        domain = f"{self.namespace.name}.svc.cluster.local"
        hosts = tuple(pattern % (release, domain) for release in ("eir", "eir-copy")
                      for pattern in ("%s.%s", "*.%s-nodes.%s"))
        paths = (*self.authority.issue(name, hosts=hosts), self.authority.ca)
        texts = [pathlib.Path(path).read_text("ascii") for path in paths]
        self.namespace.apply("Secret", "tls",
                             stringData=dict(zip(("tls.crt", "tls.key", "ca.crt"), texts)))
        return ssl.PEM_cert_to_DER_cert(texts[0])

    def await_writes(self) -> None:
        goal = self.writer.acknowledged + 200
        wait_for(lambda: "" if self.writer.acknowledged >= goal else "the writer is stuck", 60)

    def check(self) -> None:
        self.release.settle()
        self.await_writes()
        require(not self.writer.errors, f"the writer got {dict(self.writer.errors)}")
        lost = lost_keys(self.release.login, range(self.first_key, self.writer.acknowledged))
        require(not lost, f"{len(lost)} acknowledged keys are lost, first {lost[:10]}")

    def upgrade(self, **values: object) -> None:
        if any(self.release.values.get(name) != value for name, value in values.items()):
            self.release.deploy("upgrade", values)
            self.check()

    def refused_upgrade(self, values: dict[str, object]) -> str:
        try:
            self.release.deploy("upgrade", values)
        except Failure as failure:
            return str(failure)
        raise Failure("the upgrade has succeeded")

    def remove(self, release: Release) -> None:
        self.namespace.kubectl("delete", "statefulsets,services,configmaps,jobs,pdb,netpol,pvc",
                               f"--selector=app.kubernetes.io/instance={release.name}")
        release.helm("uninstall", "--ignore-not-found")

    def volumes(self) -> set[str]:
        return {claim["spec"]["volumeName"] for claim in self.namespace.items("pvc").values()}

    def close(self) -> None:
        self.writer.stopping.set()
        self.writer.join()
        self.namespace.delete()


def install(site: Site) -> None:
    """three shards with volumes, TLS and users, under the restricted Pod Security Standard"""
    with site.release.node("eir-0") as client:
        require(client.info("memory")["maxmemory"] == str(64 << 20), "maxmemory is not 25 %")
        client.call("AUTH", "reader", "reading")
        require(client.ask("FLUSHALL").code == "NOPERM", "the user's rules do not apply")
    site.namespace.kubectl("exec", "eir-0", "--", "sh", "-c",
                           "! test -e /var/run/secrets/kubernetes.io")
    site.namespace.kubectl("exec", "eir-0", "--", "/etc/eir/cli", "--cluster", "check",
                           "localhost:6379")


def restart(site: Site) -> None:
    """kubectl rollout restart, which refuses no connection through the Service"""
    caller = Caller(site.release.login)
    caller.start()
    site.release.restart()
    caller.stopping.set()
    caller.join()
    require(caller.connections and not caller.errors, f"connections failed: {dict(caller.errors)}")


def mistyped_option(site: Site) -> None:
    """it is refused; unchecked, it reaches one pod; a rollback needs no running pod"""
    release, kubectl = site.release, site.namespace.kubectl
    before, revision, values = release.pod_ids(), release.revision(), release.values
    site.refused_upgrade({"config.timeot": 5})
    require("timeot" in kubectl("logs", "job/eir-check"), "the hook does not name the option")
    require(release.pod_ids() == before, "a pod was replaced")

    def containers() -> list[Any]:
        return [pod["status"].get("containerStatuses", [{}])[0] for pod in release.pods().values()]

    def is_replica(pod: str) -> bool:
        with release.node(pod) as client:
            return bool(client.info("replication")["role"] == "slave")
    release.deploy("upgrade", {"config.timeot": 5, "checks.config": "false"}, wait=False)
    wait_for(lambda: "" if any(item.get("restartCount") for item in containers()) else "none fails")
    # Choose a replica, because a pod with the last copy of the data waits before it stops.
    replica = next(filter(is_replica, release.wanted_pods()))
    kubectl("delete", "pod", replica)
    wait_for(lambda: "" if sum(not item.get("ready") for item in containers()) == 1
             and replica in release.pods() else replica + " is not back", 90)
    kubectl("delete", "pods", release.selector)
    release.helm("rollback", revision)
    kubectl("delete", "pods", release.selector)
    wait_for(lambda: "a pod has failed" if any(item.get("restartCount") for item in containers())
             else "")
    release.values = values


def pending_pod(site: Site) -> None:
    """an upgrade while eir-0 is pending is refused; unchecked, the last copy waits for it"""
    kubectl = site.namespace.kubectl
    kubectl("cordon", "node")
    try:
        kubectl("delete", "pod", "eir-0")
        change: dict[str, object] = {"tolerations[0].operator": "Exists"}
        site.await_writes()
        site.refused_upgrade(change)
        log = kubectl("logs", "job/eir-check")
        require("has the last copy" in log, log)
        last = log.split(" has the last copy")[0].split()[-1]
        site.release.deploy("upgrade", {**change, "checks.lastCopy": "false"}, wait=False)
        wait_for(lambda: "" if "deletionTimestamp" in site.release.pods()[last]["metadata"]
                 else "the rollout has not reached " + last)
        # The terminating pod is the last one with its shard's data, so it must keep serving. Wait
        # long enough for any other pod to have stopped, and then check that writes still succeed.
        time.sleep(10)
        site.await_writes()
    finally:
        kubectl("uncordon", "node")
    site.release.await_rollout()
    site.release.values["checks.lastCopy"] = "true"


def former_chart(site: Site) -> None:
    """a release of the last chart is upgraded with --reuse-values, and keeps its keys"""
    former = site.new_release("eir-copy", {"shards": 1})
    del former.values["minReadySeconds"]
    with tempfile.TemporaryDirectory() as folder:
        archive = subprocess.check_output(["git", "-C", os.path.join(HERE, "..", ".."), "archive",
                                           RELEASED + ":packaging/helm"])
        subprocess.run(["tar", "-x", "-C", folder], input=archive, check=True)
        former.deploy("install", {}, chart=folder)
    former.settle()
    with Connections(former.login) as client:
        for number in range(1000):
            client.call("SET", f"key:{number}", number)
    former.helm("upgrade", CHART, "--reuse-values", "--set=minReadySeconds=5", "--wait")
    former.await_rollout()
    former.settle()
    require(not lost_keys(former.login, range(1000)), "keys are lost")
    site.remove(former)


def delete_pods(site: Site) -> None:
    """all pods are deleted at once"""
    progress("kubectl delete pods")
    site.namespace.kubectl("delete", "pods", site.release.selector)
    if site.kind == "cache":
        site.release.settle()
        # A cluster deployed as a cache must have lost its keys when all pods were deleted. Checking
        # that also proves that lost_keys, which runs after each step of the scenario, can detect a
        # loss.
        require(lost_keys(site.release.login, range(1)) == [0], "the cache has kept its first key")
        site.first_key = site.writer.acknowledged + 1


def scale(site: Site) -> None:
    """3 to 5 to 2 to 5 shards, without restarting a pod that stays"""
    site.upgrade(shards=3)
    before = site.release.pod_ids()
    site.upgrade(shards=5)
    volumes = site.volumes()
    site.upgrade(shards=2)
    require(site.release.pod_ids() <= before, "scaling has restarted a pod")
    site.upgrade(shards=5)
    require(site.volumes() == volumes, "the old volumes were not used again")


def proxy(site: Site) -> None:
    """an upgrade turns the proxy on; each new connection works while pods are added"""
    site.upgrade(shards=3)
    site.upgrade(**{"proxy.enabled": "true", "pinnedDatabases": "1-15"})
    count = 0

    def push() -> str:
        """Checks a few commands through the proxy. Returns why the Helm release does not have its
        wanted shards and replicas yet."""
        nonlocal count
        count += 1
        try:
            with site.release.login.connect(port=PROXY_PORT) as client:
                replies = client.pipeline([
                    ("GET", "key:0"), ("GET", "key:1"), ("SELECT", 7), ("RPUSH", "waiting", count),
                    ("LMOVE", "waiting", "active", "LEFT", "RIGHT"), ("LLEN", "active")])
        # A broken connection or an error reply must fail the test. wait_for would retry after those
        # exceptions, so turn them into a Failure.
        except (OSError, ReplyError) as error:
            raise Failure(f"a connection has failed: {error!r}") from error
        require(replies == [b"0", b"1", "OK", 1, b"%d" % count, count], f"it got {replies}")
        return site.release.obstacle()
    site.release.deploy("upgrade", {"shards": 4}, wait=False)
    wait_for(push, 180)
    site.upgrade(shards=3)
    push()


def rollback(site: Site) -> None:
    """helm rollback across a scale-out"""
    site.upgrade(shards=3)
    revision = site.release.revision()
    site.upgrade(shards=4)
    site.release.helm("rollback", revision, "--wait")
    site.release.values["shards"] = 3


def no_fit(site: Site) -> None:
    """a scale-in that does not fit fails the release, and removes no pod"""
    site.upgrade(shards=3)
    ballast, value = [f"ballast:{number}" for number in range(1200)], b"x" * 60000
    with Connections(site.release.login) as client:
        for key in ballast:
            client.call("SET", key, value)
    before, revision = site.release.pod_ids(), site.release.revision()
    site.refused_upgrade({"shards": 1})
    log = site.namespace.kubectl("logs", "job/eir-scale")
    progress("the hook said: " + " | ".join(log.splitlines()[-4:]))
    require("no pod is removed" in log, log)
    site.check()
    require(site.release.pod_ids() == before, "a pod was replaced")
    with Connections(site.release.login) as client:
        require(all(client.call("GETDEL", key) == value for key in ballast), "ballast is lost")
    site.release.helm("rollback", revision, "--wait")


def failed_upgrade(site: Site) -> None:
    """Kubernetes refuses a scale-in after the hook has emptied the pods; a rollback refills them"""
    site.upgrade(shards=3)
    revision = site.release.revision()
    reason = site.refused_upgrade({"shards": 2, "podLabels.team": "no label"})
    require("Invalid value" in reason, reason)
    site.release.helm("rollback", revision, "--wait")


def fixed_values(site: Site) -> None:
    """another kind, size of volumes or name is refused before anything changes"""
    revision = site.release.revision()
    for change in ("persistence.enabled=false", "persistence.size=9Gi", "fullnameOverride=other"):
        error = site.refused_upgrade(dict([change.split("=")]))
        require("cannot be changed" in error, error)
    require(site.release.revision() == revision, "there is a new revision")


def take_backup(site: Site) -> range:
    """Has the CronJob take a backup. Returns the numbers of the keys that the backup must
    contain."""
    site.namespace.apply("PersistentVolumeClaim", "backups", spec={
        "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}})
    saved = range(site.writer.acknowledged)
    site.release.deploy("upgrade", {"backup.claim": "backups", "backup.schedule": "* * * * *"})
    wait_for(lambda: "" if "lastSuccessfulTime" in site.namespace.items("cronjobs")["eir-backup"]
             .get("status", {}) else "the CronJob has not succeeded yet", 150)
    site.release.deploy("upgrade", {"backup.schedule": ""})
    return saved


def backup(site: Site) -> None:
    """the CronJob takes a backup, and a new release with two shards restores it"""
    saved = take_backup(site)
    copy = site.new_release("eir-copy", {"shards": 2, "backup.claim": "backups"})
    copy.deploy("install", {"restore.from": "eir"})
    copy.settle()
    lost = lost_keys(copy.login, saved)
    require(not lost, f"the restored cluster lacks {len(lost)} of {len(saved)} keys")
    site.remove(copy)


def sync(site: Site) -> None:
    """an installation in Argo CD's order restores a backup, and a second sync changes nothing"""
    saved = take_backup(site)
    copy = site.new_release("eir-copy", {"shards": 1, "backup.claim": "backups",
                                         "restore.from": "eir", "serviceAccount.create": "true"})
    copy.sync()
    copy.settle()
    require(not lost_keys(copy.login, saved), "the restored cluster lacks keys")
    before = copy.pod_ids()
    with Connections(copy.login) as client:
        client.call("DEL", "key:0")
    copy.sync()
    require(lost_keys(copy.login, saved) == [0], "the second sync has changed the keys")
    require(copy.pod_ids() == before, "the second sync has replaced a pod")
    site.remove(copy)


def rotate_password(site: Site) -> None:
    """both passwords, a restart, the client changes, the new one alone, a restart"""
    old, site.password = site.password, secrets.token_hex(16)
    site.set_auth([old, site.password], [site.cluster_secret])
    site.release.restart()
    site.release.login.password = site.password
    site.set_auth([site.password], [site.cluster_secret])
    site.release.restart()
    site.release.settle()
    for pod in site.release.wanted_pods():
        with site.release.node(pod) as client:
            require(isinstance(client.ask("AUTH", old), ReplyError), pod + " has the old password")


def rotate_secret(site: Site) -> None:
    """the cluster secret changes in three steps; then a new pod, which has only the new one"""
    old, site.cluster_secret = site.cluster_secret, secrets.token_hex(32)
    for lines in ([old, site.cluster_secret], [site.cluster_secret, old], [site.cluster_secret]):
        site.set_auth([site.password], lines)
        digest = hashlib.sha256("\n".join(lines).encode()).hexdigest()
        for pod in site.release.wanted_pods():
            wait_for(lambda: "" if digest in site.namespace.kubectl(
                "exec", pod, "--", "sha256sum", "/secrets/auth/cluster-secret"
            ) else pod + " has the former file")
        # Sleep for a fixed time: nodes reread the cluster secret's file every two seconds, and do
        # not report when they have done so.
        time.sleep(3)
        site.check()
    site.namespace.kubectl("delete", "pod", "eir-1")


def rotate_certificate(site: Site) -> None:
    """a new certificate in the Secret is served without a restart"""
    before, certificate = site.release.pod_ids(), site.set_certificate(secrets.token_hex(4))

    def obstacle() -> str:
        for pod in site.release.wanted_pods():
            with site.release.node(pod) as client:
                if client.socket.getpeercert(binary_form=True) != certificate:
                    return pod + " serves the former certificate"
        return ""
    wait_for(obstacle)
    require(site.release.pod_ids() == before, "a pod was replaced")


def reinstall(site: Site) -> None:
    """helm uninstall, and helm install on the volumes that are left"""
    site.release.helm("uninstall", "--wait")
    wait_for(lambda: "pods are left" if site.release.pods() else "")
    site.release.deploy("install", {})


def single_pod(site: Site) -> None:
    """one pod without a password is installed and upgraded"""
    single = site.new_release("eir-copy", {"replicas": 0, "auth.enabled": "false",
                                           "auth.secret": ""})
    single.login.password = None
    single.deploy("install", {})
    with Connections(single.login) as client:
        client.call("SET", "key:0", 0)
    single.deploy("upgrade", {"config.timeout": 100})
    single.await_rollout()
    wait_for(lambda: "the key is lost" if lost_keys(single.login, range(1)) else "", 30)
    site.remove(single)


def generated_password(site: Site) -> None:
    """a generated password outlasts an upgrade, a rollback and a new installation"""
    def password() -> str:
        data = site.namespace.items("secrets")["eir-copy-generated-auth"]["data"]
        return base64.b64decode(data["password"]).decode()

    require("from the Secret auth" in site.refused_upgrade({"auth.secret": ""}), "no reason")
    single = site.new_release("eir-copy", {"replicas": 0, "auth.secret": ""})
    single.deploy("install", {})
    single.login.password = password()
    with Connections(single.login) as client:
        client.call("SET", "key:0", 0)
    single.deploy("upgrade", {"config.timeout": 100})
    single.helm("rollback", "--wait")
    single.helm("uninstall", "--wait")
    wait_for(lambda: "pods are left" if single.pods() else "")
    single.deploy("install", {})
    require(password() == single.login.password, "the password has changed")
    wait_for(lambda: "the key is lost" if lost_keys(single.login, range(1)) else "", 30)
    site.remove(single)


def pace(site: Site) -> None:
    """a rollout leaves minReadySeconds between the starts of two pods"""
    before = site.release.values["minReadySeconds"]
    site.upgrade(minReadySeconds=20)
    show = ("--", "cat", "/etc/eir/stop")
    for pod in site.release.pods():
        wait_for(lambda: "" if "SECONDS=20" in site.namespace.kubectl("exec", pod, *show)
                 else f"{pod} has the former script")
    site.release.restart()
    first, second = (int(site.release.node(pod).info("server")["uptime_in_seconds"])
                     for pod in ("eir-1", "eir-0"))
    require(first - second >= 20, f"the pods started {first - second} s apart")
    site.upgrade(minReadySeconds=before)


def replace_volume(site: Site) -> None:
    """a pod whose claim is deleted takes its place again, with a new volume"""
    before = site.volumes()
    site.namespace.kubectl("delete", "pvc", "data-eir-3", "--wait=false")
    site.namespace.kubectl("delete", "pod", "eir-3")
    site.release.settle()
    require(len(site.volumes() - before) == 1, "the pod has its former volume")


def witness(site: Site) -> None:
    """a second replica takes the place of the witness, and gives it back"""
    site.upgrade(replicas=2)
    site.upgrade(replicas=1)


Step = Callable[[Site], None]
PLAN: dict[str, list[Step]] = {
    "store": [install, restart, delete_pods, scale, rollback, no_fit, failed_upgrade,
              fixed_values, mistyped_option, former_chart, backup, sync, rotate_password,
              rotate_secret, rotate_certificate, proxy, pace, replace_volume, reinstall],
    "cache": [restart, pending_pod, scale, delete_pods],
    "standalone": [restart, delete_pods, witness, single_pod, generated_password],
}
STEPS = {f"{kind}/{step.__name__.replace('_', '-')}": (kind, step)
         for kind, steps in PLAN.items() for step in steps}


def run(names: list[str], folder: str) -> bool:
    site: Optional[Site] = None
    for index, name in enumerate(names):
        kind, step = STEPS[name]
        print(f"[{index + 1}/{len(names)}] {name}: {step.__doc__}", file=sys.stderr, flush=True)
        if site is not None and site.kind != kind:
            site.close()
            site = None
        started = time.monotonic()
        try:
            site = site or Site(kind, folder)
            site.writer.longest_pause = 0
            step(site)
            site.check()
        except (Failure, OSError, ReplyError) as failure:
            print(f"FAILED {name} after {time.monotonic() - started:.0f} s: {failure!r}")
            return False
        print(f"ok {name}: {time.monotonic() - started:.0f} s, "
              f"{site.writer.acknowledged - site.first_key} keys checked, "
              f"writes paused for at most {site.writer.longest_pause:.1f} s", flush=True)
    if site is not None:
        site.close()
    return True


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter,
        epilog="steps:\n" + "\n".join(f"  {name:25} {step.__doc__}"
                                      for name, (_, step) in STEPS.items()))
    parser.add_argument("steps", nargs="*", metavar="STEP",
                        help="a step, or store, cache or standalone for all of theirs")
    parser.add_argument("--inside", action="store_true", help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    names = []
    for word in arguments.steps or PLAN:
        found = [name for name, (kind, _) in STEPS.items() if word in (name, kind)]
        if not found:
            parser.error("there is no step " + word)
        names += found
    # This script deletes namespaces, so it reruns itself through `node run`, and never uses the
    # caller's own kubeconfig.
    if not arguments.inside:
        node = os.path.join(HERE, "node")
        os.execv(node, [node, "run", sys.executable, __file__, "--inside", *arguments.steps])
    with tempfile.TemporaryDirectory() as folder:
        return 0 if run(names, folder) else 1


if __name__ == "__main__":
    sys.exit(main())
