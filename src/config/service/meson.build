config_service_files = files(
  'agent_section.cpp',
  'instances.cpp',
  'matrix.cpp',
  'plan.cpp',
  'section.cpp',
  'service_reader.cpp',
  'toml.cpp',
)
