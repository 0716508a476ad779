"""Commands that use vector instructions answer as Valkey does, on values that fill many vectors."""
import random

import eirtest


@eirtest.needs_peer
class VectorCommands(eirtest.TestCase):
    def setUp(self):
        super().setUp()
        self.random = random.Random(1)
        self.clients = [self.enterContext(server.client())
                        for server in (self.start_server(), self.start_peer())]

    def both(self, *words):
        ours, theirs = (client.call(*words) for client in self.clients)
        self.assertTrue(ours == theirs, str(words)[:200])

    def test_bitmaps(self):
        sizes = 0, 1, 33, 4096, 4097, 32768, 70001
        for size in sizes:
            self.both("SET", size, self.random.randbytes(size))
            self.both("BITCOUNT", size)
            self.both("BITCOUNT", size, 5, -12, "BIT")
            self.both("BITOP", "NOT", "result", size)
            self.both("GET", "result")
            for bit in 0, 1:
                self.both("SET", "flat", bytes([0 if bit else 255]) * size + b"\x18")
                self.both("BITPOS", "flat", bit)
                self.both("BITPOS", "flat", bit, 3, -9, "BIT")
        for operation in ["AND", "OR", "XOR"] * 20:
            sources = self.random.choices([*sizes, "result", "absent"], k=self.random.randint(1, 4))
            self.both("BITOP", operation, "result", *sources)
            self.both("GET", "result")

    def test_hyperloglogs(self):
        counts = 1, 100, 1000, 1500, 5000, 50000
        for count in counts:
            self.both("PFADD", count, *(self.random.randbytes(8) for _ in range(count)))
            self.both("PFCOUNT", count)
        for _ in range(60):
            if self.random.random() < 0.5:
                self.both("DEL", "result")
            sources = self.random.sample(counts, self.random.randint(0, 3))
            self.both("PFMERGE", "result", *sources)
            self.both("GET", "result")
            self.both("PFCOUNT", "result", *sources)

    def test_intsets(self):
        for bits in 15, 31, 63:
            members = [self.random.randrange(-2 ** bits, 2 ** bits) for _ in range(300)]
            others = [-2 ** 63, -2 ** 31 - 1, -2 ** 15 - 1, 2 ** 15, 2 ** 31, 2 ** 63 - 1]
            for at in range(0, len(members), 3):
                self.both("SADD", bits, *members[at:at + 3])
                self.both("SMISMEMBER", bits, *members, *others)
            self.both("SMEMBERS", bits)


if __name__ == "__main__":
    eirtest.main()
