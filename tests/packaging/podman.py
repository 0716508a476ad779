"""Publishes a release to a registry on loopback, and follows the manual from there, with Podman,
Helm and Testcontainers. `tools/builds podman` installs those, and runs this file.

EIR_RELEASE names the files of a real release (tests/packaging/release.sh). Without it, both images
are slim ones, of this build's programs and this machine's libraries. Those of the other
architecture only claim to be, and are never run."""
import json
import os
import pathlib
import platform
import re
import shutil
import subprocess
import tarfile
import tempfile
import unittest

import eirtest
from clients import node_libraries
from hosts import engine, helm_chart

ROOT = pathlib.Path(eirtest.ROOT)
VERSION = re.findall(r"\n  version: '(.*)',", (ROOT / "meson.build").read_text("utf-8"))[0]
PLACEHOLDER = "ghcr.io/OWNER/eir"
REPOSITORY = engine.REGISTRY + "/owner/eir"
ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}
LIBRARIES = ("testcontainers", "@testcontainers/valkey", "ioredis")
# Goes on where the manual's example ends.
USE_CLUSTER = """
import Redis from "ioredis";
const client = new Redis.Cluster([{ host: eir.getHost(), port: eir.getMappedPort(7000) }]);
console.log("counted", String(await Promise.all(["a", "b", "c"].map((key) => client.incr(key)))));
client.disconnect();
await eir.stop();
"""
USE_MODULE = """
import { ValkeyContainer } from "@testcontainers/valkey";
import Redis from "ioredis";
for (const cluster of ["no", "yes"]) {
  const eir = await new ValkeyContainer("%s").withPassword("secret").withExposedPorts(%s)
    .withEnvironment({ EIR_CLUSTER: cluster, EIR_CLUSTER_PROXY: "6379" }).start();
  const client = new Redis(eir.getConnectionUrl());
  console.log(cluster, await client.mset("a", 1, "b", 2), await client.acl("WHOAMI"));
  client.disconnect();
  await eir.stop();
}
"""


def run(*command, **options):
    done = subprocess.run(command, capture_output=True, text=True, timeout=240, check=False,
                          **options)
    assert done.returncode == 0, (command, done.stdout, done.stderr)
    return done.stdout


def block(page, word):
    """Returns the first block of code of a page that has this word, with the placeholders set."""
    blocks = re.findall(r"(?ms)^```\w+\n(.*?)^```$", (ROOT / page).read_text("utf-8"))
    text = next(text for text in blocks if word in text)
    return text.replace(PLACEHOLDER, REPOSITORY).replace("VERSION", VERSION)


def make_image(folder, machine, archive, is_runnable):
    programs = folder / ("eir-%s-linux-%s.tar.gz" % (VERSION, machine))
    with tarfile.open(programs, "w") as file:
        file.add(ROOT / "LICENSE", "eir/LICENSE")
        for program in (eirtest.eir_server(), eirtest.eir_cli()) if is_runnable else ():
            file.add(os.path.realpath(program), "eir/bin/" + os.path.basename(program))
    run(ROOT / "tools/slim-image", programs, archive)


def add_libraries(folder, archive, kind):
    """Puts what the programs are linked with into the image, and a label with its kind."""
    context = folder / "context"
    linked = run("ldd", eirtest.eir_server(), eirtest.eir_cli())
    for name, path in re.findall(r"(?:(\S+) => )?(/\S+) \(", linked):
        # The image has no ld.so.conf, which this machine may need to find the libraries of its GCC.
        copy = context / "files" / ("usr/lib/" + name if name else path[1:])
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(path, copy)
    base = run("podman", "pull", "--quiet", "oci-archive:%s" % archive).strip()
    # Podman 4.3 makes Testcontainers wait for every port that the image exposes.
    ports = re.findall(r"(?m)^EXPOSE .*", (ROOT / "packaging/container/Containerfile").read_text())
    (context / "Containerfile").write_text("\n".join(
        ["FROM " + base, "COPY files /", "LABEL kind=" + kind, *(ports * (kind == "image"))]))
    run("podman", "build", "--pull=never", "--layers=false", "--tag", "oci-archive:%s" % archive,
        context)


def make_chart(folder, files):
    """Runs tools/release in a checkout that has only what the chart needs."""
    checkout = folder / "checkout"
    shutil.copytree(helm_chart.CHART, checkout / "packaging/helm")
    (checkout / "tools").mkdir()
    for name in "tools/release", "tools/prepare", "meson.build", "CHANGELOG.md", "LICENSE":
        shutil.copy(ROOT / name, checkout / name)
    for words in ["init"], ["add", "."], ["commit", "-m", "Release"]:
        run("git", "-c", "user.name=Test", "-c", "user.email=t@localhost", *words, cwd=checkout)
    run(checkout / "tools/release", "--into", files, VERSION, "chart")


