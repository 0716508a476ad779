#!/usr/bin/python3
"""A thousand scripts and libraries, and Valkey's reply to each, byte for byte."""
import json
import os

import eirtest

with open(os.path.join(eirtest.ROOT, "tests/data/scripting/cases.json"), encoding="ascii") as file:
    CASES = json.load(file)

END = b"$7\r\nthe end\r\n"
NOT_LOCAL = ("-ERR Attempted to access a non local key in a cluster node"
             " script: on @user_script:1.\r\n")
# Cases that a cluster node must answer differently from a stand-alone server, each with text that
# the reply must contain.
IN_CLUSTER = {
    **dict.fromkeys(["call-063", "call-064", "call-105", "call-106", "call-107", "call-108",
                     "call-109", "call-131", "keys-013"], NOT_LOCAL),
    "call-099": "cluster_state:ok",
    "call-133": "-ERR SWAPDB is not allowed in cluster mode",
    "call-139": "+OK",
    "keys-001": "-CROSSSLOT",
    "shebang-024": "-ERR Can not run script on cluster, 'no-cluster' flag is set.",
}


def wire_reply(client, words):
    client.send_bytes(eirtest.encode(*(word.encode("latin-1") for word in words))
                      + eirtest.encode("ECHO", "the end"))
    reply = b""
    while not reply.endswith(END):
        piece = client.socket.recv(1 << 20)
        assert piece, "the connection was closed at %r" % words
        reply += piece
    return reply[:-len(END)].decode("latin-1")


def exchanges(case):
    if "script" in case:
        keys = case.get("keys", [])
        yield ([case.get("command", "EVAL"), case["script"], str(len(keys)), *keys,
                *case.get("args", [])], case["reply"])
        return
    yield ["FUNCTION", "LOAD", case["library"]], case["loaded"]
    if "call" in case:
        yield case["call"], case["reply"]


class Cases(eirtest.TestCase):
    def replay(self, server, otherwise):
        clients = {protocol: server.client(protocol=protocol) for protocol in (2, 3)}
        cases = CASES["scripts"] + CASES["functions"]
        self.assertEqual(len(cases), 1028)
        wrong = []
        for case in cases:
            client = clients[case["resp"]]
            client.pipeline(CASES["setup"])
            for words, expected in exchanges(case):
                reply = wire_reply(client, words)
                part = otherwise.get(case["id"])
                if not (part in reply if part else reply == expected):
                    wrong.append("%s %r\n  ours:   %.300r\n  theirs: %.300r"
                                 % (case["id"], words, reply, expected))
        if wrong:
            self.fail("\n".join(wrong))

    def test_a_server_alone_answers_as_valkey(self):
        self.replay(self.start_server(), {})

    def test_a_node_with_all_slots_answers_as_valkey(self):
        cluster = self.start_cluster(shards=1, replicas=0, cluster_databases=16)
        self.replay(cluster.nodes[0], IN_CLUSTER)


if __name__ == "__main__":
    eirtest.main()
