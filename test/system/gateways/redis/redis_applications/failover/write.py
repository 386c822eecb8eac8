"""Writes one key for redis_failover_test.py. The arguments are the hosts of the sentinels."""
import sys

from redis.sentinel import Sentinel

# With health checks, each connection begins with PING.
sentinels = Sentinel([(host, 6379) for host in sys.argv[1:]],
                     sentinel_kwargs={"health_check_interval": 1})
print("OK" if sentinels.master_for("kv").set("k", "v") else "not set")
