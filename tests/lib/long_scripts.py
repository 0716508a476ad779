"""Scripts that stay suspended for as long as a test wants."""
import eirtest
from eirtest import ReplyError, wait_until

LOOP = "while true do end"
# Lua code that loops until a client has sent CLIENT GETNAME. It watches the command statistics,
# because a running script sees nothing else change.
GATE = "while not redis.call('info', 'commandstats'):find('getname') do end "
TWO_WRITES = f"redis.call('set', KEYS[1], 'one') {GATE} return redis.call('set', KEYS[2], 'two')"
KEYS = ("{k}first", "{k}second")
SLOT = eirtest.key_slot("k")
BOTH, NONE = [b"one", b"two"], [None, None]


def info(server, section="stats"):
    with server.client() as client:
        return client.info(section)


def wait_running(server, writes=0):
    def runs():
        stats = info(server)
        return stats["eir_script_running"] == "1" and int(stats["eir_script_writes"]) >= writes
    wait_until(runs, what="a script runs")


def begin(server, *words, writes=0):
    """Sends a long script from a new client, and returns that client once the script has started
    and is suspended."""
    client = server.client(timeout=120)
    client.send(*words)
    wait_running(server, writes)
    return client


def between_writes(server):
    return begin(server, "EVAL", TWO_WRITES, 2, *KEYS, writes=1)


def release(server):
    server.call("CLIENT", "GETNAME")


def waiting(server, *words):
    """Sends a request from a new client, and returns that client once the server reports it as
    blocked."""
    before = int(info(server, "clients")["blocked_clients"])
    client = server.client(timeout=120)
    client.send(*words)
    wait_until(lambda: int(info(server, "clients")["blocked_clients"]) > before)
    return client


def written(server):
    """Returns the values of KEYS, which the test scripts write, as soon as this primary or replica
    answers."""
    with server.client() as client:
        client.ask("READONLY")
        return wait_until(lambda: client.call("MGET", *KEYS))


def error_of(reply):
    assert isinstance(reply, ReplyError), reply
    return str(reply)
