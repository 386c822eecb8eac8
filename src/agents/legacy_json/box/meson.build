legacy_json_box_files = files(
  'box_data.cpp',
  'disturbed.cpp',
  'into_file.cpp',
  'placement.cpp',
  'replica_snapshots.cpp',
  'stored_agents.cpp',
  'wired.cpp',
)
