unit_services += files(
  'chat_test.cpp',
  'counter_test.cpp',
  'echo_promises_test.cpp',
  'echo_test.cpp',
  'mutex_test.cpp',
  'terminal_test.cpp',
)
