"""eir-cli --cluster events in a cluster whose other nodes have no CLUSTER EVENTS."""
import cluster_cli
import eirtest
import events


@eirtest.needs_peer
class Mixed(eirtest.TestCase):
    def test_valkey_is_named_as_missing(self):
        programs = [eirtest.eir_server(), eirtest.peer("valkey-server")]
        today, *others = self.start_cluster(shards=2, replicas=0, form="commands",
                                            programs=programs).nodes
        for entry in today, others[0]:
            history = events.history(entry)
            self.assertEqual({event["reporter"] for event in history["events"]}, {today.id})
            self.assertEqual({node["id"]: node["reason"] for node in history["missing"]},
                             dict.fromkeys((node.id for node in others),
                                           "it runs Valkey, or a release without CLUSTER EVENTS"))
        today.kill()
        self.assertIn("No events from node", cluster_cli.eir("events", others[0].address, status=1))
        today.program = programs[1]  # restart with a server that does not touch the events file
        self.assertEqual(today.start().call("PING"), "PONG")


if __name__ == "__main__":
    eirtest.main()
