"""Writes a sample of the file of events in which an event has a user: make_flush_events.py NAME,
with tests/lib on PYTHONPATH.

    NAME/nodes.conf.events   of a node that the user alice has flushed
    NAME/events.json         what CLUSTER EVENTS showed for it

integration/cluster/test_flush_events.py says what every later release must find. Samples of a
released version never change.
"""
import json
import pathlib
import shutil
import sys

import eirtest
import events


def main() -> None:
    folder = pathlib.Path(__file__).parent / sys.argv[1]
    folder.mkdir(exist_ok=True)
    node = eirtest.Server(cluster_enabled="yes")
    try:
        with node.start().client() as client:
            client.call("ACL", "SETUSER", "alice", "on", "nopass", "+@all")
            client.call("AUTH", "alice", "any")
            client.call("FLUSHALL")
        shown = events.of(node)
        path = pathlib.Path(node.folder, events.FILE)
        eirtest.wait_until(lambda: shown[-1]["message"].encode() in path.read_bytes())
        node.kill()
        shutil.copy(path, folder / events.FILE)
        (folder / "events.json").write_text(json.dumps(shown, indent=1) + "\n")
    finally:
        node.cleanup()


if __name__ == "__main__":
    main()
