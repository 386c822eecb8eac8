core_node_files = files(
  'contract.cpp',
  'recording.cpp',
  'replay.cpp',
)
