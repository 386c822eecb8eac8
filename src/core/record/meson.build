core_record_files = files(
  'codec.cpp',
  'encoder.cpp',
  'format.cpp',
  'reader.cpp',
  'schema.cpp',
  'segment_reader.cpp',
  'writer.cpp',
)
