sdk_mesh_files = files(
  'blocking_node.cpp',
  'bridge/bridge.cpp',
  'discovery.cpp',
  'membership/membership.cpp',
  'membership/view.cpp',
  'mesh.cpp',
  'node_thread.cpp',
  'port_watch.cpp',
  'queues/inbox.cpp',
  'queues/queues.cpp',
  'settings.cpp',
)
