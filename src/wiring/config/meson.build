wiring_config_files = files(
  'attribute_reader.cpp',
  'attributes.cpp',
  'box_reader.cpp',
  'complaints.cpp',
  'json.cpp',
  'json_mistake.cpp',
  'mistake.cpp',
  'picture.cpp',
  'reader.cpp',
  'route_reader.cpp',
  'table.cpp',
  'topology.cpp',
)
