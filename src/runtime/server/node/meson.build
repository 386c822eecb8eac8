server_node_files = files(
  'box_directory.cpp',
  'node_feed.cpp',
  'node_recording.cpp',
  'node_store.cpp',
)
