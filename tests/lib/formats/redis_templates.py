"""The hash templates of Redis 8.10, encoded by hand from the description of the format. No real
Redis 8.10 has written or read these bytes."""
from typing import Union

from formats.rdb_files import crc64, text

MAGIC = b"REDIS0015"


def listpack(*items: Union[bytes, int]) -> bytes:
    """Returns a listpack as an RDB string. Integers must be below 128, and texts below 64 bytes."""
    body = b""
    for item in items:
        element = bytes([item]) if isinstance(item, int) else bytes([0x80 | len(item)]) + item
        body += element + bytes([len(element)])
    return text((len(body) + 7).to_bytes(4, "little") + len(items).to_bytes(2, "little") + body
                + b"\xff")


def template(number: int, *names: bytes) -> bytes:
    return b"\xf2" + bytes([number, len(names)]) + b"".join(map(text, names))


def packed_hash(key: bytes, number: int, *values: Union[bytes, int]) -> bytes:
    return b"\x1e" + text(key) + listpack(number, *values)


def array_hash(key: bytes, number: int, *values: bytes) -> bytes:
    return b"\x20" + text(key) + bytes([number]) + b"".join(map(text, values))


def payload(value: bytes, version: int = 15, has_checksum: bool = True) -> bytes:
    content = value + version.to_bytes(2, "little")
    return content + (crc64(content) if has_checksum else 0).to_bytes(8, "little")


def inline_hash(fields: dict[bytes, bytes], has_checksum: bool = True) -> bytes:
    """Returns the DUMP payload of a hash with a template, in the forms that Redis would choose."""
    names = sorted(fields, key=lambda name: (len(name), name))
    values = [fields[name] for name in names]
    if max(map(len, names)) < 64:
        head = b"\x00" + listpack(*names)
    else:
        head = bytes([1, len(names)]) + b"".join(map(text, names))
    if max(map(len, values)) < 64:
        return payload(b"\x1d" + head + listpack(0, *values), has_checksum=has_checksum)
    return payload(b"\x1f" + head + b"".join(map(text, values)), has_checksum=has_checksum)
