"""Runs a Celery worker with default settings, and a producer of jobs. By default the worker has a
process pool, uses Celery's mingle, gossip and remote control features, and exits on an error
reply."""
import os
import time

import celery

from driver import DATABASE, HOST, PORTS, say, start_apart

app = celery.Celery(broker="redis://%s:%s/%s" % (HOST, PORTS[0], DATABASE))


@app.task(name="job")
def job(number):
    # The pool has a process for each CPU, and together they finish one job per JOB_SECONDS.
    time.sleep(float(os.environ["JOB_SECONDS"]) * os.cpu_count())
    say("done", number)


start_apart(lambda kind, number: job.apply_async([number], queue=None if kind == "live" else kind),
            lambda: app.control.add_consumer("held"))
app.worker_main(["--quiet", "worker"])
