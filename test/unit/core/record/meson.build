unit_analysis += files(
  'codec_test.cpp',
  'reader_test.cpp',
)
