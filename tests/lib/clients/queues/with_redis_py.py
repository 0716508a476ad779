"""A queue of lists, with redis-py."""
import redis
import redis.sentinel

from driver import DATABASE, HOST, PORTS, ROUTE, SETTINGS, persist, say, start

options = {"socket_timeout": 2} if SETTINGS == "timeouts" else {}
if ROUTE == "sentinel":
    sentinel = redis.sentinel.Sentinel([(HOST, int(port)) for port in PORTS], **options)
    client = sentinel.master_for("mymaster", db=int(DATABASE))
else:
    client = redis.Redis(HOST, int(PORTS[0]), int(DATABASE), **options)
queues = ["live"]


def work():
    if job := client.blpop(queues, 1):
        say("done", int(job[1]))


start(client.rpush, lambda: queues.append("held"))
while True:
    persist(work)
