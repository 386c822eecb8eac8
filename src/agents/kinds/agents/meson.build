# The program ovid-labs needs only these.
kinds_echo_files = files(
  'echo.cpp',
)
kinds_agents_files = files(
  'chat.cpp',
  'counter.cpp',
  'dummy.cpp',
  'echo_promises.cpp',
  'mutex.cpp',
  'terminal.cpp',
)
