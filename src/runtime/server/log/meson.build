server_log_files = files(
  'log.cpp',
  'log_line.cpp',
  'log_writer.cpp',
)
