app_files = files(
  'options.cpp',
  'program.cpp',
)
