#!/usr/bin/python3
"""cluster-replica-priority with real processes, also beside a replica of the last release."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))
import eirtest  # noqa: E402
import voters  # noqa: E402


@eirtest.needs_release
class Priority(voters.VotersCase):
    def fail_over(self, cluster, primary):
        """Gives the best priority to the replica with the highest id, which would otherwise rank
        last, and kills the primary. Returns the winner, and all replicas sorted by id."""
        replicas = sorted((node for node in cluster.nodes if node is not primary),
                          key=lambda node: node.id)
        for priority, replica in enumerate(reversed(replicas)):
            replica.call("CONFIG", "SET", "cluster-replica-priority", priority)
        eirtest.wait_replicated(primary, 2)
        primary.kill()
        return voters.wait_writer(replicas), replicas

    def test_it_counts_in_both_releases(self):
        cluster = self.form(1, 3, repl_ping_replica_period=3600)
        primary = voters.wait_writer(cluster.nodes)
        winner, replicas = self.fail_over(cluster, primary)
        self.assertIs(winner, replicas[1])
        primary.program = eirtest.released_server()
        primary.start()
        self.settle(cluster)
        winner, replicas = self.fail_over(cluster, winner)
        self.assertIs(winner, replicas[1])


if __name__ == "__main__":
    eirtest.main()
