"""Writes a sample of the file of events: make_events.py NAME, with tests/lib on PYTHONPATH.

    NAME/nodes.conf.events   of a replica that has replaced its primary, and was killed later
    NAME/events.json         what CLUSTER EVENTS showed for it
    NAME/kinds.txt           the names of the kinds, which tests/tree/check_events.py keeps

integration/cluster/test_events.py says what every later release must find. Samples of a released
version never change.
"""
import json
import os
import pathlib
import re
import shutil
import sys

import eirtest
import events
import voters


def main() -> None:
    folder = pathlib.Path(__file__).parent / sys.argv[1]
    folder.mkdir(exist_ok=True)
    table = pathlib.Path(eirtest.ROOT, "src/base/event_table.def").read_text(encoding="utf-8")
    names = re.findall(r"^EVENT\(EVENT_(\w+), (?:NOTICE|WARNING)", table, re.M)
    (folder / "kinds.txt").write_text("\n".join(sorted(names)).lower().replace("_", "-") + "\n")
    cluster = eirtest.Cluster(shards=3, replicas=1)
    try:
        primary = cluster.start().primary_of(0)
        (replica,) = cluster.replicas_of(primary)
        voters.write_everywhere(cluster, "value")
        primary.kill()
        voters.wait_writer([replica])
        replica.call("CONFIG", "SET", "maxmemory", 1)
        replica.client().ask("SET", eirtest.key_in_slot(0), "refused")
        events.wait(replica, "maxmemory-refuses")
        shown = events.of(replica)
        path = pathlib.Path(replica.folder, events.FILE)
        eirtest.wait_until(lambda: shown[-1]["message"].encode() in path.read_bytes())
        replica.kill()
        shutil.copy(path, os.path.join(folder, events.FILE))
        (folder / "events.json").write_text(json.dumps(shown, indent=1) + "\n")
    finally:
        cluster.cleanup()


if __name__ == "__main__":
    main()
