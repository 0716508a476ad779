"""A Celery worker, and a producer beside it."""
import celery

from driver import DATABASE, HOST, PORTS, ROUTE, SETTINGS, say, start

options = {"socket_timeout": 2, "socket_connect_timeout": 2} if SETTINGS == "timeouts" else {}
scheme = "redis"
if ROUTE == "sentinel":
    scheme = "sentinel"
    options.update(master_name="mymaster", sentinel_kwargs=dict(options))
broker = ";".join("%s://%s:%s/%s" % (scheme, HOST, port, DATABASE) for port in PORTS)


def new_app(**how):
    settings = {"broker_transport_options": options, "broker_channel_error_retry": True}
    return celery.Celery(broker=broker, changes=settings, **how)


worker, producer = new_app(), new_app(set_as_current=False)


@worker.task(name="job")
def job(number):
    say("done", number)


start(lambda queue, number: producer.send_task("job", [number], queue=queue),
      lambda: producer.control.add_consumer("held"))
worker.worker_main(["--quiet", "worker", "--pool=solo", "--queues=live"])
