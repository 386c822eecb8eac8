sim_service_clients_files = files(
  'call_plan.cpp',
  'caller.cpp',
  'http_client.cpp',
  'operator.cpp',
  'operator_network.cpp',
  'redis_clients.cpp',
  'redis_waiters.cpp',
  'redis_workers.cpp',
  'redis_workload.cpp',
  'scripted.cpp',
)
