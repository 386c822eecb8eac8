app_commands_grid_files = files(
  'box_process.cpp',
  'box_processes.cpp',
  'grid_command.cpp',
  'launch_plan.cpp',
  'local_hosts.cpp',
)
