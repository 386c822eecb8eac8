unit_bench += files(
  'frames_test.cpp',
  'load_test.cpp',
  'options_test.cpp',
  'statistics_test.cpp',
  'table_test.cpp',
)
