"""Writes samples of the append log: make_log.py SERVER NAME, with tests/lib on PYTHONPATH.

A folder for each kind of base, with every kind of comment line in its increment; logs.json says
what they load to (tests/integration/persistence/test_aof_loading.py).
"""
import json
import os
import shutil
import sys

import eirtest
from formats import aof_files
from make import fill

LIBRARY = "#!lua name=sample\nserver.register_function('seven', function() return 7 end)"


def write(program: str, preamble: str, folder: str) -> dict[str, str]:
    server = eirtest.Server(program, appendonly="yes", appendfsync="always",
                            aof_use_rdb_preamble=preamble, aof_timestamp_enabled="yes")
    try:
        fill(server.start().client())
        server.call("FUNCTION", "LOAD", LIBRARY)
        aof_files.rewrite(server)
        server.call("INCR", "number")
        client = server.restart().client()
        client.pipeline([("MULTI",), ("INCR", "number"), ("SELECT", 2), ("INCR", "n"), ("EXEC",),
                         ("PUBLISH", "channel", "not logged"), ("INCR", "n")])
        # Turn fsync off, so that the AOF gets a write that no sync annotation follows.
        client.call("CONFIG", "SET", "appendfsync", "no")
        for _ in range(200):
            client.call("INCR", "n")
        info = client.info("replication")
        digest = client.call("DEBUG", "DIGEST")
        server.stop()
        shutil.copytree(os.path.join(server.folder, "appendonlydir"), folder)
        return {"digest": digest, "id": info["master_replid"], "offset": info["master_repl_offset"]}
    finally:
        server.cleanup()


def main() -> None:
    here = os.path.join(os.path.dirname(os.path.abspath(__file__)), sys.argv[2])
    facts = {name: write(os.path.abspath(sys.argv[1]), preamble, os.path.join(here, name))
             for name, preamble in (("snapshot-base", "yes"), ("command-base", "no"))}
    with open(os.path.join(here, "logs.json"), "w", encoding="utf-8") as file:
        print(json.dumps(facts, indent=1), file=file)


if __name__ == "__main__":
    main()
