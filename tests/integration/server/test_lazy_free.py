"""Lazy freeing: a background thread frees large values while the loop allocates new ones."""
import eirtest
from eirtest import wait_until

MEMBERS = ["member %d" % number for number in range(2000)]


class LazyFree(eirtest.TestCase):
    def test_values_are_freed_in_the_background_and_their_successors_stay_intact(self):
        with self.start_server().client() as client:
            for removal in [("UNLINK", "set"), ("FLUSHALL", "ASYNC")] * 10:
                replies = client.pipeline([("SADD", "set", *MEMBERS), removal,
                                           ("SADD", "set", *MEMBERS[:1000]), ("SCARD", "set")])
                self.assertEqual(replies[2:], [1000, 1000])
            wait_until(lambda: client.info("memory")["lazyfree_pending_objects"] == "0")
            self.assertGreaterEqual(int(client.info("memory")["lazyfreed_objects"]), 10)
            self.assertEqual({member.decode() for member in client.call("SMEMBERS", "set")},
                             set(MEMBERS[:1000]))


if __name__ == "__main__":
    eirtest.main()
