app_commands_deploy_files = files(
  'deploy_command.cpp',
  'kubernetes.cpp',
  'systemd.cpp',
)
