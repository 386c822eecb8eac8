unit_core += files(
  'body_test.cpp',
  'envelope_test.cpp',
  'foreign_test.cpp',
  'hello_test.cpp',
  'line_splitter_test.cpp',
  'master_line_test.cpp',
)
