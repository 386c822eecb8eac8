server_terminal_files = files(
  'person_thread.cpp',
  'terminal_thread.cpp',
)
