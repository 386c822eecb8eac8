app_commands_deploy_files = files(
  'deploy_command.cpp',
  'install_script.cpp',
  'kubernetes.cpp',
  'output_directory.cpp',
  'project_files.cpp',
  'rollout.cpp',
  'systemd.cpp',
)
