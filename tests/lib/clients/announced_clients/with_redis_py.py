"""with_redis_py.py PORT: redis-py's cluster client with default options. See announced.py."""
import itertools
import select
import sys

import redis.cluster

CHANNEL = "redis-py:{b}"
ERRORS = (redis.RedisError, redis.exceptions.RedisClusterException)


def report(word, number, request, *arguments):
    try:
        request(*arguments)
        print(word, number, flush=True)
    except ERRORS as error:
        print("failed", repr(error), flush=True)


def listen(subscriber):
    try:
        while message := subscriber.get_sharded_message():
            if message["type"] == "smessage":
                print("heard", message["data"].decode(), flush=True)
    except ERRORS as error:
        print("failed", repr(error), flush=True)


def scan(client):
    try:
        for key in client.scan_iter("redis-py:*"):
            print("found", key.decode())
    except ERRORS as error:
        print("failed", repr(error))


def main():
    client = redis.cluster.RedisCluster("127.0.0.1", int(sys.argv[1]))
    subscriber = client.pubsub()
    subscriber.ssubscribe(CHANNEL)
    while not subscriber.get_sharded_message(timeout=1):  # wait until SSUBSCRIBE is confirmed
        pass
    for number in itertools.count():
        report("wrote", number, client.set, "redis-py:%d" % number, number)
        report("published", number, client.spublish, CHANNEL, number)
        listen(subscriber)
        if select.select([sys.stdin], [], [], 0.005)[0]:
            input()  # raises EOFError when standard input is closed
            scan(client)
            print("scanned", number + 1, flush=True)


if __name__ == "__main__":
    main()
