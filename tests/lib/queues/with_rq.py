"""An RQ worker, and a producer beside it. The worker does not fork, since there are threads.

It quits if it loses its connection in the middle of a job, and is started again as a supervisor
would start it."""
import datetime
import time

import redis
import rq

from driver import DATABASE, HOST, PORTS, persist, start

client = redis.Redis(HOST, int(PORTS[0]), int(DATABASE))
held, live = (rq.Queue(name, connection=client) for name in ("held", "live"))


def send(kind, number):
    if kind == "live":
        while live.count > 2:  # a job takes many round trips, so a busy machine falls behind
            time.sleep(0.05)
        live.enqueue("driver.say", "done", number)
    else:
        held.enqueue_in(datetime.timedelta(days=1), "driver.say", "done", number)


def release():
    for job in held.scheduled_job_registry.get_job_ids():
        held.scheduled_job_registry.requeue(job)


start(send, release)
while True:  # it empties the first queue first, or live jobs could starve the released ones
    persist(lambda: rq.SimpleWorker([held, live], connection=client).work(logging_level="ERROR"))
