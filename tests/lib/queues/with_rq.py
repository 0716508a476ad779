"""An RQ worker, and a producer beside it. The worker does not fork, since there are threads.

It quits if it loses its connection in the middle of a job, and is started again as a supervisor
would start it."""
import datetime
import time

import redis
import rq

from driver import DATABASE, HOST, PORTS, persist, start

client = redis.Redis(HOST, int(PORTS[0]), int(DATABASE))
urgent, usual = (rq.Queue(name, connection=client) for name in ("urgent", "usual"))


def send(kind, number):
    if kind == "live":
        while urgent.count > 2:  # a job takes many round trips, so a busy machine falls behind
            time.sleep(0.05)
        urgent.enqueue("driver.say", "done", number)
    else:
        usual.enqueue_in(datetime.timedelta(days=1), "driver.say", "done", number)


def release():
    for job in usual.scheduled_job_registry.get_job_ids():
        usual.scheduled_job_registry.requeue(job)


start(send, release)
while True:
    persist(lambda: rq.SimpleWorker([urgent, usual], connection=client).work(logging_level="ERROR"))
