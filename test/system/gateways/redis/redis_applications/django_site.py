"""Django's cache and sessions."""
import django
from django.conf import settings

BUILT_IN = django.VERSION >= (4, 0)
settings.configure(SECRET_KEY="test", CACHES={"default": {
    "BACKEND": "django.core.cache.backends.redis.RedisCache" if BUILT_IN
    else "django_redis.cache.RedisCache", "LOCATION": "redis://127.0.0.1:6381/1"}})
django.setup()


def main():
    from django.contrib.sessions.backends.cache import SessionStore
    from django.core.cache import cache
    cache.set("n", 1, 60)
    assert not cache.add("n", 5) and cache.incr("n") == 2 and cache.touch("n", 90)
    cache.set_many({"a": [1], "b": {2}})
    assert cache.get_many(["a", "b", "c"]) == {"a": [1], "b": {2}}
    cache.delete_many(["a", "b"])
    assert cache.get_or_set("a", "new") == "new"
    session = SessionStore()
    session["user"] = "ada"
    session.save()
    session.cycle_key()
    assert SessionStore(session.session_key)["user"] == "ada"
    cache.clear()
    assert "user" not in SessionStore(session.session_key)


main()
