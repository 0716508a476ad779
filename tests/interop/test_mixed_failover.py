"""Primaries of mixed clusters die: who votes, who wins, and what the dead do when they return."""
import eirtest
import mixed_stories
from mixed import EIR, VALKEY


@eirtest.needs_peer
class Deaths(mixed_stories.Deaths):
    def test_valkey_voters_elect_an_eir_replica(self):
        self.kill_and_return([VALKEY, VALKEY, VALKEY], EIR)

    @eirtest.long
    def test_valkey_voters_elect_the_valkey_replica_of_an_eir_primary(self):
        self.kill_and_return([EIR, VALKEY, VALKEY], VALKEY)

    @eirtest.long
    def test_valkey_voters_elect_the_eir_replica_of_an_eir_primary(self):
        self.kill_and_return([EIR, VALKEY, VALKEY], EIR)

    @eirtest.long
    def test_one_voter_of_each_kind_elects_a_valkey_replica(self):
        self.kill_and_return([EIR, EIR, VALKEY], VALKEY)

    def test_one_voter_of_each_kind_elects_an_eir_replica(self):
        self.kill_and_return([VALKEY, EIR, VALKEY], EIR)

    # Where Eir voters alone are a quorum nobody waits for the node timeout. (That a Valkey primary
    # is dead cannot be told early: it does not promise what hard evidence stands on.)

    def test_eir_voters_are_quick_to_elect_a_valkey_replica(self):
        self.kill_and_return([EIR] * 3, VALKEY, seconds=12, node_timeout_ms=60000)

    def test_eir_voters_are_quick_among_valkey_nodes(self):
        self.kill_and_return([EIR] * 4 + [VALKEY], EIR, seconds=12, node_timeout_ms=60000)


if __name__ == "__main__":
    eirtest.main()
