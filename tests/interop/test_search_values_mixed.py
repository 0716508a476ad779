"""Only for 0.6: tests that large integers and the times of failures pass between its shards and
ours, whichever coordinates."""
import eirtest
from formats.search_replies import as_map, plain


def last_failure(node):
    errors = as_map(as_map(plain(node.call("FT.INFO", "i")))[b"Index Errors"])
    return errors[b"indexing failures"], errors[b"last indexing error key"].decode()


@eirtest.needs_release
class Mixed(eirtest.TestCase):
    def test_each_node_merges_the_parts_of_both_releases(self):
        cluster = self.start_cluster(shards=3, replicas=0, form="commands", programs=[
            eirtest.eir_server(), eirtest.eir_server(), eirtest.released_server()])
        older = cluster.nodes[2]
        older.call(*"FT.CREATE i SCHEMA n NUMERIC".split())
        owners = {key: cluster.primary_of(older.call("CLUSTER", "KEYSLOT", key))
                  for key in ("k:%d" % i for i in range(30))}
        ours = [key for key in reversed(owners) if owners[key] is not older]
        theirs = [key for key in owners if owners[key] is older]
        for at, key in enumerate(ours + theirs):
            owners[key].call("HSET", key, "n", 2**62 + (at - 9 if key in ours else at * 2**20))
        for node in cluster.nodes:
            found = node.call(*"FT.SEARCH i * SORTBY n NOCONTENT LIMIT 0 30".split())
            self.assertEqual([key.decode() for key in found[1:]], ours + theirs)

        for count, key in enumerate(theirs[:1] + ours, 1):
            owners[key].call("HSET", key, "n", "x")
            self.assertEqual(last_failure(cluster.nodes[0]), (count, key))
            self.assertEqual(last_failure(older)[0], count)


if __name__ == "__main__":
    eirtest.main()
