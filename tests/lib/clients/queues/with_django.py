"""A test client that uses Django's cache, both through Django's own Redis backend and through
django-redis. The keys of each of its jobs fall into several slots."""
import threading

from django.conf import settings
from django.core.cache import caches

from driver import DATABASE, HOST, PORTS, say, start

BACKENDS = {"own": "django.core.cache.backends.redis.RedisCache",
            "default": "django_redis.cache.RedisCache"}
settings.configure(CACHES={
    name: {"BACKEND": backend, "LOCATION": "redis://%s:%s/%s" % (HOST, PORTS[0], DATABASE),
           "KEY_PREFIX": name} for name, backend in BACKENDS.items()})


def entries(kind, number):
    return {"%s:%d:%s" % (kind, number, part): [number, part] for part in "abc"}


def take(kind, number):
    wanted = entries(kind, number)
    if all(caches[name].get_many(list(wanted)) == wanted for name in BACKENDS):
        say("done", number)
    for name in BACKENDS:
        caches[name].delete_many(list(wanted))


def send(kind, number):
    for name in BACKENDS:
        caches[name].set_many(entries(kind, number), 3600)
    if kind == "live":
        take(kind, number)


def release():
    for key in set(caches["default"].iter_keys("held:*:a", itersize=1000)):
        take("held", int(key.split(":")[1]))


start(send, release)
threading.Event().wait()
