"""Bloom filters of both kinds for tests: writing some, and checking that a copy has all items."""
MODULES = {"redisbloom": "MBbloom--", "valkey-bloom": "bloomfltr"}
EXPIRY_MS = 4102444800000


def items(first, end):
    return ["item:%d" % number for number in range(first, end)]


def keys(prefix):
    """The name and the type of each key that `create` writes."""
    return [("%s%s:%s" % (prefix, size, module), name) for module, name in MODULES.items()
            for size in ("grown", "large")]


def create(node, prefix="", capacity=200000):
    """Creates a filter of each kind that will grow, and one that a snapshot writes in slices."""
    for module in reversed(MODULES):
        node.call("CONFIG", "SET", "bf.module", module)
        node.call("BF.RESERVE", "%sgrown:%s" % (prefix, module), 0.001, 10)
        node.call("BF.RESERVE", "%slarge:%s" % (prefix, module), 0.001, capacity)
    for key, _ in keys(prefix):
        node.call("PEXPIREAT", key, EXPIRY_MS)


def add(node, first, end, prefix=""):
    for key, _ in keys(prefix):
        node.call("BF.MADD", key, *items(first, end))


def check(case, node, count, prefix=""):
    """Checks that each key has its kind, its expiry, the first `count` items, and few others."""
    with node.client() as client:
        client.ask("READONLY")
        for key, name in keys(prefix):
            case.assertEqual(client.call("TYPE", key), name)
            # MIGRATE sends the time that is left, so its own duration delays the expiry.
            case.assertAlmostEqual(client.call("PEXPIRETIME", key), EXPIRY_MS, delta=60000)
            case.assertEqual(sum(client.call("BF.MEXISTS", key, *items(0, count))), count, key)
            case.assertLess(sum(client.call("BF.MEXISTS", key, *items(-1000, 0))), 50, key)
