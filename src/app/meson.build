app_files = files(
  'bench_command.cpp',
  'features_command.cpp',
  'options.cpp',
  'program.cpp',
  'python_command.cpp',
)
