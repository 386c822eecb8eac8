config_service_files = files(
  'agent_section.cpp',
  'environment_section.cpp',
  'instances.cpp',
  'matrix.cpp',
  'misplaced_keys.cpp',
  'plan.cpp',
  'section.cpp',
  'service_reader.cpp',
  'toml.cpp',
)
