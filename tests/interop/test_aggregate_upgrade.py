"""Only for 0.6: while a node of that release is a member, each node aggregates as it does."""
import json
import random

import aggregations
import eirtest
from eirtest import wait_until

CREATE = [("FT.CREATE", "i", "PREFIX", 1, "k:", *aggregations.SCHEMA),
          "FT.CREATE j ON JSON PREFIX 1 j: SCHEMA $.n AS n NUMERIC $.g AS g TAG SORTABLE".split()]
FACET = "FT.AGGREGATE j * GROUPBY 1 @g REDUCE COUNT 0".split()
CHANGED_STEPS = [
    "SORTBY 1 @n GROUPBY 0 REDUCE COUNT 0", "SORTBY 2 @n DESC MAX 10 LIMIT 5 10", "GROUPBY 1 @n",
    "LOAD 3 @n @g $.n SORTBY 1 @g", "GROUPBY 1 @g REDUCE QUANTILE 2 @n 0.9 REDUCE MAX 1 @n",
    "LOAD 1 $.n GROUPBY 1 @$.n", "APPLY substr(@g,0,-2) AS s GROUPBY 1 @s"]


@eirtest.needs_release
class MixedShards(eirtest.TestCase):
    def test_results_are_those_of_the_older_release_until_its_last_node_is_upgraded(self):
        older = eirtest.released_server()
        cluster = self.start_cluster(shards=3, replicas=0, form="commands", save="3600 1",
                                     programs=[older, eirtest.eir_server(), eirtest.eir_server()])
        alone = self.start_server(program=older).client()
        found = aggregations.documents("k:", 150)
        writes = aggregations.writes(found) + [
            ("JSON.SET", "j:%d" % i, "$", json.dumps({"n": [[i, 99], 2 ** 60 + i][i % 2],
                                                      "g": ["Acme", "zeta", "Nord"][i % 3]}))
            for i in range(40)]
        alone.pipeline(CREATE + writes)
        for request in CREATE:
            cluster.nodes[0].call(*request)
        for node in cluster.nodes:
            node.client().pipeline(writes)  # each node takes the keys of its slots
        requests = [("FT.AGGREGATE", "i", *words) for seed in range(200)
                    for words in [aggregations.Case(found, random.Random(seed)).words]
                    if not {"TOLIST", "RANDOM_SAMPLE", "STDDEV"} & set(words)]
        requests += [FACET, *(("FT.AGGREGATE j * " + steps).split() for steps in CHANGED_STEPS)]
        wanted = alone.pipeline(requests)
        for node in cluster.nodes:
            for request, reply, right in zip(requests, node.client().pipeline(requests), wanted):
                self.assertIsInstance(right, list, request)
                self.assertEqual(reply, right, request)

        last, = (node for node in cluster.nodes if node.program == older)
        last.stop()
        last.program = eirtest.eir_server()
        last.start()
        cluster.wait_ok()
        for node in cluster.nodes:
            wait_until(lambda node=node: "Acme" in str(node.client().ask(*FACET)), 30,
                       "%s shows the stored spelling" % node.name)
            aggregations.check(self, node.client(), found, range(50))


if __name__ == "__main__":
    eirtest.main()
