legacy_json_files = files(
  'configuration.cpp',
  'data.cpp',
  'kinds.cpp',
  'recorded_history.cpp',
)
