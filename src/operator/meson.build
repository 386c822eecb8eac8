operator_files = files(
  'changes.cpp',
  'health.cpp',
  'image_chunks.cpp',
  'operator_server.cpp',
  'requests.cpp',
)
