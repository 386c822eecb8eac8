kinds_files = files(
  'agent_kinds.cpp',
  'node_kinds.cpp',
  'service_spec.cpp',
  'workloads.cpp',
)
