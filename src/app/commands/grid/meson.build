app_commands_grid_files = files(
  'box_process.cpp',
  'box_processes.cpp',
  'grid_command.cpp',
  'grid_data.cpp',
  'launch_plan.cpp',
  'local_hosts.cpp',
  'restart_review.cpp',
  'source_changes.cpp',
  'watched_grid.cpp',
  'watcher.cpp',
)
