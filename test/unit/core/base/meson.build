unit_core += files(
  'bytes_test.cpp',
  'error_test.cpp',
  'fields_test.cpp',
  'fifo_test.cpp',
  'node_set_test.cpp',
  'numbers_test.cpp',
  'random_test.cpp',
  'timers_test.cpp',
)
