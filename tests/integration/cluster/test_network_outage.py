"""A short outage of the whole network: afterwards the cluster continues unchanged.

The test moves itself and its servers into a new network namespace, and takes the loopback interface
there down and up. It is skipped where that is not allowed."""
import fcntl
import socket
import struct
import unittest

import eirtest
from eirtest import wait_until
from hosts import namespaces

SIOCGIFFLAGS, SIOCSIFFLAGS, IFF_UP = 0x8913, 0x8914, 1
ALONE = "no majority of the voters is reachable"


def switch_network(is_on):
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as any_socket:
        request = struct.pack("16sH22x", b"lo", 0)
        _, flags = struct.unpack("16sH22x", fcntl.ioctl(any_socket, SIOCGIFFLAGS, request))
        flags = flags | IFF_UP if is_on else flags & ~IFF_UP
        fcntl.ioctl(any_socket, SIOCSIFFLAGS, struct.pack("16sH22x", b"lo", flags))


def leave_network():
    """False when this process may not have a network of its own."""
    try:
        namespaces.enter_new(allows_user_namespace=True)
        switch_network(True)
    except (namespaces.Unavailable, OSError):
        return False
    return True


@unittest.skipUnless(leave_network(), "no network namespaces here")
class Network(eirtest.TestCase):
    def test_nobody_is_condemned_for_a_moment_without_network(self):
        cluster = self.start_cluster(node_timeout_ms=2000)
        owners = {node.name for node in cluster.primaries()}
        keys = eirtest.fill_slots(cluster, "before")
        logs = {node: len(node.log()) for node in cluster.nodes}
        switch_network(False)
        try:
            for node in cluster.nodes:
                wait_until(lambda: ALONE in node.log()[logs[node]:], 30, "%s is alone" % node.name)
        finally:
            switch_network(True)
        cluster.wait_ok()
        self.assertEqual({node.name for node in cluster.primaries()}, owners)
        # Retry the first write on each primary: its lease is renewed only by the next heartbeats, a
        # moment after cluster_state is ok.
        for node in cluster.primaries():
            key = eirtest.key_in_slot(min(eirtest.owned_slots(node.client())))
            wait_until(lambda: node.call("SET", key, "after") == "OK")
        eirtest.fill_slots(cluster, "after", keys)
        for node in cluster.nodes:
            self.assertNotIn(" marked FAIL", node.log()[logs[node]:])


if __name__ == "__main__":
    eirtest.main()
