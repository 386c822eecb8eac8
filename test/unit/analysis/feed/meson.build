unit_analysis += files(
  'gaps_test.cpp',
  'json_test.cpp',
  'metrics_test.cpp',
  'overview_test.cpp',
  'told_test.cpp',
  'topics_test.cpp',
)
