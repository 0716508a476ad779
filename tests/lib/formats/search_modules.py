"""The records of valkey-search and RediSearch in snapshots and streams, made from their formats."""
import struct

from formats import rdb_files

LETTERS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"


def length(number):
    return bytes([number]) if number < 64 else b"\x81" + number.to_bytes(8, "big")


def item(value):
    """An item of a module. A str gets a zero byte added, as RediSearch's texts do."""
    if isinstance(value, float):
        return b"\x04" + struct.pack("<d", value)
    if isinstance(value, int):
        return b"\x02" + length(value)
    return b"\x05" + rdb_files.text(value.encode() + b"\0" if isinstance(value, str) else value)


def module_record(name, encoding, when, values):
    number = 0
    for letter in name:
        number = number << 6 | LETTERS.index(letter)
    return b"\xf7" + length(number << 10 | encoding) + b"".join(map(item, (when, *values))) + b"\0"


def hash_key(key, **fields):
    texts = (rdb_files.text(word if isinstance(word, bytes) else str(word).encode())
             for pair in fields.items() for word in pair)
    return b"\x04" + rdb_files.text(key) + bytes([len(fields)]) + b"".join(texts)


# ---- valkey-search ----

PUNCTUATION = ",.<>{}[]\"':;!@#$%^&*()-+=~/\\|?"
STOP_WORDS = ("with will was to this they these there then their the that such or on of not no it "
              "is into in if for by but be at as are and an a").split()


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def message(*fields):
    """A message of Protocol Buffers, from pairs of a field's number and its value."""
    def encode(number, value):
        if isinstance(value, float):
            return varint(number << 3 | 1) + struct.pack("<d", value)
        if isinstance(value, int):
            return varint(number << 3) + varint(value)
        value = value.encode() if isinstance(value, str) else value
        return varint(number << 3 | 2) + varint(len(value)) + value
    return b"".join(encode(*field) for field in fields)


NUMERIC = message((2, b""))
TEXT = message((4, message((3, 1.0))))
TAG = message((3, message((1, ","))))
WORD_DEFAULTS = ((4, 1), (9, PUNCTUATION), (10, 1), *((11, word) for word in STOP_WORDS), (12, 4))


def attribute(name, kind, identifier=None):
    return 6, message((1, name), (2, identifier or name), (3, kind))


def schema(name, *fields, key_type=1, words=WORD_DEFAULTS):
    return message((1, name), (3, key_type), *words, *fields)


def valkey_record(*schemas, encoding=1):
    """Each index has two supplements, and the section with a cluster's metadata comes last."""
    values = [0x010200, len(schemas) + 1]
    for each in schemas:
        values += [message((1, 1), (2, 2), (3, each)), message((1, 1)), b"v" * 300, b"more", b"",
                   message((1, 2)), b""]
    return module_record("Vk-Search", encoding, 2, [*values, message((1, 2), (4, b""))])


def internal_update(index_id, content=None):
    entry = message((1, 1)) if content is None else message((4, message((1, "url"), (2, content))))
    return "FT.INTERNAL_UPDATE", index_id, entry, message((2, 7))


# ---- RediSearch ----

USUAL_FLAGS = 0x53
UNSORTED = 2 ** 64 - 1


def field(name, kind, *rest, options=0, identifier=None):
    return [name, *([1, identifier] if identifier else [0]), kind, options, UNSORTED, *rest]


def listed(entries):
    return [len(entries), *(value for entry in entries
                            for value in (entry if isinstance(entry, list) else [entry]))]


def redis_index(name, fields, encoding=23, flags=USUAL_FLAGS, on="HASH", prefixes=("",),
                optional=(0, 0, 0, 0), score=1.0, language=0, lists=(), aliases=()):
    return [name, flags, *listed(fields), on, *listed(prefixes), *optional, score, language,
            *([0] if encoding >= 24 else []), *lists, 5000, *listed(aliases)]


def redis_record(*indexes, encoding=23):
    return module_record("ft_index0", encoding, 1, listed(indexes))
