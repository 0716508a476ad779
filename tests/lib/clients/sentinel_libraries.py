"""Predis and go-redis as Sentinel clients, each in a process of its own.

A driver in sentinel_clients/ is called with the Sentinel ports. For each line of input it reads the
key `present` and increments `count`: after "new" with a new client, else with one that lasts. It
answers "ok", "missing" if the library says that there is no such key, or "failed: " and the error.

EIR_SENTINEL_CLIENTS is the directory that find_sentinel_clients of tools/prepare prints."""
import os
import shutil
import subprocess

DRIVERS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "sentinel_clients")
UNPACKED = os.environ.get("EIR_SENTINEL_CLIENTS", "")


def predis() -> list[str]:
    return [UNPACKED + "/predis/bin/php8.4", "-n", DRIVERS + "/with_predis.php",
            UNPACKED + "/predis/root/usr/share/php/Predis/autoload.php"]


def go_redis(folder: str, source: str = DRIVERS + "/with_go_redis.go") -> list[str]:
    """Compiles the go-redis test program in `folder`, from Debian's sources alone. The program
    needs a go.mod: without it, Go cannot find an import path with a version suffix in those
    sources."""
    root, package = UNPACKED + "/go-redis/root/usr", folder + "/src/driver"
    os.makedirs(package)
    shutil.copy(source, package)
    with open(package + "/go.mod", "w", encoding="ascii") as file:
        file.write("module driver\n")
    subprocess.run([root + "/lib/go/bin/go", "build", "-gcflags=all=-N -l", "-o", "driver"],
                   cwd=package, check=True,
                   env={"GO111MODULE": "off", "GOPATH": "%s:%s/share/gocode" % (folder, root),
                        "GOROOT": root + "/lib/go", "GOCACHE": UNPACKED + "/go-redis/compiled",
                        "GOTOOLCHAIN": "local", "CGO_ENABLED": "0"})
    return [package + "/driver"]


class Library:
    def __init__(self, command: list[str], ports: list[int]) -> None:
        self.process = subprocess.Popen([*command, *map(str, ports)], stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE, text=True)

    def use(self, client: str) -> str:
        assert self.process.stdin and self.process.stdout
        print(client, file=self.process.stdin, flush=True)
        return self.process.stdout.readline().strip()

    def cleanup(self) -> None:
        self.process.kill()
        self.process.communicate()
