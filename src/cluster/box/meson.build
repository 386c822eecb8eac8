cluster_box_files = files(
  'box.cpp',
  'box_store.cpp',
  'call_parts.cpp',
  'forwarder.cpp',
  'generations.cpp',
  'listeners.cpp',
  'operator_requests.cpp',
  'peers.cpp',
  'replicas.cpp',
  'reply_downloads.cpp',
  'router.cpp',
  'supervisor.cpp',
)
