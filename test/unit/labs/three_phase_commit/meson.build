unit_services += files(
  'limits_test.cpp',
  'message_test.cpp',
  'process_test.cpp',
)
