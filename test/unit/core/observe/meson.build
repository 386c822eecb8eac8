unit_analysis += files(
  'chronicle_test.cpp',
  'event_test.cpp',
  'stream_test.cpp',
)
