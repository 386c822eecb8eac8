app_commands_config_files = files(
  'check_command.cpp',
  'graphviz.cpp',
  'plan_command.cpp',
)
