app_commands_explore_files = files(
  'explore_command.cpp',
  'explore_report.cpp',
  'explore_serve.cpp',
  'findings.cpp',
  'previous_release.cpp',
)
