# A producer and a job for redis_failover_test.py. Sidekiq loads this file.
$stdout.sync = true

class Job
  include Sidekiq::Worker

  def perform(number)
    print "done #{number}\n"
  end
end

Sidekiq.configure_server do |config|
  config.redis = {url: "redis://kv", sentinels: (6381..6383).map { |port| {host: "127.0.0.1", port: port} }}
  config.on(:startup) do
    Thread.new do
      0.step do |number|
        break if IO.select([$stdin], [], [], 0.04)
        Job.perform_async(number)
        print "added #{number}\n"
      rescue Redis::BaseError
        next # it is not acknowledged
      end
    end
  end
end
