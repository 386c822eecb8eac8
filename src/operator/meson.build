operator_files = files(
  'backup.cpp',
  'changes.cpp',
  'discovery.cpp',
  'health.cpp',
  'image_chunks.cpp',
  'operator_server.cpp',
  'requests.cpp',
  'restore.cpp',
  'session.cpp',
  'sizes.cpp',
)
