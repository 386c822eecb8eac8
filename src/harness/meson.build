harness_files = files(
  'caller.cpp',
  'campaign.cpp',
  'group_checker.cpp',
  'operator.cpp',
  'run.cpp',
  'scenario.cpp',
  'scripted.cpp',
  'service_run.cpp',
)
