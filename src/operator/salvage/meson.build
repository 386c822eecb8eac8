operator_salvage_files = files(
  'backup_images.cpp',
  'call_replay.cpp',
  'directories.cpp',
  'log.cpp',
  'report.cpp',
  'shard.cpp',
  'snapshots.cpp',
  'sources.cpp',
)
