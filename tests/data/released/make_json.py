"""Writes samples of files with JSON documents: make_json.py NAME, with tests/lib on PYTHONPATH.

    NAME/snapshot    a snapshot
    NAME/aof         an AOF with a base of commands, and an increment

test_released_data.py says what every later release must find. Samples of a released version never
change.
"""
import os
import shutil
import sys

import eirtest


def main(folder: str) -> None:
    node = eirtest.Server(appendonly="yes", aof_use_rdb_preamble="no")
    try:
        node.start().call("JSON.SET", "small", "$", '{"n":1.50,"s":"\\u00e9\\n","a":[null,true]}')
        node.call("JSON.SET", "large", "$", str(list(range(4000))))
        node.call("PEXPIREAT", "small", 4102444800000)
        node.call("BGREWRITEAOF")
        eirtest.wait_until(lambda: "rewrite finished successfully" in node.log())
        node.call("JSON.NUMINCRBY", "small", "$.n", 0.1)
        node.call("JSON.ARRPOP", "large", "$", 0)
        node.call("SAVE")
        node.stop()
        os.makedirs(os.path.join(folder, "snapshot"))
        shutil.copy(os.path.join(node.folder, "dump.rdb"), os.path.join(folder, "snapshot"))
        shutil.copytree(os.path.join(node.folder, "appendonlydir"),
                        os.path.join(folder, "aof", "appendonlydir"),
                        ignore=shutil.ignore_patterns("*lock*", "*reserve*"))
    finally:
        node.cleanup()


if __name__ == "__main__":
    main(sys.argv[1])
