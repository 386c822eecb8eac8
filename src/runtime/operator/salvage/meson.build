operator_salvage_files = files(
  'backup_images.cpp',
  'call_replay.cpp',
  'checkpoints.cpp',
  'directories.cpp',
  'log.cpp',
  'report.cpp',
  'senders.cpp',
  'shard.cpp',
  'snapshots.cpp',
  'sources.cpp',
)
