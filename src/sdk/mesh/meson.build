sdk_mesh_files = files(
  'blocking_node.cpp',
  'discovery.cpp',
  'membership/membership.cpp',
  'membership/view.cpp',
  'mesh.cpp',
  'node_thread.cpp',
  'queues/bridge.cpp',
  'queues/inbox.cpp',
  'queues/queues.cpp',
  'settings.cpp',
)
