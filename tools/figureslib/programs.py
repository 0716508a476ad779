"""The servers that benchmarks compare, and the mode of their clusters."""
import os
from typing import Any, NamedTuple

import eirtest
import voters


class Variant(NamedTuple):
    program: str
    options: dict[str, str]


def builds() -> dict[str, str]:
    """This build, and the earlier one that EIR_BEFORE names."""
    found = {"eir": eirtest.eir_server(), "before": os.environ.get("EIR_BEFORE")}
    return {name: program for name, program in found.items() if program}


def variants() -> dict[str, Variant]:
    """For clusters that are built by commands, which are in classic mode unless told otherwise."""
    found = {"eir in consensus mode": Variant(eirtest.eir_server(), {"cluster_consensus": "yes"})}
    found.update({name: Variant(program, {}) for name, program in builds().items()})
    if valkey := eirtest.peer("valkey-server"):
        found["valkey"] = Variant(valkey, {})
    return found


def wait_all_voters(cluster: Any) -> None:
    voters.wait_voters(cluster, min(7, (len(cluster.nodes) - 1) | 1))


def wait_mode(cluster: Any, variant: Variant) -> None:
    if variant.options:
        wait_all_voters(cluster)
