"""A Celery worker that is told nothing but the address, and a producer beside it. So it has a pool
of processes, mingle, gossip and remote control, and it ends on an error reply."""
import celery

from driver import DATABASE, HOST, PORTS, say, start_apart

app = celery.Celery(broker="redis://%s:%s/%s" % (HOST, PORTS[0], DATABASE))


@app.task(name="job")
def job(number):
    say("done", number)


start_apart(lambda kind, number: job.apply_async([number], queue=None if kind == "live" else kind),
            lambda: app.control.add_consumer("held"))
app.worker_main(["--quiet", "worker"])
