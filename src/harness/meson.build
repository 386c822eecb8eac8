harness_files = files(
  'caller.cpp',
  'checkers.cpp',
  'group_checker.cpp',
  'scripted.cpp',
  'service_campaign.cpp',
)
