server_options_files = files(
  'address_options.cpp',
  'box_options.cpp',
  'configuration_file.cpp',
  'feed_places.cpp',
  'file_advice.cpp',
  'node_options.cpp',
)
