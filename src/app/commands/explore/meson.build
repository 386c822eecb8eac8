app_commands_explore_files = files(
  'explore_command.cpp',
  'explore_report.cpp',
  'workers.cpp',
)
