"""The one address of a distant site: a load balancer behind a link with delay and little bandwidth.
For a link at full speed that records what passes, see forwarder.py."""
import asyncio
import contextlib
import socket
import threading
import time

PIECE_SIZE = 16384


class SlowLink:
    """Forwards connections to the loopback ports `targets` in turn, and skips those that refuse.

    `delay` (seconds) and `rate` (bytes a second, shared by all connections) hold per direction.
    They and `targets` may be changed at any time. While `is_stalled` is set, nothing passes."""

    def __init__(self, targets, delay=0.0, rate=float("inf")):
        self.targets, self.delay, self.rate = list(targets), delay, rate
        self.is_stalled = False
        self.carried = 0  # bytes delivered, in both directions
        self._turn = 0
        self._busy_until = {"in": 0.0, "out": 0.0}
        self._listener = socket.create_server(("127.0.0.1", 0))
        self._listener.setblocking(False)
        self.port = self._listener.getsockname()[1]
        self.address = "127.0.0.1:%d" % self.port
        self._connections = set()
        self._loop = asyncio.new_event_loop()
        self._acceptor = self._loop.create_task(self._accept())
        self._thread = threading.Thread(target=self._loop.run_forever, daemon=True)
        self._thread.start()

    def cut(self):
        """Ends every connection, and drops the bytes in flight. New connections work."""
        asyncio.run_coroutine_threadsafe(self._cancel(self._connections), self._loop).result()

    def close(self):
        asyncio.run_coroutine_threadsafe(self._cancel([self._acceptor]), self._loop).result()
        self.cut()
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.close()
        self._listener.close()

    @staticmethod
    async def _cancel(tasks):
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    async def _accept(self):
        while True:
            near, _ = await self._loop.sock_accept(self._listener)
            task = asyncio.create_task(self._forward(near))
            self._connections.add(task)
            task.add_done_callback(self._connections.discard)

    def _connect(self):
        for _ in self.targets:
            self._turn += 1
            far = socket.socket()
            # A buffer that the kernel may enlarge would hide the slow link from the sender.
            far.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 8 * PIECE_SIZE)
            if far.connect_ex(("127.0.0.1", self.targets[self._turn % len(self.targets)])) == 0:
                far.setblocking(False)
                return far
            far.close()
        raise ConnectionRefusedError

    async def _forward(self, near):
        with near, contextlib.suppress(OSError), self._connect() as far:
            readers, writers = [], []
            for source, sink, direction in (near, far, "in"), (far, near, "out"):
                sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                pieces = asyncio.Queue(256)
                readers.append(asyncio.create_task(self._read(source, pieces, direction)))
                writers.append(asyncio.create_task(self._write(sink, pieces)))
            try:
                await asyncio.wait(writers, return_when=asyncio.FIRST_COMPLETED)
            finally:
                await self._cancel(readers + writers)

    async def _read(self, source, pieces, direction):
        piece = None
        while piece != b"":
            try:
                piece = await self._loop.sock_recv(source, PIECE_SIZE)
            except OSError:
                piece = b""
            now = time.monotonic()
            sent = max(self._busy_until[direction], now) + len(piece) / self.rate
            self._busy_until[direction] = sent
            await pieces.put((sent + self.delay, piece))
            # Reading 20 ms ahead keeps the link busy although timers are late.
            await asyncio.sleep(sent - now - 0.02)

    async def _write(self, sink, pieces):
        while True:
            arrival, piece = await pieces.get()
            await asyncio.sleep(arrival - time.monotonic())
            while self.is_stalled:
                await asyncio.sleep(0.01)
            if not piece:
                return
            await self._loop.sock_sendall(sink, piece)
            self.carried += len(piece)
