app_files = files(
  'bench_command.cpp',
  'options.cpp',
  'program.cpp',
)
