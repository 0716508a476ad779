"""tools/chaos --beside: the same faults on Eir and on Valkey, with supervisors and no operator.

    schedule    the faults of each round; pure
    hosts       forms a cluster of either server, and does to its hosts what the schedule says
    writers     a client for each node
    trial       one round on one server, in a cluster of its own
    outcome     what a trial recorded: plain data
    service     when a shard gave no service; pure
    judgement   where Eir did worse, and whether that is a documented price; pure
    comparison  runs the trials side by side, and prints the result
"""
