"""The workload on `proxy-port`: clients without cluster support, which reach a sharded cluster by
round robin.

Each connection goes to the next node, and lasts for some operations. Every second slot in use holds
a pinned database (a whole database in one slot). A client cannot tell which primary has answered,
so its operations are recorded without a config epoch."""
import contextlib
import itertools
from typing import Any

from resp_client import SLOT_COUNT, Client, ReplyError, encode, key_slot

from .clients import BY_SYNC, REFUSALS, TIMEOUT_SECONDS, LaneClient, Request, Workload
from .history import ACKNOWLEDGED, NO_EPOCH, REFUSED, UNKNOWN, Incident, Write
from .nodes import NOT_NOW, PROXY_PORT, Node

# The nodes' proxy-timeout. It is longer than the failover after a crash, but shorter than the
# failover of a silent primary. So clients see both delayed replies and MASTERDOWN errors.
PROXY_TIMEOUT_MS = 1000
OPERATIONS_PER_CONNECTION = 20  # the average number of operations before a client reconnects
PIPELINE_MAX = 4
REDIRECTIONS = "MOVED", "ASK", "TRYAGAIN", "CLUSTERDOWN", "LOADING", "READONLY"
# The start of the error that the proxy itself returns when a pinned database, which has all its
# keys in one slot, is unavailable.
PINNED_IS_AWAY = "LOADING MASTERDOWN "


def slots_and_databases(shards_max: int) -> dict[int, int]:
    """Maps each slot that the clients use to its database. The slot of pinned database n is n with
    its 14 bits reversed, so slots that are multiples of a large power of two give low database
    numbers."""
    count = Workload.slots_per_shard * shards_max
    step = SLOT_COUNT >> (2 * count).bit_length()
    found = {}
    for index in range(count):
        slot = (2 * index + 1) * SLOT_COUNT // (2 * count)
        if index % 2:
            slot -= slot % step
        found[slot] = int(format(slot, "014b")[::-1], 2) if index % 2 else 0
    return found


def options_of(shards_max: int) -> list[str]:
    pinned = sorted(filter(None, slots_and_databases(shards_max).values()))
    return ["--proxy-port", str(PROXY_PORT), "--proxy-timeout", str(PROXY_TIMEOUT_MS),
            "--cluster-pinned-databases", ",".join(map(str, pinned))]


class ProxyWorkload(Workload):
    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.databases = slots_and_databases(self.cluster.shards_max)
        self.slots = list(self.databases)

    def place(self, command: Request) -> tuple[int, Request]:
        """Returns the database to select for a command, and the command to send. In a pinned
        database (a whole database in one slot), the key's hash tag is removed, so that only the
        database can determine the slot."""
        name, key, *words = command
        database = self.databases.get(key_slot(key), 0)
        return database, (name, str(key).replace("{", "(") if database else key, *words)

    def execute(self, node: Node, commands: list[Request]) -> list[Any]:
        requests = [request for database, command in map(self.place, commands)
                    for request in (("SELECT", database), command)]
        return super().execute(node, requests)[1::2]

    def clients(self, seed: int) -> list[LaneClient]:
        return [ProxiedClient(self, home, slot, seed)
                for home in self.cluster.nodes for slot in self.slots]


