unit_analysis += files(
  'checker_test.cpp',
  'drawing_test.cpp',
  'jepsen_test.cpp',
  'reading_test.cpp',
  'verdicts_test.cpp',
)
