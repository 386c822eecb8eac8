sdk_mesh_files = files(
  'mesh.cpp',
  'node_thread.cpp',
  'queues/bridge.cpp',
  'queues/queues.cpp',
  'settings.cpp',
)
