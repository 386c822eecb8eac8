unit_services += files(
  'environment_section_test.cpp',
  'json_test.cpp',
  'reader_test.cpp',
)