class ProxiedClient(LaneClient):
    """A client of proxy-port with one connection, to the node `owner`. It never repeats a request,
    and stays connected after a MASTERDOWN error."""
    workload: ProxyWorkload
    companion: Client | None = None  # keeps the primary busy, so that a replica gets the next read

    def __init__(self, workload: ProxyWorkload, home: Node, slot: int, seed: int) -> None:
        super().__init__(workload, home, slot, seed)
        self.database = workload.databases[slot]
        self.route = "pinned" if self.database else "ordinary"
        self.entries = itertools.islice(itertools.cycle(workload.cluster.nodes), home.index, None)

    def connect(self) -> None:
        self.owner = next(self.entries)
        client = Client(PROXY_PORT, self.owner.address, timeout=TIMEOUT_SECONDS)
        client.call("SELECT", self.database)
        if self.workload.confirmation == BY_SYNC:
            client.call("CLIENT", "SYNC", "ON")
        client.settimeout(PROXY_TIMEOUT_MS / 1000 + TIMEOUT_SECONDS)
        self.connections[self.owner] = client
        if self.workload.reads_replicas:
            self.companion = Client(PROXY_PORT, self.owner.address, timeout=TIMEOUT_SECONDS)
            self.companion.call("SELECT", self.database)

    def disconnect(self) -> None:
        self.close()
        self.connections.clear()
        if self.companion is not None:
            self.companion.close()
        self.companion = None

    def occupy_primary(self, key: object) -> None:
        """Nobody reads the replies; the connection ends before they fill a buffer."""
        if self.companion is not None:
            with contextlib.suppress(OSError):
                self.companion.send_bytes(encode(*self.workload.place(("TOUCH", key))[1]) * 20)

    def operate(self) -> None:
        workload = self.workload
        key, start = workload.key(self.slot), workload.now()
        if self.random.random() < 1 / OPERATIONS_PER_CONNECTION:
            self.disconnect()
        if not self.connections:
            try:
                self.connect()
            # Record a failed connect as a refused write, so that it counts as time without service.
            except NOT_NOW:
                workload.history.writes.append(Write(key, next(workload.values), self.owner.index,
                                                     start, workload.now(), REFUSED))
                return
        operation, key = self.choose(self.slot)
        if operation == self.write and not workload.confirmation and self.random.random() < 0.3:
            self.write_pipeline(key)
        else:
            operation(self.owner, key, False)

    def exchange(self, commands: list[Request]) -> list[Any]:
        """Sends the commands as a pipeline, and returns a reply or an exception for each. Replies
        that arrive before the connection closes are kept."""
        replies: list[Any] = []
        try:
            connection = self.connections[self.owner]
            connection.send_bytes(b"".join(encode(*self.workload.place(command)[1])
                                           for command in commands))
            for _ in commands:
                replies.append(connection.read())
        except OSError as error:
            self.disconnect()
            replies += [error] * (len(commands) - len(replies))
        for reply in replies:
            is_own = self.database != 0 and str(reply).startswith(PINNED_IS_AWAY)
            if isinstance(reply, ReplyError) and reply.code in REDIRECTIONS and not is_own:
                self.workload.history.incidents.append(Incident(
                    "cluster_errors_at_proxy", self.workload.now(),
                    "%s answered %s" % (self.owner, reply)))
        return replies

    def request(self, node: Node, is_asking: bool, *words: object) -> tuple[Any, int]:
        if words[0] in ("GET", "LRANGE"):
            self.occupy_primary(words[1])
        return self.exchange([words])[0], NO_EPOCH

    def write_pipeline(self, key: str) -> None:
        workload = self.workload
        values = [next(workload.values) for _ in range(self.random.randint(2, PIPELINE_MAX))]
        start = workload.now()
        replies = self.exchange([("RPUSH", key, value) for value in values])
        end = workload.now()
        is_confirmed = all(isinstance(reply, int) for reply in replies) and self.confirm(self.owner)
        for value, reply in zip(values, replies):
            code = reply.code if isinstance(reply, ReplyError) else ""
            is_done = isinstance(reply, int)
            workload.history.writes.append(Write(
                key, value, self.owner.index, start, end,
                ACKNOWLEDGED if is_done else REFUSED if code in REFUSALS else UNKNOWN,
                position=reply if is_done else 0, epoch=NO_EPOCH, is_confirmed=is_confirmed,
                route=self.route, error=code, pipeline=values[0]))

    def confirm(self, node: Node) -> bool:
        """Returns whether the replicas have confirmed the client's writes. Always false once the
        cluster has a declared target of shards and replicas: the planner then changes the number of
        replicas, so a proxy's client cannot tell how many must confirm."""
        return not self.workload.cluster.is_declared and super().confirm(node)
