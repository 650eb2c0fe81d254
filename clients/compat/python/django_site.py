"""Django's sessions and django-redis, with one cache for each node."""

import os
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Callable

import django
from django.conf import settings
from django.core.cache import caches
from django.http import HttpRequest, HttpResponse
from django.test import Client, override_settings
from django.urls import path
from django_redis import get_redis_connection

HOUR = 3600


def cache_at(node: str, database: int) -> dict[str, str]:
    return {
        "BACKEND": "django_redis.cache.RedisCache",
        "LOCATION": f"{os.environ[node]}/{database}",
    }


def login(request: HttpRequest) -> HttpResponse:
    request.session.cycle_key()
    request.session["user"] = "alice"
    return HttpResponse()


def me(request: HttpRequest) -> HttpResponse:
    return HttpResponse(request.session.get("user", "nobody"))


def logout(request: HttpRequest) -> HttpResponse:
    request.session.flush()
    return HttpResponse()


urlpatterns = [path("login", login), path("me", me), path("logout", logout)]


def equal(got: object, want: object) -> None:
    if got != want:
        raise AssertionError(f"got {got!r}, want {want!r}")


def visit(node: str, page: str, session: str = "") -> HttpResponse:
    with override_settings(SESSION_CACHE_ALIAS=f"sessions-{node}"):
        return Client().get(page, HTTP_COOKIE=f"sessionid={session}")


def on_both_nodes(times: int, work: Callable[[Any], object]) -> list[object]:
    with ThreadPoolExecutor(8) as pool:
        return list(pool.map(lambda name: work(caches[name]),
                             "ab" * (times // 2)))


def check_sessions() -> None:
    first = visit("a", "/login").cookies["sessionid"].value
    equal(visit("b", "/me", first).content, b"alice")
    second = visit("b", "/login", first).cookies["sessionid"].value
    equal(visit("a", "/me", first).content, b"nobody")
    caches["a"].clear()  # FLUSHDB of another database
    equal(visit("a", "/me", second).content, b"alice")
    visit("b", "/logout", second)
    equal(visit("a", "/me", second).content, b"nobody")


def check_cache() -> None:
    a, b = caches["a"], caches["b"]
    equal([a.add("item", {"price": 3}, HOUR), b.add("item", 0)], [True, False])
    equal(b.get("item"), {"price": 3})
    equal(HOUR - 600 < b.ttl("item") <= HOUR, True)
    equal([b.persist("item"), a.ttl("item")], [True, None])
    equal([a.touch("item", HOUR), a.touch("missing", HOUR)], [True, False])
    equal([b.delete("item"), a.delete("item")], [True, False])

    pages = {f"page{i}": i for i in range(30)}
    a.set_many({**pages, "other": "stays"}, HOUR)
    equal(dict(b.get_many([*pages, "missing"])), pages)
    equal(sorted(b.keys("page*")), sorted(pages))
    equal(b.delete_many(["page0", "page1", "missing"]), 2)
    equal(b.delete_pattern("page*"), 28)
    equal(set(a.iter_keys("*")), {"other"})
    b.clear()
    equal(a.get("other"), None)


def check_increments() -> None:
    # If its script fails, django-redis falls back to GET and SET, and loses
    # increments without an error.
    caches["a"].set("hits", 0, HOUR)
    counts = on_both_nodes(400, lambda cache: cache.incr("hits"))
    equal(set(counts), set(range(1, 401)))
    equal(caches["b"].get("hits"), 400)


def add_under_lock(cache: Any) -> None:
    with cache.lock("lock", timeout=HOUR, sleep=0.01) as lock:
        cache.set("sum", cache.get("sum", 0) + 1, HOUR)
        lock.extend(HOUR)


def check_locks() -> None:
    on_both_nodes(40, add_under_lock)
    equal([caches["a"].get("sum"), "lock" in caches["b"]], [40, False])


def check_messages() -> None:
    subscriber = get_redis_connection("b").pubsub()
    subscriber.psubscribe("news.*")
    frames = subscriber.listen()
    equal(next(frames)["type"], "psubscribe")
    equal(get_redis_connection("a").publish("news.sport", "goal"), 1)
    equal(next(frames)["data"], b"goal")


settings.configure(
    SECRET_KEY="test",
    ALLOWED_HOSTS=["testserver"],
    ROOT_URLCONF=__name__,
    MIDDLEWARE=["django.contrib.sessions.middleware.SessionMiddleware"],
    SESSION_ENGINE="django.contrib.sessions.backends.cache",
    CACHES={
        "default": cache_at("REDIS_A", 1),
        "a": cache_at("REDIS_A", 1),
        "b": cache_at("REDIS_B", 1),
        "sessions-a": cache_at("REDIS_A", 0),
        "sessions-b": cache_at("REDIS_B", 0),
    },
)
django.setup()
check_sessions()
check_cache()
check_increments()
check_locks()
check_messages()
print("ok")
