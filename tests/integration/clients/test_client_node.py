"""ioredis and node-redis: a cluster, all its slots, the death of a primary and its return."""
import eirtest
from clients.node_libraries import NodeClientTests


@eirtest.long_except("test_ioredis")
class NodeClients(NodeClientTests, eirtest.TestCase):
    pass


if __name__ == "__main__":
    eirtest.main()
