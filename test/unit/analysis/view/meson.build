unit_analysis += files(
  'causes_test.cpp',
  'diagram_test.cpp',
  'drawn_times_test.cpp',
  'exports_test.cpp',
  'sequence_test.cpp',
  'story.cpp',
)
