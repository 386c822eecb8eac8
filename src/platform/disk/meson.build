platform_disk_files = files(
  'durable_log.cpp',
  'folder.cpp',
  'loaded_store.cpp',
  'mapped_store.cpp',
  'mapped_write.cpp',
  'recordings.cpp',
  'reserve_file.cpp',
  'tape.cpp',
  'worker.cpp',
  'writer.cpp',
)
