"""Helpers that read one node's events by CLUSTER EVENTS, and the merged events of all nodes by
eir-cli --cluster events."""
import json
from typing import Any, Dict, List

import cluster_cli
import eirtest

FILE = "nodes.conf.events"
Event = Dict[str, Any]


def of(node: Any, *count: int) -> List[Event]:
    with node.client(protocol=3) as client:
        return [{name.decode(): value.decode() if isinstance(value, bytes) else value
                 for name, value in event.items()}
                for event in client.call("CLUSTER", "EVENTS", *count)]


def wait(node: Any, kind: str, text: str = "") -> Event:
    """The node's last event of this kind with this text in its message."""
    found: List[Event] = eirtest.wait_until(
        lambda: [e for e in of(node) if e["kind"] == kind and text in e["message"]], 30, kind)
    return found[-1]


def history(node: Any) -> Dict[str, List[Event]]:
    done = cluster_cli.run(eirtest.eir_cli(), "events", node.address,
                           options=["--json", "-t", "30"])
    assert done.status == 0, done
    document: Dict[str, List[Event]] = json.loads(done.out)
    return document
