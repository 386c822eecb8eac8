unit_app += files(
  'environment_test.cpp',
  'files_test.cpp',
  'growing_memory_test.cpp',
  'redactor_test.cpp',
  'resources_test.cpp',
  'tcp_table_test.cpp',
  'temporary_test.cpp',
)
