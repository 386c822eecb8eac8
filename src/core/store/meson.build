core_store_files = files(
  'codec.cpp',
  'contents.cpp',
  'identity.cpp',
  'recovery.cpp',
  'refusal.cpp',
  'segments.cpp',
  'steps.cpp',
  'value_reader.cpp',
)
