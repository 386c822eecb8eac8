core_record_files = files(
  'agent_events.cpp',
  'codec.cpp',
  'encoder.cpp',
  'format.cpp',
  'reader.cpp',
  'schema.cpp',
  'segment_reader.cpp',
  'writer.cpp',
)
