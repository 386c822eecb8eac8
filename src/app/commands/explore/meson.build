app_commands_explore_files = files(
  'exploration.cpp',
  'explore_command.cpp',
  'explore_options.cpp',
  'explore_replay.cpp',
  'explore_report.cpp',
  'explore_serve.cpp',
  'findings.cpp',
  'previous_release.cpp',
)
