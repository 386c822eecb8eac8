"""Flask-Caching and Flask-Limiter."""
import itertools

import flask
import flask_caching
import flask_limiter

URL = "redis://127.0.0.1:6382"
app = flask.Flask(__name__)
cache = flask_caching.Cache(app, config={"CACHE_TYPE": "RedisCache", "CACHE_REDIS_URL": URL})
limiter = flask_limiter.Limiter(key_func=lambda: "client", app=app, storage_uri=URL)
visits = itertools.count()


@app.route("/cached")
@cache.cached()
def cached():
    return str(next(visits))


@app.route("/limited")
@limiter.limit("2/hour")
def limited():
    return "ok"


client = app.test_client()
assert [client.get("/cached").text for _ in range(2)] == ["0", "0"]
cache.clear()
assert client.get("/cached").text == "1"
assert [client.get("/limited").status_code for _ in range(3)] == [200, 200, 429]
limiter.reset()
assert client.get("/limited").status_code == 200
