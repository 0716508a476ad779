"""Taking backups with eir-cli, and reading their manifests and streams without Eir's code."""
import io
import json
import os
import pathlib
import re
import tarfile
from typing import Any

import cli
import eirtest
from formats.rdb_files import crc64

MANIFEST = "backup.manifest"


def command(node: eirtest.Server, target: str, *words: object) -> list[str]:
    return [eirtest.eir_cli(), "--cluster", "backup", node.address, target, *map(str, words)]


def attempt(node: eirtest.Server, target: str, *words: object, **options: Any) -> cli.Done:
    return cli.run(*command(node, target, *words), seconds=120 * eirtest.PATIENCE, **options)


def take(node: eirtest.Server, target: str, *words: object) -> dict[str, Any]:
    """Takes a backup, checks that it succeeds, and returns its JSON report."""
    done = attempt(node, target, "--json", *words)
    assert done.status == 0, done.out + done.err
    report: dict[str, Any] = json.loads(done.out)
    return report


def read_directory(path: str) -> dict[str, bytes]:
    """Returns the contents of all files below `path`, by their relative paths."""
    found = {}
    for folder, _, names in os.walk(path):
        for name in names:
            with open(os.path.join(folder, name), "rb") as file:
                found[os.path.relpath(file.name, path)] = file.read()
    return found


def lines(manifest: bytes, kind: str) -> list[list[str]]:
    """For each line of the manifest whose first word is `kind`, returns the remaining words."""
    rows = [line.split(" ") for line in manifest.decode().splitlines()]
    return [row[1:] for row in rows if row[0] == kind]


def read_stream(stream: bytes) -> dict[str, bytes]:
    """Unpacks a backup's tar stream into the files that the backup would have as a directory."""
    with tarfile.open(fileobj=io.BytesIO(stream), mode="r|") as archive:
        members = [(member.name, file.read()) for member in archive
                   if (file := archive.extractfile(member))]
    assert (members[0][0], members[-1][0]) == ("backup.header", MANIFEST), members[-1][0]
    found = {MANIFEST: members[-1][1]}
    for index, (_, name, _, _) in enumerate(lines(members[0][1], "part")):
        found[name] = b"".join(content for member, content in sorted(members)
                               if member.startswith("part-%04d." % index))
    return found


def crc32c(content: bytes) -> int:
    crc = 0xffffffff
    for byte in content:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82f63b78 if crc & 1 else 0)
    return crc ^ 0xffffffff


def check(files: dict[str, bytes]) -> None:
    """Checks that the backup's manifest lists exactly its other files, with the right sizes and
    checksums."""
    listed = {name: (int(size), int(checksum, 16))
              for _, name, size, checksum in lines(files[MANIFEST], "part")}
    found = {name: (len(content), crc32c(content))
             for name, content in files.items() if name != MANIFEST}
    assert listed == found, (listed, found)


def load(case: eirtest.TestCase, files: dict[str, bytes],
         program: str | None = None) -> dict[bytes, bytes]:
    """Starts a server on each snapshot in `files`, and returns the string keys and values of
    database 0 of all these servers."""
    found: dict[bytes, bytes] = {}
    for name in files:
        if not name.endswith(".rdb"):
            continue
        server = case.new_server(program=program)
        with open(os.path.join(server.folder, "dump.rdb"), "wb") as file:
            file.write(files[name])
        with server.start().client() as client:
            keys = client.call("KEYS", "*")
            assert not found.keys() & keys, "a key is in two snapshots"
            found.update(zip(keys, client.pipeline([("GET", key) for key in keys])))
        server.kill()
    return found


def edit_manifest(path: str, pattern: bytes, replacement: bytes) -> None:
    manifest = pathlib.Path(path, MANIFEST)
    text = re.sub(pattern, replacement, manifest.read_bytes())
    text = text[:text.rindex(b"end ")]
    manifest.write_bytes(text + b"end %016x\n" % crc64(text))


def fill(cluster: eirtest.Cluster, count: int = 60) -> dict[bytes, bytes]:
    values = {b"key:%d" % number: b"value %d" % number for number in range(count)}
    with cluster.client() as client:
        for key, value in values.items():
            client.call("SET", key, value)
    return values
