"""The parts of tools/chaos; docs/internals/testing.md is its manual.

    run       one run: form a cluster, start clients, inject a fault, audit, repeat
    faults    the kinds of fault, one row each
    clients   the workload
    proxy     the workload on proxy-port
    audit     reads every copy of the data between two faults
    observer  samples the voters, and which nodes live and reach each other
    topology  what an operator sees and does: form, wait for recovery, restore the shape
    nodes     the server processes
    network   their namespaces, and cuts between them
    history   what was recorded: plain data
    checker   finds anomalies in a history; pure
    linearizability  the same for the operations of synchronous clients on one key
    report    prints the result
    standby   a run with two sites, which has its own faults and checks
    beside/   the comparison with Valkey
"""
import os
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.realpath(__file__))))
# Make resp_client and hosts.namespaces importable.
sys.path.insert(0, os.path.join(ROOT, "tests", "lib"))


class Failure(Exception):
    """The chaos test itself cannot be carried out. This says nothing about the server's safety."""
