app_commands_deploy_files = files(
  'deploy_command.cpp',
  'install_script.cpp',
  'kubernetes.cpp',
  'systemd.cpp',
)
