app_files = files(
  'bench_command.cpp',
  'box_run.cpp',
  'features_command.cpp',
  'options.cpp',
  'program.cpp',
  'python_command.cpp',
)
