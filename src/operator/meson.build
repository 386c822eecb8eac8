operator_files = files(
  'applications.cpp',
  'backup.cpp',
  'changes.cpp',
  'discovery.cpp',
  'health.cpp',
  'image_chunks.cpp',
  'method_health.cpp',
  'operator_server.cpp',
  'requests.cpp',
  'restore.cpp',
  'session.cpp',
  'sizes.cpp',
)
