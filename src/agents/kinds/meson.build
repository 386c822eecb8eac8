# The program ovid-labs needs only these.
kinds_node_files = files(
  'node_kinds.cpp',
)
kinds_files = files(
  'agent_kinds.cpp',
  'service_spec.cpp',
  'workloads.cpp',
)
