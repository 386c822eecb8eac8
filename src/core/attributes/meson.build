core_config_files = files(
  'attributes.cpp',
)
