# The program ovid-labs needs only these.
server_node_options_files = files(
  'address_options.cpp',
  'feed_places.cpp',
  'node_options.cpp',
)
server_options_files = files(
  'box_options.cpp',
  'configuration_file.cpp',
  'file_advice.cpp',
)
