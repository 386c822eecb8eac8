app_launch_files = files(
  'exit_status.cpp',
  'lab_commands.cpp',
  'labs_program.cpp',
  'node_run.cpp',
)
