drivers_disk_files = files(
  'durable_log.cpp',
  'folder.cpp',
  'recordings.cpp',
  'tape.cpp',
  'worker.cpp',
  'writer.cpp',
)
