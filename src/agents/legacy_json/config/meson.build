legacy_json_config_files = files(
  'picture.cpp',
  'reader.cpp',
  'wiring_checks.cpp',
)
