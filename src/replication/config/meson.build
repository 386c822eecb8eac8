# The program ovid-labs needs only these.
config_address_files = files(
  'address_advice.cpp',
)
config_files = files(
  'attribute_reader.cpp',
  'box_reader.cpp',
  'complaints.cpp',
  'json.cpp',
  'json_mistake.cpp',
  'mistake.cpp',
  'registry.cpp',
  'route_reader.cpp',
  'table.cpp',
  'topology.cpp',
  'type_advice.cpp',
  'type_reader.cpp',
  'wiring_report.cpp',
)
