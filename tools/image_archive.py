"""Writes an image of one layer as an archive that both `docker load` and the OCI tools read.

As a program, it does so for the image in an OCI layout: image_archive.py DIRECTORY NAME > ARCHIVE
That image gets the Containerfile's health check back, which buildah drops from the OCI format."""
import hashlib
import io
import json
import os
import pathlib
import sys
import tarfile
import time
from typing import Any

MEDIA = "application/vnd.oci.image."
SECOND = 10**9
TIME = int(os.environ.get("SOURCE_DATE_EPOCH") or time.time())


class Archive:
    """A tar archive in memory, in which everything belongs to root."""

    def __init__(self) -> None:
        self.content = io.BytesIO()
        self.tar = tarfile.open(fileobj=self.content, mode="w", format=tarfile.GNU_FORMAT)
        self.directories = {""}

    def add(self, name: str, mode: int, data: bytes = b"", kind: bytes = tarfile.REGTYPE,
            target: str = "") -> None:
        parent = os.path.dirname(name)
        if parent not in self.directories:
            self.directories.add(parent)
            self.add(parent, 0o755, kind=tarfile.DIRTYPE)
        entry = tarfile.TarInfo(name)
        entry.mode, entry.size, entry.mtime = mode, len(data), TIME
        entry.type, entry.linkname = kind, target
        self.tar.addfile(entry, io.BytesIO(data))

    def close(self) -> bytes:
        self.tar.close()
        return self.content.getvalue()


def digest(data: bytes) -> str:
    return "sha256:" + hashlib.sha256(data).hexdigest()


def path_of(entry: dict[str, Any]) -> str:
    return "blobs/" + str(entry["digest"]).replace(":", "/")


def add_blob(image: Archive, kind: str, data: bytes) -> dict[str, Any]:
    entry = {"mediaType": MEDIA + kind, "digest": digest(data), "size": len(data)}
    image.add(path_of(entry), 0o644, data)
    return entry


def health_check(*command: str) -> dict[str, Any]:
    """OCI does not define this field, but Docker reads it. The times are the Containerfile's."""
    return {"Test": ["CMD", *command], "Interval": 5 * SECOND, "Timeout": 20 * SECOND,
            "StartPeriod": 600 * SECOND}


def pack(config: dict[str, Any], compressed_layer: bytes, name: str) -> bytes:
    image = Archive()
    config_entry = add_blob(image, "config.v1+json", json.dumps(config).encode())
    layer_entry = add_blob(image, "layer.v1.tar+gzip", compressed_layer)
    manifest = add_blob(image, "manifest.v1+json", json.dumps({
        "schemaVersion": 2, "mediaType": MEDIA + "manifest.v1+json",
        "config": config_entry, "layers": [layer_entry]}).encode())
    manifest["annotations"] = {"org.opencontainers.image.ref.name": name}
    index = {"schemaVersion": 2, "manifests": [manifest]}
    image.add("index.json", 0o644, json.dumps(index).encode())
    image.add("oci-layout", 0o644, b'{"imageLayoutVersion": "1.0.0"}')
    # Older releases of Docker load only what this file lists.
    listed = {"Config": path_of(config_entry), "RepoTags": [name], "Layers": [path_of(layer_entry)]}
    image.add("manifest.json", 0o644, json.dumps([listed]).encode())
    return image.close()


def main() -> None:
    layout, name = pathlib.Path(sys.argv[1]), sys.argv[2]
    index = json.loads((layout / "index.json").read_bytes())
    manifest = json.loads((layout / path_of(index["manifests"][0])).read_bytes())
    config = json.loads((layout / path_of(manifest["config"])).read_bytes())
    config["config"]["Healthcheck"] = health_check("docker-healthcheck.sh")
    layer, = manifest["layers"]
    sys.stdout.buffer.write(pack(config, (layout / path_of(layer)).read_bytes(), name))


if __name__ == "__main__":
    main()
