core_store_files = files(
  'codec.cpp',
  'contents.cpp',
  'group_commit.cpp',
  'identity.cpp',
  'live_values.cpp',
  'log.cpp',
  'reading.cpp',
  'recovery.cpp',
  'refusal.cpp',
  'segments.cpp',
  'steps.cpp',
  'value_reader.cpp',
)
