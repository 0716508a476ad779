"""Runs a worker of the RQ job queue, and a producer of jobs.

The worker exits if it loses its server in the middle of a job, whether that server is Eir or
Valkey. Nothing restarts the worker, so a test lets it become idle before injecting a fault."""
import datetime
import time

import redis
import rq

from driver import DATABASE, HOST, PORTS, start_apart

client = redis.Redis(HOST, int(PORTS[0]), int(DATABASE))
held, live = (rq.Queue(name, connection=client) for name in ("held", "live"))


def send(kind, number):
    if kind == "live":
        # Wait for the worker to catch up. A job takes many round trips, so on a busy machine the
        # worker falls behind.
        while live.count > 2:
            time.sleep(0.05)
        live.enqueue("driver.say", "done", number)
    else:
        held.enqueue_in(datetime.timedelta(days=1), "driver.say", "done", number)


def release():
    for job in held.scheduled_job_registry.get_job_ids():
        held.scheduled_job_registry.requeue(job)


start_apart(send, release)
# List the queue `held` first, because the worker empties its first queue first. Otherwise the jobs
# in `live` could starve those in `held`.
rq.Worker([held, live], connection=client).work(logging_level="WARNING")
