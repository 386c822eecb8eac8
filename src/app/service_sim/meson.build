app_service_sim_files = files(
  'caller.cpp',
  'checkers.cpp',
  'group_checker.cpp',
  'service_campaign.cpp',
)
