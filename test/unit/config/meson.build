unit_services += files(
  'json_test.cpp',
  'reader_test.cpp',
)
