harness_files = files(
  'caller.cpp',
  'campaign.cpp',
  'change_stress.cpp',
  'disk_losses.cpp',
  'group_checker.cpp',
  'operator.cpp',
  'redis_clients.cpp',
  'redis_history.cpp',
  'run.cpp',
  'scenario.cpp',
  'scripted.cpp',
  'service_run.cpp',
)
