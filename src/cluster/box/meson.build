cluster_box_files = files(
  'box.cpp',
  'box_store.cpp',
  'forwarder.cpp',
  'generations.cpp',
  'listeners.cpp',
  'peers.cpp',
  'replicas.cpp',
  'router.cpp',
  'supervisor.cpp',
)