def write_sums(files):
    names = [path.name for path in files.glob("eir*")]
    (files / "SHA256SUMS").write_text(run("sha256sum", *names, cwd=files))


def make_release(folder):
    files = folder / "files"
    if "EIR_RELEASE" in os.environ:
        shutil.copytree(os.environ["EIR_RELEASE"], files)
    else:
        make_chart(folder, files)
    for machine in ARCHITECTURES:
        for kind in "image", "slim-image":
            archive = files / ("eir-%s-%s-%s.oci.tar" % (VERSION, kind, machine))
            if not archive.exists():
                make_image(folder, machine, archive, machine == platform.machine())
                if machine == platform.machine():
                    add_libraries(folder, archive, kind)
    run("podman", "rmi", "--all")
    write_sums(files)
    return files


def publish(repository, *folders, **variables):
    return subprocess.run([ROOT / "tools/publish", repository, *folders], text=True, check=False,
                          env={**os.environ, **engine.LOGIN, **variables},
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


def digest(reference):
    return run("skopeo", "inspect", "--no-tags", "--format", "{{.Digest}}", "docker://" + reference)


class Published(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        # Fetch the libraries while there is a network. Their optional native parts are not built.
        os.environ["npm_config_ignore_scripts"] = "true"
        modules = node_libraries.modules(LIBRARIES)
        assert modules, "Testcontainers cannot be installed"
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        (cls.folder / "node_modules").symlink_to(modules + "/node_modules")
        (cls.folder / "bin").mkdir()
        (cls.folder / "bin/docker").symlink_to(shutil.which("podman"))
        os.environ["PATH"] = "%s/bin:%s" % (cls.folder, os.environ["PATH"])
        engine.isolate(cls.folder)
        engine.start_registry(cls, cls.folder)
        engine.start_podman(cls, cls.folder)
        cls.files = make_release(cls.folder)
        for machine in ARCHITECTURES:  # as the workflow has them
            write_sums(shutil.copytree(cls.files, cls.folder / "built" / machine,
                                       ignore=shutil.ignore_patterns("*-%s.*" % machine)))
        done = publish(engine.REGISTRY + "/Owner/Eir", *cls.folder.glob("built/*"))
        assert done.returncode == 0, done.stdout
        engine.log_in(cls.folder)
        # Docker's API takes a login only from the caller, and this registry is not public.
        run("podman", "pull", "%s:%s" % (REPOSITORY, VERSION))

    def tearDown(self):
        run("podman", "rm", "--all", "--force", "--volumes", "--time=0")

    def shell(self, text):
        return run("bash", "-eo", "pipefail", "-c", text, cwd=self.folder)

    def node(self, text):
        (self.folder / "example.mjs").write_text(text)
        return run("node", "example.mjs", cwd=self.folder)

    def test_each_name_has_both_architectures(self):
        for kind, *tags in ("image", VERSION, "latest"), ("slim-image", VERSION + "-slim", "slim"):
            for machine, architecture in ARCHITECTURES.items():
                archive = self.files / ("eir-%s-%s-%s.oci.tar" % (VERSION, kind, machine))
                config = json.loads(run("skopeo", "inspect", "--raw", "oci-archive:%s" % archive))
                for tag in tags:
                    pulled = run("podman", "pull", "--quiet", "--arch", architecture,
                                 "%s:%s" % (REPOSITORY, tag))
                    self.assertEqual("sha256:" + pulled.strip(), config["config"]["digest"])
            for tag in tags:
                run("podman", "pull", "%s:%s" % (REPOSITORY, tag))

    def test_the_manual_starts_a_server_with_a_password(self):
        for page in "README.md", "docs/install.md":
            self.shell(block(page, "docker run").partition("\nhelm ")[0])
            client = eirtest.wait_until(lambda: eirtest.Client(6379, password="change-me"))
            with client, eirtest.Client(6379) as stranger:
                self.assertEqual(client.call("SET", "a", 1), "OK")
                self.assertEqual(stranger.ask("GET", "a").code, "NOAUTH")
            self.tearDown()

    def test_the_cluster_and_its_health_check_take_a_password_from_a_secret(self):
        run("podman", "secret", "create", "password", "-", input='hunter2 "$\n')
        check = ["eir-cli", "--cluster", "local", "status", "--check"]
        for tag in VERSION, VERSION + "-slim":
            run("podman", "run", "-d", "--name=eir", "--secret=password", "-p=127.0.0.1:7000:7000",
                "-e", "EIR_PASSWORD_FILE=/run/secrets/password", "--health-cmd", json.dumps(check),
                "--health-interval=disable", "%s:%s" % (REPOSITORY, tag), "cluster")
            eirtest.wait_until(lambda: "Ready to accept" in run("podman", "logs", "eir"), 60)
            run("podman", "healthcheck", "run", "eir")
            with eirtest.Client(7000) as client:
                self.assertEqual(client.ask("PING").code, "NOAUTH")
                client.call("AUTH", 'hunter2 "$')
            self.assertNotIn("hunter2", run("podman", "logs", "eir"))
            self.tearDown()

    def test_the_manual_publishes_a_cluster_on_random_ports(self):
        self.shell(block("docs/test-your-application.md", "docker port"))
        status = run("podman", "exec", "eir", "eir-cli", "--cluster", "local", "wait", "--json")
        port = next(node["client_port"] for node in json.loads(status)["nodes"]
                    if node["is_primary"])
        self.assertIn(":%d\n" % port, run("podman", "port", "eir"))
        with eirtest.Client(port) as client:
            self.assertIn("127.0.0.1:%d@" % port, client.text("CLUSTER", "NODES"))

    def test_the_manuals_example_of_testcontainers(self):
        example = block("docs/test-your-application.md", "GenericContainer")
        self.assertIn("counted 1,1,1\n", self.node(example + USE_CLUSTER))

    def test_the_module_for_valkey_with_the_ports_of_that_example(self):
        example = block("docs/test-your-application.md", "GenericContainer")
        ports = re.findall(r"ports = \[(.*)\]", example)[0]
        self.assertEqual(self.node(USE_MODULE % ("%s:%s" % (REPOSITORY, VERSION), ports)),
                         "no OK default\nyes OK default\n")

    def test_the_manual_copies_the_programs_into_another_image(self):
        context = self.folder / "own"
        context.mkdir()
        (context / "Containerfile").write_text(
            "FROM scratch\n" + block("docs/test-your-application.md", "COPY --from"))
        run("podman", "build", "--output", "type=local,dest=%s/files" % context, context)
        self.assertEqual(run(context / "files/usr/local/bin/eir-cli", "--version"),
                         "eir-cli %s\n" % VERSION)

    def test_helm_pulls_the_chart_whose_default_is_the_published_image(self):
        (chart, version), = {
            re.findall(r"(oci://\S+) (?:--version |version=)(\S+)", block(page, "helm install"))[0]
            for page in ("README.md", "docs/install.md", "docs/kubernetes.md")}
        words = ["--version", version]
        self.assertIn("Secret/eir-generated-auth", helm_chart.objects_of(
            helm_chart.helm_in_cluster({"image": {}, "auth": {}}, words=words, chart=chart)))
        digest = "sha256:" + "0" * 64
        for image, shared, wanted in (
                ({}, {}, "%s:%s" % (REPOSITORY, VERSION)),
                ({"digest": digest}, {}, "%s@%s" % (REPOSITORY, digest)),
                ({"tag": "1"}, {"imageRegistry": "a.io"}, "a.io/owner/eir:1"),
                ({"repository": "a.io/eir"}, {}, "a.io/eir:" + VERSION),
                ({"repository": "eir", "tag": "1"}, {}, "eir:1")):
            done = helm_chart.helm(["template", "eir", *words], {"image": image, "global": shared},
                                   chart)
            pods = helm_chart.pods_of(helm_chart.objects_of(done))
            self.assertEqual({pod["spec"]["containers"][0]["image"] for pod in pods.values()},
                             {wanted})

    def test_publishing_can_be_repeated_and_leaves_latest_to_a_later_release(self):
        other = engine.REGISTRY + "/other"
        for tag in "10.0.0", "latest":
            run("skopeo", "copy", "--all", "docker://%s:slim" % REPOSITORY,
                "docker://%s:%s" % (other, tag))
        for _ in range(2):
            done = publish(other, self.files)
            self.assertEqual(done.returncode, 0, done.stdout)
        self.assertEqual(digest("%s:%s" % (other, VERSION)), digest(REPOSITORY + ":latest"))
        self.assertEqual(digest(other + ":latest"), digest(other + ":10.0.0"))

    def test_nothing_of_a_faulty_release_is_published(self):
        def expect_refusal(said, status=1, repository=engine.REGISTRY + "/faulty", **variables):
            done = publish(repository, files, **variables)
            self.assertEqual(done.returncode, status, done.stdout)
            self.assertIn(said, done.stdout)

        files = shutil.copytree(self.files, self.folder / "faulty")
        expect_refusal("must be HOST/PATH", 2, "owner/eir")
        expect_refusal("set REGISTRY_USER", REGISTRY_PASSWORD="")
        expect_refusal("skopeo copy has failed", REGISTRY_PASSWORD="wrong")
        arm, other = (files / ("eir-%s-slim-image-%s.oci.tar" % (VERSION, machine))
                      for machine in ("aarch64", "x86_64"))
        shutil.copy(other, arm)
        expect_refusal("does not agree with SHA256SUMS")
        write_sums(files)
        expect_refusal("has no image for arm64")
        arm.unlink()
        expect_refusal(arm.name + " is missing")
        self.assertEqual(list(self.folder.glob("registry/**/faulty")), [])


if __name__ == "__main__":
    engine.restart_apart()
    eirtest.main()
