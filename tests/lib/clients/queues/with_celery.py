"""Runs a Celery worker and a producer of jobs against Eir's ports for clients without cluster
support.

When redis-py finds a pooled connection closed, it reconnects without raising an error. If Celery's
transport, kombu 5.5, has polled any connection by then, it treats all connections as closed and
never polls again (celery/kombu#2492). So this worker polls only one connection: Celery's mingle,
gossip and remote control features are off."""
import celery
import celery.signals

from driver import DATABASE, HOST, PORTS, ROUTE, SETTINGS, say, start

options = {"socket_timeout": 2, "socket_connect_timeout": 2} if SETTINGS == "timeouts" else {}
scheme = "redis"
if ROUTE == "sentinel":
    scheme = "sentinel"
    options.update(master_name="mymaster", sentinel_kwargs=dict(options))
broker = ";".join("%s://%s:%s/%s" % (scheme, HOST, port, DATABASE) for port in PORTS)


def new_app(**how):
    settings = {"broker_transport_options": options, "broker_channel_error_retry": True,
                "worker_enable_remote_control": False}
    return celery.Celery(broker=broker, changes=settings, **how)


worker, producer = new_app(), new_app(set_as_current=False)
consumers = []


@worker.task(name="job")
def job(number):
    say("done", number)


@celery.signals.worker_ready.connect
def note_consumer(sender, **_):
    consumers.append(sender)


def release():
    for consumer in consumers:
        consumer.call_soon(consumer.add_task_queue, "held")


start(lambda queue, number: producer.send_task("job", [number], queue=queue), release)
worker.worker_main(["--quiet", "worker", "--pool=solo", "--queues=live",
                    "--without-mingle", "--without-gossip"])
