"""RDB files that are made without Eir's code, also those that no server would write."""


def crc64(content: bytes) -> int:
    crc = 0
    for byte in content:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x95ac9329ac4bc9b5 if crc & 1 else 0)
    return crc


def text(word: bytes) -> bytes:
    size = len(word)
    return (bytes([size]) if size < 64 else b"\x80" + size.to_bytes(4, "big")) + word


def string(key: bytes, value: bytes = b"value") -> bytes:
    return b"\x00" + text(key) + text(value)


def members(key: bytes, *words: bytes) -> bytes:
    """Returns the RDB encoding of a key whose value is the set of `words`. There must be fewer than
    64 of them."""
    return b"\x02" + text(key) + bytes([len(words)]) + b"".join(map(text, words))


def select(database: int) -> bytes:
    return b"\xfe" + bytes([database])


def expiry(time_ms: int) -> bytes:
    return b"\xfc" + time_ms.to_bytes(8, "little")


def snapshot(*records: bytes, magic: bytes = b"REDIS0011", has_checksum: bool = True) -> bytes:
    content = magic + select(0) + b"".join(records) + b"\xff"
    return content + (crc64(content) if has_checksum else 0).to_bytes(8, "little")
