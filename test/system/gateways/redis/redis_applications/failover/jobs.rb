# A producer and a worker for redis_failover_test.py.
require "redis"

$stdout.sync = true

def repeat
  client = Redis.new(url: "redis://kv", sentinels: (6381..6383).map { |port| {host: "127.0.0.1", port: port} })
  0.step do |number|
    yield client, number
  rescue Redis::BaseError
    sleep 0.05
  end
end

Thread.new do
  repeat do |client, number|
    break if IO.select([$stdin], [], [], 0.02)
    client.lpush("jobs", number)
    print "added #{number}\n"
  end
end
repeat do |client|
  number = client.lindex("running", 0) || client.brpoplpush("jobs", "running")
  print "done #{number}\n"
  client.lrem("running", 1, number)
end
