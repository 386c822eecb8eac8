# Writes one key for redis_failover_test.py. The arguments are the hosts of the sentinels.
require "redis"

puts Redis.new(url: "redis://kv", sentinels: ARGV.map { |host| {host: host, port: 6379} }).set("k", "v")
