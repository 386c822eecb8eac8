kinds_agents_files = files(
  'chat.cpp',
  'counter.cpp',
  'dummy.cpp',
  'echo.cpp',
  'echo_promises.cpp',
  'mutex.cpp',
  'terminal.cpp',
)
